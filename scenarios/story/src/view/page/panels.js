// The text panels: the header, the event inspector, the logs at the cursor, and the tooltip.

function fillHead() {
  const bar = byId("verdict");
  bar.classList.add(head.compared ? "both" : head.verdict === "PASS" ? "pass" : "fail");
  byId("badge").textContent = head.verdict;
  byId("signature").textContent = head.verdict === "PASS" ? head.scenario : head.signature;
  // Omit facts that the replay command already shows.
  const isNew = (text) => text && !(head.replay || "").includes(text);
  const facts = [head.verdict !== "PASS" && isNew(head.scenario) ? head.scenario.slice(0, 60) : "", isNew(head.bug) ? `bug ${head.bug}` : "", isNew(head.seed) ? `${head.shrunk ? "shrunk from " : ""}seed ${head.seed}` : "", `digest ${head.digest.slice(0, 8)}`, `${view.data.total.toLocaleString("en")} trace lines`,
    seconds(view.data.end, 1e10)];
  byId("facts").textContent = facts.filter(Boolean).join("  ·  ");
  byId("facts").title = `${head.tool}\ndigest ${head.digest}`;
  byId("message").textContent = head.message || view.data.linearizability || "";
  byId("replay").textContent = head.replay ?? "";
  byId("replay").title = head.replay ?? "";
  byId("copy-replay").hidden = !head.replay;
  const origin = [head.shrunk, head.replay && head.has_relative_paths && "Run the command in the folder where Squall made this run."].filter(Boolean);
  Object.assign(byId("origin"), { hidden: !origin.length, textContent: origin.join(" ") });
  if (head.compared) fillComparison();
  const notice = byId("notice");
  if (view.data.count < view.data.total) {
    notice.hidden = false;
    notice.textContent = `${view.data.count.toLocaleString("en")} of ${view.data.total.toLocaleString("en")} trace lines are included, to keep the page small: ${view.data.tells.roles ? "role changes, " : view.data.tells.words ? "status changes, " : ""}faults, ` +
      "client operations, the causes of the failure, and everything shortly before it. The option --max-size makes room for more.";
  }
}

/** Shows the verdicts of two traces and where they diverge. */
function fillComparison() {
  const { a, b, equal, differs, open, t, seq } = head.compared;
  byId("badge").textContent = differs ? "DIFFERENT" : open ? "INCONCLUSIVE" : "SAME";
  if (differs) Object.assign(byId("to-failure"), { textContent: "divergence", title: "Go to the divergence (f)" });
  byId("signature").textContent = `${a}   ↔   ${b} ′`;
  byId("message").textContent = differs
    ? `${equal.toLocaleString("en")} equal trace lines, then the traces diverge at ${seconds(t, 1e6)} with event #${seq}. Lanes with a prime (′) belong to the second trace.`
    : `${open ? "One is cut short: the" : "All"} ${equal.toLocaleString("en")} trace lines${open ? " that both have" : ""} are equal. Lanes with a prime (′) belong to the second trace.`;
}

const eventTitle = (data, row) => [data.names[data.kind[row]], data.sort[row] >= 0 ? data.names[data.sort[row]] : ""].filter(Boolean).join(" ");

/** Summarizes an event for a list item. */
function eventWords(data, row) {
  const kind = data.names[data.kind[row]];
  const peer = data.peer[row] >= 0 ? data.lanes[data.peer[row]] : "";
  const title = eventTitle(data, row);
  if (kind === "send") return `${title} → ${peer}`;
  if (peer) return `${title} ← ${peer}`;
  if (data.remarks[row]?.own) return data.remarks[row].own;
  const own = data.detail[row];
  return own ? `${title} ${own.replace(/^\{|\}$/g, "").replaceAll("\"", "").replaceAll(",", " ").slice(0, 60)}` : title;
}

