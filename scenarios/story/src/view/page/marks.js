// User marks: notes on events, which are stored in the link.

const MARK_MAX = 80;
/** The note of each mark, keyed by event row. */
const marks = new Map();

function toggleMark() {
  const { selected } = view;
  if (selected < 0) return;
  if (!marks.delete(selected)) marks.set(selected, "");
  saveLink();
  changed();
  drawMarkText();
  if (marks.has(selected)) byId("mark-text").focus();
}

/** Moves to the next or previous mark. */
function toMark(by) {
  const rows = [...marks.keys()].sort((a, b) => a - b), here = view.selected >= 0 ? view.selected : rowAtCursor();
  const row = by > 0 ? rows.find((one) => one > here) ?? rows[0] : rows.findLast((one) => one < here) ?? rows.at(-1);
  if (row !== undefined) select(row);
}

/** Shows the note field while a marked event is selected. */
function drawMarkText() {
  const box = byId("mark-text"), isMarked = marks.has(view.selected);
  box.hidden = !isMarked;
  byId("mark").setAttribute("aria-pressed", String(isMarked));
  byId("mark").disabled = view.selected < 0;
  if (isMarked && document.activeElement !== box) box.value = marks.get(view.selected);
}

function drawMarks(pen) {
  pen.font = `600 11px ${colours.sans}`;
  let until = -Infinity, step = 0;
  for (const [row, text] of [...marks].sort(([a], [b]) => a - b)) {
    const at = Math.round(xOf(axis.places[row])), label = text || `#${numberOf(view.data, row)}`;
    const width = pen.measureText(label).width + 10, x = at <= diagram.width ? Math.min(at, diagram.width - width) : at;
    if (at < diagram.gutter || at > diagram.width) continue;
    // Stagger flags that would overlap.
    step = x < until ? (step + 1) % 4 : 0;
    until = Math.max(until, x + width);
    const y = diagram.top + 2 + step * 17;
    pen.fillStyle = colours.accent;
    pen.fillRect(at - 0.5, diagram.axis, 1.5, diagram.height);
    pen.fillRect(x, y, width, 15);
    pen.fillStyle = inkOn(colours.accent);
    along(pen, label, x + 5, y + 8);
  }
  pen.font = `11px ${colours.sans}`;
}

function watchMarks() {
  byId("mark").addEventListener("click", toggleMark);
  byId("mark-text").addEventListener("input", () => { marks.set(view.selected, byId("mark-text").value.slice(0, MARK_MAX)); saveLink(); changed(); });
  byId("mark-text").addEventListener("keydown", (event) => { if (event.key === "Enter") event.target.blur(); });
}
