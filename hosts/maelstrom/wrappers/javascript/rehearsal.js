// Runs a node in real time, so that it can show whether it speaks lock-step. See `wrapped/rehearsal.rs`.
//
// Nothing is simulated here, and the node's start-up is made harmless instead of being refused: what it writes goes to
// a scratch folder, and it removes nothing, starts nothing and reaches nobody.
'use strict';

const childProcess = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { fileURLToPath } = require('node:url');
const { WRITES } = require('./files');
const { UNGUARDED, guardStorage, isWriting } = require('./guard');
const { disable, intercept, replace } = require('./link');

/** @type {any} Its hooks have no types. */
const Module = require('node:module');

// A copy, and so still the real functions after they have been replaced.
const real = { ...fs };

const SCRATCH = fs.realpathSync(process.env.SQUALL_SCRATCH ?? '');
/** @type {[string, string][]} The options of Node.js that run code, with their values. */
const EARLY = JSON.parse(process.env.SQUALL_EARLY ?? '');
const DEVICE = /^\/dev\/(null|std(in|out|err)|fd\/[012])$/;

/** @param {any} file @returns {string | undefined} The absolute path, unless it is a descriptor or a device. */
function findPath(file) {
  if (file instanceof URL) return findPath(fileURLToPath(file));
  const isPath = typeof file === 'string' || file instanceof Uint8Array;
  const absolute = isPath ? path.resolve(Buffer.from(/** @type {any} */ (file)).toString()) : undefined;
  return absolute && !DEVICE.test(absolute) ? absolute : undefined;
}

/** @param {string} absolute @returns {string} The place in the scratch folder that stands for this path. */
function locate(absolute) {
  return absolute.startsWith(SCRATCH + path.sep) ? absolute : SCRATCH + absolute;
}

/** @param {string} file */
function findStatus(file) {
  return real.existsSync(file) ? real.statSync(file) : undefined;
}

/** @param {any} file @returns {any} The scratch file if the node has written one, and otherwise the real file. */
function forReading(file) {
  const absolute = findPath(file);
  // A scratch folder lacks the files of the real one.
  return absolute && findStatus(locate(absolute)) && !findStatus(absolute)?.isDirectory() ? locate(absolute) : file;
}

/** @param {any} file @param {boolean} [keepsContent] */
function forWriting(file, keepsContent = false) {
  const absolute = findPath(file);
  if (!absolute) return file;
  const scratch = locate(absolute);
  real.mkdirSync(path.dirname(scratch), { recursive: true });
  if (keepsContent && !findStatus(scratch) && findStatus(absolute)?.isFile()) real.copyFileSync(absolute, scratch);
  return scratch;
}

/** @param {any} file @param {unknown} flags */
function chooseByFlags(file, flags) {
  if (typeof flags === 'function' || !isWriting(flags)) return forReading(file);
  return forWriting(file, typeof flags === 'number' || /^[ra]s?\+$/.test(String(flags)));
}

/**
 * Returns the harmless call of `fs` that is made in place of this one, as its name and its arguments.
 * @param {string} name @param {any[]} values The arguments, without a callback.
 * @returns {[string, any[]]}
 */
function rewrite(name, [file, ...rest]) {
  switch (name) {
    case 'open':
      return [name, [chooseByFlags(file, rest[0]), ...rest]];
    case 'readFile':
      return [name, [chooseByFlags(file, rest[0]?.flag), ...rest]];
    case 'appendFile':
    case 'mkdtemp':
    case 'mkdtempDisposable':
    case 'mkstemp':
    case 'writeFile':
      return [name, [forWriting(file), ...rest]];
    case 'mkdir':
      return [name, [forWriting(file), { recursive: true }]];
    case 'copyFile':
    case 'rename':
      if (findStatus(forReading(file))?.isDirectory()) return rewrite('mkdir', [rest[0]]);
      return ['copyFile', [forReading(file), forWriting(rest[0])]];
    default:
      // A start-up seldom looks at the effect of the other changes again, so `access` stands for doing nothing.
      return WRITES.includes(name) ? ['access', [SCRATCH]] : [name, [forReading(file), ...rest]];
  }
}

function divertFiles() {
  /** @type {[any, any, string][]} The three forms of each call: their owner, the real functions, and the suffix. */
  const forms = [
    [fs, real, 'Sync'],
    [fs, real, ''],
    [fs.promises, { ...fs.promises }, ''],
  ];
  for (const [owner, functions, suffix] of forms) {
    for (const name of [...WRITES, 'access', 'exists', 'lstat', 'open', 'readdir', 'readFile', 'stat']) {
      intercept(owner, name + suffix, (_, ...values) => {
        const callback = typeof values.at(-1) === 'function' ? [values.pop()] : [];
        const [harmless, rewritten] = rewrite(name, values);
        return functions[harmless + suffix](...rewritten, ...callback);
      });
    }
  }
  intercept(process, 'chdir', (chdir, folder) => chdir(forReading(folder)));
}

/** Tells Squall that a call was not made, on which the node's answer may depend. */
function withhold() {
  real.writeSync(2, '\0withheld\n');
}

/** @param {string} what @returns {never} */
function fail(what) {
  withhold();
  throw new Error(`Squall does not allow \`${what}\` before a node has answered in lock-step`);
}

function withholdProcessesAndSockets() {
  const prototype = /** @type {any} */ (childProcess.ChildProcess.prototype);
  const { spawn } = prototype;
  /** @param {object} options */
  prototype.spawn = function (options) {
    withhold();
    return spawn.call(this, { ...options, file: '/usr/bin/env', args: ['env', 'true'], envPairs: [] });
  };
  for (const name of ['execFileSync', 'execSync', 'spawnSync']) {
    intercept(childProcess, name, (start, ...values) => {
      withhold();
      return start('true', { encoding: values.find((value) => value?.encoding)?.encoding });
    });
  }
  /** @this {unknown} */
  function doNothing() {
    withhold();
    return this;
  }
  replace(require('node:net').Server.prototype, { listen: doNothing });
  replace(require('node:net').Socket.prototype, { connect: doNothing });
  replace(require('node:dgram').Socket.prototype, { bind: doNothing, connect: doNothing, send: doNothing });
  replace(process, { kill: () => true });
}

/** Native code and other threads have their own ways to files. */
function forbidUnguarded() {
  disable(process, ['dlopen', 'execve'], fail);
  disable(process.report, ['writeReport'], fail);
  disable(Module, ['register'], fail);
  disable(require('node:worker_threads'), ['Worker'], fail);
  disable(require('node:net'), ['BoundSocket'], fail);
  // An `import` does not pass through `Module._load`, so the modules themselves are changed.
  for (const [name, [functions]] of Object.entries(UNGUARDED)) {
    if (Module.isBuiltin(`node:${name}`)) disable(require(`node:${name}`), functions, fail);
  }
  guardStorage(() => fail('localStorage'));
}

/** @param {(name: string) => Promise<unknown>} importModule */
async function serve(importModule) {
  divertFiles();
  withholdProcessesAndSockets();
  forbidUnguarded();
  Module.syncBuiltinESMExports();
  const load = Module.createRequire(path.resolve('[eval]'));
  let source;
  for (const [option, value] of EARLY) {
    if (option === '-r' || option === '--require') load(value);
    else if (option === '--import') await importModule(value);
    else if (option === '-e' || option === '--eval') source = value;
    else fail(option);
  }
  if (source === undefined) {
    process.argv[1] = path.resolve(process.argv[1]);
    Module.runMain();
  } else {
    require('node:vm').runInThisContext(source);
  }
}

module.exports = { serve };