function eventLine(data, row, reference) {
  const line = element("button", row === view.selected ? "here" : "");
  line.type = "button";
  const before = data.t[reference] - data.t[row];
  line.append(
    element("span", "when", before === 0 ? "·" : `${before > 0 ? "−" : "+"}${span(Math.abs(before))}`),
    element("span", "", data.lane[row] >= 0 ? data.lanes[data.lane[row]] : "–"),
    element("span", "what", eventWords(data, row)),
  );
  line.title = `#${numberOf(data, row)} at ${seconds(data.t[row], 1)}`;
  line.addEventListener("click", () => select(row));
  return element("li", "", null, line);
}

function section(panel, title, ...content) {
  panel.append(element("h3", "", title), ...content);
}

// --- the story ---

/** Formats a duration in nanoseconds to three significant digits. */
function rounded(ns) {
  const [unit, name] = [[1e9, "s"], [1e6, "ms"], [1e3, "µs"]].find(([least]) => ns >= least) || [1, "ns"];
  const value = ns / unit;
  return `${value.toFixed(value >= 100 || unit === 1 ? 0 : value >= 10 ? 1 : 2)} ${name}`;
}

/** The story's steps, each with the row of its `root` and the `row` that it tells of. Omitted steps have neither. */
let steps = [];

/** Returns the event that a step tells of. A real server acts on whatever wakes it, such as a packet without data. */
function subjectOf(data, root, text) {
  if (root < 0 || !head.servers || !kindIs(data, root, "timer", "deliver", "request", "response", "sync", "worked")) return root;
  const members = membersOf(data, root), sends = members.filter((row) => toldTexts.has(data.seq[row]));
  const call = kindIs(data, root, "timer") ? members.find((row) => kindIs(data, row, "invoke")) : undefined;
  const quoted = sends.find((row) => text.includes(`\`${toldTexts.get(data.seq[row]).slice(0, 20)}`));
  const sent = quoted ?? (/^(sends|answers) /.test(text) ? sends[0] : undefined);
  return call ?? sent ?? members.find((row) => kindIs(data, row, "stand") || data.remarks[row]?.own) ?? root;
}

/** Returns the row to select for the step or event of this number. */
const rowOfStep = (number) => steps.find(({ seq }) => String(seq) === number)?.row ?? rowOf(view.data, number);

function fillStory() {
  const { data } = view;
  const isStory = Boolean(head.story?.length);
  // A comparison of two traces shows no highlights.
  steps = isStory ? head.story.map((step) => ({ ...step, row: rowOf(data, String(step.seq)) })) : data.passed && !data.compared ? momentsTold(data) : [];
  steps = steps.map((step) => ({ ...step, root: step.row, row: isStory ? subjectOf(data, step.row, step.text) : step.row }));
  const panel = byId("story");
  panel.hidden = !steps.length;
  if (!steps.length) return;
  const left = Math.max(steps.length - (isStory ? Infinity : MOMENTS_MAX), 0);
  steps = steps.slice(0, steps.length - left);
  const lines = steps.map((step, index) => {
    const line = element("button");
    line.type = "button";
    line.disabled = step.row < 0;
    // Steps that are milliseconds apart may lie seconds from the start and from the failure, so each has its gap too.
    const gap = index ? step.t - steps[index - 1].t : null;
    const when = element("span", "when", null, element("span", "", `${(step.t / 1e9).toFixed(3)} s`), element("span", "gap", gap === null ? "" : gap ? `+${rounded(gap)}` : "at once"));
    line.append(when, element("span", "", null, element("span", "seq", `#${step.seq} `), element("span", "place", laneLabel(step.place)), `: ${step.text}`));
    line.title = `#${step.seq} at ${seconds(step.t, 1)}`;
    line.addEventListener("click", () => select(step.row));
    // Hovering over a step circles it in the diagram.
    line.addEventListener("pointerenter", () => { view.pointed = step.row; changed(); });
    line.addEventListener("pointerleave", () => { view.pointed = -1; changed(); });
    return element("li", "", null, line);
  });
  const list = element("ol", "steps", null, ...lines);
  panel.append(element("h2", "", isStory ? `How it happened${data.compared ? " in the first trace" : ""}` : "What happened"), list);
  panel.setAttribute("aria-label", panel.firstChild.textContent);
  fillLeads(panel);
  if (left) panel.append(element("p", "hint", `${left.toLocaleString("en")} more: n and N go through the faults.`));
}

