// A density view of traffic per link, used when individual lines would blur together. A node's lane has one row per
// peer, above or below its bar to match the peer's position, showing the kind and volume of arrivals. Losses are red,
// and a cut link is empty.

/** Counts the visible messages by link, column and family. Lost messages are counted separately. */
function countedMessages(total) {
  const { data } = view, list = data.messages, { nodes } = data;
  // Make columns wide enough that an active link looks solid rather than dotted.
  const links = diagram.shownNodes.length * (diagram.shownNodes.length - 1);
  const cell = Math.min(Math.max(Math.round(((diagram.width - diagram.gutter) * links) / total), 3), 8);
  const columns = Math.ceil((diagram.width - diagram.gutter) / cell) + 1, families = FAMILIES.length;
  const counts = new Uint16Array(nodes * nodes * columns * (families + 1));
  const seen = new Set();
  let most = 1;
  const sums = new Uint16Array(nodes * nodes * columns);
  eachMessage((index) => {
    const from = data.lane[list.sent[index]], to = data.peer[list.sent[index]];
    if (from >= nodes || to >= nodes || from === to) return;
    const column = Math.floor((xOf(list.x1[index]) - diagram.gutter) / cell);
    if (column < 0 || column >= columns) return;
    const place = (to * nodes + from) * columns + column;
    const family = list.lost[index] ? families : list.family[index];
    counts[place * (families + 1) + family]++;
    seen.add(family);
    most = Math.max(most, ++sums[place]);
  });
  return { cell, columns, families, counts, sums, seen: [...seen], most };
}

/** Returns a link's row in the receiver's lane. The nearest neighbour is closest to the bar. */
function linkRow(to, from) {
  const place = diagram.lanes[to], shown = diagram.shownNodes;
  const [own, other] = [shown.indexOf(to), shown.indexOf(from)];
  const isAbove = other < own, count = isAbove ? own : shown.length - 1 - own, steps = Math.abs(own - other) - 1;
  const room = isAbove ? place.y - 10 - (place.top + 2) : place.top + place.bar - 2 - (place.y + 10);
  const height = Math.min(room / Math.max(count, 1), 18);
  return { y: isAbove ? place.y - 10 - (steps + 1) * height : place.y + 10 + steps * height, height, isAbove };
}

function drawDensity(pen, total) {
  const counted = countedMessages(total), { cell: wide, columns, families, counts, sums, seen, most } = counted;
  diagram.counted = counted;
  const { nodes } = view.data, faded = view.isMatch ? 0.4 : 1;
  const colourOf = (family) => (family === families ? colours.fail : colours.families[family]);
  for (const to of diagram.shownNodes) for (const from of diagram.shownNodes) {
    if (to === from) continue;
    const row = linkRow(to, from), first = (to * nodes + from) * columns;
    // Show the message count as height if there is room, and as opacity otherwise.
    const isHigh = row.height >= 8;
    for (const family of seen) {
      pen.fillStyle = colourOf(family);
      for (let column = 0; column < columns; column++) {
        const cell = first + column, sum = sums[cell];
        if (!sum) continue;
        const at = cell * (families + 1), share = counts[at + family] / sum;
        if (!share) continue;
        let below = 0;
        for (const other of seen) { if (other === family) break; below += counts[at + other] / sum; }
        const strength = Math.sqrt(sum / most), full = (row.height - 1) * (isHigh ? 0.15 + 0.85 * strength : 1);
        pen.globalAlpha = faded * (isHigh ? 0.85 : 0.4 + 0.6 * strength);
        const height = full * share, shift = full * below;
        pen.fillRect(diagram.gutter + column * wide, row.isAbove ? row.y + row.height - shift - height : row.y + shift, wide - (isHigh ? 0.5 : 0), height);
      }
    }
  }
  pen.globalAlpha = 1;
}

/** Returns the link at a point in the density view, and the messages that arrived there. */
function linkAt(x, y) {
  if (!diagram.isDense) return null;
  const { nodes } = view.data, { cell: wide, columns, families, counts, sums, seen } = diagram.counted;
  const to = diagram.shownNodes.find((lane) => y >= diagram.lanes[lane].top && y < diagram.lanes[lane].top + diagram.lanes[lane].bar);
  const from = diagram.shownNodes.find((lane) => { if (to === undefined || lane === to) return false; const row = linkRow(to, lane); return y >= row.y && y < row.y + row.height; });
  if (from === undefined) return null;
  const cell = (to * nodes + from) * columns + Math.floor((x - diagram.gutter) / wide);
  const told = seen.filter((family) => counts[cell * (families + 1) + family]).map((family) => `${counts[cell * (families + 1) + family]} ${family === families ? "lost" : FAMILIES[family].name}`);
  return { from, to, total: sums[cell] || 0, told, x };
}
