// Draws faults as bands above the lanes: individually labelled if they all fit, otherwise one row per kind.

const FAULT_ROW = 15, FAULT_TRACKS = 6;
const BAND_COLOUR = { cut: "cut", crash: "dim", "squall:stop": "dim", pause: "accent", "squall:hold-thread": "accent", "call-struck": "fail", network: "cut", clock: "dim" };
const BAND_ROWS = [["cuts", "cut"], ["crashes", "crash"], ["stops", "squall:stop"], ["pauses", "pause"], ["calls", "call-struck"], ["other faults", ""]];
const bandRow = (band) => { const row = BAND_ROWS.findIndex(([, kind]) => kind === band.kind); return row < 0 ? BAND_ROWS.length - 1 : row; };

/** The side of a cut's label that has only clients, as `describe_cut` in `timeline/faults.rs` writes it. */
const CLIENT_SIDE = /(?<=^|[∥⇥] )c\d+( c\d+)*(?= [∥⇥]|$)/;

/** Returns the faults, merging those that hit several clients or clocks over the same interval. */
function unitedBands(raw) {
  const united = new Map();
  for (const [kind, label, row, from, to, lanes] of raw.bands) {
    const isClients = kind === "cut" && CLIENT_SIDE.test(label);
    const side = raw.compared ? raw.compared.side[row] : 0;
    const key = isClients ? [kind, label.replace(CLIENT_SIDE, ""), from, to, side].join("|") : kind === "clock" ? [kind, from, side].join("|") : united.size;
    const band = united.get(key);
    if (band) { band.lanes.push(...lanes.filter((lane) => !band.lanes.includes(lane))); band.labels.push(label); }
    else united.set(key, { kind, label, labels: [label], row, from, to, lanes: [...lanes] });
  }
  for (const band of united.values()) band.label = bandLabel(band);
  return [...united.values()];
}

/** Returns a merged fault's label, which names cut-off clients and counts clocks. */
function bandLabel({ kind, labels }) {
  if (kind === "clock" && labels.length > 1) return `${labels.length} clocks change`;
  if (labels.length === 1) return labels[0];
  const clients = [...new Set(labels.flatMap((label) => CLIENT_SIDE.exec(label)[0].split(" ")))];
  return labels[0].replace(CLIENT_SIDE, clients.length <= 3 ? clients.join(" ") : `${clients.length} clients`);
}

/** Returns the event that ended a fault, or -1 if it lasts to the end. */
function endOf(data, band) {
  if (band.to === band.from) return band.row;
  const isOfNode = ["crash", "pause", "squall:stop"].includes(band.kind);
  const enders = isOfNode ? ["restart", "resume", "crash", "process-restarts"] : ["mend", "heal", "restore", "release", "network", "cut", "impair-links", "hold-links"];
  const first = lowerBound(data.t, band.to);
  for (let row = first; row < data.count && data.t[row] === band.to; row++) {
    if (row > band.row && kindIs(data, row, ...enders) && (!isOfNode || band.lanes.includes(data.lane[row]))) return row;
  }
  return band.to < traceEnd(data, band.row) && first < data.count ? first : -1;
}

/** Returns the text shown next to a fault's bar. */
const bandText = (band) => (band.kind === "cut" ? (head.servers ? nameCut(band.label) : `cut ${band.label}`) : band.label);

/** Puts each visible fault and its label in the first free track, or groups by kind if that needs too many tracks. */
function placedBands(pen) {
  const inSight = view.data.bands.filter((band) => band.x1 >= view.from && band.x0 <= view.to);
  const scale = (view.to - view.from) / (diagram.width - diagram.gutter);
  const free = [], placed = [];
  for (const band of inSight) {
    const from = Math.max(band.x0, view.from);
    const track = free.findIndex((until) => until <= from);
    const place = track < 0 ? free.length : track;
    if (place >= FAULT_TRACKS) {
      const rows = BAND_ROWS.map((_, row) => inSight.some((one) => bandRow(one) === row));
      const trackOf = rows.map((_, row) => rows.slice(0, row).filter(Boolean).length);
      diagram.faultRows = BAND_ROWS.filter((_, row) => rows[row]).map(([name]) => name);
      return inSight.map((one) => ({ ...one, track: trackOf[bandRow(one)], isCrowded: true }));
    }
    free[place] = Math.max(band.x1, from + (Math.min(pen.measureText(bandText(band)).width, 260) + 12) * scale);
    placed.push({ ...band, track: place, isCrowded: false });
  }
  diagram.faultRows = free.length ? ["faults"] : [];
  return placed;
}

function drawBands(pen) {
  for (const band of diagram.bands) {
    const x = xOf(band.x0), width = Math.max(xOf(band.x1) - x, 3);
    const colour = colours[BAND_COLOUR[band.kind] || "cut"];
    const y = diagram.axis + band.track * FAULT_ROW, left = Math.max(x, diagram.gutter);
    pen.globalAlpha = band.isCrowded ? 0.5 : 0.22;
    pen.fillStyle = colour;
    pen.fillRect(x, y, width, FAULT_ROW - 2);
    pen.globalAlpha = 1;
    if (!band.isCrowded || width < 8) pen.fillRect(x, y, 2, FAULT_ROW - 2);
    pen.fillStyle = colours.ink;
    if (!band.isCrowded) along(pen, fitted(pen, bandText(band), diagram.width - left - 8), left + 5, y + FAULT_ROW / 2 - 0.5);
    for (const lane of band.lanes) {
      const place = diagram.lanes[lane];
      if (!place || band.to === band.from) continue;
      pen.fillStyle = band.kind === "crash" ? hatched(pen, colours.hatch) : colour;
      pen.globalAlpha = band.kind === "crash" ? 0.8 : 0.12;
      pen.fillRect(x, place.top + 1, width, place.height - 2);
      pen.globalAlpha = 1;
    }
  }
}

/** Returns the events that end all faults, except those at the start of the run. */
const healsOf = (data) => (data.heals ??= Array.from(data.kind.keys()).filter((row) => data.kind[row] === data.kinds.heal && data.t[row] > 0));

/** Marks the end of the fault phase and, if recovery failed, its deadline. */
function drawHeal(pen) {
  const { data } = view;
  const isLate = (row) => data.kind[row] === data.kinds.verdict && head.signature.startsWith("recovers/");
  const lines = healsOf(data).map((row) => [row, "faults end", colours.pass]);
  if (data.count && isLate(data.count - 1)) lines.push([data.count - 1, "deadline", colours.fail]);
  for (const [row, label, colour] of lines) {
    const x = Math.round(xOf(axis.places[row]));
    if (x < diagram.gutter || x > diagram.width) continue;
    pen.fillStyle = colour;
    pen.fillRect(x, diagram.axis - 6, 1.5, diagram.height - diagram.axis - 7);
    const width = pen.measureText(label).width;
    along(pen, label, x + 5 + width > diagram.width ? x - 5 - width : x + 5, diagram.height - 18);
  }
}
