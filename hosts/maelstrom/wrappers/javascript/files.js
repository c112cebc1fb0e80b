// Carries out the asynchronous calls of `fs` at once, and delivers their results in an immediate. Node.js would hand
// them to its threads, which end at a moment of real time. `guard` refuses the synchronous calls that change a file.
'use strict';

const EventEmitter = require('node:events');
const fs = require('node:fs');
const { intercept, replace } = require('./link');

/** The calls that change a file by its path, or its status by its descriptor. */
const WRITES = [
  ...'appendFile copyFile cp link mkdir mkdtemp mkdtempDisposable mkstemp rename rm rmdir symlink truncate'.split(' '),
  ...'unlink writeFile chmod chown utimes fchmod fchown futimes lchmod lchown lutimes'.split(' '),
];
const HARMLESS = 'access fstat fsync lstat open opendir readdir readFile readlink realpath stat statfs'.split(' ');

/** @type {Set<number>} The descriptors that this boot has opened. The next one closes what is left of them. */
const opened = new Set();

/** @param {() => any} work */
function promiseResult(work) {
  return (async () => work())().finally(() => new Promise((go) => setImmediate(go)));
}

/** @param {() => any} work @param {(...values: any[]) => void} callback @param {unknown[]} more Further results. */
function callBack(work, callback, ...more) {
  (async () => work())().then(
    (result) => setImmediate(callback, null, result, ...more),
    (error) => setImmediate(callback, error),
  );
}

/** @param {string} name @param {any[]} values */
function callSync(name, [file, ...rest]) {
  return Reflect.get(fs, `${name}Sync`)(file instanceof FileHandle ? file.fd : file, ...rest);
}

/** @param {any[]} values Those of `read` after the descriptor. @returns {any[]} The same, beginning with a buffer. */
function addBuffer(values) {
  return ArrayBuffer.isView(values[0]) ? values : [values[0]?.buffer ?? Buffer.alloc(16384), values[0] ?? {}];
}

/** What `fs.promises.open` returns. Only a standard stream can have been opened for writing. */
class FileHandle extends EventEmitter {
  /** @param {number} fd */
  constructor(fd) {
    super();
    this.fd = fd;
  }

  /**
   * Calls the form with a callback, which can also wait for standard input.
   * @param {string} name @param {any[]} values
   */
  #call(name, ...values) {
    return new Promise((resolve, reject) => {
      Reflect.get(fs, name)(this.fd, ...values, (/** @type {unknown} */ error, /** @type {unknown} */ result) => {
        if (error) reject(error);
        else resolve(result);
      });
    });
  }

  /** @param {any[]} values */
  async read(...values) {
    const [buffer, ...rest] = addBuffer(values);
    return { bytesRead: await this.#call('read', buffer, ...rest), buffer };
  }

  /** @param {unknown[]} buffers @param {number} [position] */
  async readv(buffers, position) {
    return { bytesRead: await this.#call('readv', buffers, position), buffers };
  }

  /** @param {unknown} [options] */
  readFile(options) {
    return this.#call('readFile', options);
  }

  /** @param {object} [options] */
  stat(options) {
    return this.#call('fstat', options);
  }

  /** @param {any} [options] */
  createReadStream(options) {
    // Both the stream and the node may close the file, and only the first may close its descriptor.
    const close = (/** @type {number} */ _, /** @type {() => void} */ done) => this.close().then(done, done);
    return fs.createReadStream('', { ...options, fd: this.fd, fs: { read: fs.read, close } });
  }

  /** @param {object} [options] */
  readLines(options) {
    return require('node:readline').createInterface({ input: this.createReadStream(options), crlfDelay: Infinity });
  }

  /** @param {unknown} buffer @param {unknown[]} rest */
  async write(buffer, ...rest) {
    return { bytesWritten: await this.#call('write', buffer, ...rest), buffer };
  }

  /** @param {unknown} data */
  writeFile(data) {
    return this.#call('writeFile', data);
  }

  async close() {
    if (this.fd === -1) return;
    const closed = this.#call('close');
    this.fd = -1;
    await closed;
    this.emit('close');
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }
}

/** Makes `read` and `close` of an open folder use their synchronous forms. */
function installFolders() {
  const { prototype } = fs.Dir;
  for (const name of ['read', 'close']) {
    /** @this {any} @param {() => void} [callback] */
    const call = function (callback) {
      const work = () => this[`${name}Sync`]();
      return callback ? callBack(work, callback) : promiseResult(work);
    };
    replace(prototype, { [name]: call });
  }
  /** @this {fs.Dir} */
  async function* entries() {
    try {
      for (let entry; (entry = await this.read()); ) yield entry;
    } finally {
      await this.close();
    }
  }
  replace(prototype, { entries });
  Reflect.set(prototype, Symbol.asyncIterator, entries);
}

function install() {
  for (const name of [...HARMLESS, ...WRITES]) {
    intercept(fs.promises, name, (_, ...values) => promiseResult(() => callSync(name, values)));
    intercept(fs, name, (_, ...values) => callBack(() => callSync(name, values.slice(0, -1)), values.at(-1)));
  }
  replace(fs.realpath, { native: fs.realpath });
  intercept(fs.promises, 'open', async (open, ...values) => new FileHandle(await open(...values)));
  intercept(fs, 'createReadStream', (real, path, options) => {
    return options?.fd instanceof FileHandle ? options.fd.createReadStream(options) : real(path, options);
  });
  installFolders();

  // The callbacks of these get other arguments, or are optional.
  intercept(fs, 'read', (_, fd, ...values) => {
    const [buffer, ...rest] = addBuffer(values.slice(0, -1));
    callBack(() => fs.readSync(fd, buffer, ...rest), values.at(-1), buffer);
  });
  intercept(fs, 'readv', (_, fd, buffers, ...rest) => {
    callBack(() => fs.readvSync(fd, buffers, ...rest.slice(0, -1)), rest.at(-1), buffers);
  });
  intercept(fs, 'close', (_, fd, callback = () => {}) => callBack(() => fs.closeSync(fd), callback));
  intercept(fs, 'exists', (_, path, callback) => void setImmediate(callback, fs.existsSync(path)));
  Reflect.set(fs.exists, Symbol.for('nodejs.util.promisify.custom'), (/** @type {string} */ path) => {
    return promiseResult(() => fs.existsSync(path));
  });

  intercept(fs, 'openSync', (real, ...values) => {
    const fd = real(...values);
    opened.add(fd);
    return fd;
  });
  intercept(fs, 'closeSync', (real, fd) => {
    opened.delete(fd);
    real(fd);
  });
}

function boot() {
  for (const fd of opened) fs.closeSync(fd);
}

module.exports = { WRITES, install, boot };
