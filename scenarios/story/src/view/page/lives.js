// Node bars: thick for a leader, striped for a candidate, thin otherwise. The colour shows the term or epoch.

// Runs of very short states merge into one striped bar, labelled with their range of terms.

/** A state narrower than `SLIVER` pixels is a sliver, and `SLIVERS` of them in a row merge into one bar. */
const SLIVER = 7, SLIVERS = 4;

function drawLives(pen) {
  const { data } = view;
  diagram.labels = [];
  data.lives.forEach((life, node) => {
    const place = diagram.lanes[node];
    if (!place) return;
    pen.fillStyle = colours.line;
    pen.fillRect(diagram.gutter, place.y - 0.5, diagram.width, 1);
    const [since, until] = reachOfCone(data, node);
    let index = Math.max(lifeAt(life, rowAtPlace(view.from)), 0), slivers = [];
    const end = () => { drawSlivers(pen, place.y, slivers, life); slivers = []; };
    while (index < life.row.length) {
      let next = index + 1;
      const same = (at) => ["stand", "epoch", "word", "leads", "paused"].every((column) => life[column][at] === life[column][index]);
      while (next < life.row.length && same(next)) next++;
      const ends = next < life.row.length ? axis.places[life.row[next]] : endPlace(traceEnd(data, life.row[index]));
      const from = Math.max(axis.places[life.row[index]], axis.places[since] ?? Infinity), to = Math.min(ends, axis.places[until] ?? Infinity);
      if (from > view.to || life.row[index] > until) break;
      if (to < from) end();
      else if (xOf(to) - xOf(from) < SLIVER) slivers.push([from, to, index]);
      else { end(); drawStand(pen, place.y, from, to, life, index); }
      index = next;
    }
    end();
  });
}

/** Returns the first and the last row between which a node's states are in the selection's past or future. */
function reachOfCone(data, node) {
  if (!view.past) return [0, data.count];
  const isInside = (inside, row) => inside === 1 && data.lane[row] === node && !kindIs(data, row, "drop");
  return view.cone === "past" ? [0, view.past.findLastIndex(isInside)] : [view.past.findIndex(isInside), data.count];
}

function drawSlivers(pen, y, slivers, life) {
  const isDown = (index) => life.stand[index] === STAND.absent || life.stand[index] === STAND.crashed;
  const isOne = slivers.length >= SLIVERS && !slivers.some(([, , index]) => isDown(index));
  if (isOne) {
    const [[from], [, to, last]] = [slivers[0], slivers.at(-1)];
    // A node that has just started has no term yet.
    const [, , first] = slivers.find(([, , index]) => life.stand[index] !== STAND.up) ?? slivers[0];
    const [before, after] = [first, last].map((index) => markOf(view.data, life, index));
    const x = Math.max(xOf(from), diagram.gutter), width = Math.min(xOf(to), diagram.width) - x;
    pen.fillStyle = hatched(pen, before === after ? standColour(view.data, life, last) : colours.dim, 4);
    pen.fillRect(x, y - 5, width, 10);
    diagram.labels.push({ x, y, half: 5, room: width - 4, leads: false, colour: colours.dim, text: before === after ? before : `${before}–${after}` });
  }
  // Always draw a leader, however briefly it led.
  for (const [from, to, index] of slivers) if (!isOne || life.leads[index]) drawStand(pen, y, from, to, life, index);
}

function drawStand(pen, y, from, to, life, index) {
  const stand = life.stand[index], epoch = life.epoch[index], leads = Boolean(life.leads[index]);
  if (stand === STAND.absent || stand === STAND.crashed) return;
  const x = Math.max(xOf(from), diagram.gutter - 4), width = Math.max(xOf(to) - x, 1);
  const word = life.word[index];
  const stands = word === null && (stand === STAND.candidate || stand === STAND["pre-candidate"]);
  // With system-specific roles, the leading role is thick and all others are equally thin.
  const half = leads ? 9 : stands ? 6 : 2.5;
  const colour = standColour(view.data, life, index);
  // Stripes would be invisible on a campaign that is no wider than a line.
  const isWide = width > 4;
  pen.globalAlpha = life.paused[index] ? 0.35 : leads || stands ? (isWide || leads ? 1 : 0.45) : 0.75;
  pen.fillStyle = stands && isWide ? hatched(pen, colour, 4) : colour;
  pen.fillRect(x, y - half, width, half * 2);
  if (stands && isWide) {
    pen.strokeStyle = colour;
    pen.lineWidth = 1;
    pen.strokeRect(x, y - half, width, half * 2);
  }
  pen.globalAlpha = 1;
  const left = Math.max(x, diagram.gutter);
  diagram.labels.push({ x: left, y, half, room: Math.min(x + width, diagram.width) - left - 8, leads, colour,
    text: `${word ?? (stand === STAND.follower || stand === STAND.up ? "" : STANDS[stand])} ${markOf(view.data, life, index)}`.trim() });
}

/** Draws the bar labels over the arrows, skipping repeated ones. */
function drawStandLabels(pen) {
  pen.font = `600 10px ${colours.sans}`;
  pen.lineWidth = 3;
  pen.lineJoin = "round";
  let before = {};
  for (const { x, y, half, room, leads, colour, text } of diagram.labels) {
    const width = pen.measureText(text).width;
    if (room < width || !text || (before.y === y && before.text === text && x < before.until)) continue;
    before = { y, text, until: x + width + 90 };
    if (leads) {
      pen.fillStyle = colour;
      pen.fillRect(x + 1, y - half, width + 7, half * 2);
      pen.fillStyle = inkOn(colour);
      along(pen, text, x + 4, y + 0.5);
    } else {
      pen.strokeStyle = colours.page;
      along(pen, text, x + 4, y - half - 7, "strokeText");
      pen.fillStyle = colours.ink;
      along(pen, text, x + 4, y - half - 7);
    }
  }
  pen.font = `11px ${colours.sans}`;
}
