// What the page adds for the real servers of a system file: the programs in the names of lanes, the story's messages
// with their text, and the steps to look at first. Their other packets are many, and are hidden at first.

/* exported laneLabel, addServerFamilies, serverFamilyOf, isOperationOutsideStory, serverGutter, nameCut */
/* exported fillLeads, drawTold */

/**
 * A label's left end, its middle, its width, and where it touches the line of its message.
 * @typedef {{ x: number, y: number, width: number, pin?: number }} Box
 */

const LABEL_HEIGHT = 15, LABEL_WIDTH_MAX = 230, LABELS_MAX = 24, GUTTER_MAX = 190, LEAD_RADIUS = 8;
/** How far a label may stand from its line, in pixels. */
const LABEL_DISTANCES = [6, 16, 30, 50, 80];

/** The text of each message that the story quotes, by the number of its send. The most important come first. */
const toldTexts = new Map(head.compared ? [] : head.servers?.messages);

/** The steps to look at first. Each is a sentence that begins with the number of its event. */
const leads = (head.compared ? [] : head.servers?.leads ?? []).flatMap((lead) => {
  const [, seq, text] = /^#(\d+): (.*)$/s.exec(lead) ?? [];
  return seq ? [{ seq, text }] : [];
});

/**
 * Returns `redis (n0)` for `n0`.
 * @param {string} name
 */
function laneLabel(name) {
  const place = name.replace("′", "");
  const names = head.servers?.names ?? {};
  return Object.hasOwn(names, place) ? names[place] + name.slice(place.length) : name;
}

/** Sorts packets by what they mean to a reader. Their types say only whether they have data. */
function addServerFamilies() {
  const families = [
    { id: "story", name: "messages of the story", types: [], colour: 0 },
    { id: "data", name: toldTexts.size ? "other messages" : "messages", types: [], colour: 2, off: toldTexts.size > 0 },
    { id: "tcp", name: "connects and closes", types: [], colour: 7, off: true },
  ];
  for (const family of families) FAMILY[family.id] = FAMILIES.push(family) - 1;
}

/**
 * Returns the family of the packet that is sent in `row`.
 * @param {Data} data
 * @param {number} row
 */
function serverFamilyOf(data, row) {
  if (toldTexts.has(data.seq[row])) return FAMILY.story;
  return data.names[data.sort[row]] === "data" ? FAMILY.data : FAMILY.tcp;
}

/** Returns whether only the story's messages are shown. Then nothing else takes up room either. */
function isStoryOnly() {
  return toldTexts.size > 0 && view.hiddenFamilies.has(FAMILY.data) && view.hiddenFamilies.has(FAMILY.tcp);
}

const storySeqs = new Set(head.story?.map(({ seq }) => seq));

/**
 * Returns whether an event is hidden for being no step of the story, and no end of one of its messages.
 * @param {number} row
 */
function isOutsideStory(row) {
  const { data } = view;
  if (!isStoryOnly() || row === data.focus || storySeqs.has(data.seq[row])) return false;
  return !toldTexts.has(data.seq[kindIs(data, row, "deliver", "request", "response") ? data.cause[row] : row]);
}

/**
 * Returns whether a client's operation is hidden for having no event in the story.
 * @param {{ lane: number, call: number, back: number | null }} operation
 */
function isOperationOutsideStory({ lane, call, back }) {
  if (!isStoryOnly()) return false;
  const { data } = view;
  // An operation is told under the number of the timer just before its call.
  if (storySeqs.has(data.seq[data.cause[call]])) return false;
  for (let row = call; row <= (back ?? call); row++) if (data.lane[row] === lane && !isOutsideStory(row)) return false;
  return true;
}

/**
 * Returns the width that the names of the lanes need.
 * @param {CanvasRenderingContext2D} pen
 */
