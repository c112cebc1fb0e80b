// Puts `Date`, `Temporal.Now`, `performance` and `process.hrtime` on the simulator's clocks.
'use strict';

const os = require('node:os');
const { state, replace, intercept } = require('./link');

let bootedAt = 0;
let lastReading = 0;

/** Returns monotonic nanoseconds. A reading takes a microsecond, since nodes rely on getting no two the same. */
function read() {
  lastReading = Math.max(lastReading + 1000, state.now);
  return lastReading;
}

function readWall() {
  return Math.floor((state.wall + (read() - state.now) / 1000) / 1000);
}

function readInstant() {
  return new Temporal.Instant(BigInt(state.wall) * 1000n + BigInt(read() - state.now));
}

/** @param {Temporal.TimeZoneLike} [zone] */
function readZoned(zone = Temporal.Now.timeZoneId()) {
  return readInstant().toZonedDateTimeISO(zone);
}

function readUptime() {
  return (read() - bootedAt) / 1e6;
}

function hrtime([seconds, nanoseconds] = [0, 0]) {
  const elapsed = read() - seconds * 1e9 - nanoseconds;
  return [Math.floor(elapsed / 1e9), elapsed % 1e9];
}
hrtime.bigint = () => BigInt(read());

function install() {
  const simulated = new Proxy(Date, {
    construct: (real, values, target) => Reflect.construct(real, values.length ? values : [readWall()], target),
    apply: (real) => new real(readWall()).toString(),
  });
  replace(Date, { now: readWall });
  replace(Date.prototype, { constructor: simulated });
  replace(globalThis, { Date: simulated });
  // Some builds of Node.js, such as conda-forge's, have no `Temporal`.
  if (globalThis.Temporal) {
    replace(Temporal.Now, { instant: readInstant, zonedDateTimeISO: readZoned });
    intercept(Temporal.Now, 'plainDateTimeISO', (_, zone) => readZoned(zone).toPlainDateTime());
    intercept(Temporal.Now, 'plainDateISO', (_, zone) => readZoned(zone).toPlainDate());
    intercept(Temporal.Now, 'plainTimeISO', (_, zone) => readZoned(zone).toPlainTime());
  }
  replace(performance, { now: readUptime });
  intercept(performance, 'mark', (real, name, options) => real(name, { startTime: readUptime(), ...options }));
  replace(process, { hrtime, uptime: () => readUptime() / 1000 });
  replace(os, { uptime: () => read() / 1e9 });
}

function boot() {
  bootedAt = lastReading = state.now;
  replace(performance, { timeOrigin: state.wall / 1000 });
  performance.clearMarks();
  performance.clearMeasures();
}

module.exports = { install, boot, readWall };
