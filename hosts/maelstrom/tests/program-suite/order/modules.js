// Logs what a node gets from `require` and `import`, which must be the same in Node.js itself, and then ends.
'use strict';

const log = console.error;

/** Loads one of `MODULES` in `wrapped.rs`, both ways. @param {string} name */
async function load(name) {
  /** @type {{ state?: object }[]} */
  const found = [];
  for (const way of [require, () => import(name)]) {
    try {
      const exported = await way(name);
      found.push(exported);
      log(name, JSON.stringify(exported));
    } catch (/** @type {any} */ error) {
      log(name, error.name, error.code);
    }
  }
  log(found.map((exported) => exported.state === found[0].state));
}

process.stdin.once('data', async () => {
  process.stdin.destroy();
  process.removeAllListeners('warning');
  for (const name of ['state', 'default', 'whole', 'meta', 'throws', 'lacks', 'first', 'cycle']) {
    await load(`./${name}.mjs`);
  }
  for (const name of ['awaits.js', 'declares.js', 'typed.ts', 'common.cjs', 'wrong.cjs']) await load(`./${name}`);
  log(process.getBuiltinModule('fs') === require('node:fs'), process.getBuiltinModule('missing'));
  process.exitCode = 1;
});
