//! Ordinary nodes in Python and JavaScript. These tests need `python3` and `node`, and try the versions in `PATH`.

use crate::environment;
use crate::lab::{Lab, Ran, exit};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt as _;

pub(crate) const PYTHON: &str = "python3 node.py";
pub(crate) const NODE: &str = "node node.js";

/// Modules that answer a line of `init` or `echo`.
const ECHO_PY: &str = r#"
import asyncio, concurrent.futures, datetime, io, json, os, random, select, selectors, sys, threading, time
def answer(line):
    m = json.loads(line)
    body = dict(m["body"], type=m["body"]["type"] + "_ok", in_reply_to=m["body"].get("msg_id"))
    return json.dumps(dict(src=m["dest"], dest=m["src"], body=body)) + "\n"
def handle(line): print(answer(line), end="", flush=True)
def log(*values): print(*values, sep="\n", file=sys.stderr, flush=True)
def serve(on_echo=lambda: None):
    for line in sys.stdin:
        if '"echo"' in line: on_echo()
        handle(line)
"#;
const ECHO_JS: &str = r"
exports.answer = (line) => {
  const { src, dest, body } = JSON.parse(line);
  const reply = { ...body, type: body.type + '_ok', in_reply_to: body.msg_id };
  return JSON.stringify({ src: dest, dest: src, body: reply }) + '\n';
};
exports.handle = (line) => console.log(exports.answer(line).trim());
exports.serve = (onEcho) => require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  if (line.includes('echo')) onEcho?.();
  exports.handle(line);
});
";

/// What `order/modules.js` loads.
const MODULES: [(&str, &str); 14] = [
    ("state.mjs", "export const state = {}; console.error('evaluated');"),
    ("default.mjs", "export default 1; export { state } from './state.mjs';"),
    ("whole.mjs", "const it = [1]; export { it as 'module.exports' };"),
    ("meta.mjs", "export const { dirname, filename, main } = import.meta;"),
    ("throws.mjs", "throw new RangeError();"),
    ("lacks.mjs", "import './missing.mjs';"),
    ("first.mjs", "export * from './second.mjs'; export const first = 1;"),
    ("second.mjs", "export * from './first.mjs'; export const second = 2;"),
    (
        "cycle.mjs",
        "import { createRequire } from 'module'; createRequire(import.meta.url)('./cycle.mjs');",
    ),
    ("awaits.js", "console.error(await 'awaited');"),
    ("declares.js", "const module = 'declared'; console.error(module);"),
    ("typed.ts", "export const typed: number = 1;"),
    ("common.cjs", "exports.state = require('./state.mjs').state;"),
    ("wrong.cjs", "export const wrong = 1;"),
];

/// Returns a lab in which `node.py` and `node.js` have this text from their second line on.
pub(crate) fn write_node(text: &str) -> Lab {
    let lab = Lab::new();
    lab.write("echo.py", ECHO_PY);
    lab.write("echo.cjs", ECHO_JS);
    lab.write("node.py", format!("from echo import *\n{text}\n"));
    let imports = "const fs = require('fs'), { answer, handle, serve } = require('./echo.cjs');";
    lab.write("node.js", format!("{imports}\n{text}\n"));
    lab
}

pub(crate) fn run(lab: &Lab, program: &str) -> Ran {
    lab.run_program(&format!("--program '{program}' --workload echo"))
}

fn run_nodes(lab: &Lab, program: &str) -> Vec<String> {
    lab.run_program(&format!("--program '{program}' --workload echo --set cluster.nodes=5"))
        .passes();
    lab.read_log()
}

