// Logs events whose order Node.js guarantees on a machine of any speed, and ends because nothing is left to do.
'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');
const { once } = require('node:events');
const fs = require('node:fs');
const promises = require('node:timers/promises');
const { promisify } = require('node:util');
const zlib = require('node:zlib');

const log = console.error;
let seed = 1;

/** @typedef {(callback: () => void) => unknown} Way */

/** Schedules a random tree of callbacks. @param {string} name @param {Way} later @returns {Promise<unknown>} */
function grow(name, later) {
  /** @type {Way[]} */
  const ways = [later, process.nextTick, queueMicrotask, (callback) => Promise.resolve().then(callback)];
  seed = (seed * 48271) % 2147483647;
  return new Promise((resolve) => {
    ways[seed % ways.length](() => {
      log(name);
      resolve(name.length < 5 && Promise.all([...'abc'].map((branch) => grow(name + branch, later))));
    });
  });
}

async function main() {
  await grow('i', setImmediate);
  await grow('t', (callback) => setTimeout(callback, 1));
  await grow('p', (callback) => promises.setImmediate().then(callback));

  const refreshed = setTimeout(log, 5, 'refreshed');
  setTimeout(() => clearTimeout(Number(cleared)), 5);
  const cleared = setTimeout(log, 5, 'never');
  setTimeout(log, 5, 'plain');
  refreshed.refresh();
  clearImmediate(setImmediate(log, 'never'));
  log(await promisify(setTimeout)(5, 'promisified'));
  let ticks = 0;
  await new Promise((resolve) => {
    const interval = setInterval(() => (++ticks < 3 ? log('tick') : resolve(clearInterval(interval))), 2);
  });
  for await (const word of promises.setInterval(2, 'tock')) {
    log(word, ++ticks);
    if (ticks === 6) break;
  }
  const signal = AbortSignal.timeout(5);
  await promises.setTimeout(1e6, 0, { signal }).catch((error) => log(error.code, error.cause.name));

  const storage = new AsyncLocalStorage();
  await new Promise((resolve) => storage.run('kept', () => setTimeout(() => resolve(log(storage.getStore())))));
  log((await fs.promises.readFile(__filename)).length, String(zlib.gunzipSync(zlib.gzipSync('packed'))));
  log(structuredClone(new Date(5)) instanceof Date, require.main === module, 'fs' in globalThis, process.argv.slice(2));

  setTimeout(() => JSON.parse('{'));
  log((await once(process, 'uncaughtException'))[1]);
  Promise.reject('rejected');
  log((await once(process, 'unhandledRejection'))[0]);
  setInterval(log, 1e6, 'never').unref();
  process.once('beforeExit', () => setImmediate(log, 'before exit'));
  process.on('exit', (code) => log('exit', code));
  process.exitCode = 1;
}

process.stdin.once('data', (line) => {
  log(JSON.parse(String(line)).body.type);
  process.stdin.destroy();
  main();
});
