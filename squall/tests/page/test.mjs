// Tests the `squall view` page in a real browser. Run it with `make test-page`, which installs the dependencies.
//
// usage: node test.mjs SQUALL FOLDER     (CHROMIUM: the browser, /usr/bin/chromium if not set)
//
// With ONLY set, it runs only the tests whose names match that pattern.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createWriteStream, writeFileSync } from "node:fs";
import { once } from "node:events";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { poorContrasts } from "./contrast.mjs";

const [squall, folder] = process.argv.slice(2).map((path) => resolve(path));
const { chromium } = createRequire(`${folder}/package.json`)("playwright-core");
const EVIL = `</script><script>window.hurt=1</script><img src=x onerror="window.hurt=1">`;

/** Writes a trace of five nodes with the given number of messages, all between two elections, and a violation at its end. */
async function writeTrace(path, messages, text = "calm") {
  const out = createWriteStream(path);
  const header = { schema: "squall-trace/2", tool: text, scenario: text, seed: "0x0000000000000001", nodes: 5, clients: 1, clock: "ns", rng: text, run: { name: text, toml: text, set: [], bug: null } };
  out.write(`${JSON.stringify(header)}\n`);
  let seq = 0, events = 0;
  const line = (event) => { events++; return out.write(`${JSON.stringify(event)}\n`); };
  const time = (index) => 1e6 + index * 100_000;
  for (let node = 0; node < 5; node++) line({ seq: ++seq, t: 0, node, kind: "boot" });
  line({ seq: ++seq, t: 10, node: 0, kind: "role", role: "leader", term: 1 });
  line({ seq: ++seq, t: 500_000, kind: "cut", id: 1, from: ["n1"], to: ["n0", "n2"], note: text });
  line({ seq: ++seq, t: 600_000, client: 0, kind: "invoke", process: 0, operation: { op: "write", key: 0, value: text } });
  const waiting = [];
  for (let index = 0; index < messages; index++) {
    const from = index % 5, to = (index * 7 + 1) % 5 === from ? (from + 1) % 5 : (index * 7 + 1) % 5;
    while (waiting.length && waiting[0].t <= time(index)) line({ seq: ++seq, ...waiting.shift() });
    const ends = { from: `n${from}`, to: `n${to}`, type: text === EVIL && index % 2 ? EVIL : "append-entries" };
    const body = { term: 1, body: { kind: "append-entries", commit: index, prev: { index, term: 1 }, entries: [], note: index === 50 ? text : "" } };
    line({ seq: ++seq, t: time(index), node: from, kind: "send", ...ends, message: body });
    waiting.push({ t: time(index) + 350_000, node: to, kind: index % 97 ? "deliver" : "drop", cause: seq, ...ends, message: body, ...(index % 97 ? {} : { reason: text }) });
    if (index % 1000 === 0) await new Promise(setImmediate);
  }
  for (const end of waiting) line({ seq: ++seq, ...end });
  const end = time(messages) + 1e6;
  line({ seq: seq + 1, t: end, node: 0, kind: "role", role: "leader", term: 2, cause: seq });
  line({ seq: seq + 2, t: end, node: 0, kind: "violation", cause: seq + 1, property: text, rule: "r", message: `broken: ${text}`, event: seq + 1, at: end, nodes: [0], entries: [], operations: [] });
  out.end(`${JSON.stringify({ verdict: `broken/${text}`, digest: text, events, end, counts: { [text]: 1 } })}\n`);
  await once(out, "finish");
  return { violation: seq + 2, cause: seq + 1 };
}

/** Writes a trace of the given events, numbered from 1, and its page. Returns their path without the extension. */
function writePage(name, events, { verdict = "pass", nodes = 2, options = [], run } = {}) {
  const path = `${folder}/${name}`;
  const header = { schema: "squall-trace/2", tool: "t", scenario: name, seed: "0x0000000000000001", nodes, clients: 0, clock: "ns", rng: "r", run };
  const footer = { verdict, digest: "00", events: events.length, end: events.at(-1).t, counts: {} };
  const lines = [header, ...events.map((event, index) => ({ seq: index + 1, ...event })), footer];
  writeFileSync(`${path}.jsonl`, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  execFileSync(squall, ["view", `${path}.jsonl`, "-o", `${path}.html`, ...options]);
  return path;
}
const boots = (nodes) => Array.from({ length: nodes }, (_, node) => ({ t: 0, node, kind: "boot" }));

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM || "/usr/bin/chromium", args: ["--no-sandbox", "--disable-gpu"] });
const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
const page = await context.newPage();
const complaints = [];
page.on("console", (message) => { if (["error", "warning"].includes(message.type())) complaints.push(message.text()); });
page.on("pageerror", (error) => complaints.push(String(error)));
page.on("dialog", (dialog) => { complaints.push(`dialog: ${dialog.message()}`); dialog.dismiss(); });
page.on("request", (request) => { if (!/^(file|data):/.test(request.url())) complaints.push(`asked for ${request.url()}`); });

