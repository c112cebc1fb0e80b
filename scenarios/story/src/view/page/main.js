// Puts the page together.

async function copy(text, button) {
  const said = button.textContent;
  try {
    await navigator.clipboard.writeText(text);
    button.textContent = "copied";
  } catch {
    button.textContent = "blocked: copy by hand";
  }
  setTimeout(() => { button.textContent = said; }, 1200);
}

function fillHelp() {
  const table = element("table");
  for (const [keys, what] of HELP) {
    const cell = element("td");
    for (const key of keys.split(" ")) cell.append(key === "…" ? " … " : element("kbd", "", key), " ");
    table.append(element("tr", "", null, cell, element("td", "", what)));
  }
  const { roles, log } = view.data.tells;
  const lane = [log && "▏above append", log && "▲ below commit", roles && "◆ vote", log && "┬ truncation", log && "□ snapshot", view.data.remarks.some((remarks) => remarks?.own) && "● own event", "red bar crash", "green bar restart"];
  const marks = `Marks on a lane: ${lane.filter(Boolean).join(", ")}. ` +
    "Diamonds on clients' bars are linearization points; hover a bar for the order that leads to it.";
  const close = element("button", "", "close");
  close.type = "button";
  close.addEventListener("click", () => byId("help").close());
  byId("help").append(element("h2", "", "Keys"), table, element("p", "hint", marks), close);
}

function watchButtons() {
  const on = (id, act) => byId(id).addEventListener("click", act);
  on("copy-replay", () => copy(head.replay, byId("copy-replay")));
  on("copy-link", () => copy(location.href.split("#")[0] + linkNow(), byId("copy-link")));
  on("help-open", () => byId("help").showModal());
  on("zoom-in", () => zoom(0.6));
  on("zoom-out", () => zoom(1 / 0.6));
  on("zoom-all", () => setWindow(0, axis.end));
  on("to-failure", toFailure);
  on("down", () => setDown(!view.down));
  on("by-time", () => setByEvents(false));
  on("by-events", () => setByEvents(true));
  on("back", () => step(-1, true));
  on("on", () => step(1, true));
  on("play", play);
  on("past", () => toggleCone("past"));
  on("future", () => toggleCone("future"));
  on("logs", toggleLogs);
  document.addEventListener("pointerdown", (event) => { if (!byId("shown").contains(event.target)) byId("shown").open = false; });
  on("matrix-back", () => { view.logShift += 20; changed(); });
  on("matrix-on", () => { view.logShift -= 20; changed(); });
}

function toggleLogs() {
  view.logs = !view.logs;
  changed();
}

/** Folds the logs if lanes are out of sight. A comparison also closes tracks, unless the link names them. */
function fitLanes() {
  const box = byId("diagram");
  if (box.scrollHeight <= box.clientHeight) return;
  view.logs = false;
  drawAll();
  if (!view.data.compared || /[#&]t=/.test(location.hash)) return;
  while (box.scrollHeight > box.clientHeight && view.tracks.delete([...view.tracks].pop())) drawAll();
}

/** Always prints with the light theme. */
function watchSurroundings() {
  const themed = () => { readColours(); byId("matrix-key").replaceChildren(); fillMatrixKey(); drawAll(); };
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", themed);
  addEventListener("beforeprint", () => { document.documentElement.dataset.theme = "light"; themed(); });
  addEventListener("afterprint", () => { delete document.documentElement.dataset.theme; themed(); });
  addEventListener("resize", changed);
  addEventListener("hashchange", () => { if (location.hash !== linkNow()) loadLink(); });
}

async function main() {
  view.data = decode(await unpacked());
  view.data.tracks = tracksOf(view.data);
  readColours();
  fillHead();
  fillMatrixKey();
  fillHelp();
  fillStory();
  const example = view.data.tells.roles ? "kind:role node:n1 term:4 key:k0" : view.data.tells.epochs ? "kind:stand node:n1 epoch:4 key:k0" : "kind:send node:n1 key:k0";
  byId("search").placeholder = `search: text, ${example}  ( / )`;
  if (view.data.focus < 0) byId("to-failure").hidden = true;
  // The diagram comes last, because it takes the room that the others leave.
  listeners.push(drawOverview, drawToolbar, drawStory, drawInspector, drawMatrix, drawDiagram);
  // The lanes of two traces already fill the screen.
  view.logs = !view.data.compared;
  loadLink();
  watchOverview();
  watchDiagram();
  watchKeys();
  watchButtons();
  watchRange();
  watchMarks();
  watchSurroundings();
  drawAll();
  fitLanes();
  // Expose the load time to tests and benchmarks, in milliseconds.
  document.documentElement.dataset.ready = performance.now().toFixed(0);
}

main().catch((error) => {
  byId("message").textContent = `This page could not be drawn: ${error.message}`;
  throw error;
});
