//! The parsers of panics, fed with what runtimes print.

use squall_hosting::panics::{Exit, GoPanics, Origin, Output, Panic, Report, Watch, go, python};

const SECOND: u64 = 1_000_000_000;

const OF_GO: &str = "\
panic: runtime error: index out of range [3] with length 2

goroutine 1 [running]:
main.put(...)
\t/home/ann/store/main.go:12 +0x1d
";

const OF_PYTHON: [&str; 4] = [
    "Traceback (most recent call last):\n",
    "  File \"/srv/store.py\", line 7, in <module>\n",
    "    table[key]\n",
    "KeyError: 'a'\n",
];

fn print(text: &str) -> Output {
    let mut output = Output::default();
    output.add(text.as_bytes(), 0);
    output
}

/// Returns the watch of a Python 3.11 that has made these writes.
fn watch(writes: &[&str]) -> Watch {
    let mut watch = Watch::default();
    for text in writes {
        watch.add(text.as_bytes(), 0, &|| vec!["/usr/bin/python3.11".to_owned()]);
    }
    watch
}

fn search_one(watch: &mut Watch) -> Panic {
    match &watch.search(true, 0)[..] {
        [Report::Panic(panic)] => panic.clone(),
        others => panic!("one panic was expected, and not {others:?}"),
    }
}

#[test]
fn a_panic_of_a_thread_of_rust_is_reported_once() {
    let mut watch = watch(&["starting\nthread 'worker' panicked at src/log.rs:3:5:\nthe log has a hole\n"]);
    let panic = search_one(&mut watch);
    assert_eq!(panic.place, "src/log.rs:3");
    assert_eq!(panic.message, "the log has a hole");
    assert!(panic.is_of_thread);
    assert_eq!(watch.search(true, 0), []);
}

#[test]
fn a_python_without_a_version_in_its_name_is_recognised() {
    let count_reports = |program: &str| {
        let mut watch = Watch::default();
        for line in OF_PYTHON {
            watch.add(line.as_bytes(), 0, &|| vec![program.to_owned()]);
        }
        watch.search(true, 0).len()
    };
    assert_eq!(
        ["/app/venv/bin/python", "/usr/bin/python3", "/usr/bin/cat"].map(count_reports),
        [1, 1, 0]
    );
}

#[test]
fn an_abort_belongs_to_a_panic_of_rust_only_if_it_follows_at_once() {
    let mut watch = watch(&["thread 'main' panicked at src/main.rs:3:5:\nno\n"]);
    assert!(!search_one(&mut watch).is_of_thread);
    assert!(watch.has_just_reported(1_000));
    assert!(!watch.has_just_reported(SECOND));
}

#[test]
fn a_copy_of_a_watch_finishes_a_report_that_the_original_had_begun() {
    let mut original = watch(&["==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x6\n"]);
    assert_eq!(original.search(false, 0), []);
    assert!(original.is_waiting());
    let mut copy = original.clone();
    let rest = "    #0 0x55 in add /src/set.c:53:7\nSUMMARY: AddressSanitizer: heap-use-after-free\n";
    copy.add(rest.as_bytes(), 0, &Vec::new);
    let [Report::Sanitizer(report)] = &copy.search(false, 0)[..] else {
        panic!("the report is complete");
    };
    assert_eq!(report.error, "heap-use-after-free");
    assert_eq!(report.place, "set.c:53");
}

#[test]
fn a_traceback_is_uncaught_only_if_it_is_written_as_the_interpreter_does() {
    let panic = search_one(&mut watch(&OF_PYTHON));
    assert_eq!(panic.place, "store.py:7");
    assert_eq!(panic.origin, Origin::Runtime);
    // `traceback.print_exc` writes a frame at a time, and a logger writes all at once.
    let [head, frame, source, message] = OF_PYTHON;
    assert_eq!(watch(&[head, &format!("{frame}{source}"), message]).search(true, 0), []);
    assert_eq!(watch(&[&OF_PYTHON.concat()]).search(true, 0), []);
}