function serverGutter(pen) {
  pen.save();
  pen.font = `600 12px ${colours.mono}`;
  const widest = view.data.lanes.reduce((most, name) => Math.max(most, pen.measureText(laneLabel(name)).width), 0);
  pen.restore();
  return Math.min(Math.max(Math.ceil(widest) + 16, GUTTER), GUTTER_MAX);
}

/**
 * Puts the label of a cut, such as `n0 ∥ n1 n2`, into words.
 * @param {string} label
 */
function nameCut(label) {
  if (label.includes("⇥")) return `network cut from ${label.replace("⇥", "to")}`;
  return `network cut between ${label.replace("∥", "and")}`;
}

/**
 * Lists the steps to look at first above the story.
 * @param {HTMLElement} panel
 */
function fillLeads(panel) {
  if (!leads.length) return;
  const items = leads.map(({ seq, text }, index) => {
    const row = rowOfStep(seq);
    const link = element("a", "", null, element("span", "number", String(index + 1)), element("span", "", text));
    link.setAttribute("href", `#e=${seq}`);
    link.addEventListener("click", (event) => { event.preventDefault(); select(row); });
    return element("li", "", null, link);
  });
  panel.prepend(element("h2", "", "Where to look first"), element("ol", "leads", null, ...items));
}

/**
 * Draws the number of each step to look at first, and the text of as many of the story's messages as have room.
 * @param {CanvasRenderingContext2D} pen
 */
function drawTold(pen) {
  if (!head.servers || view.down) return;
  const { data } = view;
  /** @type {Box[]} */
  const taken = diagram.labels.map(({ x, y, half, leads, text }) => (
    { x, y: leads ? y : y - half - 7, width: pen.measureText(text).width + 8 }));
  // A test or a client fails on a lane that has no sign for it.
  const failing = data.compared ? undefined : diagram.lanes[data.lane[data.focus]];
  if (failing) drawViolation(pen, xOf(axis.places[data.focus]), failing.y);
  leads.forEach(({ seq }, index) => drawLeadNumber(pen, rowOf(data, seq), index + 1, taken));
  /** @type {Map<number, number>} */
  const inSight = new Map();
  if (!diagram.isDense) eachMessage((index) => inSight.set(data.seq[data.messages.sent[index]], index));
  for (const index of inSight.values()) {
    // The cross at the end of a lost message must stay in sight.
    const [, , x, y] = lineOf(index);
    if (data.messages.lost[index]) taken.push({ x: x - 4, y, width: 8 });
  }
  pen.font = `11px ${colours.mono}`;
  const drawn = [];
  for (const [seq, text] of toldTexts) {
    const index = inSight.get(seq);
    if (index === undefined || !text || drawn.length === LABELS_MAX) continue;
    const label = fitted(pen, text, LABEL_WIDTH_MAX) + (data.messages.lost[index] ? " (lost)" : "");
    const others = [...inSight.values()].filter((other) => other !== index).map(lineOf);
    const width = pen.measureText(label).width + 10;
    // A label that hides other arrows is still better than none.
    const box = findRoom(lineOf(index), width, taken, others) ?? findRoom(lineOf(index), width, taken, []);
    if (!box) continue;
    const { x, y, pin = x } = box;
    // Its stroke needs room too.
    taken.push({ x: Math.min(x, pin), y, width: Math.max(x + width, pin) - Math.min(x, pin) });
    drawn.push(label);
    drawLabel(pen, label, box, data.messages.lost[index] ? colours.fail : colours.families[FAMILY.story]);
  }
  pen.font = `11px ${colours.sans}`;
  // Exposed for tests.
  byId("diagram-canvas").dataset.quoted = JSON.stringify(drawn);
}

/**
 * @param {CanvasRenderingContext2D} pen
 * @param {number} row
 * @param {number} number
 * @param {Box[]} taken
 */
