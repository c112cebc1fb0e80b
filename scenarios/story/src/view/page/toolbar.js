// The toolbar: toggles and search results.

function drawFamilyChips() {
  const place = byId("families");
  if (!place.childElementCount) {
    FAMILIES.forEach((family, index) => {
      if (!view.data.messages.tally[index]) return;
      const swatch = element("canvas");
      const chip = element("button", "chip", null, swatch, family.name);
      chip.type = "button";
      chip.dataset.family = family.id;
      chip.title = `${view.data.messages.tally[index].toLocaleString("en")} messages: ${family.types.join(", ") || family.name}`;
      chip.addEventListener("click", () => toggleFamily(family.id));
      place.append(chip);
    });
  }
  for (const chip of place.children) {
    const index = FAMILY[chip.dataset.family];
    chip.setAttribute("aria-pressed", String(!view.hiddenFamilies.has(index)));
    const pen = canvasOf(chip.firstChild, 18, 8);
    pen.strokeStyle = pen.fillStyle = colours.families[index];
    pen.lineWidth = chip.dataset.family === "heartbeat" || chip.dataset.family === "client" ? 1 : 2;
    pen.beginPath(); pen.moveTo(0, 4); pen.lineTo(13, 4); pen.stroke();
    pen.beginPath(); pen.moveTo(18, 4); pen.lineTo(11, 1); pen.lineTo(11, 7); pen.fill();
  }
}

function drawLaneChips() {
  const place = byId("lanes");
  const { data } = view;
  if (!place.childElementCount) {
    const clients = data.lanes.map((_, lane) => lane).filter((lane) => lane >= data.nodes);
    byId("all-lanes").addEventListener("click", () => { view.hiddenLanes.clear(); saveLink(); changed(); });
    if (clients.length) place.append(clientsChip(clients));
    data.lanes.slice(0, Math.min(data.nodes, 128)).reverse().forEach((name, reversed, shown) => {
      const lane = shown.length - 1 - reversed;
      const chip = element("button", "chip", laneLabel(name));
      chip.type = "button";
      chip.dataset.lane = String(lane);
      chip.title = `Show or hide ${name}; double-click to show only this one`;
      chip.addEventListener("click", () => { if (!view.hiddenLanes.delete(lane)) view.hiddenLanes.add(lane); saveLink(); changed(); });
      chip.addEventListener("dblclick", () => {
        const isNode = lane < data.nodes;
        view.hiddenLanes = new Set(data.lanes.keys().filter((other) => other !== lane && (other < data.nodes) === isNode));
        saveLink();
        changed();
      });
      place.prepend(chip);
    });
  }
  for (const chip of place.children) chip.setAttribute("aria-pressed", String(!view.hiddenLanes.has(Number(chip.dataset.lane))));
}

/** All client lanes are toggled together. */
function clientsChip(clients) {
  const chip = element("button", "chip", "clients");
  chip.type = "button";
  chip.dataset.lane = String(clients[0]);
  chip.title = "Show or hide the client lanes";
  chip.addEventListener("click", () => {
    const hide = !view.hiddenLanes.has(clients[0]);
    for (const lane of clients) view.hiddenLanes[hide ? "add" : "delete"](lane);
    saveLink();
    changed();
  });
  return chip;
}

/** Draws a toggle for each track that has data. */
function drawTrackChips() {
  const place = byId("tracks"), told = toldTracks(view.data);
  if (!place.childElementCount) {
    for (const { id, name, about } of told) {
      const chip = element("button", "chip", name);
      chip.type = "button";
      chip.dataset.track = id;
      chip.title = about;
      chip.addEventListener("click", () => { if (!view.tracks.delete(id)) view.tracks.add(id); saveLink(); changed(); });
      place.append(chip);
    }
  }
  for (const chip of place.children) chip.setAttribute("aria-pressed", String(view.tracks.has(chip.dataset.track)));
}

function drawToolbar() {
  const { matches, query, selected } = view;
  drawFamilyChips();
  drawLaneChips();
  for (const cone of ["past", "future"]) {
    byId(cone).setAttribute("aria-pressed", String(view.cone === cone));
    byId(cone).disabled = view.selected < 0;
  }
  drawTrackChips();
  const pressed = { down: view.down, "by-time": !axis.byEvents, "by-events": axis.byEvents, play: playing !== 0, measure: range.isArmed };
  for (const [id, isPressed] of Object.entries(pressed)) byId(id).setAttribute("aria-pressed", String(isPressed));
  byId("play").textContent = playing ? "❚❚" : "▶";
  const hidden = view.hiddenLanes.size;
  byId("shown").firstElementChild.textContent = hidden ? `lanes −${hidden}` : "lanes";
  byId("all-lanes").hidden = !hidden || view.data.nodes <= FEW_NODES;
  const place = matches.indexOf(selected);
  const filtered = view.found.length - matches.length;
  const counts = [matches.length && (place >= 0 ? `${(place + 1).toLocaleString("en")} of ${matches.length.toLocaleString("en")}` : `${matches.length.toLocaleString("en")} found`), filtered && `${filtered.toLocaleString("en")} hidden`];
  byId("matches").textContent = query.trim() ? counts.filter(Boolean).join(", ") || "nothing found" : "";
}