/** Returns the last step that began at or before the selected event. */
const stepAt = (row) => (row < 0 ? -1 : steps.findLastIndex((step) => step.root >= 0 && step.root <= row));

let told = null;
function drawStory() {
  const here = stepAt(view.selected);
  if (here === told) return;
  // A failure's page opens with the beginning of its story.
  const isFirst = told === null && Boolean(head.story?.length);
  told = here;
  const lines = byId("story").querySelectorAll("button");
  lines.forEach((line, index) => {
    line.classList.toggle("here", index === here);
    if (index === here) line.setAttribute("aria-current", "step"); else line.removeAttribute("aria-current");
  });
  if (!isFirst && lines[here]) scrollWithin(byId("story"), lines[here]);
}

/** Scrolls a panel to one of its lines. Unlike `scrollIntoView`, this never scrolls the diagram off a small screen. */
function scrollWithin(panel, line) {
  const [outer, inner] = [panel.getBoundingClientRect(), line.getBoundingClientRect()];
  panel.scrollTop += Math.min(inner.top - outer.top, Math.max(inner.bottom - outer.bottom, 0));
}

/** Moves to the next or previous step of the story. */
function tell(by) {
  const at = stepAt(view.selected) + (by > 0 ? 1 : steps[stepAt(view.selected)]?.row >= view.selected ? -1 : 0);
  const step = steps[Math.min(Math.max(at, 0), steps.length - 1)];
  if (step?.row >= 0) select(step.row);
}

// --- the selected event ---

/** Describes an event in one sentence for screen readers. */
function spoken(data, row) {
  const step = steps.find((one) => one.row === row);
  return `${data.lane[row] >= 0 ? data.lanes[data.lane[row]] : "the world"}, ${seconds(data.t[row], 1e8)}: ${step?.text ?? eventWords(data, row).replace("→", "to").replace("←", "from")}`;
}

let inspected = null;
function drawInspector() {
  const { data, selected } = view;
  if (inspected === selected) return;
  inspected = selected;
  drawMarkText();
  byId("said").textContent = selected < 0 ? "No event selected" : spoken(data, selected);
  const panel = byId("event");
  panel.replaceChildren();
  if (selected < 0) {
    panel.append(element("h2", "", "No event selected"), element("p", "hint", `Click an event or a message${data.focus >= 0 ? `, press f for the ${data.compared?.differs ? "divergence" : "failure"}` : ""}${data.bands.length ? ", n for the next fault" : ""}, ? for all keys.`));
    if (data.refusal) section(panel, "No linearization", element("pre", "refusal", data.refusal));
    section(panel, "This run", countsTable());
    if (head.toml) section(panel, "Scenario", element("pre", "", head.toml));
    return;
  }
  const lane = data.lane[selected];
  panel.append(element("h2", "", eventTitle(data, selected)));
  const where = [`#${numberOf(data, selected)}`, lane >= 0 ? laneLabel(data.lanes[lane]) : "the world", seconds(data.t[selected], 1)];
  const peer = data.peer[selected];
  if (peer >= 0) where.splice(2, 0, kindIs(data, selected, "send") ? `to ${laneLabel(data.lanes[peer])}` : `from ${laneLabel(data.lanes[peer])}`);
  panel.append(element("div", "where", where.join("  ·  ")));
  const quoted = toldTexts.get(data.seq[kindIs(data, selected, "deliver", "request", "response", "drop") ? data.cause[selected] : selected]);
  if (quoted) panel.append(element("pre", "", quoted));
  // Differing traces have their divergence in focus, and the header's message is that of the first trace only.
  const isFailure = selected === data.focus && !data.compared?.differs;
  const message = traceOf(data, selected) ? fieldsOf(data, selected).message : head.message;
  if ((kindIs(data, selected, "violation") || (isFailure && !data.passed && !data.refusal)) && message) panel.append(element("p", "refusal", message));
  if (data.refusal && !kindIs(data, selected, "violation") && isFailure) section(panel, "No linearization", element("pre", "refusal", data.refusal));
  if (data.lives[lane]) section(panel, `${laneLabel(data.lanes[lane])} before and after`, changeTable(data.lives[lane], selected));
  drawRemarks(panel, selected);
  section(panel, "Causes", ...causesList(reasonOf(data, selected), selected));
  const next = Array.from(effects(data, selected).subarray(0, 12));
  if (next.length) section(panel, "Effects", listOf(next, selected));
  const detail = detailOf(data, selected);
  if (detail) section(panel, "Details", element("pre", "", detail.split("\n").map(pretty).join("\n")));
  const state = data.lives[lane] ? shownStateAt(data, selected) : null;
  if (state !== null) section(panel, `State of ${data.lanes[lane]} afterwards`, element("pre", "shown-state", formatState(state).trimStart()));
}

