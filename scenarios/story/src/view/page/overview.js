// An overview strip of the whole run: activity, leaders by term or epoch (if any), fault intervals and the failure.
// Dragging moves the window.

const overview = { width: 0, height: 40, rows: [], drag: null, busy: null, gutter: GUTTER };
const ROW = 12.5, OVERVIEW_TOP = 6, VEIL = 0.35;

const overviewX = (place) => overview.gutter + (place / axis.end) * (overview.width - overview.gutter - 8);
const overviewPlace = (x) => ((x - overview.gutter) / (overview.width - overview.gutter - 8)) * axis.end;

/** Returns the names of the rows that have content. */
function overviewRows() {
  const { bands, compared, tells, leaders } = view.data;
  const name = tells.roles ? "leader" : leaders[0]?.word ?? "";
  const led = !leaders.length ? [] : compared ? [name, `${name} ′`] : [name];
  return ["events", ...led, ...BAND_ROWS.filter((_, row) => bands.some((band) => bandRow(band) === row)).map(([kinds]) => kinds)];
}

function drawOverview() {
  const canvas = byId("overview-canvas");
  overview.rows = overviewRows();
  overview.height = 12 + ROW * overview.rows.length;
  overview.width = byId("overview").clientWidth;
  overview.gutter = overview.width < 500 ? 58 : GUTTER;
  const pen = canvasOf(canvas, overview.width, overview.height);
  pen.textBaseline = "middle";
  pen.font = `10px ${colours.sans}`;
  pen.textAlign = "right";
  pen.fillStyle = colours.dim;
  overview.rows.forEach((name, index) => pen.fillText(fitted(pen, name, overview.gutter - 10), overview.gutter - 9, OVERVIEW_TOP + index * ROW + 6));
  pen.textAlign = "left";
  pen.fillStyle = colours.faint;
  overview.rows.forEach((_, index) => pen.fillRect(overview.gutter, rowY(index), overview.width - overview.gutter - 8, ROW - 3));
  drawBusy(pen);
  drawLeaders(pen);
  drawOverviewBands(pen);
  pen.fillStyle = colours.pass;
  for (const row of healsOf(view.data)) pen.fillRect(overviewX(axis.places[row]) - 1, 3, 1.5, overview.height - 8);
  drawFailure(pen);
  drawWindow(pen);
  // Draw labels over the dimmed area outside the window, so that they stay readable there.
  const [from, to] = [overviewX(view.from), overviewX(view.to)];
  for (const [label, x, y, epoch] of overview.labels) {
    pen.fillStyle = inkOn(x >= from && x <= to ? termColour(epoch) : mixed(termColour(epoch), colours.panel, VEIL));
    pen.fillText(label, x, y);
  }
}

const rowY = (index) => OVERVIEW_TOP + index * ROW + 1;

/** Counts the events in each stretch of the run. */
function drawBusy(pen) {
  const { data } = view, columns = Math.max(Math.floor((overview.width - overview.gutter - 8) / 2), 1), key = `${axis.key}/${columns}`;
  if (overview.busy?.key !== key) {
    const counts = new Uint32Array(columns + 1);
    for (let row = 0; row < data.count; row++) if (data.ranks[row] > 0) counts[Math.floor((axis.places[row] / axis.end) * columns)]++;
    overview.busy = { key, counts, most: counts.reduce((most, count) => Math.max(most, count), 1) };
  }
  const { counts, most } = overview.busy;
  pen.fillStyle = colours.hatch;
  counts.forEach((count, column) => {
    const height = count ? Math.max(Math.sqrt(count / most) * (ROW - 3), 1) : 0;
    pen.fillRect(overview.gutter + column * 2, rowY(0) + ROW - 3 - height, 2, height);
  });
}

