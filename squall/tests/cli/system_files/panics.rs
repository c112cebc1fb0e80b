//! What each language prints for a panic or an uncaught exception becomes a failure with its message and its place.

use super::Lab;
use super::processes::TEST;
use std::process::Command;

const PYTHON: &str = r#"import asyncio, logging, sys, threading, time
def put(): return {}["k"]
async def put_later(): put()
async def start(): asyncio.create_task(put_later()); await asyncio.sleep(999)
def hang_up(): raise ConnectionResetError()
async def call(function): function()
async def call_all(*functions):
    async with asyncio.TaskGroup() as group:
        for function in functions: group.create_task(call(function))
def in_group(*functions): threading.Thread(target=lambda: asyncio.run(call_all(*functions))).start()
def log(words="cannot put"):
    try: put()
    except KeyError: logging.exception(words)
def refuse(): raise ExceptionGroup("all", [KeyError("k")])
def answer_late(then):
    try: raise OSError("no database\n\tIt may be down.\n")
    except OSError: then()
time.sleep(1)
exec(sys.argv[1])
time.sleep(999)
"#;

const GO: &str = r#"package main
import ("net/http"; "os"; "time")
func put(all map[int]int) { all[1] = 2 }
func main() {
    go http.ListenAndServe("127.0.0.1:7000", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { put(nil) }))
    time.Sleep(time.Second)
    if len(os.Args) > 1 { put(nil) }
    http.Get("http://127.0.0.1:7000/")
    time.Sleep(time.Hour)
}
"#;

const JAVA: &str = "public class App {
    static int get() { return java.util.List.of(1).get(3); }
    public static void main(String[] none) throws Exception { new Thread(App::get).start(); Thread.sleep(999000); }
}";

/// Prints a file and ends as Go does after a panic. Squall knows Go by its handler of `SIGURG`.
const LIKE_GO: &str = "sh -c 'trap : URG; sleep 1; cat \"$0\" >&2; exit 2' {here}/printed";

fn describe(lab: &Lab, command: &str) {
    lab.describe(&format!(
        "time.chaos = '2s'\n[[process]]\nname = 'app'\nready = ''\nsupervised = true\ncommand = '''{command}'''\n{TEST}"
    ));
}

/// Writes `source` into the file that is the last word of the compiler's `line`, and runs that.
pub(super) fn compile(lab: &Lab, line: &str, source: &str) {
    let words: Vec<&str> = line.split(' ').collect();
    lab.write(words[words.len() - 1], source);
    let compiled = Command::new(words[0]).args(&words[1..]).current_dir(&lab.0).status();
    assert!(compiled.unwrap().success());
}

#[test]
fn an_assertion_of_c_has_its_place() {
    let lab = Lab::new("");
    let source = "#include <assert.h>\n#include <unistd.h>\nint main(void) { assert(sleep(1) == 7); }";
    compile(&lab, "cc -o app app.c", source);
    describe(&lab, "{here}/app");
    lab.run_calm().assert_ends(101, &["panic/app.c:3", "sleep(1) == 7"]);
    for script in ["\"$0\"; sleep 999", "\"$0\" 2>&1 | cat"] {
        describe(&lab, &format!("sh -c '{script}' {{here}}/app"));
        lab.run_calm().assert_ends(101, &["panic/app.c:3", "sleep(1) == 7"]);
    }
}

#[test]
fn a_panic_of_go_has_its_place_though_the_path_has_spaces() {
    let lab = Lab::new("");
    describe(&lab, LIKE_GO);
    for addresses in ["", " +0x6c", " +0x6c fp=0xc0 sp=0xa0 pc=0x46"] {
        let frame = format!("main.put(...)\n\t/my code/store/app.go:3{addresses}\n");
        lab.write("printed", &format!("panic: no key\n\ngoroutine 1 [running]:\n{frame}"));
        lab.run_calm().assert_ends(101, &["panic/store/app.go:3/app", "no key"]);
    }
}