/** Shows what the system itself says about the step of an event: its own events, changes of state and log records. */
function drawRemarks(panel, row) {
  const { data } = view, step = handledAt(data, row);
  const { changes, log } = data.remarks[step] ?? {};
  const own = Array.from(effects(data, step)).filter((effect) => data.remarks[effect]?.own);
  if (own.length) section(panel, "Own events", listOf(own.slice(0, PARTS_MAX), row));
  if (changes) section(panel, "Changes of state", element("pre", "shown-changes", changes.join("\n")));
  if (log) section(panel, "Log records", element("pre", "shown-log", log.join("\n")));
}

/** The most parts of a folded chain that are listed at once. */
const PARTS_MAX = 40;

/** Lists a chain with its repetitions folded, followed by a button if it has earlier causes. */
function causesList(chain, reference) {
  const { data } = view, list = element("ul", "chain");
  let last = -1;
  for (const { rows, repeats } of foldedChain(data, chain).slice(0, PARTS_MAX)) {
    list.append(...rows.map((row) => eventLine(data, row, reference)));
    if (repeats.length) list.append(foldLine(rows.length, repeats, reference));
    last = repeats.at(-1) ?? rows.at(-1);
  }
  return data.cause[last] >= 0 ? [list, furtherBack(data.cause[last], reference)] : [list];
}

/** Returns a line that unfolds to further rounds of `size` events each. */
function foldLine(size, repeats, reference) {
  const summary = element("summary", "", `× ${repeats.length / size} more like the ${size === 1 ? "event" : `${size} events`} above`);
  const fold = element("details", "", null, summary);
  summary.addEventListener("click", () => fold.append(listOf(repeats, reference)), { once: true });
  return element("li", "", null, fold);
}

/** Shows the earlier causes of an event on request only, since they are usually unrelated. */
function furtherBack(row, reference) {
  const more = element("button", "more", "earlier causes");
  more.type = "button";
  more.addEventListener("click", () => more.replaceWith(...causesList(chainOf(view.data, row), reference)));
  return more;
}

const listOf = (rows, reference) => element("ul", "chain", null, ...rows.map((row) => eventLine(view.data, row, reference)));

function changeTable(life, row) {
  const before = lifeAt(life, row - 1), at = lifeAt(life, stepEndOf(view.data, row));
  const { tells } = view.data;
  const columns = [[tells.roles && !tells.words ? "role" : "status", "stand", true], ["epoch", "epoch", tells.epochs], ["term", "term", tells.roles], ["vote", "vote", tells.roles],
    ["commit", "commit", tells.log], ["applied", "applied", tells.log], ["last entry", "last", tells.log], ["snapshot", "snapshot", tells.log]].filter(([, , told]) => told);
  const text = (column, index) => {
    if (index < 0) return "–";
    const value = life[column][index];
    if (column === "stand") return life.word[index] ?? STANDS[value];
    if (column === "epoch" && life.word[index] === null) return "–";
    if (column === "vote") return value === null ? "–" : `n${value}`;
    return String(value);
  };
  const table = element("table");
  for (const [name, column] of columns) {
    const [was, is] = [text(column, before), text(column, at)];
    const line = element("tr", was === is ? "" : "changed", null, element("td", "", name), element("td", "", was), element("td", "", was === is ? "" : `→ ${is}`));
    table.append(line);
  }
  return table;
}

