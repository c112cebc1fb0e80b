// The three standard streams: as streams, through `console`, and through `fs`.
'use strict';

const { Console } = require('node:console');
const fs = require('node:fs');
const { Readable, Writable } = require('node:stream');
const link = require('./link');

const { intercept, replace, state } = link;
const DEVICES = ['/dev/stdin', '/dev/stdout', '/dev/stderr'];

/** @type {Buffer[]} The lines that the node has not read yet. */
let unread = [];
/** @type {{ take: () => void, isActive: () => boolean }[]} Those who wait for input. */
let readers = [];

/** @param {Buffer} line The rest of a request, which is only a line feed if it brings no message. */
function push(line) {
  if (line.length > 1) unread.push(line);
}

/**
 * Ends the step from within a call of the node. No boot could unwind that call, so the process is used only once.
 * @param {number} [deadline]
 */
function block(deadline) {
  state.isReusable = false;
  link.endStep(deadline);
  push(link.receive());
}

/** @param {BufferEncoding} [encoding] */
function openInput(encoding) {
  const stream = new Readable({ encoding, read: () => void readers.push(reader) });
  const reader = {
    take: () => void stream.push(unread.shift()),
    isActive: () => !stream.destroyed && (!stream.isPaused() || stream.listenerCount('readable') > 0),
  };
  return Object.assign(stream, { fd: 0, ref: () => stream, unref: () => stream });
}

/** @param {number} fd */
function openOutput(fd) {
  const stream = new Writable({
    write(bytes, _encoding, done) {
      link.write(fd, Buffer.from(bytes));
      done();
    },
  });
  return Object.assign(stream, { fd });
}

/** @param {any} file A descriptor or a path. @returns {number} 0, 1 or 2 for a standard stream, or else -1. */
function findStream(file) {
  return DEVICES.findIndex((path, fd) => file === fd || file === path || file === `/dev/fd/${fd}`);
}

/**
 * Returns the part of a buffer that the arguments of `read` or `write` name.
 * @param {ArrayBufferView} view @param {any} [offset] A number, or options. @param {number} [length]
 * @returns {Buffer}
 */
function slice(view, offset, length) {
  if (offset instanceof Object) return slice(view, offset.offset, offset.length);
  return Buffer.from(view.buffer, view.byteOffset + (offset ?? 0), length ?? view.byteLength - (offset ?? 0));
}

/** @param {Buffer} target */
function readInto(target) {
  while (unread.length === 0) block();
  const size = unread[0].copy(target);
  unread[0] = unread[0].subarray(size);
  if (unread[0].length === 0) unread.shift();
  return size;
}

/** @param {number} fd @param {string | ArrayBufferView} data @param {any[]} rest */
function write(fd, data, ...rest) {
  const bytes = typeof data === 'string' ? Buffer.from(data, rest[1]) : Buffer.from(slice(data, ...rest));
  link.write(fd, bytes);
  return bytes.length;
}

/**
 * Replaces a call of `fs` for the case that its first argument is one of these standard streams.
 * @param {string} name @param {number[]} streams @param {(fd: number, ...rest: any[]) => unknown} call
 */
function divert(name, streams, call) {
  intercept(fs, name, (real, file, ...rest) => {
    const fd = findStream(name.endsWith('Stream') ? (rest[0]?.fd ?? file) : file);
    return streams.includes(fd) ? call(fd, ...rest) : real(file, ...rest);
  });
}

function install() {
  // Node.js must never open the real streams, which would make their descriptors non-blocking.
  boot();
  divert('openSync', [0, 1, 2], (fd) => fd);
  divert('closeSync', [0, 1, 2], () => {});
  divert('createReadStream', [0], (_, options) => openInput(typeof options === 'string' ? options : options?.encoding));
  divert('readSync', [0], (_, view, offset, length) => readInto(slice(view, offset, length)));
  divert('read', [0], (_, ...values) => {
    const callback = values.pop();
    if (!ArrayBuffer.isView(values[0])) values.unshift(values[0]?.buffer ?? Buffer.alloc(16384));
    const [view, offset, length] = values;
    readers.push({ take: () => callback(null, readInto(slice(view, offset, length)), view), isActive: () => true });
  });
  divert('readFileSync', [0], () => {
    link.refuse('waited for the end of its standard input', 'There is no end: read line by line');
  });

  divert('createWriteStream', [1, 2], openOutput);
  divert('writeSync', [1, 2], write);
  divert('writevSync', [1, 2], (fd, views) => write(fd, Buffer.concat(views)));
  divert('writeFileSync', [1, 2], (fd, data) => void write(fd, data));
  divert('appendFileSync', [1, 2], (fd, data) => void write(fd, data));
  divert('write', [1, 2], (fd, data, ...rest) => {
    const callback = rest.pop();
    setImmediate(callback, null, write(fd, data, ...rest), data);
  });

  // The usual way to sleep without returning to the event loop.
  intercept(Atomics, 'wait', (real, array, index, value, timeout = Infinity) => {
    const result = real(array, index, value, 0);
    const deadline = state.now + Math.ceil(timeout * 1e6);
    while (result === 'timed-out' && state.now < deadline) block(deadline);
    return result;
  });
}

function boot() {
  unread = [];
  readers = [];
  replace(process, { stdin: openInput(), stdout: openOutput(1), stderr: openOutput(2) });
  Object.assign(console, new Console({ stdout: process.stdout, stderr: process.stderr, ignoreErrors: false }));
}

/** Gives a line to a reader, and returns whether there were both. */
function deliver() {
  const place = unread.length === 0 ? -1 : readers.findIndex((reader) => reader.isActive());
  if (place >= 0) readers.splice(place, 1)[0].take();
  return place >= 0;
}

module.exports = { install, boot, push, deliver, keepAlive: () => readers.some((reader) => reader.isActive()) };
