// The node's event loop: timers, then input, then immediates. When nothing is left, the step ends.
//
// Each callback runs in a real immediate of its own. What follows a callback is thus Node.js's own doing: the queues of
// `nextTick` and of promises, uncaught exceptions and unhandled rejections.
'use strict';

const { setImmediate: realSetImmediate } = require('node:timers');
const clocks = require('./clocks');
const entropy = require('./entropy');
const files = require('./files');
const guard = require('./guard');
const link = require('./link');
const machine = require('./machine');
const modules = require('./modules');
const snapshot = require('./snapshot');
const streams = require('./streams');
const timers = require('./timers');

/** Node.js does not free all of an ES module, so a process is replaced after this many boots. */
const BOOTS_MAX = 200;

/** How many immediates run before time passes: in an ordinary step, and while a loop keeps polling with them. */
const IMMEDIATES_AT_FIRST = 10_000;
const IMMEDIATES_WHILE_POLLING = 5;
const POLLING_PAUSE = 1e6;

let immediatesLeft = IMMEDIATES_AT_FIRST;
let boots = 0;
let hasAnnouncedExit = false;

/** @param {Buffer} request */
function boot(request) {
  const [, seed, pid, cores, name] = request.toString().trimEnd().split(' ');
  if (boots > 0) snapshot.restore();
  link.state.isReusable = ++boots < BOOTS_MAX;
  immediatesLeft = IMMEDIATES_AT_FIRST;
  hasAnnouncedExit = false;
  process.on('exit', link.beginExit);
  clocks.boot();
  timers.boot();
  entropy.boot(seed);
  machine.boot(Number(pid), Number(cores), name);
  files.boot();
  streams.boot();
  modules.boot();
}

/** Runs the next callback, and returns whether there was one. */
function runCallback() {
  const timeout = timers.takeDue();
  if (!timeout && streams.deliver()) return true;
  const task = timeout ?? (immediatesLeft-- > 0 ? timers.takeImmediate() : undefined);
  task?.run();
  return task !== undefined;
}

function turn() {
  // First, so that the loop goes on if a callback throws and the node handles that.
  realSetImmediate(turn);
  if (boots === 0) {
    boot(link.receive());
  } else if (runCallback()) {
    hasAnnouncedExit = false;
  } else if (timers.hasImmediate()) {
    immediatesLeft = IMMEDIATES_WHILE_POLLING;
    link.endStep(Math.min(timers.findDeadline() ?? Infinity, link.state.now + POLLING_PAUSE));
    beginStep(link.receive());
  } else if (streams.keepAlive() || timers.keepAlive()) {
    immediatesLeft = IMMEDIATES_AT_FIRST;
    link.endStep(timers.findDeadline());
    beginStep(link.receive());
  } else if (hasAnnouncedExit) {
    process.exit();
  } else {
    hasAnnouncedExit = true;
    process.emit('beforeExit', Number(process.exitCode ?? 0));
  }
}

/** @param {Buffer} request */
function beginStep(request) {
  if (request.toString('latin1', 0, 5) === 'boot ') {
    boot(request);
  } else {
    streams.push(request);
    if (runCallback()) hasAnnouncedExit = false;
  }
}

/** @param {import('./modules').Resolver} resolver */
function serve(resolver) {
  // `-e` puts this one back after its script.
  Reflect.deleteProperty(globalThis, 'module');
  // `streams` follows `guard`, so that it gets the calls on standard streams before they are refused.
  for (const part of [clocks, timers, entropy, machine, files, guard, streams]) part.install();
  modules.install(resolver);
  snapshot.install();
  realSetImmediate(turn);
}

module.exports = { serve };
