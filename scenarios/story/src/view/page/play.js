// Playback: steps through the visible events.

const PLAY_STEP = 450;
let playing = 0;

function play() {
  if (playing) { stopPlaying(); return; }
  const { data } = view;
  if (lastShown(data) <= rowAtCursor()) return;
  playing = setInterval(() => {
    const before = view.selected;
    step(1, true);
    if (view.selected === before) stopPlaying();
  }, PLAY_STEP);
  changed();
}

function stopPlaying() {
  clearInterval(playing);
  playing = 0;
  changed();
}

/** Returns the event at which playback stops. */
function lastShown(data) {
  let row = data.count - 1;
  while (row >= 0 && !(isShown(row) && isSeen(row))) row--;
  return row;
}
