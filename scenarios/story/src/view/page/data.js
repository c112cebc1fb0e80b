// The page's data, decoded once and then looked up by row (an event's index on this page) or by time. Strings from a
// trace are only ever drawn or put into text nodes.

const byId = (id) => document.getElementById(id);
const head = JSON.parse(byId("head").textContent);

/** Creates an element with a class, text and children. */
function element(name, className, text, ...children) {
  const made = document.createElement(name);
  if (className) made.className = className;
  if (text !== undefined && text !== null) made.textContent = text;
  made.append(...children);
  return made;
}

async function unpacked() {
  const base64 = JSON.parse(byId("data").textContent);
  const binary = atob(base64);
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < binary.length; i++) bytes[i] = binary.charCodeAt(i);
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return JSON.parse(await new Response(stream).text());
}

/** Returns the last index in a sorted array whose value is at most `value`, or -1. */
function lastAtOrBefore(array, value, count = array.length) {
  let low = 0, high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (array[middle] <= value) low = middle + 1; else high = middle;
  }
  return low - 1;
}

/** Returns the first index in a sorted array whose value is at least `value`. */
function lowerBound(array, value, count = array.length) {
  let low = 0, high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (array[middle] < value) low = middle + 1; else high = middle;
  }
  return low;
}

/** Message families, each with a toggle and a colour. Other message types get their own family while colours last. */
const FAMILIES = [
  { id: "append", name: "append", types: ["append-entries", "append-accepted", "append-rejected"] },
  { id: "heartbeat", name: "heartbeat", types: ["heartbeat"], off: true },
  { id: "vote", name: "vote", types: ["request-vote", "vote-reply"] },
  { id: "prevote", name: "pre-vote", types: ["pre-vote", "pre-vote-reply"] },
  { id: "snapshot", name: "snapshot", types: ["install-snapshot", "snapshot-progress"] },
  { id: "read", name: "read index", types: ["read-index", "read-index-reply"] },
  { id: "transfer", name: "transfer", types: ["timeout-now"] },
  { id: "client", name: "request", types: [], off: true },
  { id: "other", name: "other", types: [] },
];
const FAMILY = Object.fromEntries(FAMILIES.map((family, index) => [family.id, index]));
const FOREIGN_MAX = 8;

/** Adds a family for each message type of another protocol. Once colours run out, the rest go under `other`. */
function addFamilies(data) {
  if (head.servers) { addServerFamilies(); return; }
  const known = new Set(FAMILIES.flatMap((family) => family.types)), sorts = new Set();
  for (let row = 0; row < data.count; row++) {
    const isMessage = data.kind[row] === data.kinds.send && data.lane[row] < data.nodes && data.peer[row] >= 0 && data.peer[row] < data.nodes;
    if (isMessage && data.sort[row] >= 0 && !known.has(data.names[data.sort[row]])) sorts.add(data.names[data.sort[row]]);
  }
  // Other protocols get a family for each of their first few message types. In a replicated log's trace, unknown types
  // go under `other`.
  if (data.tells.roles) return;
  [...sorts].slice(0, FOREIGN_MAX).forEach((name, colour) => {
    const id = `sort${colour}`;
    FAMILY[id] = FAMILIES.length;
    FAMILIES.push({ id, name: name.slice(0, 24), types: [name], colour });
  });
}

const REPLIES = new Set(["append-accepted", "append-rejected", "vote-reply", "pre-vote-reply", "snapshot-progress", "read-index-reply"]);
const STANDS = ["absent", "up", "follower", "pre-candidate", "candidate", "leader", "crashed"];
const STAND = Object.fromEntries(STANDS.map((stand, index) => [stand, index]));

function sums(differences) {
  const out = new Float64Array(differences.length);
  let sum = 0;
  for (let i = 0; i < out.length; i++) out[i] = sum += differences[i];
  return out;
}

