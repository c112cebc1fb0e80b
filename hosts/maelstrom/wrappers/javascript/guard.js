// Stops a node that reaches outside the simulation, where no verdict could be trusted.
//
// A real file would be shared by all nodes and runs, and would survive every crash. The kernel is what confines the
// process. This module names the line and the remedy, and keeps the node from catching the error.
'use strict';

const { asyncWrapProviders, createHook } = require('node:async_hooks');
const fs = require('node:fs');
const Module = require('node:module');
const { WRITES } = require('./files');
const { disable, intercept, listFrames, refuse, replace, write } = require('./link');

const FILES = 'Log to standard error, and keep data in memory, in `lin-kv` or through messages to `disk`';
const PROCESSES = 'Do the work in the node itself';
const NATIVE_CODE = 'Use a package without native code';

/** @type {Record<string, [string[], string]>} What reaches files without `fs`, by built-in module, with the remedy. */
const UNGUARDED = {
  ffi: [['DynamicLibrary', 'dlopen'], NATIVE_CODE],
  sqlite: [['Database', 'DatabaseSync'], FILES],
  v8: [['writeHeapSnapshot'], FILES],
  wasi: [['WASI'], FILES],
};
/** Resources that do no work by themselves. */
const HANDLES = ['DIRHANDLE', 'DNSCHANNEL'];
/** A frame of a call such as `gzipSync`, whose work is announced although it is done at once. */
const SYNCHRONOUS = /Sync.*\(node:(zlib|internal.crypto)/;

/** @param {any} flags Those of `open`, in any form. @returns {boolean} Whether they can change a file. */
function isWriting(flags) {
  return ![undefined, null, 'r', 'rs', 0].includes(flags);
}

/** @param {object} owner @param {string[]} names @param {string} remedy */
function forbid(owner, names, remedy) {
  disable(owner, names, (name) => refuse(`called \`${name}\``, remedy));
}

/**
 * Keeps `localStorage` and the cache of compiled code from their files. A node runs as well without that cache.
 * @param {() => unknown} stop Called for a use of `localStorage`.
 */
function guardStorage(stop) {
  // Without `--localstorage-file` it is not enumerable, and undefined.
  if (Object.keys(globalThis).includes('localStorage')) {
    Object.defineProperty(globalThis, 'localStorage', { get: stop });
  }
  replace(Module, { enableCompileCache: () => ({ status: Module.constants.compileCacheStatus.DISABLED }) });
}

/**
 * Node.js announces all work that ends at a moment of real time, so no list of the calls that start it is needed.
 * @param {number} _id @param {string} type
 */
function checkResource(_id, type) {
  // The providers are the kinds of native work.
  if (type === 'PROMISE' || !(type in asyncWrapProviders || type === 'Timeout')) return;
  if (/^(TCP|UDP|PIPE|GETADDR|QUERY|HTTP|TLS)/.test(type)) {
    refuse('opened a socket', 'Send every message through standard output');
  } else if (/^(WORKER|MESSAGEPORT|PROCESS)/.test(type)) {
    refuse('used a worker, a message port or a process', PROCESSES);
  } else if (/^RANDOM|GENREQUEST/.test(type)) {
    refuse('drew real randomness', 'Use `crypto.randomBytes`');
  } else if (!HANDLES.includes(type) && !listFrames().some((frame) => SYNCHRONOUS.test(frame))) {
    refuse(`started work in the background (${type})`, 'Use the synchronous form of the call');
  }
}

/**
 * Guards a built-in module when it is first asked for, since loading all of them would slow every start.
 * @param {string} name @param {object} exported
 */
function guardBuiltin(name, exported) {
  if (name === 'child_process') forbid(exported, Object.keys(exported), PROCESSES);
  if (name === 'sqlite') refuse('imported `node:sqlite`', FILES);
  // It reads the real clock from libuv.
  if (name === 'util' || name === 'sys') forbid(exported, ['throttle'], 'Use `setTimeout`');
  if (name === 'crypto') forbid(exported, ['encapsulate'], 'Use `crypto.randomBytes`');
  if (name in UNGUARDED) forbid(exported, ...UNGUARDED[name]);
}

/**
 * Names a file that the kernel keeps from the node, which may catch the error.
 * @param {() => unknown} read
 */
function logIfHidden(read) {
  try {
    return read();
  } catch (/** @type {any} */ error) {
    if (error?.code === 'EACCES') write(2, Buffer.from(`${error.message}\n`));
    throw error;
  }
}

function install() {
  forbid(fs, [...WRITES.map((name) => `${name}Sync`), 'createWriteStream'], FILES);
  intercept(fs, 'openSync', (real, path, flags, mode) => {
    if (isWriting(flags)) refuse(`opened the file ${path} for writing`, FILES);
    if (/^\/dev\/u?random$/.test(path)) refuse(`opened ${path}`, 'Use `crypto.randomBytes`');
    return logIfHidden(() => real(path, flags, mode));
  });
  // With a flag such as `a+` it creates the file, and it does not always call `openSync`.
  intercept(fs, 'readFileSync', (real, path, options) => {
    if (isWriting(options?.flag)) refuse(`opened the file ${path} for writing`, FILES);
    return logIfHidden(() => real(path, options));
  });
  forbid(process.report, ['writeReport'], FILES);
  forbid(globalThis, ['fetch'], 'Send every message through standard output');
  forbid(Atomics, ['waitAsync'], 'Use `setTimeout`');
  forbid(process, ['dlopen'], NATIVE_CODE);
  forbid(process, ['execve'], PROCESSES);
  // `modules` would load ES modules without these hooks.
  forbid(Module, ['register', 'registerHooks'], 'Compile the node first');
  guardStorage(() => refuse('used `localStorage`', FILES));
  // The node's process number is made up, and may be that of some real process.
  forbid(process, ['kill'], 'Use `process.exit`');
  // These would install a real handler for each signal that the node listens for. No signal ever comes.
  process.removeAllListeners('newListener').removeAllListeners('removeListener');
  createHook({ init: checkResource }).enable();
}

module.exports = { UNGUARDED, install, isWriting, guardBuiltin, guardStorage };
