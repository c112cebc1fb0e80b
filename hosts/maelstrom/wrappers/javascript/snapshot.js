// Undoes what a boot has done to the objects that all boots of a process share: globals, built-in modules, and their
// classes and prototypes.
//
// A new `vm` context for each boot would need no undoing, but the built-in modules would stay outside it, so that
// `instanceof` failed on their results. And its code would never get warm.
'use strict';

const EventEmitter = require('node:events');
const { inspect } = require('node:util');
const vm = require('node:vm');
const { intercept, state } = require('./link');

/** @type {Map<object, Map<string | symbol, PropertyDescriptor>>} */
const saved = new Map();
const folder = process.cwd();
const { defaultMaxListeners } = EventEmitter;

/** Classes such as `WebSocket` are left alone. A mere look at them loads them, which doubles the cost of a start. */
const webClasses = new Set(Reflect.ownKeys(globalThis).filter((key) => typeof key === 'string' && /^[A-Z]/.test(key)));
for (const key of vm.runInNewContext('Reflect.ownKeys(globalThis)')) webClasses.delete(key);

/** @param {object} owner */
function listKeys(owner) {
  const keys = Reflect.ownKeys(owner);
  if (owner !== globalThis) return keys;
  // Node.js keeps its own state under symbols that nobody else can name.
  return keys.filter((key) => (typeof key === 'symbol' ? Symbol.keyFor(key) : !webClasses.has(key)));
}

/** @param {object} owner @param {string | symbol} key @returns {PropertyDescriptor} */
function describe(owner, key) {
  return Reflect.getOwnPropertyDescriptor(owner, key) ?? {};
}

/** @param {any} owner @param {number} depth How many levels of its classes and namespaces are saved with it. */
function save(owner, depth) {
  if (Object(owner) !== owner || saved.has(owner)) return;
  const properties = new Map(listKeys(owner).map((key) => [key, describe(owner, key)]));
  saved.set(owner, properties);
  for (const [key, { value }] of properties) {
    if (key === 'prototype') save(value, 0);
    else if (depth > 0 && /^[A-Z][a-z]|^JSON$/.test(key.toString())) save(value, depth - 1);
  }
}

/** @param {object} owner @param {string | symbol} key @param {PropertyDescriptor} wanted */
function isPermanent(owner, key, wanted) {
  return saved.has(owner) && !(wanted.configurable ?? describe(owner, key).configurable);
}

/**
 * Keeps the process from another boot.
 * @template T @param {T} result
 */
function spoil(result) {
  state.isReusable = false;
  return result;
}

/** @param {object} owner @param {string} name */
function spoilOnCall(owner, name) {
  intercept(owner, name, (real, ...values) => spoil(real(...values)));
}

function install() {
  // What cannot be undone costs the process.
  for (const owner of [Object, Reflect]) {
    for (const name of ['freeze', 'seal', 'preventExtensions', 'setPrototypeOf', 'defineProperties']) {
      intercept(owner, name, (real, target, argument) => {
        if (saved.has(target)) state.isReusable = false;
        return real(target, argument);
      });
    }
    intercept(owner, 'defineProperty', (real, target, key, wanted) => {
      if (isPermanent(target, key, wanted)) state.isReusable = false;
      return real(target, key, wanted);
    });
  }
  // Node.js keeps what these leave behind where no snapshot reaches it.
  spoilOnCall(process, 'addUncaughtExceptionCaptureCallback');
  spoilOnCall(globalThis.navigator?.locks ?? {}, 'request');
  const { get } = describe(globalThis, 'sessionStorage');
  if (get) Object.defineProperty(globalThis, 'sessionStorage', { get: () => spoil(get.call(globalThis)) });
  const shared = [Buffer, performance, crypto, console, process, process.env, EventEmitter, inspect.defaultOptions];
  process.removeAllListeners();
  for (const owner of shared) save(owner, 0);
  save(globalThis.Temporal?.Now, 0);
  save(globalThis, 1);
}

function restore() {
  for (const [owner, properties] of saved) {
    for (const key of listKeys(owner)) {
      if (!properties.has(key)) Reflect.deleteProperty(owner, key);
    }
    for (const [key, before] of properties) {
      const now = describe(owner, key);
      if (!Object.is(now.value, before.value) || now.get !== before.get) Reflect.defineProperty(owner, key, before);
    }
  }
  // These keep their state where no descriptor shows it.
  process.removeAllListeners();
  process.setUncaughtExceptionCaptureCallback(null);
  process.exitCode = undefined;
  if (process.cwd() !== folder) process.chdir(folder);
  EventEmitter.defaultMaxListeners = defaultMaxListeners;
}

module.exports = { install, save, restore };