#[test]
fn events_and_objects_are_those_of_the_real_interpreter() {
    for (interpreter, script, text) in [
        ("python3", "events.py", include_str!("order/events.py")),
        ("node", "events.js", include_str!("order/events.js")),
        ("python3", "objects.py", include_str!("order/objects.py")),
        ("node", "objects.js", include_str!("order/objects.js")),
        ("node", "modules.js", include_str!("order/modules.js")),
    ] {
        let lab = Lab::new();
        lab.write(script, text);
        for (name, text) in MODULES {
            lab.write(name, text);
        }
        lab.write("input", "{\"body\":{\"type\":\"init\"}}\n");
        let script = lab.path(script).display().to_string();
        let real = environment::command(interpreter)
            .args([&script, "-x"])
            .stdin(File::open(lab.path("input")).unwrap())
            .output()
            .unwrap();
        let expected = String::from_utf8(real.stderr).unwrap();
        assert!(
            real.status.code() == Some(1) && expected.lines().count() > 10,
            "{expected}"
        );
        run(&lab, &format!("{interpreter} {script} -x"))
            .fails(exit::PANIC, "program/exit")
            .says("exited with code 1");
        let log = lab.read_log();
        for (index, line) in expected.lines().enumerate() {
            assert_eq!(
                log.get(index).map(String::as_str),
                Some(line),
                "event {index} of {script}"
            );
        }
        assert_eq!(log.len(), expected.lines().count());
    }
}

#[test]
fn python_may_read_and_write_in_any_way() {
    for text in [
        "import fileinput
poll = select.poll(); poll.register(0, select.POLLIN)
selector = selectors.DefaultSelector(); selector.register(sys.stdin, selectors.EVENT_READ)
waits = [lambda: select.select([sys.stdin], [], []), poll.poll, selector.select, lambda: True]
reads = [input, sys.stdin.buffer.readline, open(0).readline, open('/dev/stdin', 'rb', 0).readline,
         lambda: os.read(0, 999), fileinput.input().readline, lambda: sys.stdin.read(1) + next(sys.stdin)]
writes = [lambda data: os.write(1, data), open('/dev/stdout', 'wb', 0).write, sys.stdout.buffer.raw.write]
for turn in range(999):
    assert waits[turn % 4]()
    data = answer(reads[turn % 7]()).encode()
    writes[turn % 3](data[:9]); time.sleep(0.001); writes[turn % 3](data[9:])",
        "async def main():
    loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    pipe, _ = await loop.connect_write_pipe(asyncio.streams.FlowControlMixin, sys.stdout)
    async for line in reader: pipe.write(answer(line).encode())
asyncio.run(main())",
        "async def main():
    while True:
        line = await asyncio.get_running_loop().run_in_executor(None, sys.stdin.readline)
        threading.Timer(0.01, handle, [line]).start()
asyncio.run(main())",
        "while True:
    if select.select([0], [], [], 0)[0]: handle(input())",
        "for _ in range(3): threading.Thread(target=serve).start()",
    ] {
        let ran = run(&write_node(text), PYTHON);
        assert_eq!(ran.passes().json()["unknown_outcomes"], 0, "{text}");
    }
}

#[test]
fn javascript_may_read_and_write_in_any_way() {
    for text in [
        "process.stdin.setEncoding('utf8').on('data', (line) => process.stdout.write(answer(line)));",
        "process.stdin.on('readable', () => { for (let line; (line = process.stdin.read()); ) handle(line); });",
        "fs.createReadStream('/dev/stdin').map(answer).pipe(fs.createWriteStream('', { fd: 1 }));",
        "(async () => { for await (const line of require('readline').createInterface(process.stdin))
           await fs.promises.writeFile('/dev/stdout', answer(line)); })();",
        "const output = new fs.Utf8Stream({ fd: 1, minLength: 999 });
         process.stdin.on('data', (line) => { output.write(answer(line)); output.flush(() => {}); });",
        "const next = () => fs.read(0, (_, size, bytes) => fs.write(1, answer(bytes.subarray(0, size)), next));
         next();",
        "for (const bytes = Buffer.alloc(999); ; Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5))
           fs.writeSync(1, answer(bytes.subarray(0, fs.readSync(0, bytes))));",
    ] {
        let ran = run(&write_node(text), NODE);
        assert_eq!(ran.passes().json()["unknown_outcomes"], 0, "{text}");
    }
}

