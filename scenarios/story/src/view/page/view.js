// The view state: the window on the axis, the selected event and the filters. `link.js` stores it in the URL.

const view = {
  data: null,
  from: 0, to: 1,
  // Whether the axis runs down instead of right.
  down: false,
  cursor: 0, selected: -1, hovered: null, pointed: -1,
  hiddenFamilies: new Set(), hiddenLanes: new Set(),
  // Limits the view to the selection's causes (`past`) or effects (`future`), and caches those events.
  cone: "", past: null,
  query: "", matches: [], isMatch: null,
  // All events that fit the query, and the filters with which `matches` was chosen from them.
  found: [], matchedWith: null,
  logs: true, logShift: 0,
  // The tracks shown below node bars; see `tracks.js`.
  tracks: new Set(),
};

const GUTTER = 88;
/** The most nodes that are always shown at first. */
const FEW_NODES = 10;
const listeners = [];
let frame = 0;

/** Schedules one redraw before the next frame. */
function changed() {
  if (frame) return;
  frame = requestAnimationFrame(() => { frame = 0; drawAll(); });
}

function drawAll() {
  const start = performance.now();
  syncAxis();
  syncMatches();
  for (const listener of listeners) listener();
  // Expose the last frame's drawing time to benchmarks, in milliseconds.
  document.documentElement.dataset.drawn = (performance.now() - start).toFixed(1);
}

function setWindow(from, to) {
  const least = axis.byEvents ? 4 : 1000;
  const whole = Math.max(axis.end, least), margin = Math.max(whole * 0.02, Math.min(to - from, whole) * 0.07) + (axis.byEvents ? 1 : 0);
  const length = Math.min(Math.max(to - from, least), whole + 2 * margin);
  view.from = Math.min(Math.max(from, -margin), whole + margin - length);
  view.to = view.from + length;
  saveLink();
  changed();
}

/** Shows a time span on the current axis. */
function setTimes(from, to) {
  if (!axis.byEvents) { setWindow(from, to); return; }
  const { data } = view;
  const [first, last] = [axis.places[Math.min(lowerBound(data.t, from), data.count - 1)], placeAt(to)];
  // Leave room for the sign of a failure at the last event.
  setWindow(first - 1, last + Math.max((last - first) * 0.06, 1.5));
}

function zoom(factor, around = view.cursor) {
  const centre = Math.min(Math.max(around, view.from), view.to);
  setWindow(centre - (centre - view.from) * factor, centre + (view.to - centre) * factor);
}

function pan(by) {
  setWindow(view.from + by, view.to + by);
}

/** Pans a position into view without zooming. */
function reveal(place) {
  const length = view.to - view.from;
  if (place < view.from + length * 0.04 || place > view.to - length * 0.04) setWindow(place - length / 2, place + length / 2);
}

function select(row, show = true) {
  const { data } = view;
  if (!(row >= 0 && row < data.count)) { view.selected = -1; setCone(""); return; }
  view.selected = row;
  // A cause or an effect may lie on a lane that was hidden from the start.
  if (show && data.nodes > FEW_NODES) view.hiddenLanes.delete(data.lane[row]);
  view.past = coneOf(data, row);
  syncAxis();
  view.cursor = axis.places[row];
  if (show) { reveal(view.cursor); revealLane(data.lane[row]); }
  saveLink();
  changed();
}

const coneOf = (data, row) => (view.cone === "past" ? pastOf(data, row) : view.cone === "future" ? futureOf(data, row) : null);

/** Shows `past`, `future` or, with an empty name, everything. */
function setCone(name) {
  view.cone = view.selected >= 0 ? name : "";
  view.past = coneOf(view.data, view.selected);
  saveLink();
  changed();
}

/** Returns whether an event passes the filters. */
function isShown(row) {
  const { data } = view;
  return !(data.lane[row] >= 0 && view.hiddenLanes.has(data.lane[row])) && (!view.past || view.past[row] === 1);
}

function setDown(down) {
  view.down = down;
  saveLink();
  changed();
}

/** Returns the lanes of a large cluster that play no part in the story of its failure. */
function bystanders(data) {
  if (data.nodes <= FEW_NODES || data.compared || !head.story?.length) return [];
  const named = new Set([...head.story.map((step) => step.place), ...(head.message?.match(/\b[nc]\d+\b/g) ?? []), data.lanes[data.lane[data.focus]]]);
  for (const { part, lane } of data.operations) if (part > 0) named.add(data.lanes[lane]);
  const hasNode = data.lanes.slice(0, data.nodes).some((name) => named.has(name));
  return hasNode ? [...data.lanes.keys()].filter((lane) => !named.has(data.lanes[lane])) : [];
}