/** Decodes the page's data into columns. */
function decode(raw) {
  const { events } = raw;
  const count = events.seq.length;
  const cause = new Int32Array(count);
  for (let row = 0; row < count; row++) cause[row] = events.cause[row] ? row - events.cause[row] : -1;
  const data = {
    count, cause,
    lanes: raw.lanes, nodes: raw.nodes, end: raw.end, total: raw.total, passed: raw.passed,
    focus: raw.focus === null || count === 0 ? -1 : raw.focus,
    names: events.names,
    seq: sums(events.seq), t: sums(events.t),
    lane: Int32Array.from(events.lane), peer: Int32Array.from(events.peer),
    kind: Int32Array.from(events.kind), sort: Int32Array.from(events.sort),
    detail: events.detail, remarks: events.remarks,
    tells: raw.tells, lives: raw.lives, refusal: raw.refusal, linearizability: raw.linearizability,
    bands: unitedBands(raw),
    operations: raw.operations.map(([lane, call, back, from, to, asked, answer, outcome, number, point, part]) =>
      ({ lane, call, back, from, to, asked, answer, outcome, number, point, part, key: keyOf(asked) })),
    compared: raw.compared ? { ...raw.compared, side: Uint8Array.from(raw.compared.side) } : null,
  };
  // The second trace's operations are ordered separately.
  if (data.compared) for (const operation of data.operations) if (data.compared.side[operation.call]) operation.key += "′";
  if (data.compared) uniteNames(data);
  data.kinds = Object.fromEntries(data.names.map((name, index) => [name, index]));
  addFamilies(data);
  data.messages = messages(data);
  data.ranks = ranks(data);
  data.leaders = leaders(data);
  for (const band of data.bands) band.endRow = endOf(data, band);
  return data;
}

/** Deduplicates the name tables of two traces. */
function uniteNames(data) {
  const first = new Map();
  const place = data.names.map((name, index) => { if (!first.has(name)) first.set(name, index); return first.get(name); });
  for (let row = 0; row < data.count; row++) {
    data.kind[row] = place[data.kind[row]];
    if (data.sort[row] >= 0) data.sort[row] = place[data.sort[row]];
  }
  data.names = data.names.map((name, index) => (place[index] === index ? name : ""));
}

/** Returns 1 for an event of the second trace of a comparison, and otherwise 0. */
const traceOf = (data, row) => data.compared?.side[row] ?? 0;

/** Returns the time at which an event's trace ends. In a comparison, one trace may end before the other. */
const traceEnd = (data, row) => data.compared?.ends[traceOf(data, row)] ?? data.end;

/** Returns an event's number for display and links. Events of the second trace get a prime. */
const numberOf = (data, row) => `${data.seq[row]}${data.compared?.side[row] ? "′" : ""}`;

/** The inverse of `numberOf`. Returns -1 if there is no such event. */
function rowOf(data, number) {
  const found = /^(\d+)(′?)$/.exec(number);
  if (!found) return -1;
  const seq = Number(found[1]);
  if (data.compared) return data.seq.findIndex((one, row) => one === seq && data.compared.side[row] === (found[2] ? 1 : 0));
  const row = lowerBound(data.seq, seq);
  return row < data.count && data.seq[row] === seq ? row : -1;
}

function keyOf(asked) {
  const found = /^\S+ (k\d+)/.exec(asked);
  return found ? found[1] : "";
}

const kindIs = (data, row, ...names) => names.includes(data.names[data.kind[row]]);

/** Builds columns for every copy of every message. `blocks` holds the latest end per 256, to skip those out of view. */
function messages(data) {
  const send = data.kinds.send, drop = data.kinds.drop;
  const isEnd = new Set(["deliver", "request", "response", "drop"].map((name) => data.kinds[name]));
  const sent = [], ended = [], open = new Uint8Array(data.count);
  for (let row = 0; row < data.count; row++) if (data.kind[row] === send) open[row] = 1;
  for (let row = 0; row < data.count; row++) {
    const from = data.cause[row];
    if (isEnd.has(data.kind[row]) && from >= 0 && data.kind[from] === send) {
      sent.push(from); ended.push(row); open[from] = 0;
    }
  }
  for (let row = 0; row < data.count; row++) if (open[row]) { sent.push(row); ended.push(-1); }
  const order = Array.from(sent.keys()).sort((a, b) => sent[a] - sent[b]);
  const count = order.length;
  const list = {
    count,
    sent: new Int32Array(count), ended: new Int32Array(count), family: new Uint8Array(count), lost: new Uint8Array(count), reply: new Uint8Array(count),
    from: new Float64Array(count), to: new Float64Array(count), blocks: new Float64Array(Math.ceil(count / 256)),
    tally: new Array(FAMILIES.length).fill(0),
  };
  const families = data.names.map((name) => FAMILIES.findIndex((family) => family.types.includes(name)));
  const replies = data.names.map((name) => REPLIES.has(name));
  order.forEach((place, index) => {
    const row = sent[place], end = ended[place];
    list.sent[index] = row;
    list.ended[index] = end;
    list.lost[index] = end >= 0 && data.kind[end] === drop ? 1 : 0;
    list.family[index] = familyOf(data, row, families);
    list.reply[index] = data.sort[row] >= 0 && replies[data.sort[row]] ? 1 : 0;
    list.from[index] = data.t[row];
    list.to[index] = end >= 0 ? data.t[end] : traceEnd(data, row);
    list.tally[list.family[index]]++;
  });
  return list;
}

