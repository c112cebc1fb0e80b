// Draws from the seed what would differ between processes: `Math.random` and `crypto`.
'use strict';

const crypto = require('node:crypto');
const { readWall } = require('./clocks');
const { replace } = require('./link');

const { createCipheriv, createHash } = crypto;
const ZEROS = Buffer.alloc(1024);

/** @type {import('node:crypto').Cipheriv} Its key stream is the source of all random bytes. */
let cipher;
let pool = Buffer.alloc(0);
let used = 0;

function nextByte() {
  if (used === pool.length) {
    pool = cipher.update(ZEROS);
    used = 0;
  }
  return pool[used++];
}

function random() {
  let bits = nextByte() >> 3;
  for (let count = 0; count < 6; count++) bits = bits * 256 + nextByte();
  return bits / 2 ** 53;
}

/** @param {any} target A buffer, or a view of one. @param {number} [size] In its elements, as the offset is. */
function fill(target, offset = 0, size) {
  const width = target.BYTES_PER_ELEMENT ?? 1;
  const all = new Uint8Array(target.buffer ?? target, target.byteOffset, target.byteLength);
  const end = size === undefined ? all.length : (offset + size) * width;
  for (let place = offset * width; place < end; place++) all[place] = nextByte();
  return target;
}

/** @param {number[]} bounds */
function randomInt(...bounds) {
  const [min, max] = bounds.length === 1 ? [0, bounds[0]] : bounds;
  if (!Number.isSafeInteger(min) || !Number.isSafeInteger(max)) throw new TypeError('The bounds must be safe integers');
  if (max <= min) throw new RangeError('The value of "max" must be greater than the value of "min"');
  return min + Math.floor(random() * (max - min));
}

/** @param {4 | 7} version */
function drawUuid(version) {
  const bytes = fill(Buffer.alloc(16));
  if (version === 7) bytes.writeUIntBE(readWall(), 0, 6);
  bytes[6] = (bytes[6] & 0x0f) | (version << 4);
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** @param {Function} draw @returns {(...values: any[]) => unknown} The same, with an optional callback. */
function allowCallback(draw) {
  return (...values) => {
    if (typeof values.at(-1) !== 'function') return draw(...values);
    setImmediate(values.at(-1), null, draw(...values.slice(0, -1)));
  };
}

function install() {
  const randomBytes = allowCallback((/** @type {number} */ size) => fill(Buffer.alloc(size)));
  const randomUUID = () => drawUuid(4);
  replace(Math, { random });
  replace(crypto, { randomBytes, pseudoRandomBytes: randomBytes, randomUUID, randomInt: allowCallback(randomInt) });
  replace(crypto, { randomFillSync: fill, randomFill: allowCallback(fill), randomUUIDv7: () => drawUuid(7) });
  replace(crypto.webcrypto, { getRandomValues: fill, randomUUID });
  replace(globalThis, { crypto: crypto.webcrypto });
}

/** @param {string} seed */
function boot(seed) {
  cipher = createCipheriv('aes-256-ctr', createHash('sha256').update(seed).digest(), ZEROS.subarray(0, 16));
  used = pool.length;
}

module.exports = { install, boot };