#[test]
fn a_panic_of_go_is_found_whatever_its_entry_script_does() {
    let lab = Lab::new("");
    lab.write(
        "printed",
        "panic: no key\n\ngoroutine 1 [running]:\nmain.put(...)\n\t/store/app.go:3\n",
    );
    let run = |script: &str| {
        describe(&lab, &format!("sh -c 'sleep 1; {script}' {{here}}/printed"));
        lab.run_calm()
    };
    for script in [
        "(trap : URG; cat \"$0\"; exit 2); sleep 999",
        "(trap : URG; echo \"$(cat \"$0\")\" >&2; exit 2) 2>&1 | (sleep 0.1; cat); sleep 999",
        "trap : URG; printf loading; cat \"$0\" >&2; exit 2",
        "trap : URG; cat \"$0\"; kill -ABRT $$",
    ] {
        run(script).assert_ends(101, &["panic/store/app.go:3/app", "no key"]);
    }
    // A script shows an old log, and then it or one of its tools fails.
    for script in [
        "cat \"$0\"; exit 2",
        "cat \"$0\"; ls /none; sleep 999",
        "cat \"$0\"; seq 9; (trap : URG; exit 2); sleep 999",
    ] {
        assert!(!run(script).out.contains("panic/"), "{script}");
    }
}

#[test]
fn a_panic_that_go_has_recovered_from_fails_only_if_it_is_raised_again() {
    let lab = Lab::new("");
    describe(&lab, LIKE_GO);
    let (start, frame) = ("\ngoroutine 1 [running]:\n", "main.put(...)\n\t/store/app.go:3\n");
    let logged = format!("panic: no key\n{start}runtime/debug.Stack()\n\t/go/debug/stack.go:24\n{frame}");
    lab.write("printed", &logged);
    lab.run_calm().assert_ends(102, &["keeps-running/restarts/app"]);
    lab.write("printed", &format!("{logged}{start}{frame}"));
    lab.run_calm().assert_ends(101, &["panic/store/app.go:3/app", "no key"]);
}

#[test]
fn a_panic_of_go_needs_no_stack_but_other_exits_are_no_panics() {
    let lab = Lab::new("");
    describe(&lab, LIKE_GO);
    for printed in [
        "panic: no key\n",
        "panic: no key [recovered]\n\tpanic: again\n[signal SIGSEGV: segmentation violation]\n",
        "fatal error: sync: no key\n",
    ] {
        lab.write("printed", printed);
        lab.run_calm().assert_ends(101, &["panic/unknown/app", "no key"]);
    }
    for printed in ["fatal error: no peer yet\n", "panic: dealt with\nno peer yet\n"] {
        lab.write("printed", printed);
        lab.run_calm().assert_ends(102, &["keeps-running/restarts/app"]);
    }
}

#[test]
fn a_panic_of_go_is_found_behind_a_megabyte_of_stacks() {
    let lab = Lab::new("");
    describe(&lab, LIKE_GO);
    let stacks = "\ngoroutine 1 [running]:\nmain.put(...)\n\t/store/app.go:3 +0x6c\n".repeat(20_000);
    lab.write("printed", &format!("fatal error: concurrent map writes\n{stacks}"));
    lab.run_calm()
        .assert_ends(101, &["panic/store/app.go:3/app", "concurrent map writes"]);
}

