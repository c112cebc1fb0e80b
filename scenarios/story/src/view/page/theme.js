// Colours and canvas sizing. Colours come from the style sheet, which alone defines the light, dark and print themes.

const colours = {};

function readColours() {
  const style = getComputedStyle(document.documentElement);
  const get = (name) => style.getPropertyValue(`--${name}`).trim();
  for (const name of ["page", "panel", "line", "ink", "dim", "faint", "accent", "fail", "pass", "band", "cut", "hatch", "select"]) colours[name] = get(name);
  colours.terms = Array.from({ length: 8 }, (_, term) => get(`term${term}`));
  colours.families = FAMILIES.map((family) => (family.colour === undefined ? get(`m-${family.id}`) : colours.terms[family.colour]));
  colours.sans = get("sans");
  colours.mono = get("mono");
  colours.patterns = {};
}

/** Returns black or white, whichever is more legible on a colour. One of them always has a contrast of at least 4.5. */
function inkOn(colour) {
  if (!inks.has(colour)) {
    const channels = [1, 3, 5].map((at) => parseInt(colour.slice(at, at + 2), 16) / 255).map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4));
    inks.set(colour, 0.2126 * channels[0] + 0.7152 * channels[1] + 0.0722 * channels[2] > 0.179 ? "#000000" : "#ffffff");
  }
  return inks.get(colour);
}
const inks = new Map();

/** Blends a given share of another colour into a colour. */
function mixed(colour, other, share) {
  const part = (at) => Math.round(parseInt(colour.slice(at, at + 2), 16) * (1 - share) + parseInt(other.slice(at, at + 2), 16) * share);
  return `#${[1, 3, 5].map((at) => part(at).toString(16).padStart(2, "0")).join("")}`;
}

const termColour = (term) => colours.terms[term % colours.terms.length];

/** Returns the colour of a node's term or epoch, or a separate colour if it reports neither. */
const standColour = (data, life, at) => (markOf(data, life, at) ? termColour(life.epoch[at]) : colours.dim);

/** Returns a hatch pattern, which marks something absent. */
function hatched(context, colour, gap = 7) {
  const key = `${colour}/${gap}`;
  if (!colours.patterns[key]) {
    const tile = document.createElement("canvas");
    tile.width = tile.height = gap * 2;
    const pen = tile.getContext("2d");
    pen.strokeStyle = colour;
    pen.lineWidth = 1.4;
    pen.beginPath();
    for (const shift of [-gap * 2, 0, gap * 2]) { pen.moveTo(shift, gap * 2); pen.lineTo(shift + gap * 2, 0); }
    pen.stroke();
    colours.patterns[key] = context.createPattern(tile, "repeat");
    colours.patterns[key].setTransform(new DOMMatrix().scale(1 / pixelRatio()));
  }
  return colours.patterns[key];
}

const pixelRatio = () => Math.min(window.devicePixelRatio || 1, 2.5);

/** Sizes a canvas in CSS pixels and returns its cleared context. */
function canvasOf(canvas, width, height) {
  const ratio = pixelRatio();
  const [w, h] = [Math.round(width * ratio), Math.round(height * ratio)];
  if (canvas.width !== w || canvas.height !== h) { canvas.width = w; canvas.height = h; }
  canvas.style.height = `${height}px`;
  const context = canvas.getContext("2d");
  context.setTransform(ratio, 0, 0, ratio, 0, 0);
  context.clearRect(0, 0, width, height);
  return context;
}

/** Truncates text to a width. */
function fitted(context, text, width) {
  if (context.measureText(text).width <= width) return text;
  let low = 0, high = Math.min(text.length, 400);
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (context.measureText(`${text.slice(0, middle)}…`).width <= width) low = middle; else high = middle - 1;
  }
  return low > 0 ? `${text.slice(0, low)}…` : "";
}