#[test]
fn a_node_may_be_started_in_any_way() {
    let lab = write_node("import installed; log(sys.argv[1]); serve()");
    let venv = "import glob, venv; venv.create('venv', symlinks=True)
open(glob.glob('venv/lib/*/site-packages')[0] + '/installed.py', 'w').close()";
    let made = environment::command("python3")
        .args(["-c", venv])
        .current_dir(lab.path(""))
        .status();
    assert!(made.unwrap().success());
    lab.write(
        "script",
        format!("#!/usr/bin/env venv/bin/python\n{}", lab.read("node.py")),
    );
    fs::set_permissions(lab.path("script"), fs::Permissions::from_mode(0o755)).unwrap();
    fs::create_dir(lab.path("pkg")).unwrap();
    lab.write("pkg/__main__.py", lab.read("node.py"));

    fs::create_dir_all(lab.path("node_modules/installed")).unwrap();
    lab.write(
        "node_modules/installed/package.json",
        r#"{"type":"module","exports":{"import":"./it.js"}}"#,
    );
    lab.write("node_modules/installed/it.js", "export { argv } from 'node:process';");
    lab.write(
        "node.mjs",
        "import { argv } from 'installed'; console.error(argv[2]); (await import('./echo.cjs')).serve();",
    );
    lab.write("node.js", "import('./node.mjs');");
    lab.write(
        "node.ts",
        "const main: boolean = import.meta.main; if (main) await import('./node.mjs');",
    );
    for program in [
        "venv/bin/python -u -W error node.py",
        "venv/bin/python -um pkg",
        "./script",
        "node.mjs",
        "node.ts",
        NODE,
    ] {
        run(&lab, &format!("{program} -m")).passes();
        assert_eq!(lab.read_log(), ["-m"], "{program}");
    }
}

#[test]
fn randomness_differs_between_nodes_and_not_between_processes() {
    let python = "import secrets, uuid
log(random.random(), random.Random().random(), uuid.uuid1(), uuid.uuid4(), secrets.token_hex(), os.urandom(8))
class Thing: pass
things = [Thing(), threading.Thread(), concurrent.futures.Future(), asyncio.new_event_loop().create_future(), 'text']
log(os.getpid(), [os.getpid(), threading.get_ident(), *map(hash, things)]); serve()";
    let javascript = "const c = require('crypto');
[Math.random(), c.randomUUID(), c.randomBytes(8), c.randomInt(1e12), crypto.randomUUID(), process.pid,
 c.getRandomValues(new Uint32Array(2)), c.randomFillSync(Buffer.alloc(8))].forEach((it) => console.error(it)); serve()";
    for (program, text) in [(PYTHON, python), (NODE, javascript)] {
        let lab = write_node(text);
        let log = run_nodes(&lab, program);
        assert_eq!(log.iter().collect::<BTreeSet<_>>().len(), 5 * 8, "{log:?}");
        assert_eq!(log, run_nodes(&lab, program));
    }
}

#[test]
fn no_set_of_objects_is_in_the_order_of_their_addresses() {
    let lab = write_node(
        "import abc, typing
class Abstract(abc.ABC): pass
class Meta(metaclass=abc.ABCMeta): pass
class Generic(typing.Generic[typing.TypeVar('T')]): pass
class Error(Exception): pass
class Slots(abc.ABC): __slots__ = ()
for cls in Abstract, Meta, Generic, Error, Slots, type('Made', (), {}), threading.Event, asyncio.BaseEventLoop:
    things = [cls() for _ in range(3)]
    log([hash(it) - hash(things[0]) for it in things])
serve()",
    );
    run(&lab, PYTHON).passes();
    assert_eq!(lab.read_log(), ["[0, 1, 2]"; 8]);
}

#[test]
fn all_clocks_are_the_simulators() {
    let python = "clocks = [time.time, time.monotonic, time.perf_counter, lambda: datetime.datetime.now().timestamp()]
before = [read() for read in clocks]; time.sleep(0.1)
log(*(round((read() - then) * 1000) for read, then in zip(clocks, before)))
log(datetime.date.today(), time.strftime('%b %d %Y')); serve()";
    let javascript = "
const clocks = [Date.now, () => new Date(), () => performance.now(), () => Number(process.hrtime.bigint()) / 1e6];
const before = clocks.map((read) => read());
setTimeout(() => {
  clocks.forEach((read, index) => console.error(Math.round(read() - before[index])));
  console.error(new Date().toISOString().slice(0, 10) + '\\n' + Date().slice(4, 15)); serve();
}, 100);";
    for (program, text) in [(PYTHON, python), (NODE, javascript)] {
        let lab = write_node(text);
        run(&lab, program).passes();
        assert_eq!(
            lab.read_log(),
            ["100", "100", "100", "100", "2027-01-01", "Jan 01 2027"]
        );
    }
}

