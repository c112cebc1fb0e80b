// Keyboard shortcuts and help.

const HELP = [
  ["← →", "previous, next event in the lane"], ["Shift ← →", "previous, next event anywhere"], ["[ ]", "follow the message back, forward"], ["w", "why: go to the cause"],
  ["j k", "next, previous step of the story"], ["f", "go to the failure"], ["n N", "next, previous fault"], ["/", "search; Enter and Shift Enter step through the matches"], ["+ - 0", "zoom in, out, the whole run"],
  ["a d", "move the window"], ["e", "event axis or time axis"], ["space", "play or pause"], ["m", "measure: set the start, set the end, clear"], ["b B", "mark the event, go to the next mark; links keep them"], ["1 … 9", "follow one node: step along its lane"], ["p o", "show only the selection's past, future"], ["t", "horizontal or vertical axis (then ↑ ↓ step too)"], ["h", "heartbeats"], ["l", "show or hide the logs"], ["c", "client messages"], ["Esc", "cancel or deselect"], ["?", "this"],
  ["drag, wheel", "move, zoom; on the strip above too"], ["Ctrl wheel", "zoom, where the wheel scrolls to more lanes"], ["Shift drag", "measure a range"],
];

/** Returns the event, operation, message or fault under the mouse. */
function under(x, y) {
  const { data } = view;
  if (y > diagram.axis && y < diagram.top) {
    const band = diagram.bands.find((one) => y >= diagram.axis + one.track * FAULT_ROW && y < diagram.axis + (one.track + 1) * FAULT_ROW && x >= xOf(one.x0) - 2 && x <= Math.max(xOf(one.x1), xOf(one.x0) + 60));
    if (band) return { band, row: band.row };
  }
  const track = trackAt(x, y);
  if (track) return { track, row: track.span ? track.span.from : -1 };
  const operation = operationAt(x, y);
  if (operation) return { operation, row: operation.part === PART.stuck || operation.back === null ? operation.back ?? operation.call : operation.call };
  let best = 90, row = -1;
  eachEvent((candidate) => {
    if (diagram.isDense && data.ranks[candidate] < 2) return;
    const dx = xOf(axis.places[candidate]) - x, dy = yOf(data.lane[candidate]) - y;
    const weight = dx * dx + dy * dy - data.ranks[candidate] * 12 - (kindIs(data, candidate, "violation") ? 200 : 0);
    if (weight < best) { best = weight; row = candidate; }
  });
  if (row >= 0) return { row };
  const link = linkAt(x, y);
  if (link) return { link, row: -1 };
  if (diagram.isDense) return null;
  let nearest = 5, message = -1;
  eachMessage((index) => {
    const distance = toLine(x, y, lineOf(index));
    if (distance < nearest) { nearest = distance; message = index; }
  });
  return message >= 0 ? { message, row: data.messages.sent[message] } : null;
}

function toLine(x, y, [x0, y0, x1, y1]) {
  const length = (x1 - x0) ** 2 + (y1 - y0) ** 2;
  const share = length ? Math.min(Math.max(((x - x0) * (x1 - x0) + (y - y0) * (y1 - y0)) / length, 0), 1) : 0;
  return Math.hypot(x - x0 - share * (x1 - x0), y - y0 - share * (y1 - y0));
}

/** Steps to the next event in a direction, in the selection's lane or in any lane. */
function step(by, anywhere) {
  const { data } = view;
  let row = view.selected >= 0 ? view.selected : rowAtPlace(view.cursor) + (by > 0 ? 0 : 1);
  const lane = view.selected >= 0 ? data.lane[view.selected] : -1;
  for (row += by; row >= 0 && row < data.count; row += by) {
    const isOurs = anywhere || lane < 0 || data.lane[row] === lane;
    if (isOurs && isShown(row) && isSeen(row)) { select(row); return; }
  }
}

/** Returns whether an event has a visible mark or line. */
function isSeen(row) {
  const { data } = view;
  if (isStoryOnly()) return !isOutsideStory(row);
  if (data.ranks[row] === 2) return true;
  if (data.ranks[row] === 0) return false;
  const sent = kindIs(data, row, "send") ? row : data.cause[row];
  const list = data.messages, index = sent >= 0 ? lowerBound(list.sent, sent) : -1;
  return index < 0 || list.sent[index] !== sent || !view.hiddenFamilies.has(list.family[index]);
}

