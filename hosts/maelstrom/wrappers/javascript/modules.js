// Loads the user's modules anew for each boot. Node.js finds them, but its own loader never forgets an ES module.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { fileURLToPath, pathToFileURL } = require('node:url');
const vm = require('node:vm');
const { guardBuiltin } = require('./guard');
const { intercept, refuse, state } = require('./link');
const snapshot = require('./snapshot');

/** @type {any} Its hooks have no types. */
const Module = require('node:module');

const PARAMETERS = ['exports', 'require', 'module', '__filename', '__dirname'];
const ES_SYNTAX = /import statement|'export'|import\.meta|await is only valid/;

/** @typedef {(name: string, parent: string) => string} Resolver */
/** @type {Resolver} */
let resolve;
/** @type {Map<string, Function>} CommonJS files. Their code is kept from boot to boot, and their state is not. */
const compiled = new Map();
/** @type {Set<string>} */
const builtins = new Set();
/** @type {Map<string, vm.Module>} What this boot has imported, by URL. */
const imported = new Map();
/** @type {Promise<unknown>} Graphs that share a module cannot be linked at the same time. */
let linking = Promise.resolve();

/** @param {string} file @param {string} source */
function stripTypes(file, source) {
  if (!/\.[cm]?ts$/.test(file)) return source;
  if (!Module.stripTypeScriptTypes) refuse(`loaded TypeScript from ${file}`, 'Compile it first');
  return Module.stripTypeScriptTypes(source);
}

/** @param {string} file */
function readSource(file) {
  return fs.readFileSync(file, 'utf8').replace(/^\uFEFF/, '');
}

/** @param {string} file @param {string} source @returns {Function | undefined} Nothing for an ES module. */
function compile(file, source) {
  if (!compiled.has(file)) {
    /** @type {any} */
    const importModuleDynamically = (/** @type {string} */ name) => importModule(name, pathToFileURL(file).href);
    const options = { filename: file, importModuleDynamically };
    try {
      compiled.set(file, vm.compileFunction(stripTypes(file, source), PARAMETERS, options));
    } catch (error) {
      if (!ES_SYNTAX.test(String(error))) throw error;
    }
  }
  return compiled.get(file);
}

/** @param {string} folder @returns {string | undefined} The `type` in the nearest `package.json`. */
function findPackageType(folder) {
  const file = path.join(folder, 'package.json');
  if (fs.existsSync(file)) return JSON.parse(readSource(file)).type;
  const isLast = folder === path.dirname(folder) || path.basename(folder) === 'node_modules';
  return isLast ? undefined : findPackageType(path.dirname(folder));
}

/** @param {string} file */
function isEsModule(file) {
  if (/\.(c[jt]s|json|node)$/.test(file) || compiled.has(file)) return false;
  if (/\.m[jt]s$/.test(file)) return true;
  const type = findPackageType(path.dirname(file));
  return type ? type === 'module' : !compile(file, readSource(file));
}

/** @param {string} url */
function createModule(url) {
  const file = url.startsWith('file:') ? fileURLToPath(url) : url;
  if (url.startsWith('data:')) refuse('imported a `data:` URL', 'Put the module in a file');
  if (url.startsWith('node:') || !isEsModule(file)) return adaptCommonJs(file);
  return new vm.SourceTextModule(stripTypes(file, readSource(file)), {
    identifier: url,
    importModuleDynamically: /** @type {any} */ ((/** @type {string} */ name) => importModule(name, url)),
    initializeImportMeta(meta) {
      Object.assign(meta, { url, filename: file, dirname: path.dirname(file), main: file === main });
      meta.resolve = (name) => resolve(name, url);
    },
  });
}

/**
 * Runs a module now, since only that tells its exports. Node.js would run it later, among the ES modules.
 * @param {string} file
 */
function adaptCommonJs(file) {
  const exported = Module._load(file);
  const names = Object.keys(exported ?? {}).filter((name) => name !== 'default');
  return new vm.SyntheticModule(['default', ...names], function () {
    this.setExport('default', exported);
    for (const name of names) this.setExport(name, exported[name]);
  });
}

/** @param {string} name @param {string} parent */
async function findModule(name, parent) {
  // Before Node.js 20 the resolver returns a promise.
  const url = await resolve(name, parent);
  const found = imported.get(url) ?? createModule(url);
  imported.set(url, found);
  return found;
}

/** @param {string} name @param {string} parent */
async function importModule(name, parent) {
  const found = await findModule(name, parent);
  const linked = linking.then(async () => {
    if (found.status === 'unlinked') await found.link((name, { identifier }) => findModule(name, identifier));
  });
  linking = linked.catch(() => {});
  await linked;
  await found.evaluate();
  return found;
}

/** @param {string} request @param {object} exported */
function noteBuiltin(request, exported) {
  const name = request.replace(/^node:/, '');
  // These two keep state of their own, which no snapshot reaches.
  if (name === 'diagnostics_channel' || name === 'domain') state.isReusable = false;
  if (!builtins.has(name)) {
    builtins.add(name);
    guardBuiltin(name, exported);
    snapshot.save(exported, 1);
  }
  return exported;
}

const argv = [process.argv[0], path.resolve(process.argv[1] ?? ''), ...process.argv.slice(2)];
let main = '';

/** @param {Resolver} resolver */
function install(resolver) {
  resolve = resolver;
  main = Module._resolveFilename(argv[1], null, true);
  intercept(Module, '_load', (real, name, ...rest) => {
    return Module.isBuiltin(name) ? noteBuiltin(name, real(name, ...rest)) : real(name, ...rest);
  });
  intercept(process, 'getBuiltinModule', (_, name) => (Module.isBuiltin(name) ? Module._load(name) : undefined));
  const realCompile = Module.prototype._compile;
  /** @param {string} source @param {string} file @param {string} [format] */
  Module.prototype._compile = function (source, file, format) {
    const body = format?.startsWith('module') ? undefined : compile(file, source);
    if (!body) {
      // Only the real loader can `require` an ES module, and it would keep that. It also bypasses `_load`.
      state.isReusable = false;
      Module._load('child_process');
      Module.syncBuiltinESMExports();
      return realCompile.call(this, source, file, format);
    }
    const load = Object.assign(this.require.bind(this), Module.createRequire(file));
    return body.call(this.exports, this.exports, load, this, file, path.dirname(file));
  };
  snapshot.save(Module._extensions, 0);
}

/** Runs the user's script. */
function boot() {
  process.argv = [...argv];
  process.execArgv = [];
  imported.clear();
  for (const file of Object.keys(Module._cache)) delete Module._cache[file];
  if (isEsModule(main)) {
    const url = pathToFileURL(main).href;
    importModule(url, url);
  } else {
    Module._load(main, null, true);
  }
}

module.exports = { install, boot };
