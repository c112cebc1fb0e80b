// Mouse and touch input on the diagram: drag to pan, Shift-drag to measure, pinch to zoom, click to select.

function watchDiagram() {
  const canvas = byId("diagram-canvas");
  const pointers = new Map();
  let drag = null;
  const at = (event) => {
    const box = canvas.getBoundingClientRect();
    const [x, y] = [event.clientX - box.left, event.clientY - box.top];
    return view.down ? [y, x] : [x, y];
  };
  const rowNear = (x) => Math.min(Math.max(rowAtPlace(placeOf(x)), 0), view.data.count - 1);
  const pinch = () => {
    const [a, b] = [...pointers.values()];
    return { apart: Math.max(Math.abs(a - b), 20), middle: (a + b) / 2 };
  };
  const begin = (x, isMeasuring) => { drag = { x, from: view.from, to: view.to, moved: false, isMeasuring }; };
  canvas.addEventListener("pointerdown", (event) => {
    const [x] = at(event);
    pointers.set(event.pointerId, x);
    begin(x, event.shiftKey || range.isArmed);
    if (pointers.size === 2) drag.pinch = pinch();
    canvas.setPointerCapture(event.pointerId);
  });
  canvas.addEventListener("pointermove", (event) => {
    const [x, y] = at(event);
    if (drag) { pointers.set(event.pointerId, x); move(x); return; }
    const found = x > diagram.gutter ? under(x, y) : null;
    const operation = view.hovered?.operation;
    view.hovered = found;
    if (found) showTip(event.clientX, event.clientY, tipOf(found)); else hideTip();
    if (operation !== found?.operation) changed();
  });
  function move(x) {
    if (Math.abs(x - drag.x) > 3) drag.moved = true;
    if (!drag.moved && !drag.pinch) return;
    hideTip();
    const scale = (drag.to - drag.from) / (diagram.width - diagram.gutter);
    if (drag.pinch && pointers.size === 2) {
      const { apart, middle } = pinch(), factor = drag.pinch.apart / apart;
      const centre = drag.from + (drag.pinch.middle - diagram.gutter) * scale, from = centre - (middle - diagram.gutter) * scale * factor;
      setWindow(from, from + (drag.to - drag.from) * factor);
    } else if (drag.isMeasuring) {
      setRange(rowNear(drag.x), rowNear(x));
      changed();
    } else if (!drag.pinch) setWindow(drag.from + (drag.x - x) * scale, drag.to + (drag.x - x) * scale);
  }
  const release = (event) => {
    pointers.delete(event.pointerId);
    const ended = drag;
    if (!pointers.size) drag = null;
    return ended;
  };
  canvas.addEventListener("pointercancel", release);
  canvas.addEventListener("pointerup", (event) => {
    const [x, y] = at(event), ended = release(event);
    if (ended?.isMeasuring) { range.isArmed = false; saveLink(); changed(); }
    if (ended?.moved || ended?.pinch || x < diagram.gutter) return;
    const found = under(x, y);
    if (found?.row >= 0) select(found.row, false);
    else { view.selected = -1; view.cursor = placeOf(x); setCone(""); }
  });
  canvas.addEventListener("pointerleave", () => { hideTip(); if (view.hovered?.operation) { view.hovered = null; changed(); } });
  canvas.addEventListener("dblclick", (event) => zoom(0.4, placeOf(at(event)[0])));
  canvas.addEventListener("wheel", (event) => {
    // While lanes are out of sight, the wheel scrolls to them, and zooms only with Ctrl.
    const isAcross = view.down === (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY));
    if (isAcross && !event.ctrlKey && hasLanesOutOfSight()) return;
    event.preventDefault();
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) { pan(((event.deltaX || event.deltaY) / diagram.width) * (view.to - view.from)); return; }
    zoom(event.deltaY > 0 ? 1.2 : 1 / 1.2, placeOf(at(event)[0]));
  }, { passive: false });
}
