// The two axes. The time axis is linear. The event axis gives equal space to every instant that has an event, so gaps
// of microseconds and of seconds are readable together. A position is in nanoseconds or in instants, depending on the
// current axis.

const axis = { byEvents: false, key: null, places: null, end: 1 };

/** Returns the inputs that event positions depend on. On the event axis, only visible events take up space. */
const axisKey = () => (axis.byEvents ? [...view.hiddenFamilies, "", ...view.hiddenLanes, view.cone, view.cone ? view.selected : ""].join() : "time");

/** Updates all positions and the window. */
function syncAxis() {
  const key = axisKey();
  if (axis.key === key) return;
  const { data } = view, old = axis.places;
  const inSight = old && data.count ? [lowerBound(old, view.from), rowAtPlace(view.to), rowAtPlace(view.cursor)] : null;
  axis.key = key;
  axis.places = axis.byEvents ? momentsOf(data) : data.t;
  axis.end = Math.max(axis.byEvents ? (axis.places[data.count - 1] ?? 0) + 1 : data.end, 1);
  placeAll(data);
  if (!inSight) return;
  const [first, last, cursor] = inSight.map((row) => axis.places[Math.min(Math.max(row, 0), data.count - 1)]);
  const margin = !axis.byEvents ? Math.max(last - first, 1e5) * 0.04 : old === data.t ? Math.max((last - first) * 0.04, 1) : 1;
  view.cursor = cursor;
  setWindow(Math.min(first, last) - margin, Math.max(first, last) + margin);
}

/**
 * Numbers each event's moment. Everything one node does at one instant is a single moment. In a comparison, a
 * whole instant is, so that equal events line up.
 */
function momentsOf(data) {
  const places = new Float64Array(data.count);
  let at = 0, time = -1, lane = -2;
  for (let row = 0; row < data.count; row++) {
    if ((data.t[row] !== time || (data.lane[row] !== lane && !data.compared)) && isShown(row) && isSeen(row)) { at++; time = data.t[row]; lane = data.lane[row]; }
    places[row] = at;
  }
  return places;
}

/** Computes the start and end of every interval on the axis, as `x0` and `x1`. */
function placeAll(data) {
  const { places, byEvents } = axis;
  const place = (time, row) => (!byEvents ? time : row >= 0 ? places[row] : endPlace(time));
  for (const band of [...data.bands, ...data.leaders]) {
    band.x0 = place(band.from, band.row);
    band.x1 = place(band.to, band.endRow);
  }
  for (const operation of data.operations) {
    operation.x0 = place(operation.from, operation.call);
    operation.x1 = place(operation.to ?? traceEnd(data, operation.call), operation.back ?? -1);
    operation.xPoint = byEvents ? Math.min(Math.max(placeAt(operation.point), operation.x0), operation.x1) : operation.point;
  }
  const list = data.messages;
  list.x0 = byEvents ? Float64Array.from(list.sent, (row) => places[row]) : list.from;
  list.x1 = byEvents ? Float64Array.from(list.ended, (row, index) => place(list.to[index], row)) : list.to;
  list.blocks.fill(0);
  for (let index = 0; index < list.count; index++) list.blocks[index >> 8] = Math.max(list.blocks[index >> 8], list.x1[index]);
}

/** Returns the last event at or before a position, or -1. */
const rowAtPlace = (place) => lastAtOrBefore(axis.places, place);

/** Conversions between times and axis positions. */
const placeAt = (time) => (axis.byEvents ? axis.places[Math.max(rowAt(view.data, time), 0)] ?? 0 : time);
const timeAt = (place) => (axis.byEvents ? view.data.t[Math.max(rowAtPlace(place), 0)] ?? 0 : Math.min(Math.max(place, 0), view.data.end));

/** Returns the position at which a trace ends, given the time. */
const endPlace = (time) => (time < view.data.end ? placeAt(time) + (axis.byEvents ? 1 : 0) : axis.end);

/** Returns the visible duration, in nanoseconds. */
const timeInSight = () => Math.max(timeAt(view.to) - timeAt(view.from), 1000);

function setByEvents(byEvents) {
  axis.byEvents = byEvents;
  syncAxis();
  saveLink();
  changed();
}

/** Returns whether most events in a time span would overlap, so that the event axis shows more. */
function isCrowded(data, from, to) {
  const least = (to - from) / 100;
  let moments = 0, close = 0, before = -Infinity, lane = -2;
  for (let row = Math.max(lowerBound(data.t, from), 0); row < data.count && data.t[row] <= to; row++) {
    if ((data.t[row] === before && data.lane[row] === lane) || !isSeen(row)) continue;
    moments++;
    if (data.t[row] - before < least) close++;
    before = data.t[row];
    lane = data.lane[row];
  }
  return moments < 400 && close > moments * 0.5;
}

// --- drawing ---

function drawAxis(pen) {
  pen.fillStyle = colours.dim;
  pen.strokeStyle = colours.faint;
  pen.lineWidth = 1;
  if (axis.byEvents) { drawMoments(pen); return; }
  const room = (view.to - view.from) / Math.max((diagram.width - diagram.gutter) / 110, 1);
  const power = 10 ** Math.floor(Math.log10(room));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((candidate) => candidate >= room);
  for (let time = Math.max(0, Math.ceil(view.from / step) * step); time <= view.to; time += step) drawTime(pen, time, seconds(time, step * 8));
}

function drawTime(pen, place, label) {
  const x = Math.round(xOf(place)) + 0.5;
  pen.beginPath();
  pen.moveTo(x, diagram.axis - 4);
  pen.lineTo(x, diagram.height);
  pen.stroke();
  if (view.down) upright(pen, x + 8, 4, () => pen.fillText(label, 0, 0));
  else if (x + 3 + pen.measureText(label).width <= diagram.width) pen.fillText(label, x + 3, diagram.axis / 2);
}

/** Labels some moments with enough digits to tell neighbours apart, and marks long gaps with a dashed line. */
function drawMoments(pen) {
  const { data } = view;
  const step = Math.max(Math.ceil(((view.to - view.from) * 120) / (diagram.width - diagram.gutter)), 1);
  const digits = timeInSight() / 20;
  for (let place = Math.max(Math.ceil(view.from / step) * step, 1); place <= view.to && place < axis.end; place += step) {
    drawTime(pen, place, seconds(data.t[lowerBound(axis.places, place)], digits));
  }
  const first = lowerBound(axis.places, view.from), last = rowAtPlace(view.to), long = timeInSight() / 12;
  if (view.to - view.from > 400) return;
  pen.strokeStyle = colours.hatch;
  pen.setLineDash([2, 4]);
  let until = diagram.gutter;
  for (let row = Math.max(first, 1); row <= last; row++) {
    if (axis.places[row] === axis.places[row - 1]) continue;
    const passed = data.t[row] - data.t[lowerBound(axis.places, axis.places[row - 1])];
    if (passed < long) continue;
    const x = Math.round(xOf(axis.places[row] - 0.5)) + 0.5;
    pen.beginPath();
    pen.moveTo(x, diagram.axis);
    pen.lineTo(x, diagram.height);
    pen.stroke();
    const label = rounded(passed);
    if (x < until || x + 3 + pen.measureText(label).width > diagram.width) continue;
    until = x + pen.measureText(label).width + 8;
    along(pen, label, x + 3, diagram.height - 7);
  }
  pen.setLineDash([]);
}
