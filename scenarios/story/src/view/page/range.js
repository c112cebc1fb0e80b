// Measures the interval between two events and summarizes it. Select it with Shift-drag, or with m at the cursor.

const range = { from: null, to: null, isArmed: false };

/** Sets the range from two event rows in any order. Without the second, the range stays open. */
function setRange(from, to = null) {
  const isWhole = from !== null && to !== null;
  [range.from, range.to] = isWhole ? [Math.min(from, to), Math.max(from, to)] : [from, null];
  byId("range").hidden = range.from === null;
  if (range.from !== null) byId("range-text").textContent = isWhole ? rangeText() : "Measuring from here: press m again at the other end";
  byId("range-show").hidden = !isWhole;
}

/** Starts the range at the cursor, ends it there, or clears it. */
function measure() {
  const row = Math.max(rowAtCursor(), 0);
  if (range.from === null) setRange(row); else if (range.to === null && row !== range.from) setRange(range.from, row); else setRange(null);
  saveLink();
  changed();
}

function rangeText() {
  const { data } = view, list = data.messages, { from, to } = range;
  const first = lowerBound(list.sent, from), last = lowerBound(list.sent, to + 1);
  const tally = new Map();
  let lost = 0;
  for (let index = first; index < last; index++) {
    const { name } = FAMILIES[list.family[index]];
    tally.set(name, (tally.get(name) || 0) + 1);
    lost += list.lost[index];
  }
  const kinds = [...tally].sort((a, b) => b[1] - a[1]).slice(0, 4).map(([name, count]) => `${count.toLocaleString("en")} ${name}`);
  const sent = last > first ? `, ${(last - first).toLocaleString("en")} messages sent${lost ? `, ${lost.toLocaleString("en")} of them lost` : ""} (${kinds.join(", ")}${tally.size > 4 ? ", …" : ""})` : "";
  return `${span(data.t[to] - data.t[from])} from #${numberOf(data, from)} to #${numberOf(data, to)}: ${(to - from + 1).toLocaleString("en")} events${sent}`;
}

function drawRange(pen) {
  if (range.from === null) return;
  const from = xOf(axis.places[range.from]), to = range.to === null ? from : xOf(axis.places[range.to]);
  pen.fillStyle = colours.accent;
  pen.globalAlpha = 0.1;
  pen.fillRect(from, diagram.axis - 6, to - from, diagram.height);
  pen.globalAlpha = 1;
  for (const x of [from, to]) pen.fillRect(Math.round(x) - 0.5, diagram.axis - 6, 1, diagram.height);
  pen.fillRect(from, diagram.axis - 6, to - from, 1.5);
}

function watchRange() {
  byId("range-show").addEventListener("click", () => {
    const [from, to] = [range.from, range.to].map((row) => axis.places[row]), margin = (to - from) * 0.05;
    setWindow(from - margin, to + margin);
  });
  byId("range-end").addEventListener("click", () => { setRange(null); saveLink(); changed(); });
  byId("measure").addEventListener("click", () => { range.isArmed = !range.isArmed; changed(); });
}
