// The space-time diagram: a lane for each node and each client, events along them, messages between them.
//
// With `view.down` the axis runs down instead of right. Layout and drawing still use x along the axis and y across
// lanes. The canvas transposes the result, text is rotated along the axis or set upright, and mouse coordinates are
// transposed back.

/** The usual and the least height of a client's lane, and the least height of a node's bar. */
const CLIENT_LANE = 24, CLIENT_LEAST = 18, BAR_LEAST = 32;
const diagram = { height: 0, width: 0, gutter: GUTTER, axis: 22, lanes: [], shownNodes: [], tracks: [], isDense: false };

const xOf = (place) => diagram.gutter + ((place - view.from) / (view.to - view.from)) * (diagram.width - diagram.gutter);
const placeOf = (x) => view.from + ((x - diagram.gutter) / (diagram.width - diagram.gutter)) * (view.to - view.from);
const yOf = (lane) => diagram.lanes[lane]?.y ?? -100;

/** Lays out the lanes to fill the height, clients last. A node's bar takes `bar` of its lane, and its tracks the rest. */
function layOut(pen, width, room) {
  const { data } = view;
  diagram.width = width;
  [diagram.gutter, diagram.axis] = view.down ? [38, 66] : [width < 500 ? 58 : head.servers ? serverGutter(pen) : GUTTER, 22];
  const shown = [...data.lanes.keys()].filter((lane) => !view.hiddenLanes.has(lane));
  const withOperations = new Set(data.operations.map((operation) => operation.lane));
  diagram.shownNodes = shown.filter((lane) => lane < data.nodes);
  const clients = shown.filter((lane) => lane >= data.nodes && (head.servers || withOperations.has(lane) || !view.hiddenFamilies.has(FAMILY.client)));
  diagram.tracks = TRACKS.filter(({ id }) => view.tracks.has(id));
  diagram.bands = placedBands(pen);
  const top = diagram.axis + diagram.bands.reduce((most, band) => Math.max(most, band.track + 1), 0) * FAULT_ROW + 6;
  const tracks = diagram.tracks.length * TRACK_ROW + (diagram.tracks.length ? 3 : 0);
  diagram.gap = 0;
  // Below the lanes stand the lengths of gaps, and above those the end of the faults.
  const foot = healsOf(data).length ? 26 : 14;
  const perNode = (client) => (room - top - clients.length * client - foot - (data.compared ? 20 : 10)) / Math.max(diagram.shownNodes.length, 1) - tracks;
  const client = perNode(CLIENT_LANE) < 42 ? CLIENT_LEAST : head.servers && perNode(2 * CLIENT_LANE) > 80 ? 2 * CLIENT_LANE : CLIENT_LANE;
  const share = Math.min(Math.max(perNode(client), BAR_LEAST), view.down ? 240 : 120);
  // Tracks stay close to their own node, and the spare room goes between the nodes.
  const bar = tracks ? Math.min(share, 48) : share;
  diagram.lanes = [];
  let y = top;
  for (const lane of diagram.shownNodes) {
    // Leave a gap between two traces.
    if (data.compared && lane === data.compared.nodes && lane !== diagram.shownNodes[0]) { diagram.gap = y + 5; y += 10; }
    diagram.lanes[lane] = { top: y + (share - bar) / 2, y: y + share / 2, bar, height: bar + tracks };
    y += share + tracks;
  }
  y += clients.length ? 8 : 0;
  for (const lane of clients) { diagram.lanes[lane] = { top: y, y: y + client / 2, bar: client, height: client }; y += client; }
  diagram.top = top;
  diagram.height = Math.max(y + foot, room);
}

/** Returns whether the lanes take more room than the diagram has. */
const hasLanesOutOfSight = () => diagram.height > byId("diagram")[view.down ? "clientWidth" : "clientHeight"] + 1;

/** Scrolls a lane into the diagram's box. */
function revealLane(lane) {
  const box = byId("diagram"), place = diagram.lanes[lane];
  if (!place) return;
  const [scroll, room] = view.down ? ["scrollLeft", box.clientWidth] : ["scrollTop", box.clientHeight];
  box[scroll] = Math.min(Math.max(box[scroll], place.top + place.height - room), place.top);
}

function drawDiagram() {
  const box = byId("diagram");
  box.classList.toggle("down", view.down);
  const canvas = byId("diagram-canvas");
  const measure = canvas.getContext("2d");
  measure.font = `11px ${colours.sans}`;
  if (view.down) layOut(measure, box.clientHeight, box.clientWidth); else layOut(measure, box.clientWidth, box.clientHeight);
  const size = view.down ? [diagram.height, diagram.width] : [diagram.width, diagram.height];
  const pen = canvasOf(canvas, ...size);
  canvas.style.width = view.down ? `${size[0]}px` : "";
  if (view.down) pen.transform(0, 1, 1, 0, 0, 0);
  pen.font = `11px ${colours.sans}`;
  pen.textBaseline = "middle";
  pen.save();
  pen.beginPath();
  pen.rect(diagram.gutter, 0, diagram.width - diagram.gutter, diagram.height);
  pen.clip();
  drawAxis(pen);
  drawBands(pen);
  drawTracks(pen);
  drawLives(pen);
  drawMessages(pen);
  drawTicks(pen);
  drawHeal(pen);
  drawChain(pen);
  drawOperations(pen);
  drawStandLabels(pen);
  drawTrackLabels(pen);
  for (const [x, y] of diagram.violations) drawViolation(pen, x, y);
  drawTold(pen);
  drawRange(pen);
  drawMarks(pen);
  drawCursor(pen);
  drawParting(pen);
  pen.restore();
  drawGutter(pen);
}