function drawLeaders(pen) {
  overview.labels = [];
  for (const { node, epoch, mark, x0, x1 } of view.data.leaders) {
    const x = overviewX(x0), width = Math.max(overviewX(x1) - x, 1.5);
    const y = rowY(1 + (view.data.compared && node >= view.data.compared.nodes ? 1 : 0));
    pen.fillStyle = termColour(epoch);
    pen.fillRect(x, y, width, ROW - 3);
    const label = `${view.data.lanes[node]} ${mark}`.trim();
    if (width > pen.measureText(label).width + 6) overview.labels.push([label, x + 3, y + ROW / 2 - 1, epoch]);
  }
}

function drawOverviewBands(pen) {
  for (const band of view.data.bands) {
    const x = overviewX(band.x0), y = rowY(overview.rows.indexOf(BAND_ROWS[bandRow(band)][0]));
    pen.globalAlpha = band.to > band.from ? 0.6 : 1;
    pen.fillStyle = colours[BAND_COLOUR[band.kind] || "cut"];
    pen.fillRect(x, y, Math.max(overviewX(band.x1) - x, 1.5), ROW - 3);
  }
  pen.globalAlpha = 1;
}

function drawFailure(pen) {
  const { data } = view;
  if (data.focus < 0 || data.passed) return;
  const x = overviewX(axis.places[data.focus]);
  pen.fillStyle = colours.fail;
  pen.fillRect(x - 1, 3, 2, overview.height - 8);
  pen.beginPath(); pen.moveTo(x - 6, 0); pen.lineTo(x + 6, 0); pen.lineTo(x, 8); pen.fill();
}

function drawWindow(pen) {
  const from = Math.max(overviewX(view.from), overview.gutter), to = Math.min(Math.max(overviewX(view.to), from + 4), overview.width - 6);
  pen.fillStyle = colours.panel;
  pen.globalAlpha = VEIL;
  pen.fillRect(overview.gutter, 2, from - overview.gutter, overview.height - 6);
  pen.fillRect(to, 2, overview.width - 8 - to, overview.height - 6);
  pen.globalAlpha = 1;
  pen.strokeStyle = colours.select;
  pen.lineWidth = 1.5;
  pen.strokeRect(from, 2.5, to - from, overview.height - 6);
  pen.fillStyle = colours.select;
  for (const x of [from, to]) pen.fillRect(x - 2, overview.height / 2 - 9, 4, 18);
}

const least = () => (axis.byEvents ? 4 : 1000);

function watchOverview() {
  const canvas = byId("overview-canvas");
  const at = (event) => event.clientX - canvas.getBoundingClientRect().left;
  canvas.addEventListener("pointerdown", (event) => {
    const x = at(event), from = overviewX(view.from), to = overviewX(view.to);
    const edge = Math.abs(x - from) < 7 ? "from" : Math.abs(x - to) < 7 ? "to" : null;
    const inside = x > from && x < to;
    if (!edge && !inside) {
      const half = (view.to - view.from) / 2, centre = overviewPlace(x);
      setWindow(centre - half, centre + half);
    }
    overview.drag = { edge: to - from < 12 ? null : edge, x, from: view.from, to: view.to };
    canvas.setPointerCapture(event.pointerId);
  });
  canvas.addEventListener("pointermove", (event) => {
    const { drag } = overview;
    if (!drag) return;
    const by = overviewPlace(at(event)) - overviewPlace(drag.x);
    if (drag.edge === "from") setWindow(Math.min(drag.from + by, drag.to - least()), drag.to);
    else if (drag.edge === "to") setWindow(drag.from, Math.max(drag.to + by, drag.from + least()));
    else setWindow(drag.from + by, drag.to + by);
  });
  const release = () => { overview.drag = null; };
  canvas.addEventListener("pointerup", release);
  canvas.addEventListener("pointercancel", release);
  canvas.addEventListener("wheel", (event) => { event.preventDefault(); zoom(event.deltaY > 0 ? 1.25 : 0.8, (view.from + view.to) / 2); }, { passive: false });
}