function drawLeadNumber(pen, row, number, taken) {
  if (row < 0) return;
  const lane = diagram.lanes[view.data.lane[row]];
  const isOfWorld = view.data.lane[row] < 0 || kindIs(view.data, row, "cut");
  if (!lane && !isOfWorld) return;
  const x = xOf(axis.places[row]);
  let y = lane && !isOfWorld ? lane.y - LEAD_RADIUS - 10 : diagram.top + LEAD_RADIUS;
  if (!isFree({ x: x - LEAD_RADIUS, y, width: 2 * LEAD_RADIUS }, taken)) y -= LABEL_HEIGHT;
  taken.push({ x: x - LEAD_RADIUS, y, width: 2 * LEAD_RADIUS });
  pen.save();
  pen.fillStyle = colours.ink;
  pen.beginPath();
  pen.arc(x, y, LEAD_RADIUS, 0, 2 * Math.PI);
  pen.fill();
  pen.fillStyle = colours.page;
  pen.font = `700 11px ${colours.sans}`;
  pen.textAlign = "center";
  pen.fillText(String(number), x, y + 0.5);
  pen.restore();
}

/**
 * @param {Box} box
 * @param {Box[]} taken
 */
function isFree({ x, y, width }, taken) {
  return taken.every((box) => Math.abs(box.y - y) > LABEL_HEIGHT || box.x > x + width + 3 || box.x + box.width + 3 < x);
}

/**
 * Returns whether a line passes through a box.
 * @param {number[]} line
 * @param {Box} box
 */
function crosses([x0, y0, x1, y1], { x, y, width }) {
  const top = Math.max(y - LABEL_HEIGHT / 2, Math.min(y0, y1));
  const bottom = Math.min(y + LABEL_HEIGHT / 2, Math.max(y0, y1));
  const ends = y0 === y1 ? [x0, x1] : [top, bottom].map((at) => x0 + ((x1 - x0) * (at - y0)) / (y1 - y0));
  return top <= bottom && Math.max(...ends) > x - 2 && Math.min(...ends) < x + width + 2;
}

/**
 * Returns a free place for a label, as near to a message's line and then to its sender as possible, or null.
 * @param {number[]} line
 * @param {number} width
 * @param {Box[]} taken
 * @param {number[][]} others the lines that it must not hide
 * @returns {Box | null}
 */
function findRoom([x0, y0, x1, y1], width, taken, others) {
  const length = Math.abs(y1 - y0);
  for (const away of LABEL_DISTANCES) {
    for (let along = Math.min(LABEL_HEIGHT + 5, length / 2); along <= length - 8; along += LABEL_HEIGHT / 3) {
      const y = y0 + Math.sign(y1 - y0) * along, onLine = x0 + ((x1 - x0) * along) / length;
      if (diagram.lanes.some((lane) => lane && Math.abs(lane.y - y) < LABEL_HEIGHT + 2)) continue;
      for (const x of [onLine + away, onLine - away - width]) {
        const box = { x, y, width, pin: onLine };
        const isInside = x >= diagram.gutter && x + width <= diagram.width;
        if (isInside && isFree(box, taken) && !others.some((other) => crosses(other, box))) return box;
      }
    }
  }
  return null;
}

/**
 * @param {CanvasRenderingContext2D} pen
 * @param {string} label
 * @param {Box} box
 * @param {string} colour
 */
function drawLabel(pen, label, { x, y, width, pin = x }, colour) {
  pen.fillStyle = colours.page;
  pen.fillRect(x, y - LABEL_HEIGHT / 2, width, LABEL_HEIGHT);
  pen.strokeStyle = colour;
  pen.lineWidth = 1;
  pen.strokeRect(x, y - LABEL_HEIGHT / 2, width, LABEL_HEIGHT);
  // A label may stand beyond other lines, so a stroke leads to a dot on its own.
  pen.fillStyle = colour;
  const edge = pin < x ? x : x + width;
  pen.fillRect(Math.min(pin, edge), y - 0.5, Math.abs(pin - edge), 1);
  pen.beginPath();
  pen.arc(pin, y, 3, 0, 2 * Math.PI);
  pen.fill();
  pen.fillStyle = colours.ink;
  pen.fillText(label, x + 5, y + 0.5);
}
