// Keeps the view in the URL, so that a shared link shows the same picture and marks.

function linkNow() {
  const { data } = view;
  const parts = [];
  if (view.selected >= 0) parts.push(`e=${encodeURIComponent(numberOf(data, view.selected))}`);
  // Without a selection, the cursor alone says which moment the states are of. Rounding up could pass an event.
  else parts.push(`c=${axis.byEvents ? Math.floor(view.cursor * 100) / 100 : Math.floor(view.cursor)}`);
  parts.push(`w=${Math.round(view.from)}-${Math.round(view.to)}`);
  if (axis.byEvents) parts.push("x=events");
  const filters = [];
  const families = FAMILIES.filter((family, index) => view.hiddenFamilies.has(index) !== Boolean(family.off));
  for (const family of families) filters.push(`${view.hiddenFamilies.has(FAMILY[family.id]) ? "-" : "+"}${family.id}`);
  for (const lane of view.hiddenLanes) filters.push(`-${data.lanes[lane]}`);
  if (view.cone) filters.push(view.cone);
  if (filters.length) parts.push(`f=${filters.join(",")}`);
  const tracks = [...view.tracks].join();
  if (tracks !== [...firstTracks(data)].join()) parts.push(`t=${tracks}`);
  if (range.to !== null) parts.push(`m=${numberOf(data, range.from)}-${numberOf(data, range.to)}`);
  if (marks.size) parts.push(`b=${[...marks].map(([row, text]) => `${numberOf(data, row)}:${encodeURIComponent(text)}`).join(";")}`);
  if (view.down) parts.push("d=down");
  if (view.query) parts.push(`q=${encodeURIComponent(view.query)}`);
  return `#${parts.join("&")}`;
}

let saving = 0;
function saveLink() {
  clearTimeout(saving);
  saving = setTimeout(() => {
    try { history.replaceState(null, "", linkNow()); } catch { /* may be forbidden in a frame; the copy button still works */ }
  }, 120);
}

/** Decodes part of a link, or returns an empty string if it is malformed. */
function plainly(part) {
  try { return decodeURIComponent(part); } catch { return ""; }
}

/** Applies the view stored in the link. Returns whether there was one. */
function loadLink() {
  const { data } = view;
  const parts = new Map(location.hash.slice(1).split("&").map((part) => { const at = part.indexOf("="); return [part.slice(0, at), part.slice(at + 1)]; }));
  view.hiddenFamilies = new Set(FAMILIES.flatMap((family, index) => (family.off ? [index] : [])));
  // A link lists the lanes that it hides.
  view.hiddenLanes = new Set(["w", "e", "f", "q"].some((key) => parts.has(key)) ? [] : bystanders(data));
  view.down = parts.get("d") === "down";
  const told = new Set(toldTracks(data).map(({ id }) => id));
  view.tracks = parts.has("t") ? new Set(parts.get("t").split(",").filter((id) => told.has(id))) : firstTracks(data);
  marks.clear();
  for (const mark of (parts.get("b") || "").split(";")) {
    const [number, text] = mark.split(":"), row = rowOf(data, plainly(number));
    if (row >= 0) marks.set(row, plainly(text || "").slice(0, MARK_MAX));
  }
  const [first, last] = plainly(parts.get("m") || "").split("-").map((number) => rowOf(data, number));
  setRange(first >= 0 && last >= 0 ? first : null, first >= 0 && last >= 0 ? last : null);
  let cone = "";
  for (const filter of (parts.get("f") || "").split(",").filter(Boolean)) {
    const name = filter.slice(1);
    if (filter === "past" || filter === "future") cone = filter;
    else if (name in FAMILY) view.hiddenFamilies[filter[0] === "-" ? "add" : "delete"](FAMILY[name]);
    else if (data.lanes.includes(name)) view.hiddenLanes.add(data.lanes.indexOf(name));
  }
  const window = /^(-?\d+)-(\d+)$/.exec(parts.get("w") || "");
  const row = rowOf(data, plainly(parts.get("e") || ""));
  const found = row >= 0;
  // A link with a window defaults to the time axis. Otherwise the page opens on the axis that shows more.
  axis.byEvents = window ? parts.get("x") === "events" : parts.get("x") === "events" || (data.passed ? false : toldTexts.size > 0 || isCrowded(data, ...firstTimes(data)));
  view.cone = "";
  view.past = null;
  view.selected = -1;
  syncAxis();
  if (window) setWindow(Number(window[1]), Number(window[2])); else setTimes(...firstTimes(data));
  if (found) select(row, !window);
  else if (!window) select(data.focus >= 0 ? data.focus : firstStep(data), false);
  if (view.selected < 0) view.cursor = window && /^-?\d+(\.\d+)?$/.test(parts.get("c")) ? Number(parts.get("c")) : view.to;
  // The link's window refers to the axis after filtering.
  if (cone) { setCone(cone); syncAxis(); if (window) setWindow(Number(window[1]), Number(window[2])); }
  byId("search").value = plainly(parts.get("q") || "");
  search(byId("search").value);
  return found || Boolean(window);
}