#[test]
fn a_logged_traceback_explains_only_an_exit_with_1() {
    let output = print(&OF_PYTHON.concat());
    assert_eq!(
        output.find_logged_exception(Exit::Code(1)).unwrap().message,
        "KeyError: 'a'"
    );
    assert_eq!(output.find_logged_exception(Exit::Code(3)), None);
}

#[test]
fn a_logged_exception_is_placed_in_the_innermost_frame_of_the_program() {
    let earlier = [
        "12:00 ERROR the handler has failed",
        "  File \"node.py\", line 9, in put",
        "    send(reply)",
        "  File \"/usr/lib/python3.11/json/__init__.py\", line 231, in dumps",
        "  File \"<squall:streams>\", line 4, in write",
    ];
    let panic = python::read_logged(earlier.into_iter(), "TypeError: no").unwrap();
    assert_eq!(panic.place, "node.py:9");
    assert_eq!(python::read_logged(earlier.into_iter(), "    more source"), None);
    assert_eq!(python::read_logged(["  indented"].into_iter(), "TypeError: no"), None);
}

#[test]
fn a_panic_of_go_counts_only_with_its_exit_code_in_a_process_of_go() {
    let output = print(OF_GO);
    let panic = output.find_fatal_panic(Exit::Code(2), GoPanics::Any).unwrap();
    assert_eq!(panic.place, "store/main.go:12");
    assert_eq!(panic.origin, Origin::Runtime);
    assert_eq!(output.find_fatal_panic(Exit::Code(1), GoPanics::Any), None);
    assert_eq!(output.find_fatal_panic(Exit::Code(2), GoPanics::None), None);
    assert!(go::begins(OF_GO) && !go::begins("no panic: all is well"));
}

#[test]
fn an_old_panic_of_go_counts_only_in_the_output_of_the_process_itself() {
    let output = print(&format!("{OF_GO}{}", "usage: tool [flags]\n".repeat(10)));
    assert!(output.find_fatal_panic(Exit::Code(2), GoPanics::Any).is_some());
    assert_eq!(output.find_fatal_panic(Exit::Code(2), GoPanics::AtTheEnd), None);
}

#[test]
fn a_panic_of_go_outlives_stacks_that_are_longer_than_the_kept_output() {
    let mut output = print(OF_GO);
    for _ in 0..10_000 {
        output.add(
            b"\ngoroutine 7 [select]:\nmain.wait()\n\t/home/ann/store/wait.go:3 +0x1\n",
            0,
        );
    }
    assert!(!output.text().contains("panic: "));
    let panic = output.find_fatal_panic(Exit::Code(2), GoPanics::Any).unwrap();
    assert_eq!(panic.place, "store/main.go:12");
}

#[test]
fn an_assertion_of_c_counts_only_with_an_abort() {
    let output = print("store: src/store.c:40: put: Assertion `len > 0' failed.\n");
    assert_eq!(
        output.find_fatal_panic(Exit::Abort, GoPanics::None).unwrap().place,
        "store.c:40"
    );
    assert_eq!(output.find_fatal_panic(Exit::Code(1), GoPanics::None), None);
}

#[test]
fn any_last_line_explains_an_abort_but_not_an_invalid_address() {
    let output = print("opening the log\n");
    assert_eq!(output.explain_signal(true, 0).as_deref(), Some("opening the log"));
    assert_eq!(output.explain_signal(false, 0), None);
    assert_eq!(output.explain_signal(true, 2 * SECOND), None);
}

#[test]
fn plain_output_skips_the_parser_of_colours_with_the_same_result() {
    for character in ('\0'..'\u{900}').chain(['\u{fffd}', '\u{1f600}']) {
        let text = format!("{character}a{character}[1mb");
        let mut output = Output::default();
        output.add(text.as_bytes(), 0);
        let parsed = anstream::adapter::strip_str(&text).to_string();
        assert_eq!(output.text(), parsed, "{character:?}");
    }
}