function toFailure() {
  if (view.data.focus < 0) return;
  setTimes(...firstTimes(view.data));
  select(view.data.focus, false);
}

function toFault(by) {
  const { bands } = view.data;
  const here = view.selected >= 0 ? view.selected : rowAtPlace(view.cursor);
  const found = by > 0 ? bands.find((band) => band.row > here) : bands.findLast((band) => band.row < here);
  if (found) select(found.row);
}

function toOtherEnd(by) {
  const { data, selected } = view;
  if (selected < 0) return;
  if (by > 0) { const next = effects(data, selected); if (next.length) select(next[0]); }
  else if (data.cause[selected] >= 0) select(data.cause[selected]);
}

function follow(number) {
  const { data } = view;
  const lane = number - 1;
  if (lane >= data.nodes) return;
  const isOnLane = (row) => data.lane[row] === lane && data.ranks[row] > 0 && isSeen(row) && (!view.past || view.past[row]);
  let row = rowAtPlace(view.cursor);
  while (row >= 0 && !isOnLane(row)) row--;
  if (row < 0) row = data.lane.findIndex((_, later) => isOnLane(later));
  if (row >= 0) select(row);
}

const KEYS = {
  "w": () => toOtherEnd(-1), "[": () => toOtherEnd(-1), "]": () => toOtherEnd(1), "f": toFailure, "n": () => toFault(1), "N": () => toFault(-1),
  "j": () => tell(1), "k": () => tell(-1),
  "+": () => zoom(0.6), "=": () => zoom(0.6), "-": () => zoom(1 / 0.6), "0": () => setWindow(0, axis.end),
  "a": () => pan((view.from - view.to) * 0.3), "d": () => pan((view.to - view.from) * 0.3),
  "p": () => toggleCone("past"), "o": () => toggleCone("future"), "t": () => setDown(!view.down), "e": () => setByEvents(!axis.byEvents), " ": play, "m": measure, "l": toggleLogs, "b": toggleMark, "B": () => toMark(1), "h": () => toggleFamily("heartbeat"), "c": () => toggleFamily("client"),
  "/": () => { byId("search").focus(); byId("search").select(); }, "?": () => byId("help").showModal(),
};

const toggleCone = (name) => setCone(view.cone === name ? "" : name);

function toggleFamily(id) {
  const index = FAMILY[id];
  if (!view.hiddenFamilies.delete(index)) view.hiddenFamilies.add(index);
  saveLink();
  changed();
}

/** Escape cancels the innermost of: a field, the menu, playback, a range, the selection. */
function letGo(target, isTyping) {
  if (target === byId("search")) { target.value = ""; search(""); }
  if (isTyping) target.blur();
  else if (byId("shown").open) byId("shown").open = false;
  else if (playing) stopPlaying();
  else if (range.from !== null) { setRange(null); saveLink(); changed(); }
  else select(-1);
}

function watchKeys() {
  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || byId("help").open) return;
    const isTyping = event.target instanceof HTMLInputElement;
    if (event.key === "Escape") { letGo(event.target, isTyping); return; }
    if (isTyping || (event.key === " " && event.target.closest?.("button, summary"))) return;
    const by = { ArrowLeft: -1, ArrowRight: 1, ...(view.down ? { ArrowUp: -1, ArrowDown: 1 } : {}) }[event.key];
    if (by) { event.preventDefault(); step(by, event.shiftKey); return; }
    if (/^[1-9]$/.test(event.key)) { follow(Number(event.key)); return; }
    const act = Object.hasOwn(KEYS, event.key) ? KEYS[event.key] : null;
    if (act) { event.preventDefault(); act(); }
  });
  const box = byId("search");
  let waiting = 0;
  box.addEventListener("input", () => { clearTimeout(waiting); waiting = setTimeout(() => search(box.value), 150); });
  box.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    clearTimeout(waiting);
    if (view.query !== box.value) search(box.value);
    toMatch(event.shiftKey ? -1 : 1);
  });
}