#[test]
fn temporal_and_uuids_of_version_7_have_the_simulators_time() {
    let lab = write_node(
        "const assert = require('assert'), id = require('crypto').randomUUIDv7();
assert.match(id, /^.{8}-.{4}-7.{3}-[89ab].{3}-.{12}$/);
assert(Math.abs(parseInt(id.replace('-', '').slice(0, 12), 16) - Date.now()) <= 1);
console.error(id);
// Some builds of Node.js have no `Temporal`.
if (globalThis.Temporal) setTimeout(() => {
  const { Now } = Temporal, day = Now.plainDateISO('+09:00'), time = Now.plainTimeISO('+09:00');
  const zoned = [day.toPlainDateTime(time).toZonedDateTime('+09:00'), Now.plainDateTimeISO().toZonedDateTime('UTC')];
  for (const it of [Now.instant(), Now.zonedDateTimeISO(), ...zoned]) {
    assert(Math.abs(it.epochMilliseconds - Date.now()) <= 1, String(it));
  }
}, 100);
serve();",
    );
    let log = run_nodes(&lab, NODE);
    assert_eq!(log.iter().collect::<BTreeSet<_>>().len(), 5, "{log:?}");
    assert_eq!(log, run_nodes(&lab, NODE));
}

#[test]
fn the_seed_chooses_how_threads_take_turns() {
    let lab = write_node(
        "order, lock, start = [], threading.Lock(), threading.Barrier(3)
def work(name):
    start.wait()
    for _ in range(30):
        with lock: order.append(name)
with concurrent.futures.ThreadPoolExecutor() as pool: pool.map(work, 'abc')
log(''.join(order)); serve()",
    );
    let log = run_nodes(&lab, PYTHON);
    assert_eq!(log.iter().collect::<BTreeSet<_>>().len(), 5, "{log:?}");
    assert_eq!(log, run_nodes(&lab, PYTHON));
}

#[test]
fn a_boot_remembers_nothing_of_those_before_it() {
    // The trial has booted the node three times before the run begins.
    let python = "log(int(hasattr(json, 'seen'))); json.seen = True; serve()";
    let javascript = "import('./state.mjs').then(({ state }) => {
  const places = [state, serve, globalThis, Set.prototype, Math, process.env, fs, console];
  console.error(places.filter((it) => it.seen).length + process.listenerCount('SIGTERM'));
  places.forEach((it) => (it.seen = 1));
  process.on('SIGTERM', () => {});
}); serve();";
    let permanent = "console.error([].seen ?? 0);
Object.defineProperty(Array.prototype, 'seen', { value: 1 }); serve();";
    let required = "const { state } = require('./state.mjs'); console.error(state.seen ?? 0); state.seen = 1; serve();";
    let clock = "const now = globalThis.Temporal?.Now ?? {}; console.error(now.seen ?? 0); now.seen = 1; serve();";
    let session = "console.error(sessionStorage.length); sessionStorage.seen = 1; serve();";
    let lock = "navigator.locks.request('held', () => new Promise(() => console.error(0))); serve();";
    let capture = "process.addUncaughtExceptionCaptureCallback(() => console.error(0));
process.on('uncaughtException', () => {}); setImmediate(() => missing); serve();";
    let nodes = [javascript, permanent, required, clock, session, lock, capture].map(|text| (NODE, text));
    for (program, text) in [(PYTHON, python)].into_iter().chain(nodes) {
        let lab = write_node(text);
        lab.write("state.mjs", "export const state = {};");
        run(&lab, program).passes();
        assert_eq!(lab.read_log(), ["0"], "{text}");
    }
}