#[test]
fn a_panic_that_the_process_survives_is_found_in_each_of_its_forms() {
    let lab = Lab::new("");
    describe(&lab, "sh -c 'sleep 1; cat \"$0\" >&2; sleep 999' {here}/printed");
    let of_handler = "http: panic serving 10.0.0.9:4000: no key";
    let in_json = format!(r#"{{"msg":"{of_handler}\ngoroutine 7 [running]:\nmain.put()\n\t/store/app.go:3 +0x6c\n"}}"#);
    for (printed, place) in [
        ("thread 'a' panicked at src/app.rs:3:5:\nno key", "src/app.rs:3"),
        ("thread 'a' panicked at 'no key', src/app.rs:3:5", "src/app.rs:3"),
        (
            "thread 'a' panicked at 'no key: 'a', 'b'\n left: 1', src/app.rs:3:5",
            "src/app.rs:3",
        ),
        ("thread 'a' panicked at 'no key\n\nat all', src/app.rs:3:5", "unknown"),
        (in_json.as_str(), "store/app.go:3"),
        (of_handler, "unknown"),
    ] {
        lab.write("printed", &format!("{printed}\n"));
        lab.run_calm()
            .assert_ends(101, &[&format!("panic/{place}/app"), "no key"]);
    }
}

#[test]
fn an_exception_of_python_is_found_though_its_thread_is_held_up() {
    let lab = Lab::new("");
    let lines = [
        "Exception in thread A:",
        "Traceback (most recent call last):",
        "  File \"/usr/lib/python3.11/threading.py\", line 1038, in _bootstrap_inner",
        "  File \"app.py\", line 2, in put",
        "KeyError: 'k'\n",
    ];
    lab.write("printed", &lines.join("\n"));
    let slowly = "while IFS= read -r line; do echo \"$line\"; sleep 0.1; done <\"$0\"";
    describe(&lab, &format!("sh -c 'sleep 1; {slowly}; sleep 999' {{here}}/printed"));
    lab.run_calm()
        .assert_ends(101, &["panic/app.py:2/app", "KeyError: 'k'"]);
}

#[test]
#[ignore = "needs python3"]
fn an_exception_of_python_fails_unless_it_is_caught_or_of_a_connection() {
    let lab = Lab::new("");
    lab.write("app.py", PYTHON);
    let run = |code: &str| {
        describe(&lab, &format!("/usr/bin/python3 {{here}}/app.py '{code}' "));
        lab.run_calm()
    };
    for code in [
        "threading.Thread(target=put).start()",
        "asyncio.run(start())",
        "threading.Thread(target=answer_late, args=[put]).start()",
        "in_group(hang_up, put)",
        "put()",
        "threading.Thread(target=time.sleep, args=[999]).start(); put()",
        "import multiprocessing; multiprocessing.Process(target=put).start()",
        "import os; os.fork() or put()",
    ] {
        run(code).assert_ends(101, &["panic/app.py:2", "KeyError: 'k'"]);
    }
    let refuses = run("threading.Thread(target=refuse).start()");
    refuses.assert_ends(101, &["panic/app.py:14", "ExceptionGroup: all"]);
    for code in [
        "log()",
        "threading.Thread(target=hang_up).start()",
        "threading.Thread(target=answer_late, args=[hang_up]).start()",
        "in_group(hang_up)",
        "threading.Thread(target=log, args=[\"Exception in thread A:\"]).start()",
    ] {
        run(code).assert_ends(0, &["PASS"]);
    }
}

#[test]
#[ignore = "needs python3"]
fn python_may_catch_an_exception_at_its_top_print_it_and_exit() {
    let lab = Lab::new("");
    describe(&lab, "/usr/bin/python3 {here}/app.py");
    for show in ["traceback.print_exc()", "logging.exception('no key')"] {
        let source = format!(
            "import logging, os, time, traceback\nif os.path.exists('ran'): time.sleep(999)\nopen('ran', 'w')\n\
             time.sleep(1)\ntry: {{}}['k']\nexcept KeyError: {show}; exit(1)\n"
        );
        lab.write("app.py", &source);
        lab.run_calm().assert_ends(0, &["restarts app 1"]);
    }
    lab.write(
        "system.toml",
        &lab.read("system.toml").replace("supervised = true\n", ""),
    );
    lab.run_calm()
        .assert_ends(101, &["panic/app.py:5/app", "KeyError: 'k'"]);
}

#[test]
#[ignore = "needs node"]
fn an_exception_of_node_fails_though_it_is_supervised() {
    let lab = Lab::new("");
    describe(&lab, "node {here}/app.js");
    for (code, parts) in [
        ("async () => { null.balance }", ["panic/app.js:1/app", "TypeError"]),
        ("() => { throw 'no key' }", ["panic/app.js:1/app", "no key"]),
        (
            "() => Promise.reject(5)",
            ["panic/unknown/app", "UnhandledPromiseRejection"],
        ),
    ] {
        lab.write("app.js", &format!("setTimeout({code}, 1000);\n"));
        lab.run_calm().assert_ends(101, &parts);
    }
}

#[test]
#[ignore = "needs erlang-base"]
fn slowly_an_error_of_erlang_fails_and_an_exit_does_not() {
    let lab = Lab::new("");
    let source = "-module(app).\n-export([share/1]).\nshare(N) -> 1 / N.\n";
    compile(&lab, "erlc app.erl", source);
    let run = |code: &str| {
        let code = format!("timer:sleep(1000), {code}, timer:sleep(999000).");
        describe(&lab, &format!("erl -noshell -noinput -pa {{here}} -eval '{code}' "));
        lab.run_calm()
    };
    for code in [
        "spawn(app, share, [0])",
        "proc_lib:spawn(app, share, [0])",
        "app:share(0)",
    ] {
        run(code).assert_ends(101, &["panic/app.erl:3/app", "arith"]);
    }
    run("proc_lib:spawn(erlang, exit, [done])").assert_ends(0, &["PASS"]);
}

#[test]
#[ignore = "needs golang-go and default-jdk-headless"]
fn slowly_go_and_java_may_handle_an_invalid_address() {
    let lab = Lab::new("");
    let go = "package main\nimport \"time\"\nvar none *int\nfunc try() { defer func() { recover() }(); *none = 1 }\n\
              func main() { try(); time.Sleep(time.Hour) }";
    compile(&lab, "go build -o of-go app.go", go);
    let java = "public class App { static int[] none; public static void main(String[] all) throws Exception {
        try { none[0] = 1; } catch (NullPointerException caught) { Thread.sleep(999000); } } }";
    compile(&lab, "javac App.java", java);
    for command in ["{here}/of-go", "java -cp {here} App"] {
        describe(&lab, command);
        lab.run_calm().assert_ends(0, &["PASS"]);
    }
}