const heading = () => page.locator("#event h2").textContent();
const where = () => page.locator("#event .where").textContent();
// Measure the page thread's CPU time in milliseconds, since wall time on a busy machine includes other processes.
const devtools = await context.newCDPSession(page);
await devtools.send("Performance.enable", { timeDomain: "threadTicks" });
const worked = async () => (await devtools.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration").value * 1000;
async function open(html, hash = "") {
  await page.goto("about:blank");
  await page.goto(`file://${html}${hash}`);
  await page.waitForFunction(() => document.documentElement.dataset.ready);
}
async function press(...keys) {
  for (const key of keys) await page.keyboard.press(key);
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
}
// Notes the texts, outlines and dashed lines of each canvas's latest frame, in CSS pixels.
await page.addInitScript(() => {
  const note = (name, describe) => {
    const original = CanvasRenderingContext2D.prototype[name];
    CanvasRenderingContext2D.prototype[name] = function (...values) {
      describe(this, this.canvas.drawn ??= { texts: [], boxes: [], lines: [] }, ...values);
      return original.apply(this, values);
    };
  };
  note("clearRect", (pen) => { pen.canvas.drawn = null; });
  note("fillText", (pen, drawn, text, x, y) => drawn.texts.push({ text, x, y, width: pen.measureText(text).width }));
  note("strokeRect", (pen, drawn, x, y, width, height) => drawn.boxes.push({ x, y, width, height }));
  note("moveTo", (pen, drawn, x, y) => { drawn.from = [x, y]; });
  note("lineTo", (pen, drawn, x, y) => drawn.lines.push([...drawn.from, x, y]));
});
const drawn = (canvas = "#diagram-canvas") => page.locator(canvas).evaluate((one) => one.drawn);
const drawnTexts = async (canvas) => (await drawn(canvas)).texts.map(({ text }) => text);
const steps = [];
async function test(name, body) {
  if (!new RegExp(process.env.ONLY ?? "").test(name)) return;
  await body();
  assert.deepEqual(complaints, [], name);
  steps.push(name);
  console.log(`ok  ${name}`);
}

const [large, evil, other] = [`${folder}/large`, `${folder}/evil`, `${folder}/other`];
const seqs = await writeTrace(`${large}.jsonl`, 100_000);
await writeTrace(`${evil}.jsonl`, 200, EVIL);
await writeTrace(`${other}.jsonl`, 300, EVIL);
for (const name of [large, evil]) console.log(execFileSync(squall, ["view", `${name}.jsonl`, "-o", `${name}.html`]).toString().trim());

await test("opens at the failure with nothing on the console", async () => {
  await open(`${large}.html`);
  assert.equal(await page.locator("#badge").textContent(), "FAIL");
  assert.equal(await heading(), "violation");
  assert.match(await where(), new RegExp(`#${seqs.violation} `));
});
await test("the story is told first, and leads to its events", async () => {
  await open(`${large}.html`);
  const told = page.locator("#story button");
  assert.ok(await told.count() > 0, "there is a story");
  assert.equal(await page.locator("#story button.here").count(), 1);
  await told.first().click();
  await press();
  const seq = (await told.first().getAttribute("title")).match(/#(\d+)/)[1];
  assert.match(await where(), new RegExp(`#${seq} `));
  await press("j");
  assert.equal(await told.nth(Math.min(1, await told.count() - 1)).getAttribute("aria-current"), "step");
});
await test("a system without roles, terms and logs has none on its page, and its own words", async () => {
  const own = `${folder}/own`;
  const header = { schema: "squall-trace/2", tool: "t", scenario: "own", seed: "0x0000000000000001", nodes: 2, clients: 0, clock: "ns", rng: "r" };
  const write = async (stands) => {
    const events = [
      { t: 0, node: 0, kind: "boot" }, { t: 0, node: 1, kind: "boot" },
      ...(stands ? [{ t: 1000, node: 0, kind: "stand", word: "primary", epoch: 3, primary: true }, { t: 1000, node: 1, kind: "stand", word: "backup", epoch: 3, primary: false }] : []),
      { t: 2000, node: 0, kind: "send", from: "n0", to: "n1", type: "forward", message: { number: 1 } }, { t: 900_000, node: 1, kind: "timer", local: 1 },
    ];
    const lines = [header, ...events.map((event, index) => ({ seq: index + 1, ...event })), { verdict: "pass", digest: "00", events: events.length, end: 1_000_000, counts: {} }];
    const out = createWriteStream(`${own}.jsonl`);
    out.end(lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    await once(out, "finish");
    execFileSync(squall, ["view", `${own}.jsonl`, "-o", `${own}.html`]);
    await open(`${own}.html`);
    await press("0", "2");
    return page.evaluate(() => document.body.innerText);
  };
  for (const stands of [true, false]) {
    const text = await write(stands);
    for (const word of ["term", "role", "vote", "leader", "commit", "Logs", "follower"]) assert.ok(!text.includes(word), `${word} in ${text}`);
    assert.ok(text.includes(stands ? "backup" : "up") && text.includes("forward"), text);
    assert.equal(text.includes("epoch"), stands, text);
    assert.equal(await page.locator("#matrix").isVisible(), false);
  }
});
await test("100,000 messages are a picture", async () => {
  // The page would open on its story, which goes back to the first election. The last 5 ms have few messages.
  await open(`${large}.html`, `#e=${seqs.violation}&w=9997000000-10002000000`);
  const drawnAs = () => page.locator("#diagram-canvas").getAttribute("data-messages");
  assert.equal(await drawnAs(), "lines");
  const before = await worked();
  await press("0");
  const whole = await worked() - before;
  assert.equal(await drawnAs(), "counted");
  assert.match(await page.locator('[data-family="append"]').getAttribute("title"), /^100,000 messages/);
  console.log(`    all of them ${whole.toFixed(0)} ms`);
});
await test("keys: cause, faults, steps, zoom, failure, past", async () => {
  await press("f", "w");
  assert.equal(await heading(), "role", "w goes to the cause");
  await press("]");
  assert.equal(await heading(), "violation", "] goes on to the effect");
  await press("N");
  assert.equal(await heading(), "cut", "N goes to the fault before");
  await press("ArrowRight");
  assert.notEqual(await heading(), "cut", "an arrow goes on");
  await press("f", "p");
  assert.equal(await page.locator("#past").getAttribute("aria-pressed"), "true");
  await press("o");
  assert.equal(await page.locator("#past").getAttribute("aria-pressed"), "false", "one or the other");
  assert.equal(await page.locator("#future").getAttribute("aria-pressed"), "true");
  await page.waitForFunction(() => location.hash.endsWith("f=future"));
  await press("o", "Escape");
  assert.equal(await page.locator("#future").isDisabled(), true, "of no event there is no future");
  assert.equal(await heading(), "No event selected");
  await press("2");
  assert.match(await where(), / n1 /);
  await press("?");
  assert.equal(await page.locator("#help").evaluate((dialog) => dialog.open), true);
  await press("Escape");
});
await test("time runs down at a key, the mouse finds what it shows, and a link remembers it", async () => {
  await open(`${large}.html`, "#e=5000&w=249000000-253000000");
  const canvas = page.locator("#diagram-canvas");
  const placeOf = async () => {
    const [box, at] = [await canvas.boundingBox(), (await canvas.getAttribute("data-selected")).split(" ").map(Number)];
    return [box.x + at[0], box.y + at[1]];
  };
  const right = await placeOf();
  await press("t");
  assert.equal(await page.locator("#down").getAttribute("aria-pressed"), "true");
  const down = await placeOf();
  assert.ok(Math.hypot(down[0] - right[0], down[1] - right[1]) > 20, "the picture is another");
  await press("Escape");
  await page.mouse.click(...down);
  assert.match(await where(), /#5000 /, "the event lies where it is drawn");
  await press("ArrowDown");
  assert.doesNotMatch(await where(), /#5000 /, "down is onwards");
  await press("ArrowUp");
  assert.match(await where(), /#5000 /);
  await page.waitForFunction(() => location.hash.endsWith("&d=down"));
  const link = await page.evaluate(() => location.hash);
  await press("t");
  await page.waitForFunction(() => !location.hash.includes("d=down"));
  await page.mouse.click(...right);
  assert.match(await where(), /#5000 /, "as before");
  await open(`${large}.html`, link);
  assert.equal(await page.locator("#down").getAttribute("aria-pressed"), "true");
  await page.screenshot({ path: `${folder}/down.png` });
});
await test("an axis of events shows the same events, and a link remembers it", async () => {
  await open(`${large}.html`, "#e=5000&w=249000000-253000000");
  await press("e");
  assert.equal(await page.locator("#by-events").getAttribute("aria-pressed"), "true");
  assert.match(await where(), /#5000 /);
  const [x, y] = (await page.locator("#diagram-canvas").getAttribute("data-selected")).split(" ").map(Number);
  const box = await page.locator("#diagram-canvas").boundingBox();
  await press("Escape");
  await page.mouse.click(box.x + x, box.y + y);
  assert.match(await where(), /#(5000|4999|5001) /, "the moment lies where it is drawn");
  await page.waitForFunction(() => location.hash.includes("&x=events"));
  const link = await page.evaluate(() => location.hash);
  const [from, to] = /w=(\d+)-(\d+)/.exec(link).slice(1).map(Number);
  assert.ok(to - from < 200, `${link} counts moments`);
  await open(`${large}.html`, link);
  assert.equal(await page.locator("#by-events").getAttribute("aria-pressed"), "true");
  await press("e");
  await page.waitForFunction(() => !location.hash.includes("x=events"));
  const times = /w=(\d+)-(\d+)/.exec(await page.evaluate(() => location.hash)).slice(1).map(Number);
  assert.ok(times[0] > 240e6 && times[1] < 262e6, `${times} is about where it was`);
});
await test("measures, marks and plays; a link keeps ranges and marks", async () => {
  await open(`${large}.html`, "#e=5000&w=249000000-253000000");
  await press("m", "Shift+ArrowRight", "Shift+ArrowRight", "m");
  const measured = await page.locator("#range-text").textContent();
  assert.match(measured, /^[\d.]+ .s from #5000 to #\d+: \d+ events/);
  await press("b");
  await page.keyboard.type("see: here; and there");
  await press("Enter");
  // The page saves its link whenever the typing pauses, so an earlier link may hold only a part of the mark.
  await page.waitForFunction(() => /&m=5000-\d+&b=\d+:see%3A.*there/.test(location.hash));
  const link = await page.evaluate(() => location.hash);
  await open(`${large}.html`, link);
  assert.equal(await page.locator("#range-text").textContent(), measured);
  assert.equal(await page.locator("#mark-text").inputValue(), "see: here; and there");
  const before = await where();
  await press(" ");
  assert.equal(await page.locator("#play").getAttribute("aria-pressed"), "true");
  await page.waitForFunction((said) => document.querySelector("#event .where").textContent !== said, before);
  await press(" ");
  assert.equal(await page.locator("#play").getAttribute("aria-pressed"), "false");
  await press("Escape");
  assert.equal(await page.locator("#range").isVisible(), false);
});
await test("a run that passed opens where something happened, and tells what; clients that are cut off together are one fault", async () => {
  const calm = `${folder}/passed`;
  const header = { schema: "squall-trace/2", tool: "t", scenario: "passed", seed: "0x0000000000000001", nodes: 3, clients: 3, clock: "ns", rng: "r" };
  const cut = (id, from) => ({ t: 5e9, kind: "cut", id, from: [from], to: ["n1"] });
  const events = [
    ...[0, 1, 2].map((node) => ({ t: 0, node, kind: "boot" })), ...Array.from({ length: 300 }, (_, index) => ({ t: 1e6 * index + 1, node: 0, kind: "append", last: index + 1, was: index, terms: [[1, index + 1]] })),
    cut(1, "c0"), cut(2, "c1"), cut(3, "c2"), { t: 5.001e9, node: 0, kind: "role", role: "candidate", term: 2 }, { t: 5.002e9, node: 0, kind: "role", role: "leader", term: 2 }, { t: 5.9e9, node: 0, kind: "crash" },
  ];
  const lines = [header, ...events.map((event, index) => ({ seq: index + 1, ...event })), { verdict: "pass", digest: "00", events: events.length, end: 9e9, counts: {} }];
  const out = createWriteStream(`${calm}.jsonl`);
  out.end(lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  await once(out, "finish");
  execFileSync(squall, ["view", `${calm}.jsonl`, "-o", `${calm}.html`]);
  await open(`${calm}.html`);
  const told = await page.locator("#story button").allTextContents();
  assert.deepEqual(told.map((text) => text.replace(/^.*?#\d+ /, "")), ["world: the network is cut: c0 c1 c2 ∥ n1, until the end", "n0: becomes leader (term 2) for 898 ms", "n0: crashes, until the end"]);
  assert.notEqual(await heading(), "No event selected");
  await page.waitForFunction(() => Number(/w=-?\d+-(\d+)/.exec(location.hash)?.[1]) > 5e9);
});
await test("can be read and heard: contrasts, names of all controls, events said; nothing is cut off on small screens", async () => {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    for (const name of [large, evil]) {
      await open(`${name}.html`);
      assert.deepEqual(await page.evaluate(poorContrasts), [], `${name} ${colorScheme}`);
    }
  }
  await press("f");
  assert.match(await page.locator("#said").textContent(), /^n0, [\d.]+ s: /);
  const nameless = () => [...document.querySelectorAll("button, input, canvas[tabindex]")].filter((one) => !(one.textContent.trim() || one.getAttribute("aria-label"))).map((one) => one.id);
  assert.deepEqual(await page.evaluate(nameless), []);
  for (const [width, height] of [[1280, 800], [1024, 768], [390, 844]]) {
    await page.setViewportSize({ width, height });
    await press();
    const { outside, rows } = await page.evaluate(() => {
      const buttons = [...document.querySelectorAll("header button, #toolbar button, #acts button")].filter((one) => one.checkVisibility());
      const boxes = buttons.map((one) => [one.id || one.textContent, one.getBoundingClientRect()]);
      return { outside: boxes.filter(([, box]) => box.left < 0 || box.right > innerWidth).map(([name]) => name), rows: document.getElementById("toolbar").clientHeight };
    });
    assert.deepEqual(outside, [], `${width}`);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), true, `${width}`);
    if (width === 1280) assert.ok(rows < 45, "the toolbar is one row");
  }
  await page.setViewportSize({ width: 1440, height: 900 });
});
await test("search finds by word and by field", async () => {
  await open(`${large}.html`);
  await press("/");
  await page.keyboard.type("kind:role term:2");
  await page.keyboard.press("Enter");
  await page.waitForFunction(() => document.getElementById("matches").textContent === "1 of 1");
  assert.match(await where(), new RegExp(`#${seqs.cause} `));
  await page.locator("#search").fill("no such thing");
  await page.waitForFunction(() => document.getElementById("matches").textContent === "nothing found");
  await page.locator("#search").fill("");
  await press("Escape");
});
await test("a link brings back event, window, filters and search", async () => {
  await open(`${large}.html`, "#e=5000&w=200000000-260000000&f=-append,-n3&q=kind%3Adrop");
  assert.match(await where(), /#5000 /);
  assert.equal(await page.locator('[data-family="append"]').getAttribute("aria-pressed"), "false");
  assert.equal(await page.locator("#lanes >> text=n3").getAttribute("aria-pressed"), "false");
  assert.equal(await page.locator("#search").inputValue(), "kind:drop");
  await press("d", "a");
  await page.waitForFunction(() => location.hash === "#e=5000&w=200000000-260000000&f=-append,-n3&q=kind%3Adrop");
  await open(`${large}.html`, `#e=${encodeURIComponent(EVIL)}&w=x&f=,,-&q=%E0%A4%A`);
  assert.equal(await heading(), "violation", "a damaged link opens the page as no link does");
});
await test("a hostile trace stays text", async () => {
  await open(`${evil}.html`);
  assert.equal(await page.evaluate(() => document.scripts.length), 3);
  assert.equal(await page.locator("img").count(), 0);
  assert.ok((await page.locator("#message").textContent()).includes(EVIL));
  await press("0", "n", "w", "Escape");
  await page.mouse.move(500, 400);
  await press("/");
  await page.keyboard.type(EVIL.slice(0, 20));
  await page.keyboard.press("Enter");
  await press("Escape");
  assert.equal(await page.evaluate(() => window.hurt), undefined);
  assert.equal(await page.locator("img").count(), 0);
});
await test("two traces stand beside each other from where they diverge on", async () => {
  const compared = `${folder}/compared`;
  execFileSync(squall, ["view", `${evil}.jsonl`, "--compare", `${other}.jsonl`, "-o", `${compared}.html`]);
  await open(`${compared}.html`);
  assert.equal(await page.locator("#badge").textContent(), "DIFFERENT");
  assert.match(await page.locator("#message").textContent(), /equal trace lines, then the traces diverge at .* with event #\d+/);
  const parted = /#(\d+)/.exec(await page.locator("#message").textContent())[1];
  assert.match(await where(), new RegExp(`#${parted} `), "it opens where they diverge");
  assert.deepEqual(await page.locator("#lanes .chip").allTextContents(), ["n0", "n1", "n2", "n3", "n4", "n0′", "n1′", "n2′", "n3′", "n4′", "clients"]);
  await open(`${compared}.html`, `#e=${encodeURIComponent("9′")}&w=0-10000000`);
  assert.match(await where(), /^#9′  ·  n0′/, "a link names the trace of its event");
  await page.waitForFunction(() => location.hash.startsWith("#e=9%E2%80%B2&"));
  await open(`${compared}.html`, "#e=9&w=0-10000000");
  assert.match(await where(), /^#9  ·  n0 /);
  assert.match(await page.locator('[data-family="append"]').getAttribute("title"), /^250 messages/, "those of both, under one name");
  assert.equal(await page.evaluate(() => window.hurt), undefined);
  await page.screenshot({ path: `${folder}/compared.png` });
});
await test("a search for a key does not find keys that begin with its digits", async () => {
  const messages = [{ key: 1 }, { key: 1, op: "read" }, { key: 10 }, { key: 12 }, { both: [{ key: 10 }, { key: 1 }] }];
  const keys = writePage("keys", messages.map((message, t) => ({ t, node: 0, kind: "send", from: "n0", to: "n1", type: "ask", message })));
  for (const [key, count] of [["k1", 3], ["1", 3], ["k10", 2], ["k12", 1]]) {
    await open(`${keys}.html`, `#w=0-1000&q=key:${key}`);
    assert.equal(await page.locator("#matches").textContent(), `${count} found`, key);
  }
});
await test("a chain of causes stops at a timer and folds its retries", async () => {
  const events = boots(2);
  const add = (event) => events.push({ t: events.length * 1e6, cause: events.length, ...event });
  add({ node: 1, kind: "timer", local: 1 });
  for (let round = 0; round < 39; round++) {
    for (const [from, to, type] of [[1, 0, "ask"], [0, 1, "refuse"]]) {
      for (const [node, kind] of [[from, "send"], [to, "deliver"]]) add({ node, kind, from: `n${from}`, to: `n${to}`, type, message: { round } });
    }
  }
  await open(`${writePage("retries", events)}.html`, `#e=${events.length}`);
  const lines = page.locator(".chain .what"), fold = page.locator(".chain summary");
  assert.equal(await fold.textContent(), "× 38 more like the 4 events above");
  assert.equal(await lines.count(), 5);
  await fold.press("Enter");
  assert.equal(await lines.count(), 39 * 4 + 1);
  await page.getByText("earlier causes").click();
  assert.equal(await lines.last().textContent(), "boot");
});
await test("a comparison opens at the divergence, and each trace has its own tracks up to its own end", async () => {
  const clock = (t, action, ppm) => ({ t, node: 0, kind: "clock", action, ppm, target: "n0" });
  const second = writePage("slow", [...boots(1), clock(1e6, "clock-drift", -20_000), clock(5e9, "clock-freeze"), clock(7e9, "clock-thaw"), { t: 8.5e9, kind: "heal" }, { t: 10e9, node: 0, kind: "timer", local: 1 }], { nodes: 1 });
  const violation = { t: 4e9, node: 0, kind: "violation", cause: 3, property: "p", rule: "r", message: "a wrong clock", event: 3, at: 4e9, nodes: [0], entries: [], operations: [] };
  const events = [...boots(1), clock(1e6, "clock-drift", 10_000), { t: 4e9, node: 0, kind: "role", role: "leader", term: 1 }, { t: 4e9, node: 0, kind: "timer", local: 1 }, violation];
  const both = writePage("fast", events, { nodes: 1, verdict: "p/r", options: ["--compare", `${second}.jsonl`] });
  const canvas = page.locator("#diagram-canvas");
  await open(`${writePage("alone", events, { nodes: 1, verdict: "p/r" })}.html`);
  assert.equal(await heading(), "violation", "alone, the first trace opens at its violation");
  await open(`${both}.html`);
  assert.ok(parseInt(await canvas.getAttribute("data-selected")) > 88, "the divergence is in sight");
  assert.equal(await page.locator("#event .refusal").count(), 0, "and is not called the failure");
  for (const [event, share, text] of [["2", 0.3, "n0 clock|+1.00 %"], ["2", 0.9, "n0 clock"], ["2′", 0.6, "n0′ clock|frozen"], ["2′", 0.8, "n0′ clock|−2.00 %"], ["2′", 0.95, "n0′ clock"]]) {
    await open(`${both}.html`, `#e=${event}&w=0-10000000000`);
    const [box, y] = [await canvas.boundingBox(), Number((await canvas.getAttribute("data-selected")).split(" ")[1])];
    await page.mouse.move(box.x + box.width * share, box.y + y + 30);
    assert.equal((await page.locator("#tip div").allTextContents()).slice(0, -1).join("|"), text);
  }
});
await test("a system's own events, state and log records are shown at their event, as text", async () => {
  const update = (...changes) => ({ "squall:state": { changes } });
  const events = [
    { t: 0, node: 0, kind: "boot", "squall:state": { fresh: true, whole: { log: [], view: 0 } } },
    { t: 1e6, node: 0, kind: "timer", ...update({ path: ["view"], before: 0, after: 1 }, { path: ["log", "0"], after: EVIL }), "squall:log": [{ level: "warn", target: "vr", text: EVIL }] },
    { t: 1e6, node: 0, kind: "own:install", cause: 2, view: 1 },
    { t: 2e6, node: 0, kind: "timer", ...update({ path: ["log", "0"], before: EVIL }, { path: ["__proto__"], after: { hurt: 1 } }) },
    { t: 3e6, node: 0, kind: "crash" },
  ];
  const html = `${writePage("remarks", events, { nodes: 1 })}.html`;
  const shown = (part) => page.locator(`.shown-${part}`).textContent();
  await open(html, "#e=3");
  assert.equal(await page.locator("#event .chain .what").first().textContent(), "install view=1");
  assert.match(await shown("changes"), /^view: 0 → 1\nlog\[0\] = "<\/script>/);
  assert.equal(await shown("log"), `WARN vr: ${EVIL}`);
  assert.equal(await shown("state"), `log: \n  0: "${EVIL}"\nview: 1`);
  await open(html, "#e=4");
  assert.equal(await shown("state"), "{__proto__: {hurt: 1}, log: [], view: 1}");
  assert.equal(await page.evaluate(() => window.hurt), undefined);
  await open(html, "#e=5");
  assert.equal(await page.locator(".shown-state").count(), 0, "a node that is down has no state");
});
await test("twelve lanes fit at 1024 × 768, and on a phone the story comes first", async () => {
  const appends = boots(12).map(({ node }) => ({ t: 1e6, node, kind: "append", last: 1, was: 0, terms: [[1, 1]] }));
  const many = writePage("many", [...boots(12), ...appends, { t: 2e6, node: 0, kind: "role", role: "leader", term: 1 }], { nodes: 12 });
  await page.setViewportSize({ width: 1024, height: 768 });
  await open(`${many}.html`);
  assert.equal(await page.locator("#diagram").evaluate((box) => box.scrollHeight - box.clientHeight), 0);
  await page.setViewportSize({ width: 390, height: 844 });
  await open(`${many}.html`);
  assert.ok((await page.locator("#story").boundingBox()).y < (await page.locator("#diagram").boundingBox()).y);
  assert.equal(await page.evaluate(() => scrollY), 0);
  await page.setViewportSize({ width: 1440, height: 900 });
});
await test("prints on one sheet, in light colours", async () => {
  await page.emulateMedia({ colorScheme: "dark" });
  await open(`${large}.html`);
  const pdf = (await page.pdf({ landscape: true, printBackground: true })).toString("latin1");
  assert.equal((pdf.match(/\/Type\s*\/Page\b/g) || []).length, 1);
});
await page.emulateMedia({ media: "screen", colorScheme: "light" });
await test("a large cluster opens with the nodes of its story, and shows all on request", async () => {
  const leads = { t: 1e6, node: 63, kind: "role", role: "leader", term: 1 };
  const violation = { t: 1e6, node: 63, kind: "violation", cause: 65, property: "p", rule: "r", message: "n63 and n12 lead", event: 65, at: 1e6, nodes: [63, 12], entries: [], operations: [] };
  await open(`${writePage("many", [...boots(64), leads, violation], { verdict: "p/r", nodes: 64 })}.html`);
  const shown = () => page.locator('#lanes [aria-pressed="true"]').allTextContents();
  assert.deepEqual(await shown(), ["n12", "n63"]);
  await page.locator("#all-lanes").click();
  await press();
  assert.equal((await shown()).length, 64);
  assert.ok(await page.locator("#all-lanes").isHidden());
});
await test("real servers have their programs' names, a lane for the tests, and the story's messages as text", async () => {
  const run = { name: "lossy.toml", set: [], system: "jobs", options: [["system", "my jobs.toml"]], processes: { n0: ["queue"], n1: [EVIL] }, toml: '[system]\nfile = "squall-system/1 blake3:00"\n' };
  const events = boots(2);
  const send = (t, from, to, text, fate = "deliver") => {
    const at = (name) => ({ [name[0] === "n" ? "node" : "client"]: Number(name[1]) }), packet = { from, to, type: "data", message: { tcp: from === "c0" || to === "c0" ? 1 : 2, text } };
    events.push({ t, ...at(from), kind: "send", ...packet });
    events.push({ t: t + 1e6, ...at(to), kind: fate, cause: events.length, ...packet, ...(fate === "drop" ? { reason: "loss" } : {}) });
  };
  send(1e6, "c0", "n0", `PUT job-7 ${EVIL}`, "request");
  send(3e6, "n0", "c0", "OK", "response");
  for (let poll = 1; poll <= 300; poll++) { send(poll * 1e7, "n1", "n0", "TAKE"); send(poll * 1e7 + 2e6, "n0", "n1", poll === 9 ? "OK job-7" : "OK", poll === 9 ? "drop" : "deliver"); }
  events.push({ t: 9e9, client: 0, kind: "timer", "squall:log": [{ level: "info", target: "all-done", text: "never done: job-7" }] });
  events.push({ t: 9e9, kind: "violation", cause: events.length, property: "test", rule: "all-done", message: "failed", event: events.length, at: 9e9, nodes: [], entries: [], operations: [] });
  const path = writePage("servers", events, { verdict: "test/all-done", run });
  await open(`${path}.html`);
  const quoted = async () => JSON.parse(await page.locator("#diagram-canvas").getAttribute("data-quoted"));
  // A message of the tests has a label only if their lane is drawn.
  assert.ok((await quoted()).includes("OK job-7 (lost)") && (await quoted()).some((text) => text.startsWith("PUT job-7 </script>")), await quoted());
  assert.equal(await page.locator("#diagram-canvas").getAttribute("data-messages"), "lines");
  assert.equal(await page.locator('#lanes [data-lane="0"]').textContent(), "queue (n0)");
  const told = JSON.parse(execFileSync(squall, ["explain", `${path}.jsonl`, "--format", "json"]));
  const shown = await page.locator("#story .steps button").allTextContents();
  told.story.forEach(({ text }, index) => assert.ok(shown[index].endsWith(`): ${text}`), shown[index]));
  const lead = page.locator("#story .leads a", { hasText: "which arrives only" });
  assert.match(await lead.textContent(), /queue \(n0\): answers `TAKE` from .* with `OK job-7`/);
  await lead.click();
  await press();
  assert.match(await where(), /queue \(n0\)/);
  assert.equal(await page.locator("#replay").textContent(), "squall run lossy.toml --seed 0x0000000000000001 --system 'my jobs.toml'");
  await page.locator('[data-family="data"]').click();
  await press("0");
  await page.waitForFunction(() => location.hash.includes("+data"));
  await press("t");
  assert.equal(await page.evaluate(() => window.hurt), undefined);
  // An older trace has neither the names nor the path of its system file.
  await open(`${writePage("old-servers", events, { verdict: "test/all-done", run: { ...run, options: undefined, processes: undefined } })}.html`);
  assert.equal(await page.locator('#lanes [data-lane="0"]').textContent(), "n0");
  assert.ok(await page.locator("#copy-replay").isHidden());
});

/** Writes the page of two nodes. n1 becomes leader unseen by n0, which fails much later. */
function writeUnseenLeader(name, options) {
  const message = (from, to, type) => ({ from, to, type, message: { key: 0 } });
  return `${writePage(name, [
    ...boots(2),
    { t: 1e6, node: 1, kind: "role", role: "candidate", term: 2 },
    { t: 1e9, node: 0, kind: "send", ...message("n0", "n1", "vote-reply") },
    { t: 1.001e9, node: 1, kind: "deliver", cause: 4, ...message("n0", "n1", "vote-reply") },
    { t: 1.001e9, node: 1, kind: "role", cause: 5, role: "leader", term: 2 },
    { t: 1.001e9, node: 1, kind: "send", cause: 5, ...message("n1", "n0", "append-entries") },
    { t: 1.01e9, node: 0, kind: "drop", cause: 7, reason: "loss", ...message("n1", "n0", "append-entries") },
    { t: 5e9, node: 1, kind: "role", role: "follower", term: 3 },
    { t: 12e9, node: 0, kind: "role", role: "leader", term: 2 },
    { t: 12e9, node: 0, kind: "violation", cause: 10, property: "election-safety", rule: "r", message: "n0 and n1 lead", event: 10, at: 12e9, nodes: [0, 1], entries: [], operations: [] },
  ], { verdict: "election-safety/r", ...options })}.html`;
}
const unseen = writeUnseenLeader("unseen");
const matches = () => page.locator("#matches").textContent();
async function find(query) {
  await page.locator("#search").fill(query);
  await page.waitForFunction((query) => new URLSearchParams(location.hash.slice(1)).get("q") === query, query);
  await press();
  return matches();
}

await test("a link keeps a moment between two events, on both axes", async () => {
  for (const [link, share] of [["#w=0-12000000000", 0.35], ["#w=0-9&x=events", 0.68]]) {
    await open(unseen, link);
    const box = await page.locator("#diagram-canvas").boundingBox();
    await page.mouse.click(box.x + box.width * share, box.y + box.height - 40);
    await press();
    const before = await drawn();
    assert.ok(before.texts.some(({ text, x }) => text === "leader" && x < 88), "n1 leads at that moment");
    await page.waitForTimeout(200);
    await open(unseen, await page.evaluate(() => location.hash));
    assert.deepEqual((await drawn()).texts, before.texts);
  }
});
await test("a step of the story shows the state that it has led to, its number and its gap", async () => {
  await open(unseen);
  const step = page.locator("#story button", { hasText: "receives vote-reply" });
  assert.match(await step.textContent(), /^1\.001 s\+[\d.]+ m?s#5 n1: .*becomes leader/);
  await step.click();
  await press();
  assert.equal(await page.locator("#event tr.changed").first().innerText(), "role\tcandidate\t→ leader");
  assert.ok((await drawn()).texts.some(({ text, x }) => text === "leader" && x < 88), "and so does its lane");
});
await test("the past of an event has nothing that only a dropped message tells of", async () => {
  await open(unseen, "#e=11&w=0-13000000000&q=node%3An1");
  assert.equal((await drawnTexts()).filter((text) => text === "leader T2").length, 1, "n0's bar is too short for a label");
  await press("p");
  assert.match(await matches(), /^\d+ hidden$/);
  assert.ok(!(await drawnTexts()).includes("leader T2"));
  await open(unseen, "#e=8&w=0-13000000000&f=past&q=kind%3Arole");
  assert.equal(await matches(), "2 found, 2 hidden", "the drop itself has the past of its sender");
});
await test("a page says that its run is a shrunk one, and where its command works", async () => {
  const inFolder = (line) => spawnSync(squall, line.split(" "), { cwd: folder });
  inFolder("run calm --seed 0 --bug F3 --capsule whole.json");
  inFolder("shrink whole.json --attempts 30 -j1 -o small.json");
  for (const [file, name] of [["whole.json", "whole"], [`${folder}/small.json`, "small"]]) inFolder(`view ${file} -o ${name}.html`);
  await open(`${folder}/whole.html`);
  assert.match(await page.locator("#origin").innerText(), /^Run the command in the folder/);
  await open(`${folder}/small.html`);
  assert.match(await page.locator("#origin").innerText(), /^This is the shrunk run, with [\d,]+ of [\d,]+ events\.[^.]*\.$/);
  assert.match(await page.locator("#facts").innerText(), /shrunk from seed/);
  await open(unseen);
  assert.ok(await page.locator("#origin").isHidden());
});
await test("a node's key stays at the cursor on the axis of events", async () => {
  for (const axis of ["w=0-13000000000", "w=0-9&x=events"]) {
    await open(unseen, `#e=10&${axis}`);
    await press("2");
    assert.match(await where(), /^#9 /, axis);
  }
});
await test("search finds what is on the screen, follows the filters, and ends at Escape", async () => {
  await open(unseen);
  for (const [query, least] of [["k0", 4], ["lost", 1], ["becomes leader", 2], ["#7", 1], ["receives", 1]]) {
    assert.ok(parseInt((await find(query)).replace(/^\d+ of /, "")) >= least, `${query}: ${await matches()}`);
  }
  await page.locator("#shown summary").click();
  await page.locator('#lanes [data-lane="1"]').click();
  assert.equal(await find("#7"), "1 hidden");
  await page.locator('#lanes [data-lane="1"]').dispatchEvent("click");
  await press();
  assert.equal(await matches(), "1 found");
  await page.locator("#search").focus();
  await press("Escape");
  assert.equal(await matches(), "");
  await page.waitForFunction(() => !location.hash.includes("q="));
});
await test("a step of a real server selects its message, and no label hides an arrow", async () => {
  const run = { name: "crashes", set: [], system: "s", options: [["system", "/s.toml"]], processes: { n0: ["redis"], n1: ["copy"], n2: ["copy"] }, toml: '[system]\nfile = "squall-system/1 blake3:00"\n' };
  const events = boots(3), at = (name) => ({ [name[0] === "n" ? "node" : "client"]: Number(name[1]) });
  const send = (t, from, to, tcp, text, kind, cause) => {
    const packet = { from, to, type: text ? "data" : "accept", message: { tcp, text } };
    events.push({ t, ...at(from), kind: "send", cause, ...packet });
    events.push({ t: kind === "drop" ? t : t + 1e6, ...at(to), kind, cause: events.length, ...packet, ...(kind === "drop" ? { reason: "partition" } : {}) });
    return events.length;
  };
  const accepted = send(1e6, "n0", "c0", 1, undefined, "response");
  const asked = send(2e6, "c0", "n0", 1, "SADD set item-701", "request", accepted);
  for (const to of ["n1", "n2"]) send(3e6, "n0", to, Number(to[1]) + 1, "COPY set item-701", "drop", asked);
  send(3e6, "n0", "c0", 1, "OK item-701", "response", asked);
  events.push({ t: 9e9, client: 0, kind: "timer", "squall:log": [{ level: "info", target: "audit", text: "missing: item-701" }] });
  events.push({ t: 9e9, kind: "violation", cause: events.length, property: "test", rule: "audit", message: "failed", event: events.length, at: 9e9, nodes: [], entries: [], operations: [] });
  await open(`${writePage("subjects", events, { verdict: "test/audit", run, nodes: 3 })}.html`);
  await page.locator("#story .steps button", { hasText: /sends .*`SADD set item-701`/ }).click();
  await press();
  assert.equal(await heading(), "send data");
  assert.match(await page.locator("#event").innerText(), /SADD set item-701/);
  const { texts, boxes, lines } = await drawn(), label = texts.find(({ text }) => text.endsWith("(lost)"));
  const box = boxes.find(({ x, y }) => Math.abs(x + 5 - label.x) < 1 && Math.abs(y + 8 - label.y) < 1);
  const arrows = lines.filter(([x0, y0, x1, y1]) => x0 !== x1 && Math.abs(y1 - y0) > 20);
  assert.ok(arrows.length >= 4);
  for (const [x0, y0, x1, y1] of arrows) {
    const share = (label.y - y0) / (y1 - y0), x = x0 + (x1 - x0) * share;
    assert.ok(share < 0 || share > 1 || x < box.x || x > box.x + box.width, `${[x0, y0, x1, y1]}`);
  }
  assert.match(await find("node:redis"), /\d+ found|of/);
});
await test("on the page of a history, the operations at fault have labels and are listed first", async () => {
  const operation = (f, value, result) => [{ process: 0, type: "invoke", f, value }, { process: 0, type: "ok", f, value: result }];
  const elements = Array.from({ length: 30 }, (_, index) => index + 100);
  const history = [...elements.flatMap((it) => operation("add", it, it)), ...operation("read", null, elements.slice(0, -1))];
  writeFileSync(`${folder}/set.jsonl`, history.map((line) => `${JSON.stringify(line)}\n`).join(""));
  spawnSync(squall, ["check", `${folder}/set.jsonl`, "--model", "set", "--html", `${folder}/set.html`]);
  await page.goto(`file://${folder}/set.html`);
  await press();
  const labels = await drawnTexts("#canvas");
  assert.ok(labels.includes("add 129") && labels.some((text) => text.startsWith("read -> [100")), `${labels}`);
  assert.match(await page.locator("#told").textContent(), /these 2 operations.*\n.*add 129.*\n.*read.*\n.*for context/);
});
await test("on a small screen the wheel reaches the last lane, which no label covers, and the menu closes", async () => {
  const calls = Array.from({ length: 9 }, (_, client) => ({ t: 1e6, client, kind: "invoke", process: client, operation: { op: "read", key: 0 } }));
  await page.setViewportSize({ width: 1024, height: 700 });
  await open(`${writePage("tall", [...boots(14), ...calls, { t: 2e6, kind: "heal" }, { t: 4e6, node: 0, kind: "timer" }], { nodes: 14 })}.html`, "#w=0-4000000");
  const { texts } = await drawn(), yOf = (wanted) => texts.find(({ text }) => text === wanted).y;
  assert.ok(yOf("faults end") - 6 >= yOf("c8") + 8);
  await page.mouse.move(400, 400);
  await page.mouse.wheel(0, 2000);
  await page.waitForFunction(() => { const box = document.getElementById("diagram"); return box.scrollTop > 0 && box.scrollTop + box.clientHeight >= box.scrollHeight - 1; }, null, { timeout: 20_000 });
  await page.locator("#shown summary").click();
  await page.locator('#lanes [data-lane="0"]').click();
  assert.ok(await page.locator("#lanes").isVisible());
  await page.locator("#signature").click();
  assert.ok(await page.locator("#lanes").isHidden());
  await page.setViewportSize({ width: 1440, height: 900 });
});
await open(`${large}.html`);
await page.screenshot({ path: `${folder}/page.png` });
await browser.close();
console.log(`${steps.length} passed; ${folder}/page.png is worth a look`);