function countsTable() {
  const table = element("table");
  for (const [name, count] of head.counts.filter(([, count]) => count > 0)) table.append(element("tr", "", null, element("td", "", name), element("td", "", count.toLocaleString("en"))));
  return table;
}

// --- the logs ---

/** The term of the entry at `index`, or 0. */
function termIn(log, index) {
  const found = log.find(([, last]) => index <= last);
  return found ? found[0] : 0;
}

function drawMatrix() {
  const { data } = view;
  byId("matrix").hidden = !data.tells.log;
  byId("matrix").classList.toggle("folded", !view.logs);
  byId("logs").setAttribute("aria-expanded", String(view.logs));
  if (!data.tells.log || !view.logs) return;
  const row = rowAtCursor();
  byId("matrix-when").textContent = `at ${seconds(timeAt(view.cursor), timeInSight())}`;
  const nodes = data.lives.map((life, node) => ({ node, life, at: lifeAt(life, row), log: logAt(life, row) }));
  const last = nodes.reduce((most, { log }) => Math.max(most, log.length ? log[log.length - 1][1] : 0), 0);
  const room = Math.max(Math.floor((byId("matrix").clientWidth - 28 - 180) / 27), 4);
  view.logShift = Math.min(Math.max(view.logShift, 0), Math.max(last - room, 0));
  const until = Math.max(last - view.logShift, Math.min(last, room)), from = Math.max(until - room + 1, 1);
  // The node with the highest commit index is the reference, separately for each trace.
  const sideOf = (node) => (data.compared && node >= data.compared.nodes ? 1 : 0);
  const best = (some) => some.reduce((most, one) => ((one.life.commit[one.at] || 0) > (most ? most.life.commit[most.at] || 0 : -1) ? one : most), null);
  const judges = [0, 1].map((side) => best(nodes.filter((one) => sideOf(one.node) === side)));
  const rows = byId("matrix-rows");
  rows.replaceChildren();
  if (last === 0) { rows.append(element("div", "hint", "All logs are empty here.")); return; }
  const header = element("div", "logrow head", null, element("span", "logname", ""));
  for (let index = from; index <= until; index++) header.append(element("span", "cell", (index % 5 === 0 || index === from) ? String(index) : ""));
  rows.append(header);
  for (const one of nodes) if (!view.hiddenLanes.has(one.node)) rows.append(logRow(one, judges[sideOf(one.node)], from, until));
}

function logRow({ node, life, at, log }, judge, from, until) {
  const { data } = view;
  const stand = at < 0 ? "absent" : standName(life, at);
  const name = element("span", "logname", null, element("b", "", data.lanes[node]), ` ${stand}${at < 0 ? "" : `${` ${markOf(data, life, at)}`.trimEnd()} c${life.commit[at]}`}`);
  name.title = at < 0 ? "" : `${data.tells.roles ? `term ${life.term[at]}, ` : ""}commit ${life.commit[at]}, applied ${life.applied[at]}, last entry ${life.last[at]}, snapshot ${life.snapshot[at]}`;
  const line = element("div", "logrow", null, name);
  const last = log.length ? log[log.length - 1][1] : 0;
  const certain = judge ? judge.life.commit[judge.at] || 0 : 0;
  for (let index = from; index <= Math.min(until, last); index++) {
    const term = termIn(log, index);
    const cell = element("span", "cell", term ? String(term) : "·");
    const own = term ? termColour(term) : colours.hatch;
    const colour = index <= life.snapshot[at] ? mixed(own, colours.panel, 0.6) : own;
    cell.style.background = colour;
    cell.style.borderColor = colour;
    cell.style.color = inkOn(colour);
    if (index > life.commit[at]) cell.classList.add("uncommitted");
    else if (index <= life.applied[at]) cell.classList.add("applied");
    if (index <= life.snapshot[at]) cell.classList.add("snapshot");
    const right = judge && index <= certain ? termIn(judge.log, index) : 0;
    // Nodes that committed different entries have diverged. An uncommitted conflicting entry will be overwritten.
    const differs = right && term && right !== term;
    if (differs) cell.classList.add(index <= life.commit[at] ? "diverges" : "conflicts");
    const more = differs ? `; ${data.lanes[judge.node]} has committed one of term ${right} there` : "";
    cell.title = `entry ${index} of ${term ? `term ${term}` : "an unknown term (compacted)"} on ${data.lanes[node]}${more}`;
    line.append(cell);
  }
  return line;
}

