//! Even with `--unconfined`, a wrapper keeps an ordinary node from changing the user's files, also while Squall finds
//! out whether it speaks lock-step. The confinement itself is tested in `squall/tests/cli`.

use crate::lab::{Lab, Ran, exit};
use crate::wrapped::{NODE, PYTHON, write_node};
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

/// Start-ups that change the folder `data` in every way, and look at what they have written.
const CHANGES_PY: &str = r#"
import dbm, logging, pathlib, shutil, socket, sqlite3, subprocess, tempfile
open('data/new', 'w').write('new'); assert open('data/new').read() == 'new'
assert open('data/a', 'r+').read() == 'old'
os.makedirs('data/x/y'); pathlib.Path('data/x/y/z').write_text('z'); assert os.listdir('data/x/y') == ['z']
os.replace('data/new', 'data/b'); assert open('data/b').read() == 'new'
os.close(os.open('data/c', os.O_RDONLY | os.O_TRUNC))
os.truncate('data/d', 0); os.chmod('data/d', 0o600); os.utime('data/d', (0, 0)); os.remove('data/d')
os.symlink('a', 'data/link'); os.mkfifo('data/fifo'); shutil.copy2('data/a', 'data/copy')
tempfile.NamedTemporaryFile(dir='data', delete=False)
sqlite3.connect('data/db').execute('create table if not exists t (a)')
dbm.open('data/dbm', 'c').close()
logging.basicConfig(filename='data/e', filemode='w')
socket.socket(socket.AF_UNIX).bind('data/socket')
subprocess.run(['touch', 'data/touched'], check=True); os.system('rm data/f')
shutil.rmtree('data/inner')
"#;
const CHANGES_JS: &str = r"
const assert = require('assert'), { execSync, spawn } = require('child_process');
fs.writeFileSync('data/new', 'new'); assert.equal(fs.readFileSync('data/new', 'utf8'), 'new');
assert.equal(fs.readFileSync('data/a', { flag: 'a+', encoding: 'utf8' }), 'old');
fs.mkdirSync('data/x'); fs.appendFileSync('data/x/z', 'z'); assert.deepEqual(fs.readdirSync('data/x'), ['z']);
fs.renameSync('data/new', 'data/b'); assert.equal(fs.readFileSync('data/b', 'utf8'), 'new');
fs.closeSync(fs.openSync('data/c', 'w'));
fs.truncateSync('data/d'); fs.chmodSync('data/d', 0o600); fs.utimesSync('data/d', 0, 0); fs.unlinkSync('data/d');
fs.symlinkSync('a', 'data/link'); fs.copyFileSync('data/a', 'data/copy'); fs.mkdtempSync('data/t');
if (fs.mkstempSync) fs.closeSync(fs.mkstempSync('data/t').fd); fs.mkdtempDisposableSync('data/t').remove();
fs.createWriteStream('data/e').end('log');
require('net').createServer().listen('data/socket').unref();
execSync('touch data/touched'); spawn('rm', ['data/f']);
fs.promises.rm('data/inner', { recursive: true, force: true }); fs.writeFile('data/g', '', () => {});
";

/// The main loops of nodes in lock-step. They log whether they have a wrapper.
const LOCKSTEP_PY: &str = r#"
for line in sys.stdin:
    m = json.loads(line)
    if m["src"] != "squall": handle(line)
    else: log(int("_squall" in sys.modules))
    print(json.dumps(dict(src=m["dest"], dest="squall", body=dict(type="done"))), flush=True)"#;
const LOCKSTEP_JS: &str = r"
require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { src, dest } = JSON.parse(line);
  if (src !== 'squall') handle(line);
  else console.error(Number(fs.openSync.name !== 'openSync'));
  console.log(JSON.stringify({ src: dest, dest: 'squall', body: { type: 'done' } }));
});";

fn run(lab: &Lab, program: &str) -> Ran {
    lab.run_program(&format!("--program '{program}' --workload echo --unconfined"))
}