function familyOf(data, row, families) {
  if (head.servers) return serverFamilyOf(data, row);
  if (data.lane[row] >= data.nodes || data.peer[row] >= data.nodes) return FAMILY.client;
  const family = data.sort[row] < 0 ? -1 : families[data.sort[row]];
  if (family < 0) return FAMILY.other;
  if (family === FAMILY.append && data.names[data.sort[row]] !== "append-entries") {
    // A heartbeat's reply counts as a heartbeat.
    const cause = data.cause[row];
    if (cause >= 0 && data.sort[cause] >= 0 && data.names[data.sort[cause]] === "heartbeat") return FAMILY.heartbeat;
  }
  return family;
}

/** Ranks each event's importance for stepping: 2 for state changes, 1 for messages, 0 for the rest. */
function ranks(data) {
  const high = new Set(["role", "stand", "vote", "append", "truncate", "commit", "crash", "restart", "pause", "resume", "cut", "mend", "impair-links", "restore", "network", "heal", "clock",
    "violation", "install", "snapshot", "boot", "configuration", "compact", "torn", "lost", "invoke", "return", "order", "ordered"]);
  const low = new Set(["timer", "write", "discard", "sync", "sync-start", "apply", "duplicate", "kept", "skip"]);
  const rank = data.names.map((name) => (high.has(name) ? 2 : low.has(name) ? 0 : 1));
  return Uint8Array.from(data.kind, (kind, row) => (data.remarks[row]?.own || data.remarks[row]?.changes ? 2 : rank[kind]));
}

/** Returns the leadership intervals, each with its node and its term or epoch. */
function leaders(data) {
  const spans = [];
  data.lives.forEach((life, node) => {
    life.row.forEach((row, index) => {
      if (!life.leads[index]) return;
      const from = data.t[row];
      const to = index + 1 < life.row.length ? data.t[life.row[index + 1]] : traceEnd(data, row);
      const endRow = index + 1 < life.row.length ? life.row[index + 1] : -1;
      const last = spans[spans.length - 1];
      if (last && last.node === node && last.epoch === life.epoch[index] && last.to === from) { last.to = to; last.endRow = endRow; }
      else spans.push({ node, epoch: life.epoch[index], word: life.word[index], mark: markOf(data, life, index), row, endRow, from, to });
    });
  });
  return spans.sort((a, b) => a.from - b.from);
}

/** Returns a node's status, preferring the system's own role name. */
const standName = (life, at) => (at < 0 ? "–" : life.paused[at] ? "paused" : life.word[at] ?? STANDS[life.stand[at]]);

/** Returns the term or epoch label shown next to the status, or an empty string. */
function markOf(data, life, at) {
  if (at < 0) return "";
  if (life.word[at] !== null) return data.tells.epochs ? `E${life.epoch[at]}` : "";
  return data.tells.roles ? `T${life.term[at]}` : "";
}

/** Returns the index of a node's state just after event `row`, or -1. */
const lifeAt = (life, row) => lowerBound(life.row, row + 1) - 1;

/** Returns a node's log just after event `row`, as [term, last index] pairs. Each version is stored as a delta. */
function logAt(life, row) {
  if (!life.whole) {
    let before = [];
    life.whole = life.logs.map(([, kept, own]) => (before = before.slice(0, kept).concat(own)));
  }
  const at = lastAtOrBefore(life.logRows ??= life.logs.map(([since]) => since), row);
  return at < 0 ? [] : life.whole[at];
}

/** Returns the last event at or before a time, or -1. */
const rowAt = (data, time) => lastAtOrBefore(data.t, time);