/** Draws text along the time axis. */
function along(pen, text, x, y, how = "fillText") {
  if (!view.down) { pen[how](text, x, y); return; }
  pen.save();
  pen.translate(x, y);
  pen.scale(1, -1);
  pen[how](text, 0, 0);
  pen.restore();
}

/** Draws around a point without the transposition. */
function upright(pen, x, y, draw) {
  pen.save();
  pen.translate(x, y);
  if (view.down) pen.transform(0, 1, 1, 0, 0, 0);
  draw();
  pen.restore();
}

/** Visits each visible event of a node. */
function eachEvent(visit) {
  const { data } = view;
  const last = rowAtPlace(view.to);
  for (let row = lowerBound(axis.places, view.from); row <= last; row++) {
    if (data.lane[row] >= 0 && diagram.lanes[data.lane[row]] && isShown(row)) visit(row);
  }
}

/** Draws marks for state changes and search matches. */
function drawTicks(pen) {
  const { data } = view;
  const inSight = rowAtPlace(view.to) - rowAtPlace(view.from);
  const found = [];
  // Violations are drawn later, so that no label covers them.
  diagram.violations = [];
  eachEvent((row) => {
    const kind = data.names[data.kind[row]], x = xOf(axis.places[row]), y = yOf(data.lane[row]);
    if (view.isMatch?.[row]) found.push([x, y]);
    if (data.lane[row] >= data.nodes) return;
    if (kind === "violation") diagram.violations.push([x, y]);
    else if (inSight < 4000 && !diagram.isDense && !isOutsideStory(row)) drawSign(pen, data.remarks[row]?.own ? "own" : kind, x, y);
  });
  pen.strokeStyle = colours.accent;
  pen.lineWidth = 2;
  for (const [x, y] of found.slice(0, 5000)) { pen.beginPath(); pen.arc(x, y, 6, 0, 7); pen.stroke(); }
}

function drawSign(pen, kind, x, y) {
  pen.fillStyle = pen.strokeStyle = colours.ink;
  if (kind === "vote") { pen.beginPath(); pen.moveTo(x, y - 5); pen.lineTo(x + 4, y); pen.lineTo(x, y + 5); pen.lineTo(x - 4, y); pen.fill(); }
  else if (kind === "own") { pen.beginPath(); pen.arc(x, y - 7, 2.5, 0, 7); pen.fill(); }
  else if (kind === "commit") { pen.beginPath(); pen.moveTo(x, y + 3); pen.lineTo(x + 3.5, y + 9); pen.lineTo(x - 3.5, y + 9); pen.fill(); }
  else if (kind === "append") pen.fillRect(x - 1, y - 9, 2, 5);
  else if (kind === "truncate") { pen.fillStyle = colours.fail; pen.fillRect(x - 1, y - 11, 2, 9); pen.fillRect(x - 4, y - 11, 8, 2); }
  else if (kind === "snapshot" || kind === "install") pen.strokeRect(x - 4, y - 4, 8, 8);
  else if (kind === "crash") { pen.fillStyle = colours.fail; pen.fillRect(x - 1, y - 14, 2, 28); }
  else if (kind === "restart") { pen.fillStyle = colours.pass; pen.fillRect(x - 1, y - 14, 2, 28); }
}

function drawViolation(pen, x, y) {
  pen.fillStyle = colours.fail;
  pen.globalAlpha = 0.25;
  pen.beginPath(); pen.arc(x, y, 17, 0, 7); pen.fill();
  pen.globalAlpha = 1;
  pen.beginPath(); pen.arc(x, y, 8, 0, 7); pen.fill();
  pen.fillStyle = colours.page;
  upright(pen, x, y, () => { pen.fillRect(-1.2, -5, 2.4, 6); pen.fillRect(-1.2, 2.4, 2.4, 2.4); });
}

