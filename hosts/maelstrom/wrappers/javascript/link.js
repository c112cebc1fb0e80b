// The connection to Squall: requests bring the time and the input, and reports end steps. See `wrapped/step.rs`.
'use strict';

// Taken out here, and so still the real ones after other modules have replaced them.
const { readSync, writeSync } = require('node:fs');
const { stringify } = JSON;
const exit = Reflect.get(process, 'reallyExit').bind(process);

const CHUNK = 1 << 16;

const state = {
  /** The simulator's monotonic clock, in nanoseconds. */
  now: 0,
  /** Microseconds since 1970. */
  wall: 0,
  /** Whether all that this boot has done can be undone. */
  isReusable: true,
};

const chunk = Buffer.alloc(CHUNK);
/** @type {Record<number, Uint8Array[]>} What waits for the end of the step, for each descriptor. */
const unsent = { 1: [], 2: [] };
let unsentBytes = 0;
let isExiting = false;

/** Waits for a request, sets the clocks, and returns the rest of its line. Squall sends one at a time. */
function receive() {
  const parts = [];
  let size;
  do {
    size = readSync(0, chunk, 0, CHUNK, null);
    if (size === 0) exit(0);
    parts.push(Buffer.from(chunk.subarray(0, size)));
  } while (chunk[size - 1] !== 0x0a);
  const line = parts.length === 1 ? parts[0] : Buffer.concat(parts);
  const [now, wall] = line.toString('latin1', 0, 48).split(' ', 2);
  state.now = Number(now);
  state.wall = Number(wall);
  return line.subarray(now.length + wall.length + 2);
}

/** @param {number} descriptor @param {Uint8Array} bytes */
function write(descriptor, bytes) {
  unsent[descriptor].push(bytes);
  unsentBytes += bytes.length;
  if (unsentBytes > CHUNK || isExiting) flush();
}

function flush() {
  // The logs of a step must arrive before its report.
  for (const descriptor of [2, 1]) {
    if (unsent[descriptor].length === 0) continue;
    const bytes = Buffer.concat(unsent[descriptor].splice(0));
    for (let sent = 0; sent < bytes.length; ) sent += writeSync(descriptor, bytes, sent);
  }
  unsentBytes = 0;
}

/** From now on there may be no later chance to write. */
function beginExit() {
  isExiting = true;
  flush();
}

/** @param {object} fields */
function report(fields) {
  write(1, Buffer.from(`\0squall${stringify(fields)}\n`));
  flush();
}

/** @param {number | undefined} wakeAt */
function endStep(wakeAt) {
  report({ wake_at: wakeAt, reusable: state.isReusable });
}

/** Returns the frames of the stack, from the innermost. */
function listFrames() {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 100;
  const lines = String(new Error().stack).split('\n    at ');
  Error.stackTraceLimit = limit;
  return lines.slice(1);
}

/**
 * Ends the run without a verdict. An exception would not do, since the node might catch it.
 * @param {string} what @param {string} remedy
 */
function refuse(what, remedy) {
  const own = listFrames().find((frame) => frame.includes('/') && !/\bnode:|\/node_modules\//.test(frame));
  report({ refused: `${what}${own ? ` at ${own}` : ''}, which Squall cannot simulate. ${remedy}` });
  exit(0);
}

/**
 * Sets properties, even those that have only a getter.
 * @param {object} owner @param {Record<string, unknown>} values
 */
function replace(owner, values) {
  for (const [name, value] of Object.entries(values)) {
    Object.defineProperty(owner, name, { value, writable: true, configurable: true });
  }
}

/**
 * Replaces a method, if the owner has it, with one that gets the real one as its first argument.
 * @param {any} owner @param {string} name @param {(real: Function, ...rest: any[]) => unknown} method
 */
function intercept(owner, name, method) {
  if (!owner[name]) return;
  // The symbols of the real one tell `util.promisify` what to return.
  const real = owner[name];
  const bound = method.bind(owner, real.bind(owner));
  for (const symbol of Object.getOwnPropertySymbols(real)) Reflect.set(bound, symbol, real[symbol]);
  replace(owner, { [name]: bound });
}

/**
 * Replaces functions or classes, and tells `stop` the name of one that is called.
 * @param {object} owner @param {string[]} names @param {(name: string) => unknown} stop
 */
function disable(owner, names, stop) {
  for (const name of names) {
    // `new` would throw a `TypeError` for an arrow function.
    intercept(owner, name, function () {
      stop(name);
    });
  }
}

module.exports = { state, receive, write, beginExit, endStep, listFrames, refuse, replace, intercept, disable };