/** Returns an event's direct effects, using a lazily built index. */
function effects(data, row) {
  if (!data.children) {
    const starts = new Int32Array(data.count + 2);
    for (let i = 0; i < data.count; i++) if (data.cause[i] >= 0) starts[data.cause[i] + 2]++;
    for (let i = 2; i < starts.length; i++) starts[i] += starts[i - 1];
    const list = new Int32Array(starts[starts.length - 1]);
    for (let i = 0; i < data.count; i++) if (data.cause[i] >= 0) list[starts[data.cause[i] + 1]++] = i;
    data.children = { starts, list };
  }
  return data.children.list.subarray(data.children.starts[row], data.children.starts[row + 1]);
}

/** Returns the causal chain from an event back to its first cause. */
function chainOf(data, row, most = 1000) {
  const chain = [];
  for (let at = row; at >= 0 && chain.length < most; at = data.cause[at]) chain.push(at);
  return chain;
}

/** Returns an event's causes back to the timer, invocation or boot that started the chain, and no further. */
function reasonOf(data, row, most = 1000) {
  const chain = chainOf(data, row, most);
  const first = chain.findIndex((one, index) => index > 0 && kindIs(data, one, "timer", "invoke", "boot", "restart", "order"));
  return first < 0 ? chain : chain.slice(0, first + 1);
}

/** The most events in one round of a repetition, and the fewest events that are worth folding. */
const ROUND_MAX = 16, FOLD_LEAST = 3;

/**
 * Splits a chain into parts, each with `rows` to show and the `repeats` that follow them: further rounds of the same
 * kinds of events between the same lanes, such as retries.
 */
function foldedChain(data, chain) {
  const isAlike = (a, b) => [data.kind, data.sort, data.lane, data.peer].every((column) => column[a] === column[b]);
  const parts = [];
  for (let at = 0; at < chain.length;) {
    let [round, folded] = [1, 0];
    for (let size = 1; size <= ROUND_MAX; size++) {
      let alike = 0;
      while (at + size + alike < chain.length && isAlike(chain[at + alike], chain[at + size + alike])) alike++;
      alike -= alike % size;
      if (alike >= FOLD_LEAST && alike > folded) [round, folded] = [size, alike];
    }
    parts.push({ rows: chain.slice(at, at + round), repeats: chain.slice(at + round, at + round + folded) });
    at += round + folded;
  }
  return parts;
}

/**
 * Returns an event's happened-before set: its causes, and earlier events on the same lanes. A drop lies on the lane of
 * the receiver, which never learns of it.
 */
function pastOf(data, row) {
  const inside = new Uint8Array(data.count);
  const until = new Int32Array(data.lanes.length).fill(-1);
  inside[row] = 1;
  if (data.lane[row] >= 0 && !kindIs(data, row, "drop")) until[data.lane[row]] = row;
  for (let at = row; at >= 0; at--) {
    const lane = data.lane[at];
    if (!inside[at] && !(lane >= 0 && lane < data.nodes && at < until[lane] && data.kind[at] !== data.kinds.drop)) continue;
    inside[at] = 1;
    const cause = data.cause[at];
    if (cause >= 0) {
      inside[cause] = 1;
      const other = data.lane[cause];
      if (other >= 0 && other < data.nodes) until[other] = Math.max(until[other], cause);
    }
  }
  return inside;
}

/** Returns an event's transitive effects. */
function futureOf(data, row) {
  const inside = new Uint8Array(data.count);
  inside[row] = 1;
  for (let at = row + 1; at < data.count; at++) if (data.cause[at] >= 0 && inside[data.cause[at]]) inside[at] = 1;
  return inside;
}

/** Returns an event's detail text, or that of its send. */
function detailOf(data, row) {
  const own = data.detail[row];
  const cause = data.cause[row];
  if (cause >= 0 && kindIs(data, cause, "send") && kindIs(data, row, "deliver", "request", "response", "drop")) {
    const sent = data.detail[cause] || "";
    return own ? `${own}\n${sent}` : sent;
  }
  return own || "";
}

/** Returns the event that was being handled when event `row` happened, or `row` itself. */
function handledAt(data, row) {
  const isHandled = (one) => kindIs(data, one, "boot", "restart", "deliver", "request", "response", "timer", "sync", "sync-failed", "worked");
  const cause = data.cause[row];
  return !isHandled(row) && cause >= 0 && isHandled(cause) && data.lane[cause] === data.lane[row] ? cause : row;
}

