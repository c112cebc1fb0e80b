// Stops a node that reaches outside the simulation, where no verdict could be trusted.
//
// A real file would be shared by all nodes and runs, and would survive every crash. The kernel is what confines the
// process. This module names the line and the remedy, and keeps the node from catching the error.
'use strict';

const { asyncWrapProviders, createHook } = require('node:async_hooks');
const fs = require('node:fs');
const { WRITES } = require('./files');
const { intercept, listFrames, refuse, write } = require('./link');

const FILES = 'Log to standard error, and keep data in memory, in `lin-kv` or through messages to `disk`';
const PROCESSES = 'Do the work in the node itself';

/** @type {Record<string, string[]>} The functions of built-in modules that reach files without `fs`. */
const UNGUARDED = { sqlite: ['DatabaseSync'], v8: ['writeHeapSnapshot'], wasi: ['WASI'] };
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
  for (const name of names) intercept(owner, name, () => refuse(`called \`${name}\``, remedy));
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
  forbid(exported, UNGUARDED[name] ?? [], FILES);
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
  forbid(process, ['dlopen'], 'Use a package without native code');
  // The node's process number is made up, and may be that of some real process.
  forbid(process, ['kill'], 'Use `process.exit`');
  // These would install a real handler for each signal that the node listens for. No signal ever comes.
  process.removeAllListeners('newListener').removeAllListeners('removeListener');
  // The first clone of Node.js 18 opens a message port, which it then uses synchronously.
  structuredClone(0);
  createHook({ init: checkResource }).enable();
}

module.exports = { UNGUARDED, install, isWriting, guardBuiltin };