#[test]
fn an_uncaught_exception_names_its_line() {
    let python = run(&write_node("serve(lambda: 1 / 0)"), PYTHON);
    python
        .fails(exit::PANIC, "program/exit")
        .says("ZeroDivisionError")
        .says(r#"node.py\", line 2"#);
    for text in ["serve(() => missing)", "serve(async () => missing)"] {
        let ran = run(&write_node(text), NODE);
        ran.fails(exit::PANIC, "program/exit")
            .says("ReferenceError")
            .says("node.js:2");
    }
    for (program, place) in [(PYTHON, r#"node.py", line 2"#), (NODE, "node.js:2")] {
        run(&write_node("1 1"), program)
            .exits(exit::BAD_FILE)
            .says("SyntaxError")
            .says(place);
    }
}

#[test]
fn a_node_that_leaves_the_simulation_gets_no_verdict() {
    for (program, text, what) in [
        (PYTHON, "serve(lambda: open('state', 'a'))", "opened the file state"),
        (
            PYTHON,
            "import socket; serve(lambda: socket.socket(socket.AF_UNIX).bind('state'))",
            "opened a socket",
        ),
        (
            PYTHON,
            "import subprocess; serve(lambda: subprocess.run(['touch', 'state']))",
            "subprocess.Popen",
        ),
        (
            PYTHON,
            "import multiprocessing; serve(lambda: multiprocessing.get_context('fork').Pool(1))",
            "os.fork",
        ),
        (
            NODE,
            "serve(() => fs.promises.open('state', 'w'))",
            "opened the file state",
        ),
        (
            NODE,
            "serve(() => fs.promises.writeFile('state', '').catch(() => {}))",
            "writeFile",
        ),
        (
            NODE,
            "serve(() => require('net').createServer().listen('state'))",
            "opened a socket",
        ),
        (
            NODE,
            "serve(() => require('child_process').execSync('touch state'))",
            "execSync",
        ),
        (
            NODE,
            "serve(() => require('zlib').gzip('', () => {}))",
            "in the background",
        ),
        (NODE, "serve(() => require('node:ffi').dlopen('missing'))", "dlopen"),
        (
            NODE,
            "serve(() => new (require('node:ffi').DynamicLibrary)('missing'))",
            "DynamicLibrary",
        ),
        (NODE, "serve(() => new (require('wasi').WASI)())", "`WASI`"),
        (
            NODE,
            "serve(() => require('util').throttle(() => {}, 1, 5))",
            "throttle",
        ),
        (NODE, "serve(() => require('crypto').encapsulate())", "`encapsulate`"),
        (
            NODE,
            "serve(() => require('module').registerHooks({}))",
            "registerHooks",
        ),
    ] {
        let lab = write_node(text);
        let ran = run(&lab, program);
        ran.says(what)
            .says(if program == PYTHON { "node.py:2" } else { "node.js:2" });
        assert_eq!(ran.json()["failure"]["kind"], "inconclusive");
        assert!(!lab.path("state").exists());
    }
}

#[test]
fn an_old_version_of_node_js_is_refused() {
    let lab = write_node("serve()");
    lab.write(
        "old.cjs",
        "Object.defineProperty(process.versions, 'node', { value: '25.9.0' });",
    );
    run(&lab, "env NODE_OPTIONS=--require=./old.cjs node node.js")
        .exits(exit::BAD_FILE)
        .says("needs Node.js 26 or later");
}

#[test]
fn a_missing_script_is_named() {
    run(&Lab::new(), PYTHON).exits(exit::BAD_FILE).says("No such file");
    run(&Lab::new(), NODE).exits(exit::BAD_FILE).says("Cannot find module");
}

#[test]
fn a_log_file_of_python_goes_to_the_trace() {
    let lab = write_node(
        "import logging.handlers; logging.handlers.RotatingFileHandler('log').doRollover()\n\
         logging.basicConfig(filename='log'); logging.error('hello'); serve()",
    );
    run(&lab, PYTHON).passes();
    assert_eq!(lab.read_log(), ["ERROR:root:hello"]);
    assert!(!lab.path("log").exists());
}

#[test]
fn a_loop_that_spins_is_refused_with_its_line() {
    let python = "def spin(): all(True for _ in iter(int, 1))
for line in sys.stdin:
    if 'init' in line: threading.Thread(target=spin).start()";
    let javascript = "process.stdin.on('data', (line) => { while (line.includes('init')); });";
    for (program, text, place) in [(PYTHON, python, "node.py:2"), (NODE, javascript, "node.js:2")] {
        let ran = write_node(text).run_program(&format!("--program '{program}' --workload echo --stuck-after 4s"));
        ran.exits(exit::BAD_FILE).says("without waiting").says(place);
    }
}