/// Returns a lab with this node, and with some files in the folder `data`.
fn write_node_and_data(text: &str) -> Lab {
    let lab = write_node(text);
    fs::create_dir_all(lab.path("data/inner")).unwrap();
    for name in ["a", "b", "c", "d", "e", "f", "inner/a"] {
        lab.write(&format!("data/{name}"), "old");
    }
    lab
}

/// Returns the mode, the length and the time of the last change of everything at or below a path.
fn list_files(path: &Path) -> BTreeMap<PathBuf, (u32, u64, i64, i64)> {
    let status = fs::symlink_metadata(path).unwrap();
    let facts = (status.mode(), status.len(), status.mtime(), status.mtime_nsec());
    let mut files = BTreeMap::from([(path.to_owned(), facts)]);
    if status.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            files.extend(list_files(&entry.unwrap().path()));
        }
    }
    files
}

/// Expects a node to be refused with these words, and to leave `data` as it was.
#[track_caller]
fn assert_refused_unharmed(lab: &Lab, program: &str, words: &str) {
    let before = list_files(&lab.path("data"));
    let ran = run(lab, program);
    assert_eq!(list_files(&lab.path("data")), before, "{program}: {}", ran.text);
    ran.exits(exit::BAD_FILE).says(words);
}

#[test]
fn a_refused_start_up_changes_nothing() {
    for (program, changes) in [(PYTHON, CHANGES_PY), (NODE, CHANGES_JS)] {
        let lab = write_node_and_data(&format!("{changes}serve()"));
        assert_refused_unharmed(&lab, program, "which Squall cannot simulate");
    }
}

#[test]
fn a_change_is_refused_in_its_less_usual_forms_too() {
    for (program, text) in [
        (PYTHON, "os.open('data/a', os.O_RDONLY | os.O_TRUNC)"),
        (PYTHON, "os.chmod('data/a', 0o600)"),
        (PYTHON, "os.mkfifo('data/fifo')"),
        (PYTHON, "import shelve; shelve.open('data/shelf')"),
        (PYTHON, "import posix; posix.unlink('data/a')"),
        (PYTHON, "open(file='data/a', mode='w')"),
        (PYTHON, "os.execvp('rm', ['rm', 'data/a'])"),
        (NODE, "fs.readFileSync('data/a', { flag: 'w+', encoding: 'utf8' })"),
        (NODE, "fs.utimesSync('data/a', 0, 0)"),
        (NODE, "fs.promises.open('data/a', 'w')"),
        // Node.js 26.10 has no `mkstemp`.
        (NODE, "(fs.mkstempSync ?? fs.mkdtempSync)('data/t')"),
        (NODE, "(fs.promises.mkstemp ?? fs.promises.mkdtemp)('data/t')"),
        (NODE, "fs.mkdtempDisposableSync('data/t')"),
        (NODE, "new fs.Utf8Stream({ dest: 'data/a' }).write('new')"),
        (NODE, "process.execve('/usr/bin/env', ['env', 'rm', 'data/a'])"),
        (NODE, "process.getBuiltinModule('child_process').execSync('rm data/a')"),
        (NODE, "new (require('node:sqlite').Database)('data/db')"),
        (NODE, "require('./database.mjs')"),
        (NODE, "new (require('net').BoundSocket)({ path: 'data/socket' })"),
        ("node --localstorage-file data/storage node.js", "localStorage.a = 1"),
        (
            NODE,
            "import('node:fs/promises').then(({ unlink }) => unlink('data/a'))",
        ),
        (
            NODE,
            "new (require('worker_threads').Worker)(`require('fs').rmSync('data/a')`, { eval: true })",
        ),
    ] {
        let lab = write_node_and_data(&format!("{text}; serve()"));
        lab.write(
            "database.mjs",
            "import { DatabaseSync } from 'node:sqlite'; new DatabaseSync('data/db');",
        );
        assert_refused_unharmed(&lab, program, "which Squall cannot simulate");
    }
}

