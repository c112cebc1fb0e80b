// Timeouts, intervals and immediates in all their forms. `loop` decides when they run.
'use strict';

const { AsyncResource } = require('node:async_hooks');
const timers = require('node:timers');
const promises = require('node:timers/promises');
const { promisify } = require('node:util');
const { state, replace } = require('./link');

const DELAY_MAX = 2 ** 31 - 1;

/** @type {Timeout[]} In the order in which they fire. */
let timeouts = [];
/** @type {Immediate[]} */
let immediates = [];
let lastId = 0;
let bootedAt = 0;

/**
 * A callback that waits. As a resource, it keeps the context of an `AsyncLocalStorage`.
 *
 * Its subclasses show the properties of the real objects and no others, since nodes log, copy and serialize them by
 * mistake, and libraries read them.
 */
class Task extends AsyncResource {
  #keepsAlive = true;

  /** @param {unknown} callback */
  constructor(callback) {
    if (typeof callback !== 'function') {
      const error = new TypeError('The "callback" argument must be of type function');
      throw Object.assign(error, { code: 'ERR_INVALID_ARG_TYPE' });
    }
    super('Task');
  }

  ref() {
    this.#keepsAlive = true;
    return this;
  }

  unref() {
    this.#keepsAlive = false;
    return this;
  }

  hasRef() {
    return this.#keepsAlive;
  }
}

class Immediate extends Task {
  /** @param {(...values: any[]) => void} callback @param {unknown[]} values */
  constructor(callback, values) {
    super(callback);
    const before = immediates.findLast((other) => !other._destroyed) ?? null;
    /** @type {Immediate | null} */
    this._idleNext = null;
    /** @type {Immediate | null} */
    this._idlePrev = before;
    /** @type {typeof callback | undefined} */
    this._onImmediate = callback;
    this._argv = values.length > 0 ? values : undefined;
    this._destroyed = false;
    if (before) before._idleNext = this;
  }

  run() {
    const { _onImmediate: callback, _argv: values = [] } = this;
    this.close();
    if (callback) this.runInAsyncScope(callback, this, ...values);
  }

  close() {
    if (this._idlePrev) this._idlePrev._idleNext = this._idleNext;
    if (this._idleNext) this._idleNext._idlePrev = this._idlePrev;
    this._onImmediate = this._argv = undefined;
    return Object.assign(this, { _idleNext: null, _idlePrev: null, _destroyed: true });
  }

  [Symbol.dispose]() {
    this.close();
  }
}

/** Node.js links the waiting timeouts of each delay into a ring with such a head. Here each has a ring of its own. */
class TimersList {
  /** @param {Timeout} timeout */
  constructor(timeout) {
    this._idleNext = timeout;
    this._idlePrev = timeout;
  }
}

class Timeout extends Task {
  #id = ++lastId;
  #at = 0;

  /** @param {() => void} callback @param {unknown[]} values @param {number} delay @param {boolean} repeats */
  constructor(callback, values, delay, repeats) {
    super(callback);
    this._idleTimeout = delay >= 1 && delay <= DELAY_MAX ? delay : 1;
    /** @type {TimersList | null} */
    this._idlePrev = null;
    /** @type {TimersList | null} */
    this._idleNext = null;
    this._idleStart = 0;
    /** @type {((...values: any[]) => void) | undefined} */
    this._onTimeout = callback;
    this._timerArgs = values.length > 0 ? values : undefined;
    this._repeat = repeats ? this._idleTimeout : null;
    this._destroyed = false;
    this.refresh();
  }

  /** The monotonic time at which it fires. */
  get at() {
    return this.#at;
  }

  run() {
    this._idlePrev = this._idleNext = null;
    try {
      if (this._onTimeout) this.runInAsyncScope(this._onTimeout, this, ...(this._timerArgs ?? []));
    } finally {
      if (this._repeat) this.refresh();
      // The callback may have refreshed it.
      this._destroyed = !this._idleNext;
    }
  }

