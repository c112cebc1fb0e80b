// Client lanes: a bar from call to return for each operation, with its linearization point. The first operation that
// cannot be linearized is red, and the operations that contradict it are outlined.

const PART = { stuck: 1, core: 2, context: 3 };

function operationsInSight() {
  return view.data.operations.filter((operation) => {
    // A request follows from the cause of its call, and not from the call.
    if (view.past && ![view.data.cause[operation.call], operation.call, operation.back].some((row) => view.past[row])) return false;
    return diagram.lanes[operation.lane] && operation.x1 >= view.from && operation.x0 <= view.to && !isOperationOutsideStory(operation);
  });
}

/** Returns the label of an operation's bar. */
function operationText({ asked, answer, outcome }) {
  return outcome === 0 && answer && answer !== "done" ? `${asked} = ${answer}` : asked;
}

function drawOperations(pen) {
  const list = operationsInSight();
  const hovered = view.hovered?.operation;
  pen.font = `10px ${colours.mono}`;
  for (const operation of list) drawOperation(pen, operation, hovered);
  if (list.length < 600) for (const operation of list) drawPoint(pen, operation, hovered);
  pen.font = `11px ${colours.sans}`;
}

/** Returns whether an operation is in the longest linearization leading to the hovered one. */
const leadsTo = (operation, hovered) => hovered && operation.key === hovered.key && operation.number > 0 && operation.number <= hovered.number;

function drawOperation(pen, operation, hovered) {
  const { y } = diagram.lanes[operation.lane];
  const x = xOf(operation.x0), end = xOf(operation.x1), width = Math.max(end - x - 1, 2);
  const half = CLIENT_LANE / 2 - 4;
  const isBad = operation.part === PART.stuck, isCore = operation.part === PART.core;
  pen.fillStyle = isBad ? colours.fail : operation.outcome === 0 ? colours.families[FAMILY.client] : colours.hatch;
  pen.globalAlpha = isBad ? 0.9 : hovered && !leadsTo(operation, hovered) ? 0.12 : operation.outcome === 0 ? 0.3 : 0.22;
  pen.fillRect(x, y - half, width, half * 2);
  pen.globalAlpha = 1;
  if (operation.outcome !== 0 && width > 4) {
    pen.strokeStyle = colours.hatch;
    pen.setLineDash([3, 2]);
    pen.strokeRect(x, y - half, width, half * 2);
    pen.setLineDash([]);
  }
  if (isBad || isCore || operation.part === PART.context) {
    pen.strokeStyle = colours.fail;
    pen.lineWidth = operation.part === PART.context ? 1 : 2;
    pen.strokeRect(x, y - half, width, half * 2);
    pen.lineWidth = 1;
  }
  const left = Math.max(x, diagram.gutter) + 4, room = Math.min(end, diagram.width) - left - 4;
  if (room > 22) {
    const whole = operationText(operation) + (operation.outcome === 1 ? " ?" : ""), text = fitted(pen, whole, room);
    pen.fillStyle = isBad ? inkOn(colours.fail) : colours.ink;
    if (text.length > 5 || text === whole) along(pen, text, left, y + 0.5);
  }
}

/** A linearization point: a diamond on the upper edge of the bar, with its number where there is room. */
function drawPoint(pen, operation, hovered) {
  if (!operation.number || (hovered && !leadsTo(operation, hovered))) return;
  const { y } = diagram.lanes[operation.lane];
  const x = xOf(operation.xPoint), top = y - CLIENT_LANE / 2 + 4;
  if (x < diagram.gutter - 4 || x > diagram.width) return;
  pen.fillStyle = colours.accent;
  pen.beginPath();
  pen.moveTo(x, top - 4); pen.lineTo(x + 4, top); pen.lineTo(x, top + 4); pen.lineTo(x - 4, top);
  pen.fill();
  if (hovered) { pen.fillStyle = colours.ink; along(pen, String(operation.number), x + 6, top - 1); }
}

function operationAt(x, y) {
  return operationsInSight().find((operation) => {
    const place = diagram.lanes[operation.lane];
    const from = xOf(operation.x0);
    return Math.abs(place.y - y) <= place.height / 2 - 1 && x >= from - 2 && x <= Math.max(xOf(operation.x1), from + 3);
  });
}