#[test]
fn javascript_runs_without_its_cache_of_compiled_code() {
    let lab = write_node_and_data("require('module').enableCompileCache('data/cache'); serve()");
    run(&lab, NODE).passes();
    assert!(!lab.path("data/cache").exists());
}

#[test]
fn a_node_is_guarded_however_it_is_started() {
    let lab = write_node_and_data("serve()");
    let python = "import os; os.remove('data/a')";
    let javascript = "require('fs').rmSync('data/a')";
    for (name, text) in [
        ("script", format!("#!/usr/bin/env python3\n{python}")),
        ("script.js", format!("#!/usr/bin/env node\n{javascript}")),
        ("imports.py", "import plain".to_owned()),
        ("plain.py", python.to_owned()),
        ("module.mjs", "import { rmSync } from 'fs'; rmSync('data/a')".to_owned()),
    ] {
        lab.write(name, text);
        fs::set_permissions(lab.path(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    for (program, words) in [
        ("./script", "os.remove"),
        ("env NAME=value ./script", "os.remove"),
        ("nice -n 5 python3 -m imports", "os.remove"),
        ("python3 -I plain.py", "PYTHONHASHSEED"),
        ("./script.js", "rmSync"),
        ("node module.mjs", "rmSync"),
        ("node -r ./script.js node.js", "before the script"),
        ("node --import=./module.mjs node.js", "before the script"),
        (r#"node -e "require(`./script.js`)""#, "before the script"),
    ] {
        assert_refused_unharmed(&lab, program, words);
    }
}

#[test]
fn a_node_that_writes_only_on_its_first_boot_is_refused_each_time() {
    let lab = write_node_and_data("if not os.path.exists('data/state'): open('data/state', 'w')\nserve()");
    for _ in 0..2 {
        assert_refused_unharmed(&lab, PYTHON, "opened the file data/state");
    }
}

#[test]
fn a_node_that_fails_on_the_line_of_lock_step_keeps_its_log_file() {
    let lab = write_node_and_data(
        "import logging; logging.basicConfig(filename='data/a', filemode='w')
for line in sys.stdin: json.loads(line)['body']['msg_id']; handle(line)",
    );
    run(&lab, PYTHON).passes();
    assert_eq!(lab.read("data/a"), "old");
}

/// Expects a node to pass without a wrapper.
#[track_caller]
fn assert_unwrapped(lab: &Lab, program: &str) {
    run(lab, program).passes();
    assert_eq!(lab.read_log(), ["0"], "{program}");
}

#[test]
fn a_node_in_lock_step_gets_no_wrapper_whatever_it_does_at_its_start() {
    // A node that starts slowly is started a second time, and the changes can be made only once.
    let changes_py = format!("if not os.path.exists('data/x'): exec(\"\"\"{CHANGES_PY}\"\"\")");
    let changes_js = format!("if (!fs.existsSync('data/x')) {{ {CHANGES_JS} }}");
    for (program, start, main) in [
        (PYTHON, "time.sleep(0.01)", LOCKSTEP_PY),
        (PYTHON, &changes_py, LOCKSTEP_PY),
        (
            "python3 -E node.py",
            "sys.stdin = io.TextIOWrapper(io.FileIO(0))",
            LOCKSTEP_PY,
        ),
        (NODE, "", LOCKSTEP_JS),
        (NODE, &changes_js, LOCKSTEP_JS),
        ("node -r ./echo.cjs node.js", "", LOCKSTEP_JS),
        (r#"node -e "require(`./node.js`)""#, "", LOCKSTEP_JS),
    ] {
        assert_unwrapped(&write_node_and_data(&format!("{start}{main}")), program);
    }
}

#[test]
fn a_node_whose_answer_needs_another_process_is_told_how_to_run() {
    let lab = write_node_and_data(LOCKSTEP_PY);
    lab.write("starter.py", "import os; os.execvp('python3', ['python3', 'node.py'])");
    assert_refused_unharmed(&lab, "python3 starter.py", "start it from a shell script");
    lab.write("starter.sh", "exec python3 starter.py");
    assert_unwrapped(&lab, "sh starter.sh");
}