#[test]
#[ignore = "needs g++, golang-go and default-jdk-headless"]
fn slowly_go_java_and_cpp_have_their_messages_and_places() {
    let lab = Lab::new("");
    compile(&lab, "go build -o of-go app.go", GO);
    compile(&lab, "javac App.java", JAVA);
    let source = "#include <unistd.h>\n#include <vector>\nint main() { return std::vector<int>().at(sleep(1)); }";
    compile(&lab, "g++ -o of-cpp app.cpp", source);
    for (command, parts) in [
        ("{here}/of-go", ["app.go:3/app", "assignment to entry in nil map"]),
        ("{here}/of-go fatal", ["app.go:3/app", "assignment to entry in nil map"]),
        (
            "env GOTRACEBACK=none {here}/of-go fatal",
            ["panic/unknown/app", "assignment to entry in nil map"],
        ),
        (
            "env GOTRACEBACK=crash {here}/of-go fatal",
            ["app.go:3/app", "assignment to entry in nil map"],
        ),
        (
            "sh -c '\"$0\" fatal 2>&1 | cat' {here}/of-go",
            ["app.go:3/app", "assignment to entry in nil map"],
        ),
        ("java -cp {here} App", ["panic/App.java:2", "IndexOutOfBoundsException"]),
        ("{here}/of-cpp", ["panic/std::out_of_range", "_M_range_check"]),
    ] {
        describe(&lab, command);
        let run = lab.run_calm();
        run.assert_ends(101, &parts);
        assert!(!run.out.contains("main.main()"), "{run:?}");
    }
}

#[test]
fn a_crash_names_the_rule_that_it_needs_but_no_setting_that_would_hide_it() {
    let lab = Lab::new("");
    let script = r#"sleep 1; mkdir d; cd d; touch a b c d e f; [ "$(ls -U)" = "$(ls)" ] || kill -SEGV $$; sleep 999"#;
    describe(&lab, &format!("sh -c '{script}' "));
    let swept = lab.squall("sweep calm --seeds 0..1 --shrink first");
    swept.assert_ends(100, &["it needs: a directory is listed in any order (as on ext4)"]);
    assert!(!swept.out.contains("ordered_listings"), "{}", swept.out);
}
