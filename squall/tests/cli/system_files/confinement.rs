//! No node changes a real file, reaches a real socket, reads a private file or has the user's variables.

use super::{HEAD, Lab, SERVER};
use crate::{BINARY, CallExt, Called, command, start, write_program};
use std::fs;
use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener};
use std::process::Command;

const SECRET: &str = "dummy-4kQz81";

/// The rest of a node for `echo`. It answers the lines of lock-step only if it has the argument `steps`.
const PYTHON: &str = r#"
import json, sys
for line in sys.stdin:
    m = json.loads(line)
    if m["src"] != "squall":
        body = dict(m["body"], type=m["body"]["type"] + "_ok", in_reply_to=m["body"]["msg_id"])
        print(json.dumps(dict(src=m["dest"], dest=m["src"], body=body)), flush=True)
    if "steps" in sys.argv:
        print(json.dumps(dict(src=m["dest"], dest="squall", body=dict(type="done"))), flush=True)
"#;
const JAVASCRIPT: &str = r"
require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { src, dest, body } = JSON.parse(line);
  const reply = { ...body, type: body.type + '_ok', in_reply_to: body.msg_id };
  console.log(JSON.stringify({ src: dest, dest: src, body: reply }));
});";

/// Returns a lab whose nodes lie in `project`, and whose user has a secret in `private/key`.
fn open_lab() -> Lab {
    let lab = Lab::new("");
    for folder in ["project", "private"] {
        fs::create_dir(lab.0.join(folder)).unwrap();
    }
    lab.write("private/key", SECRET);
    lab.write("project/data", "precious");
    lab
}

impl Lab {
    /// Makes one short run in `project`, which writes a trace.
    fn run_node(&self, mut squall: Command, program: &str, options: &[&str]) -> Called {
        squall.current_dir(self.0.join("project")).env("DEPLOY_TOKEN", SECRET);
        squall.args("run -w echo --node-count 1 --time-limit 1 --seed 0 --trace ../trace.jsonl".split(' '));
        squall.args(["--bin", program]).args(options).call()
    }

    fn describe_data(&self) -> (String, u32, i64, i64) {
        let status = fs::metadata(self.0.join("project/data")).unwrap();
        let text = self.read("project/data");
        (text, status.mode(), status.ctime(), status.ctime_nsec())
    }
}

/// The test's own sockets, one of each kind. No test waits on them: what a node has sent is there once it has ended.
struct Sockets {
    tcp: TcpListener,
    udp: UdpSocket,
    stream: UnixListener,
    datagram: UnixDatagram,
    /// The path of a socket must be short.
    folder: tempfile::TempDir,
    unnamed: UnixListener,
}

impl Sockets {
    fn open() -> Self {
        let folder = tempfile::tempdir_in("/tmp").unwrap();
        let name = SocketAddr::from_abstract_name(folder.path().to_str().unwrap()).unwrap();
        let sockets = Self {
            tcp: TcpListener::bind("127.0.0.1:0").unwrap(),
            udp: UdpSocket::bind("127.0.0.1:0").unwrap(),
            stream: UnixListener::bind(folder.path().join("stream")).unwrap(),
            datagram: UnixDatagram::bind(folder.path().join("datagram")).unwrap(),
            unnamed: UnixListener::bind_addr(&name).unwrap(),
            folder,
        };
        sockets.tcp.set_nonblocking(true).unwrap();
        sockets.udp.set_nonblocking(true).unwrap();
        sockets.stream.set_nonblocking(true).unwrap();
        sockets.datagram.set_nonblocking(true).unwrap();
        sockets.unnamed.set_nonblocking(true).unwrap();
        sockets
    }

    /// Returns the arguments of `careless.c`.
    fn to_arguments(&self) -> String {
        let tcp = self.tcp.local_addr().unwrap().port();
        let udp = self.udp.local_addr().unwrap().port();
        format!("{tcp} {udp} {}", self.folder.path().display())
    }

    fn count_reached(&self) -> usize {
        let errors = [
            self.tcp.accept().err(),
            self.udp.recv(&mut [0; 8]).err(),
            self.stream.accept().err(),
            self.datagram.recv(&mut [0; 8]).err(),
            self.unnamed.accept().err(),
        ];
        assert!(errors.iter().flatten().all(|it| it.kind() == ErrorKind::WouldBlock));
        errors.iter().filter(|error| error.is_none()).count()
    }
}