  refresh() {
    if (!this._onTimeout) return this;
    this.#unlist();
    this.#at = state.now + Math.trunc(this._idleTimeout) * 1e6;
    timeouts.splice(countDue(this.#at), 0, this);
    this._idlePrev = this._idleNext = new TimersList(this);
    this._idleStart = Math.floor((state.now - bootedAt) / 1e6);
    this._destroyed = false;
    return this;
  }

  close() {
    // No `refresh` brings it back, even if it has fired.
    this._onTimeout = this._timerArgs = undefined;
    if (!this._destroyed) this._idleTimeout = -1;
    this.#unlist();
    return Object.assign(this, { _idlePrev: null, _idleNext: null, _destroyed: true });
  }

  #unlist() {
    for (let place = countDue(this.#at) - 1; timeouts[place]?.at === this.#at; place--) {
      if (timeouts[place] === this) timeouts.splice(place, 1);
    }
  }

  [Symbol.dispose]() {
    this.close();
  }

  [Symbol.toPrimitive]() {
    return this.#id;
  }
}

/** @param {number} time */
function countDue(time) {
  let low = 0;
  let high = timeouts.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (timeouts[middle].at <= time) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @param {() => void} callback @param {unknown} [delay] @param {unknown[]} values */
function setTimeout(callback, delay, ...values) {
  return new Timeout(callback, values, Number(delay), false);
}

/** @param {() => void} callback @param {unknown} [delay] @param {unknown[]} values */
function setInterval(callback, delay, ...values) {
  return new Timeout(callback, values, Number(delay), true);
}

/** @param {(...values: any[]) => void} callback @param {unknown[]} values */
function setImmediate(callback, ...values) {
  const task = new Immediate(callback, values);
  immediates.push(task);
  return task;
}

/** @param {unknown} task A task, or the number of a timeout. */
function clear(task) {
  if (task instanceof Timeout || task instanceof Immediate) task.close();
  else if (task) timeouts.find((timeout) => Number(timeout) === Number(task))?.close();
}

/** @typedef {{ signal?: AbortSignal, ref?: boolean }} Options */

/** @param {AbortSignal} [signal] */
function describeAbort(signal) {
  const error = new Error('The operation was aborted', { cause: signal?.reason });
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' });
}

/** @param {(callback: () => void) => Timeout | Immediate} start @param {unknown} value @param {Options} options */
function promise(start, value, { signal, ref = true } = {}) {
  if (signal?.aborted) return Promise.reject(describeAbort(signal));
  return new Promise((resolve, reject) => {
    const task = start(() => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    });
    if (!ref) task.unref();
    function abort() {
      task.close();
      reject(describeAbort(signal));
    }
    signal?.addEventListener('abort', abort);
  });
}

/** @param {number} delay @param {unknown} [value] @param {Options} [options] */
function sleep(delay, value, options) {
  return promise((callback) => setTimeout(callback, delay), value, options);
}

/** @param {unknown} [value] @param {Options} [options] */
function pass(value, options) {
  return promise(setImmediate, value, options);
}

/** @param {number} delay @param {unknown} [value] @param {Options} [options] */
async function* repeat(delay, value, options) {
  // Ticks that come while the consumer is busy are made up for.
  for (let next = state.now; ; ) {
    next += Math.max(1, Math.trunc(delay) || 1) * 1e6;
    if (next > state.now) await sleep(Math.ceil((next - state.now) / 1e6), undefined, options);
    else if (options?.signal?.aborted) throw describeAbort(options.signal);
    yield value;
  }
}

/** @param {number} delay */
function abortAfter(delay) {
  const controller = new AbortController();
  const reason = 'The operation was aborted due to timeout';
  setTimeout(() => controller.abort(new DOMException(reason, 'TimeoutError')), delay).unref();
  return controller.signal;
}

function install() {
  Reflect.set(setTimeout, promisify.custom, sleep);
  Reflect.set(setImmediate, promisify.custom, pass);
  for (const owner of [globalThis, timers]) {
    replace(owner, { setTimeout, setInterval, setImmediate });
    replace(owner, { clearTimeout: clear, clearInterval: clear, clearImmediate: clear });
  }
  replace(promises, { setTimeout: sleep, setInterval: repeat, setImmediate: pass });
  replace(promises.scheduler, {
    wait: (/** @type {number} */ delay, /** @type {Options} */ options) => sleep(delay, undefined, options),
    yield: () => pass(),
  });
  replace(AbortSignal, { timeout: abortAfter });
}

function boot() {
  timeouts = [];
  immediates = [];
  lastId = 0;
  bootedAt = state.now;
}

module.exports = {
  install,
  boot,
  takeDue: () => (timeouts[0]?.at <= state.now ? timeouts.shift() : undefined),
  hasImmediate: () => immediates.length > 0,
  takeImmediate: () => immediates.shift(),
  findDeadline: () => timeouts.at(0)?.at,
  keepAlive: () => timeouts.some((timeout) => timeout.hasRef()),
};