/** Draws a thick line through the causes of the selected event. */
function drawChain(pen) {
  const { data, selected, pointed } = view;
  if (pointed >= 0 && diagram.lanes[data.lane[pointed]]) {
    pen.strokeStyle = colours.select;
    pen.lineWidth = 3;
    pen.beginPath(); pen.arc(xOf(axis.places[pointed]), yOf(data.lane[pointed]), 13, 0, 7); pen.stroke();
  }
  if (selected < 0) return;
  const chain = reasonOf(data, selected, 400).filter((row) => diagram.lanes[data.lane[row]] && (row === selected || !isStoryOnly()));
  pen.strokeStyle = colours.select;
  pen.lineWidth = 2.2;
  pen.globalAlpha = 0.75;
  pen.lineJoin = "round";
  pen.beginPath();
  chain.forEach((row, index) => (index ? pen.lineTo : pen.moveTo).call(pen, xOf(axis.places[row]), yOf(data.lane[row])));
  pen.stroke();
  pen.globalAlpha = 1;
  if (chain[0] !== selected) return;
  const x = xOf(axis.places[selected]), y = yOf(data.lane[selected]);
  // Expose the selection's canvas position to tests.
  byId("diagram-canvas").dataset.selected = (view.down ? [y, x] : [x, y]).map(Math.round).join(" ");
  pen.lineWidth = 2;
  pen.fillStyle = colours.page;
  pen.beginPath(); pen.arc(x, y, kindIs(data, selected, "violation") ? 12 : 6, 0, 7);
  if (!kindIs(data, selected, "violation")) pen.fill();
  pen.stroke();
}

function drawCursor(pen) {
  const x = Math.round(xOf(view.cursor)) + 0.5;
  pen.strokeStyle = colours.select;
  pen.globalAlpha = 0.55;
  pen.lineWidth = 1;
  pen.setLineDash([3, 3]);
  pen.beginPath(); pen.moveTo(x, diagram.axis - 6); pen.lineTo(x, diagram.height); pen.stroke();
  pen.setLineDash([]);
  pen.globalAlpha = 1;
}

/** Marks the point where two traces diverge. */
function drawParting(pen) {
  const { compared } = view.data;
  if (!compared) return;
  pen.fillStyle = colours.line;
  if (diagram.gap) pen.fillRect(diagram.gutter, diagram.gap, diagram.width, 1.5);
  if (!compared.differs) return;
  const x = Math.round(xOf(placeAt(compared.parts)));
  pen.globalAlpha = 0.06;
  pen.fillStyle = colours.ink;
  pen.fillRect(diagram.gutter, diagram.axis, x - diagram.gutter, diagram.height);
  pen.globalAlpha = 1;
  pen.fillStyle = colours.fail;
  pen.fillRect(x - 1, diagram.axis - 6, 2, diagram.height);
  pen.font = `600 11px ${colours.sans}`;
  const label = "diverge";
  along(pen, label, x + 5 + pen.measureText(label).width > diagram.width ? x - 5 - pen.measureText(label).width : x + 5, diagram.axis + 8);
  pen.font = `11px ${colours.sans}`;
}

/** Draws the lane names, with each node's status at the cursor. */
function drawGutter(pen) {
  const { data } = view;
  pen.fillStyle = colours.page;
  pen.fillRect(0, 0, diagram.gutter, diagram.height);
  pen.fillStyle = colours.line;
  pen.fillRect(diagram.gutter - 1, diagram.axis, 1, diagram.height);
  // In a left gutter, the name goes above the node's status. In a top gutter, it is centred in the lane.
  const name = (text, y, shift) => {
    if (view.down) upright(pen, diagram.gutter / 2 + shift, y, () => pen.fillText(text, 0, 0));
    else pen.fillText(text, diagram.gutter - 9, y + shift);
  };
  pen.textAlign = view.down ? "center" : "right";
  pen.fillStyle = colours.dim;
  pen.font = `10px ${colours.sans}`;
  if (!view.down) diagram.faultRows.forEach((row, index) => name(fitted(pen, row, diagram.gutter - 12), diagram.axis + (index + 0.5) * FAULT_ROW, 0));
  diagram.lanes.forEach((place, lane) => {
    const life = data.lives[lane];
    pen.font = `600 12px ${colours.mono}`;
    pen.fillStyle = colours.ink;
    const label = laneLabel(data.lanes[lane]);
    name(pen.measureText(label).width <= (view.down ? place.height : diagram.gutter - 10) ? label : data.lanes[lane], place.y, life ? -6 : 0);
    if (!life) return;
    const at = timeAt(view.cursor) > traceEnd(data, life.row[0]) ? -1 : lifeAt(life, rowAtCursor());
    pen.font = `10px ${colours.sans}`;
    pen.fillStyle = colours.dim;
    name(fitted(pen, standName(life, at), view.down ? place.bar - 4 : diagram.gutter - 14), place.y, 8);
    if (!view.down) diagram.tracks.forEach((track, index) => name(track.name, place.top + place.bar + (index + 0.5) * TRACK_ROW, 0));
  });
  pen.textAlign = "left";
}

/** Returns the last event at the cursor, or the end of the selected event's step if the cursor is on that. */
function rowAtCursor() {
  const { selected, cursor } = view;
  return selected >= 0 && axis.places[selected] === cursor ? stepEndOf(view.data, selected) : rowAtPlace(cursor);
}
