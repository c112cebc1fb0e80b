// Shows a node its own process ID, host name and number of cores, in place of those of the real machine.
'use strict';

const os = require('node:os');
const { replace } = require('./link');

let name = '';
let cores = 1;

function describeCore() {
  return { model: 'Simulated', speed: 3000, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } };
}

function install() {
  replace(os, { hostname: () => name, loadavg: () => [0, 0, 0] });
  replace(os, { cpus: () => Array.from({ length: cores }, describeCore), availableParallelism: () => cores });
  // The real one would remember the answer of the first boot.
  if (globalThis.navigator) Object.defineProperty(navigator, 'hardwareConcurrency', { get: () => cores });
}

/** @param {number} pid @param {number} coreCount @param {string} hostName */
function boot(pid, coreCount, hostName) {
  name = hostName;
  cores = coreCount;
  process.env.HOSTNAME = name;
  replace(process, { pid, ppid: 1 });
}

module.exports = { install, boot };