function fillMatrixKey() {
  const key = byId("matrix-key");
  for (const [name, className, title] of [["committed", ""], ["applied", "applied"], ["uncommitted", "uncommitted"], ["in the snapshot", "snapshot"], ["conflicts", "conflicts", "Another node has committed a different entry here"], ["diverges", "diverges", "Committed, but another node has committed a different entry"]]) {
    const cell = element("span", `cell sample ${className}`, "3");
    const colour = className === "snapshot" ? mixed(termColour(3), colours.panel, 0.6) : termColour(3);
    cell.style.background = cell.style.borderColor = colour;
    cell.style.color = inkOn(colour);
    const said = element("span", "", null, cell, name);
    if (title) said.title = title;
    key.append(said);
  }
}

// --- the tooltip ---

function showTip(x, y, lines) {
  const tip = byId("tip");
  tip.replaceChildren(...lines.map((line) => element("div", "", line)));
  tip.hidden = false;
  const { width, height } = tip.getBoundingClientRect();
  tip.style.left = `${Math.max(4, Math.min(x + 14, innerWidth - width - 6))}px`;
  tip.style.top = `${y + 16 + height > innerHeight ? Math.max(4, y - height - 10) : y + 16}px`;
}

const hideTip = () => { byId("tip").hidden = true; };

function tipOf({ row, message, operation, band, link, track }) {
  const { data } = view;
  if (link) return [`${data.lanes[link.from]} → ${data.lanes[link.to]}`, link.total ? `${link.told.join(", ")}, around ${seconds(timeAt(placeOf(link.x)), timeInSight())}` : "nothing arrives here"];
  if (track) return [`${data.lanes[track.lane]} ${track.track.name}`, track.span?.text || "", track.track.about].filter(Boolean);
  if (operation) {
    const took = operation.to === null ? "never answered" : `took ${span(operation.to - operation.from)}`;
    const ends = operation.outcome === 1 ? "may or may not have taken effect" : operation.outcome === 2 ? "in flight at the end" : "";
    const parts = ["", "the first operation that cannot be placed", "contradicts the red one", "context of the contradiction"];
    return [operationText(operation), `${data.lanes[operation.lane]}  ${seconds(operation.from, 1e9)}  ${took}`,
      operation.number ? `takes effect as number ${operation.number} of ${operation.key}` : "", ends, parts[operation.part]].filter(Boolean);
  }
  if (band) return [...(band.labels.length > 1 ? [band.label, ...band.labels.slice(0, 8)] : [band.label]), `${band.kind}  ${seconds(band.from, 1e9)}${band.to > band.from ? `  for ${span(band.to - band.from)}` : ""}`];
  if (message !== undefined) {
    const list = data.messages, sent = list.sent[message];
    const fate = list.lost[message] ? `lost: ${(/"reason":"([^"]*)"/.exec(data.detail[list.ended[message]] || "") || [])[1] || "dropped"}`
      : list.ended[message] < 0 ? "still in flight at the end" : `took ${span(list.to[message] - list.from[message])}`;
    return [`${data.names[data.sort[sent]] || "message"}  ${laneLabel(data.lanes[data.lane[sent]])} → ${laneLabel(data.lanes[data.peer[sent]])}`, `sent ${seconds(list.from[message], timeInSight())}, ${fate}`,
      (data.detail[sent] || "").slice(0, 220)].filter(Boolean);
  }
  return [`#${numberOf(data, row)} ${eventTitle(data, row)}`, `${data.lane[row] >= 0 ? data.lanes[data.lane[row]] : "the world"}  ${seconds(data.t[row], timeInSight())}`,
    (data.detail[row] || "").slice(0, 220), ...(data.remarks[row]?.changes ?? []).slice(0, 4)].filter(Boolean);
}
