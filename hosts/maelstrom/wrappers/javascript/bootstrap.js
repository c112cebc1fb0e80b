// The argument of `node -e`: loads the wrapper that runs an ordinary node deterministically from the environment.
'use strict';

// In a block, because the node would see any name of the outermost scope.
{
  if (parseInt(process.versions.node) < 26) {
    console.error(`Squall needs Node.js 26 or later, and this is ${process.version}`);
    process.exit(1);
  }
  const builtin = require;
  const sources = JSON.parse(process.env.SQUALL_WRAPPER ?? '');
  delete process.env.SQUALL_WRAPPER;

  const loaded = new Map();
  const load = (/** @type {string} */ name) => loaded.get(name) ?? builtin(name);
  for (const [name, source] of sources) {
    const part = { exports: {} };
    builtin('node:vm').compileFunction(source, ['module', 'require'], { filename: `squall:${name}` })(part, load);
    loaded.set(`./${name}`, part.exports);
  }
  if (loaded.has('./rehearsal')) {
    load('./rehearsal').serve((/** @type {string} */ name) => import(name));
  } else {
    delete process.env.SQUALL_SCRATCH;
    // `-e` makes globals of these, and a script has none of them.
    const names = [...builtin('node:module').builtinModules, 'require', 'exports', '__filename', '__dirname'];
    for (const name of names.filter((name) => name !== 'process' && name !== 'console')) {
      Reflect.deleteProperty(globalThis, name);
    }
    // Only an ES module can reach the resolver of ES modules.
    const resolver = 'data:text/javascript,export default (name, parent) => import.meta.resolve(name, parent)';
    import(resolver).then((exported) => load('./loop').serve(exported.default));
  }
}
