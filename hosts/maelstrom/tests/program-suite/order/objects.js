// Logs what a node sees of timers and files, which must be the same in Node.js itself, and then ends.
'use strict';

const { once } = require('node:events');
const fs = require('node:fs');
const { text } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');

const log = console.error;

/** @param {string} name @param {object} timer */
function show(name, timer) {
  try {
    // Only the time of the start depends on the machine.
    const json = JSON.stringify(timer, (key, value) => (key === '_idleStart' ? 0 : value));
    log(name, timer.constructor.name, Object.keys(timer).join(), json);
  } catch (error) {
    log(name, String(error).split('\n')[0]);
  }
}

async function showTimers() {
  const fired = setTimeout((/** @type {string} */ name) => show(name, fired), 2, 'firing');
  const cleared = setTimeout(log, 2, 'never');
  const interval = setInterval(() => {}, 1);
  show('waiting', fired);
  clearTimeout(cleared);
  show('cleared', cleared);
  await sleep(20);
  show('fired', fired);
  show('repeating', interval);
  clearInterval(interval);
  show('stopped', interval);
  show('refreshed', fired.refresh());
  fired.close();
  show('closed', fired);

  const first = setImmediate(() => {});
  show('alone', first);
  const second = setImmediate(log, 'never');
  show('in a queue', first);
  clearImmediate(second);
  show('cleared', second);

  using timeout = setTimeout(log, 1, 'never');
  using immediate = setImmediate(log, 'never');
  log(timeout.hasRef(), immediate.hasRef());
}

async function readFiles() {
  log((await text(fs.createReadStream(__filename, { highWaterMark: 100 }))).length);
  log(await text(fs.createReadStream(__filename, { start: 3, end: 6 })));
  log((await once(fs.createReadStream('/no/such/file'), 'error'))[0].code);

  const fd = await promisify(fs.open)(__filename, 'r');
  log(await promisify(fs.read)(fd, Buffer.alloc(4), 0, 4, 3));
  log(await promisify(fs.readv)(fd, [Buffer.alloc(2), Buffer.alloc(3)]));
  log(await new Promise((resolve) => fs.read(fd, (_, size) => resolve(size))));
  log((await promisify(fs.fstat)(fd)).size, await promisify(fs.close)(fd));
  log(await promisify(fs.exists)(__filename), await promisify(fs.realpath.native)(__filename));

  const handle = await fs.promises.open(__filename);
  log({ ...(await handle.read(Buffer.alloc(4), 0, 4, 3)) }, { ...(await handle.read({ buffer: Buffer.alloc(2) })) });
  log((await handle.stat()).size, (await handle.readFile('utf8')).length, await handle.close(), handle.fd);
  const other = await fs.promises.open(__filename);
  for await (const line of other.readLines({ end: 30 })) log(line);
  await other.close();
  log(await text(fs.createReadStream('', { fd: await fs.promises.open(__filename), end: 6 })));

  for await (const entry of await fs.promises.opendir(__dirname)) {
    if (__filename.endsWith(entry.name)) log(entry.name);
  }
  const pattern = `${__dirname}/o*.js`;
  log(await promisify(fs.glob)(pattern), await Array.fromAsync(fs.promises.glob(pattern)));
  let kept;
  {
    await using disposed = await fs.promises.open(__filename);
    kept = disposed;
  }
  log(kept.fd);
  log(await fs.promises.readlink(__filename).catch((error) => error.code));
}

process.stdin.once('data', async () => {
  process.stdin.destroy();
  await showTimers();
  await readFiles();
  process.exitCode = 1;
});