/** Returns the initial time span: the story, the events around a failure or divergence, or the most eventful part. */
function firstTimes(data) {
  if (data.count === 0) return [0, Math.max(data.end, 1000)];
  if (head.story?.length && !data.compared?.differs) {
    const [first, last] = [head.story[0].t, Math.max(head.story[head.story.length - 1].t, data.t[data.focus] ?? 0)];
    const length = Math.max(last - first, 1e6);
    return [first - length * 0.04, last + length * 0.08];
  }
  if (data.focus < 0) return mostEventful(data);
  const last = data.focus;
  let first = last, told = 0;
  while (first > 0 && told < 110) {
    first--;
    if (data.lane[first] >= 0 && data.lane[first] < data.nodes && data.ranks[first] > 0) told++;
  }
  // Include nearby operations that contradict the one that cannot be linearized.
  let from = data.t[first];
  const near = data.t[last] - 5 * Math.max(data.t[last] - from, 1e6);
  for (const { part, from: call } of data.operations) if (part > 0 && call > near) from = Math.min(from, call);
  const length = Math.max(data.t[last] - from, 1e6);
  return [from - length * 0.02, data.t[last] + length * (data.compared?.differs ? 1 : 0.12)];
}

// --- search ---

/** All words must match. `kind:`, `type:`, `node:`, `term:` (or `epoch:`) and `key:` each match one field. */
function search(query) {
  const { data } = view;
  view.query = query;
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  const tests = words.map(tester);
  view.found = [];
  for (let row = 0; row < data.count && tests.length; row++) if (tests.every((test) => test(row))) view.found.push(row);
  view.matchedWith = null;
  syncMatches();
  saveLink();
  changed();
}

/** Applies the filters to what the search has found, if they have changed. */
function syncMatches() {
  const lanes = [...view.hiddenLanes].join();
  if (view.matchedWith?.lanes === lanes && view.matchedWith.past === view.past) return;
  view.matchedWith = { lanes, past: view.past };
  view.matches = view.found.filter(isShown);
  view.isMatch = view.query.trim() ? new Uint8Array(view.data.count) : null;
  for (const row of view.matches) view.isMatch[row] = 1;
}

/** Returns the page's own words for its events, by row: those of the story, the bars, the faults and the labels. */
function wordsOnScreen(data) {
  if (data.words) return data.words;
  const words = data.words = new Map();
  const add = (row, text) => words.set(row, `${words.get(row) ?? ""}\n${text.toLowerCase()}`);
  for (const { row, text } of steps) add(row, text);
  for (const { seq, text } of leads) add(rowOfStep(seq), text);
  for (const [seq, text] of toldTexts) add(rowOf(data, String(seq)), text ?? "");
  for (const operation of data.operations) add(operation.call, operationText(operation));
  for (const band of data.bands) add(band.row, bandText(band));
  for (const life of data.lives) {
    const describe = (at) => `${standName(life, at)} ${markOf(data, life, at)}`;
    life.row.forEach((row, at) => { if (describe(at) !== describe(at - 1)) add(row, `becomes ${describe(at)}`); });
  }
  for (const row of healsOf(data)) add(row, "faults end");
  data.messages.ended.forEach((row, index) => { if (data.messages.lost[index]) add(row, "lost"); });
  return words;
}

function tester(word) {
  const { data } = view;
  const [, field, value] = /^(kind|type|node|term|epoch|key):(.*)$/.exec(word) || [null, "", word];
  const named = (text) => { const fit = data.names.map((name) => name.toLowerCase().includes(text)); return (index) => index >= 0 && fit[index]; };
  const labels = data.lanes.map((name) => laneLabel(name).toLowerCase().split(/[\s+(),]+/));
  const isOnNode = (row, name) => Boolean(labels[data.lane[row]]?.includes(name));
  if (/^#\d+′?$/.test(word)) { const wanted = rowOf(data, word.slice(1)); return (row) => row === wanted; }
  if (field === "kind") { const fits = named(value); return (row) => fits(data.kind[row]); }
  if (field === "type") { const fits = named(value); return (row) => fits(data.sort[row]); }
  if (field === "node") return (row) => isOnNode(row, value);
  if (field === "term" || field === "epoch") {
    const term = Number(value);
    return (row) => {
      const life = data.lives[data.lane[row]];
      const at = life ? lifeAt(life, row) : -1;
      return at >= 0 && life.epoch[at] === term;
    };
  }
  if (field === "key") {
    const key = value.replace(/^k/, "");
    return (row) => [",", "}"].some((end) => detailOf(data, row).includes(`"key":${key}${end}`));
  }
  const fits = named(word), words = wordsOnScreen(data), hasKey = /^k\d+$/.test(word) ? tester(`key:${word}`) : () => false;
  return (row) => fits(data.kind[row]) || fits(data.sort[row]) || isOnNode(row, word) || words.get(row)?.includes(word) || hasKey(row) ||
    detailOf(data, row).toLowerCase().includes(word) || remarksText(data, row).toLowerCase().includes(word);
}

/** Moves from the selection to the next or previous match. */
function toMatch(step) {
  const { matches } = view;
  if (!matches.length) return;
  const at = lowerBound(matches, view.selected);
  const next = step > 0 ? (matches[at] === view.selected ? at + 1 : at) : at - 1;
  select(matches[(next + matches.length) % matches.length]);
}