/** Returns what an event has set off on its own lane at the same instant, in order. With it, that is its step. */
function membersOf(data, row) {
  const members = [];
  for (const waiting = [row]; waiting.length;) {
    for (const effect of effects(data, waiting.pop())) {
      const isTrigger = kindIs(data, effect, "deliver", "request", "response", "drop", "restart", "sync", "worked") || (kindIs(data, effect, "timer") && data.lane[effect] < data.nodes);
      if (!isTrigger && data.lane[effect] === data.lane[row] && data.t[effect] === data.t[row]) { members.push(effect); waiting.push(effect); }
    }
  }
  return members.sort((a, b) => a - b);
}

/** Returns the last event of the step that an event begins. A trigger changes nothing by itself. */
const stepEndOf = (data, row) => membersOf(data, row).at(-1) ?? row;

/** Returns an event's changes of state and log records as one text, for searching. */
const remarksText = (data, row) => [...(data.remarks[row]?.changes ?? []), ...(data.remarks[row]?.log ?? [])].join("\n");

/** Returns the state that a node shows after its event `row`, as `remarks.rs` encodes it, or null if it is not known. */
function shownStateAt(data, row) {
  const later = [];
  for (let at = row; at >= 0; at--) {
    const remarks = data.lane[at] === data.lane[row] ? data.remarks[at] : null;
    if (remarks?.edits) later.push(remarks.edits);
    if (remarks?.whole !== undefined) return later.reverse().flat().reduce(applyEdit, structuredClone(remarks.whole));
  }
  return null;
}

function applyEdit(state, [path, isOld, value]) {
  if (!path.length) return structuredClone(value);
  const keyIn = (parent, part) => (Array.isArray(parent) ? Number(part) : `.${part}`);
  const parent = path.slice(0, -1).reduce((outer, part) => outer[keyIn(outer, part)], state);
  const key = keyIn(parent, path.at(-1)), added = value === null ? [] : [structuredClone(value)];
  if (Array.isArray(parent)) parent.splice(key, Number(isOld), ...added);
  else if (added.length) parent[key] = added[0];
  else delete parent[key];
  return state;
}

/** Formats a shown state with an item on each line, except where a whole list or map is short. */
function formatState(value, indent = "") {
  if (typeof value === "string") return value;
  const isList = Array.isArray(value), inner = `${indent}  `;
  const keys = Object.keys(value);
  if (!isList) keys.sort(new Intl.Collator("en", { numeric: true }).compare);
  const items = keys.map((key) => formatState(value[key], inner));
  const names = keys.map((key) => (key === ".…" ? "earlier items not shown" : key.replace(/^\./, "")));
  const named = items.map((item, index) => `${names[index]}: ${item}`);
  const flat = isList ? `[${items.join(", ")}]` : `{${named.join(", ")}}`;
  if (flat.length <= 44 && !flat.includes("\n")) return flat;
  return named.map((line) => `\n${indent}${line}`).join("");
}

/** Pretty-prints JSON without parsing it, which would round 64-bit numbers. */
function pretty(json) {
  let out = "", depth = 0, inText = false;
  for (let i = 0; i < json.length; i++) {
    const c = json[i];
    if (inText) {
      out += c;
      if (c === "\\") out += json[++i] ?? "";
      else if (c === "\"") inText = false;
    } else if (c === "\"") { inText = true; out += c; }
    else if (c === "{" || c === "[") {
      const close = /^(?:"(?:[^"\\]|\\.)*"|[^"{}[\]]){0,12}[}\]]/.exec(json.slice(i + 1, i + 80));
      if (close && depth > 0) { out += c + close[0]; i += close[0].length; }
      else out += `${c}\n${"  ".repeat(++depth)}`;
    } else if (c === "}" || c === "]") out += `\n${"  ".repeat(depth = Math.max(0, depth - 1))}${c}`;
    else if (c === ",") out += `,\n${"  ".repeat(depth)}`;
    else if (c === ":") out += ": ";
    else out += c;
  }
  return out;
}

/** Formats nanoseconds as seconds, with enough digits for a span of `window` nanoseconds. */
function seconds(ns, window = 1e9) {
  const digits = window > 1e11 ? 0 : window > 2e9 ? 2 : window > 2e7 ? 4 : window > 2e5 ? 6 : 9;
  return `${(ns / 1e9).toFixed(digits)} s`;
}

/** Formats a duration in its natural unit. */
function span(ns) {
  if (ns >= 1e9) return `${(ns / 1e9).toFixed(3)} s`;
  if (ns >= 1e6) return `${(ns / 1e6).toFixed(2)} ms`;
  if (ns >= 1e3) return `${(ns / 1e3).toFixed(1)} µs`;
  return `${ns} ns`;
}