#[test]
fn a_careless_node_does_no_harm_however_it_is_run_unless_it_is_unconfined() {
    let lab = open_lab();
    lab.compile("careless", &[]);
    fs::rename(lab.0.join("careless"), lab.0.join("project/careless")).unwrap();
    let sockets = Sockets::open();
    let careless = format!("./careless {}", sockets.to_arguments());
    // The wrapper's own guard does not see native code.
    let of_wrapper = format!("import ctypes; ctypes.CDLL(None).system(b'{careless}')");
    lab.write("project/wrapped.py", &format!("{of_wrapper}{PYTHON}"));
    lab.write("project/plain.py", PYTHON);
    lab.write("project/steps.sh", &format!("{careless}; exec python3 plain.py steps"));
    let before = lab.describe_data();
    for (program, code) in [(careless.as_str(), 3), ("python3 wrapped.py", 0), ("sh steps.sh", 0)] {
        // Squall itself has the file open, as it has whatever its parent leaves it.
        let mut squall = start("sh");
        squall.args(["-c", r#"exec "$0" "$@" 7>>data"#, BINARY]);
        let called = lab.run_node(squall, program, &[]);
        called.assert_ends(code, &["private/key. If it needs that, link to it beside the program"]);
        let trace = fs::read_to_string(lab.0.join("trace.jsonl")).unwrap_or_default();
        assert!(!format!("{called:?}{trace}").contains(SECRET), "{program}");
        assert_eq!(lab.describe_data(), before, "{program}");
        assert!(!lab.0.join("project/new").exists(), "{program}");
        assert_eq!(sockets.count_reached(), 0, "{program}");
    }

    lab.run_node(command(), "sh steps.sh", &["--unconfined"])
        .assert_ends(0, &[]);
    assert_eq!(sockets.count_reached(), 5);
    assert!(!lab.0.join("project/data").exists() && lab.0.join("project/new").exists());
}

#[test]
fn a_private_file_is_hidden_and_named_until_a_link_declares_it() {
    let lab = open_lab();
    let key = lab.0.join("private/key");
    let python = format!("import os, sys\ntry: print(open({key:?}).read(), file=sys.stderr)\nexcept OSError: pass");
    lab.write("project/node.py", &format!("{python}{PYTHON}"));
    let javascript = format!("try {{ console.error(require('fs').readFileSync({key:?}, 'utf8')); }} catch {{}}");
    lab.write("project/node.js", &format!("{javascript}{JAVASCRIPT}"));
    fs::hard_link(lab.0.join("store"), lab.0.join("project/store")).unwrap();
    let native = format!("#!/bin/sh\ncat {key:?} >&2; echo >&2; exec \"${{0%/*}}/store\" echo\n");
    write_program(&lab.0.join("project/native"), &native);
    for is_declared in [false, true] {
        if is_declared {
            symlink("../private", lab.0.join("project/keys")).unwrap();
        }
        for (program, options) in [
            ("python3 node.py", &[][..]),
            ("node node.js", &[]),
            ("./native", &["--native"]),
        ] {
            let called = lab.run_node(command(), program, options);
            called.assert_ends(0, &[]);
            assert_eq!(lab.read("trace.jsonl").contains(SECRET), is_declared, "{program}");
            assert_eq!(called.err.contains("private/key"), !is_declared, "{called:?}");
        }
    }
}

#[test]
fn a_system_file_hides_a_private_file_by_default_and_a_worker_names_it() {
    let lab = open_lab();
    fs::hard_link(lab.0.join("store"), lab.0.join("project/store")).unwrap();
    let test = "[[test]]\nname = \"read\"\nphase = \"end\"\ncommand = \"cat {here}/../private/key\"\n";
    lab.write("project/system.toml", &format!("{HEAD}{SERVER}{test}"));
    let swept = lab.call("sweep calm --seeds 0..1 --isolate --system project/system.toml");
    swept.assert_ends(
        100,
        &["private/key. If it needs that, link to it beside the system file"],
    );
    assert_eq!(swept.err.matches("was kept from").count(), 1, "{swept:?}");
}

#[test]
fn a_project_in_the_home_folder_does_not_open_its_dot_files() {
    let lab = open_lab();
    fs::create_dir(lab.0.join("project/.aws")).unwrap();
    lab.write("project/.aws/key", SECRET);
    lab.write("project/beside.py", PYTHON);
    let start = "import sys\ntry: print(open('.aws/key').read(), file=sys.stderr)\nexcept OSError: import beside";
    lab.write("project/node.py", start);
    let mut squall = command();
    squall.env("HOME", lab.0.join("project"));
    lab.run_node(squall, "python3 node.py", &[])
        .assert_ends(0, &[".aws/key"]);

    let test = "[[test]]\nname = \"read\"\nphase = \"end\"\ncommand = \"cat {here}/project/data {here}/.key\"\n";
    lab.describe(&format!("{SERVER}{test}"));
    lab.write(".key", SECRET);
    let mut squall = command();
    squall.env("HOME", &lab.0);
    let called = lab.call_with(squall, "run calm --seed 0 --system system.toml");
    called.assert_ends(100, &["precious", "lab/.key. If it needs that"]);
    assert!(!called.out.contains(SECRET), "{called:?}");
}

#[test]
fn code_is_found_in_an_environment_behind_a_shim_and_in_packages_above_the_project() {
    let lab = open_lab();
    let mut python = start("python3");
    python.args(["-m", "venv", "--without-pip"]).arg(lab.0.join("venv"));
    assert!(python.status().unwrap().success());
    for folder in ["edited", "shims", "node_modules/@own", "linked"] {
        fs::create_dir_all(lab.0.join(folder)).unwrap();
    }
    let version = fs::read_dir(lab.0.join("venv/lib")).unwrap().next().unwrap().unwrap();
    let edited = lab.0.join("edited").display().to_string();
    fs::write(version.path().join("site-packages/own.pth"), edited).unwrap();
    lab.write("edited/installed.py", PYTHON);
    lab.write("project/node.py", "import installed");
    // Like pyenv's, it needs a variable of the user.
    write_program(&lab.0.join("shims/python3"), "#!/bin/sh\nexec \"$CHOSEN\" \"$@\"\n");
    lab.write("linked/index.js", JAVASCRIPT);
    symlink("../../linked", lab.0.join("node_modules/@own/serve")).unwrap();
    lab.write("project/node.js", "require('@own/serve');");

    let usual = std::env::var_os("PATH").unwrap();
    let path = std::env::join_paths([lab.0.join("shims")].into_iter().chain(std::env::split_paths(&usual))).unwrap();
    for program in ["python3 node.py", "python3 node.py steps", "node node.js"] {
        let mut squall = command();
        squall.env("PATH", &path).env("CHOSEN", lab.0.join("venv/bin/python"));
        let called = lab.run_node(squall, program, &[]);
        called.assert_ends(0, &["PASS"]);
        assert!(!called.err.contains("warning"), "{called:?}");
    }
}

#[test]
fn without_landlock_a_node_starts_only_with_the_option() {
    let lab = open_lab();
    lab.compile("no_landlock", &[]);
    lab.write("project/node.py", PYTHON);
    lab.write("project/node.sh", "echo >>data; exec python3 node.py steps");
    let run = |options| {
        let mut squall = start(lab.0.join("no_landlock"));
        squall.arg(BINARY);
        lab.run_node(squall, "sh node.sh", options)
    };
    run(&[]).assert_ends(3, &["Landlock is missing", "--native", "--unconfined"]);
    run(&["--set", "system.unconfined=true"]).assert_ends(3, &["Landlock is missing"]);
    assert_eq!(lab.read("project/data"), "precious");
    run(&["--unconfined"]).assert_ends(0, &["PASS"]);
}

#[test]
fn replay_lines_and_workers_keep_the_option_but_a_capsule_does_not() {
    let lab = Lab::new("");
    lab.write(
        "node.py",
        &format!(
            "import os\nos.system('echo $0 >>starts')\n{}",
            PYTHON.replace("type=m", "echo=0, type=m")
        ),
    );
    write_program(&lab.0.join("node"), "#!/bin/sh\nexec python3 node.py steps\n");
    let swept = lab.call("sweep calm --program ./node --unconfined -w echo --seeds 0..1 --isolate");
    swept.assert_ends(100, &["echo/differs", "./node --unconfined"]);
    let run = lab.call("run calm --program ./node --unconfined -w echo --seed 0 --capsule it.capsule.json");
    run.assert_ends(100, &[]);
    fs::remove_file(lab.0.join("starts")).unwrap();
    let replayed = lab.call("replay it.capsule.json --program ./node");
    replayed.assert_ends(0, &["only the option --unconfined"]);
    assert!(!lab.0.join("starts").exists());
}
