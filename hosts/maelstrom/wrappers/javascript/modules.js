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
/** What `require` returns for an ES module with a default export, so that compiled code finds that. */
const FACADE = 'export * from "it"; export { default } from "it"; export const __esModule = true;';

/** @typedef {(name: string, parent: string) => string} Resolver */
/** @type {Resolver} */
let resolve;
/** @type {Map<string, Function>} CommonJS files. Their code is kept from boot to boot, and their state is not. */
const compiled = new Map();
/** @type {Set<string>} */
const builtins = new Set();
/** @type {Map<string, vm.Module>} What this boot has imported, by URL. */
const imported = new Map();

/** @param {string} code @param {string} message */
function fail(code, message) {
  throw Object.assign(new Error(message), { code });
}

/** @param {string} file @param {string} source */
function stripTypes(file, source) {
  return /\.[cm]?ts$/.test(file) ? Module.stripTypeScriptTypes(source) : source;
}

/** @param {string} file */
function readSource(file) {
  return fs.readFileSync(file, 'utf8').replace(/^\uFEFF/, '');
}

/** @param {string} file @param {string} source @returns {Function} */
function compile(file, source) {
  return compiled.getOrInsertComputed(file, () => {
    /** @type {any} */
    const importModuleDynamically = (/** @type {string} */ name) => importModule(name, pathToFileURL(file).href);
    return vm.compileFunction(stripTypes(file, source), PARAMETERS, { filename: file, importModuleDynamically });
  });
}

/** Tells the kind of a file that no name or package decides. @param {string} file @param {string} source */
function hasEsSyntax(file, source) {
  try {
    compile(file, source);
    return false;
  } catch (error) {
    if (ES_SYNTAX.test(String(error))) return true;
  }
  // Such as `f(await x)` and `const module = 1`. If this fails too, the error of CommonJS is the one to show.
  try {
    new vm.SourceTextModule(stripTypes(file, source));
    return true;
  } catch {
    return false;
  }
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
  return type ? type === 'module' : hasEsSyntax(file, readSource(file));
}

/** @param {string} url */
function createModule(url) {
  const file = url.startsWith('file:') ? fileURLToPath(url) : url;
  if (url.startsWith('data:')) refuse('imported a `data:` URL', 'Put the module in a file');
  if (url.startsWith('file:') && !fs.existsSync(file)) fail('ERR_MODULE_NOT_FOUND', `Cannot find module '${file}'`);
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
  const whole = /^node:|\.json$/.test(file) ? ['default'] : ['default', 'module.exports'];
  const names = Object.keys(exported ?? {}).filter((name) => !whole.includes(name));
  return new vm.SyntheticModule([...whole, ...names], function () {
    for (const name of whole) this.setExport(name, exported);
    for (const name of names) this.setExport(name, exported[name]);
  });
}

/** Loads a module and all that it imports. @param {string} url @returns {vm.Module} */
function findModule(url) {
  const known = imported.get(url);
  if (known) return known;
  const found = createModule(url);
  imported.set(url, found);
  try {
    if (found instanceof vm.SourceTextModule) {
      found.linkRequests(found.moduleRequests.map(({ specifier }) => findModule(resolve(specifier, url))));
    }
  } catch (error) {
    imported.delete(url);
    throw error;
  }
  return found;
}

/** @param {string} url */
function instantiate(url) {
  const found = findModule(url);
  if (found instanceof vm.SourceTextModule && found.status === 'unlinked') found.instantiate();
  return found;
}

/** @param {string} name @param {string} parent */
async function importModule(name, parent) {
  // The importer goes on first.
  await null;
  const found = instantiate(resolve(name, parent));
  await found.evaluate();
  return found;
}

/** @param {string} file @returns {unknown} What `require` returns for this ES module. */
function requireEsModule(file) {
  const found = /** @type {vm.SourceTextModule} */ (instantiate(pathToFileURL(file).href));
  if (found.hasAsyncGraph()) fail('ERR_REQUIRE_ASYNC_MODULE', `Cannot require() ${file}, which has top-level await`);
  if (found.status === 'evaluating') fail('ERR_REQUIRE_CYCLE_MODULE', `Cannot require() ${file} in a cycle`);
  // Without `await`, it has run when this returns.
  found.evaluate().catch(() => {});
  if (found.status === 'errored') throw found.error;
  const { namespace } = found;
  if ('module.exports' in namespace) return namespace['module.exports'];
  if (!('default' in namespace) || '__esModule' in namespace) return namespace;
  const facade = new vm.SourceTextModule(FACADE);
  facade.linkRequests([found]);
  facade.instantiate();
  facade.evaluate();
  return facade.namespace;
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
  /** @param {string} source @param {string} file @param {string} [format] Such as `module-typescript`. */
  Module.prototype._compile = function (source, file, format) {
    if (format?.startsWith('module') || (!format?.startsWith('commonjs') && hasEsSyntax(file, source))) {
      // A cycle must not get the empty exports from the cache.
      delete Module._cache[file];
      this.exports = requireEsModule(file);
      Module._cache[file] = this;
      return;
    }
    const load = Object.assign(this.require.bind(this), Module.createRequire(file));
    return compile(file, source).call(this.exports, this.exports, load, this, file, path.dirname(file));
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
