// The highlights of a passing run: new leaders, faults and membership changes. Such a run has no failure story, so the
// page opens where the highlights are densest.

const MOMENTS_MAX = 200;

/** Returns the highlights, in the same form as story steps. */
function momentsTold(data) {
  const told = [];
  const add = (row, lane, text) => told.push({ row, seq: data.seq[row], t: data.t[row], place: lane >= 0 ? data.lanes[lane] : "world", text });
  const lasting = ({ from, to, endRow }) => (endRow < 0 ? "until the end" : `for ${rounded(to - from)}`);
  for (const leader of data.leaders) {
    const { node, row, word, mark } = leader;
    add(row, node, `${data.tells.roles && word === null ? "becomes leader" : `is ${word}`}${mark ? ` (${markInWords(data, mark)})` : ""} ${lasting(leader)}`);
  }
  for (const band of data.bands) {
    const isOfNode = band.kind === "crash" || band.kind === "pause";
    // Attribute a single-node fault to that node, not to the world.
    const name = band.kind !== "cut" && band.lanes.length === 1 ? data.lanes[band.lanes[0]] : null;
    const isOwn = name !== null && band.label.startsWith(`${name} `);
    const what = band.kind === "cut" ? `the network is cut: ${band.label}` : isOfNode ? (band.kind === "crash" ? "crashes" : "is paused") : isOwn ? band.label.slice(name.length + 1) : band.label;
    add(band.row, isOfNode || isOwn ? band.lanes[0] : -1, band.to > band.from ? `${what}, ${lasting(band)}` : what);
  }
  told.sort((a, b) => a.row - b.row);
  return told;
}

const markInWords = (data, mark) => `${data.tells.roles ? "term" : "epoch"} ${mark.slice(1)}`;

/** How much each event kind contributes to a span's interest. */
const WEIGHTS = { role: 3, stand: 3, vote: 2, crash: 5, restart: 4, pause: 3, cut: 5, mend: 3, truncate: 6, install: 5, configuration: 4, violation: 9, append: 1, commit: 1, return: 1, drop: 1 };

/** Returns the most eventful time span of a given number of events. Variety counts for more than repetition. */
function mostEventful(data, size = 260) {
  const sorts = Object.keys(WEIGHTS), weightOf = data.names.map((name) => sorts.indexOf(name));
  const rows = [], counts = new Float64Array(sorts.length);
  for (let row = 0; row < data.count; row++) if (data.t[row] > 0 && data.lane[row] < data.nodes && isSeen(row)) rows.push(row);
  if (rows.length === 0) return [0, data.end];
  const sortAt = (index) => weightOf[data.kind[rows[index]]];
  let best = [-1, 0];
  const count = (index, by) => { if (index >= 0 && sortAt(index) >= 0) counts[sortAt(index)] += by; };
  for (let index = 0; index < rows.length; index++) {
    count(index, 1);
    count(index - size, -1);
    const worth = sorts.reduce((sum, sort, number) => sum + WEIGHTS[sort] * Math.sqrt(counts[number]), 0);
    if (worth > best[0]) best = [worth, index];
  }
  const [from, to] = [data.t[rows[Math.max(best[1] - size + 1, 0)]], data.t[rows[best[1]]]];
  const length = Math.max(to - from, 1e6);
  return [from - length * 0.04, to + length * 0.06];
}

/** Returns the event that a passing run opens at: the first visible step, or else the first client response. */
function firstStep(data) {
  const [from, to] = [timeAt(view.from), timeAt(view.to)];
  const step = steps.find(({ row, t }) => row >= 0 && t > 0 && t >= from && t <= to);
  return step?.row ?? data.operations.find((operation) => operation.to !== null && operation.from >= from && operation.to <= to)?.back ?? -1;
}
