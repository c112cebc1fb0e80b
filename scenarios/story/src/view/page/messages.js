// Draws messages as lines between lanes. When there are too many to tell apart, `density.js` takes over.

/** Visits each message that is in view and not filtered out. */
function eachMessage(visit) {
  const { data } = view, list = data.messages;
  const until = lastAtOrBefore(list.x0, view.to) + 1;
  for (let index = 0; index < until; index++) {
    if ((index & 255) === 0 && list.blocks[index >> 8] < view.from) { index += 255; continue; }
    if (list.x1[index] < view.from || view.hiddenFamilies.has(list.family[index])) continue;
    const row = list.sent[index], end = list.ended[index];
    if (view.past && !(view.past[row] && (end < 0 || view.past[end]))) continue;
    if (!diagram.lanes[data.lane[row]] || !diagram.lanes[data.peer[row]]) continue;
    visit(index);
  }
}

/** Returns the ends of a message's line. The line of a message dropped at send stops partway. */
function lineOf(index) {
  const { data } = view, list = data.messages;
  const from = yOf(data.lane[list.sent[index]]), to = yOf(data.peer[list.sent[index]]);
  const x0 = xOf(list.x0[index]);
  if (!list.lost[index]) return [x0, from, xOf(list.x1[index]), to];
  const atOnce = list.to[index] === list.from[index];
  const share = atOnce ? 0.45 : 0.86;
  const x1 = atOnce ? x0 + Math.min(14, Math.abs(to - from) * 0.2) : x0 + (xOf(list.x1[index]) - x0) * share;
  return [x0, from, x1, from + (to - from) * share];
}

function drawMessages(pen) {
  const list = view.data.messages;
  const lines = FAMILIES.map(() => [[], [], []]);
  let total = 0;
  eachMessage((index) => { lines[list.family[index]][list.lost[index] ? 2 : list.reply[index]].push(index); total++; });
  diagram.isDense = total > Math.max((diagram.width - diagram.gutter) * 0.8, 300);
  // Exposed for tests.
  byId("diagram-canvas").dataset.messages = diagram.isDense ? "counted" : "lines";
  if (diagram.isDense) { drawDensity(pen, total); return; }
  const isSparse = total < 400;
  const strength = total < 100 ? 1 : total < 200 ? 0.7 : isSparse ? 0.5 : 0.4;
  const faded = view.isMatch ? 0.25 : 1;
  FAMILIES.forEach((family, number) => lines[number].forEach((some, style) => {
    if (!some.length) return;
    pen.strokeStyle = pen.fillStyle = colours.families[number];
    pen.lineWidth = family.id === "heartbeat" || family.id === "client" ? 0.7 : style === 1 ? 0.9 : 1.3;
    pen.globalAlpha = strength * faded * (style === 1 ? 0.75 : 1);
    pen.setLineDash(style === 2 ? [4, 3] : []);
    pen.beginPath();
    for (const index of some) {
      const [x0, y0, x1, y1] = lineOf(index);
      pen.moveTo(x0, y0);
      pen.lineTo(x1, y1);
    }
    pen.stroke();
    pen.setLineDash([]);
    if (isSparse && style < 2) some.forEach((index) => { if (list.ended[index] >= 0) arrowHead(pen, lineOf(index)); });
  }));
  pen.globalAlpha = strength * faded;
  drawLosses(pen, lines.flatMap((styles) => styles[2]), isSparse ? 3.5 : 2);
  pen.globalAlpha = 1;
}

function arrowHead(pen, [x0, y0, x1, y1]) {
  const angle = Math.atan2(y1 - y0, x1 - x0), back = 7;
  pen.beginPath();
  pen.moveTo(x1, y1);
  pen.lineTo(x1 - back * Math.cos(angle - 0.36), y1 - back * Math.sin(angle - 0.36));
  pen.lineTo(x1 - back * Math.cos(angle + 0.36), y1 - back * Math.sin(angle + 0.36));
  pen.fill();
}

function drawLosses(pen, indexes, size) {
  pen.strokeStyle = colours.fail;
  pen.lineWidth = 1.6;
  pen.beginPath();
  for (const index of indexes) {
    const [, , x, y] = lineOf(index);
    pen.moveTo(x - size, y - size); pen.lineTo(x + size, y + size);
    pen.moveTo(x - size, y + size); pen.lineTo(x + size, y - size);
  }
  pen.stroke();
}
