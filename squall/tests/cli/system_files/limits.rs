//! A limit of the real machine is never blamed on a server.

use super::Lab;
use super::panics::compile;
use crate::{BINARY, Called, start};

/// After a second, it gets memory in the way that its argument names, and aborts if that fails.
const SERVER: &str = r#"#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#define HUGE (3UL << 30)
static char *map(size_t len, int access, int flags) { return mmap(0, len, access, flags | MAP_ANONYMOUS, -1, 0); }
int main(int argc, char **argv) {
    sleep(1);
    if (!strcmp(argv[1], "share") && map(HUGE, PROT_WRITE, MAP_SHARED) == MAP_FAILED) abort();
    if (!strcmp(argv[1], "malloc") && !malloc(HUGE)) abort();
    if (!strcmp(argv[1], "overflow") && !malloc(1UL << 60)) abort();
    if (!strcmp(argv[1], "brk") && sbrk(HUGE) == (void *)-1) abort();
    if (!strcmp(argv[1], "protect") && mprotect(map(HUGE, 0, MAP_PRIVATE), HUGE, PROT_WRITE)) abort();
    if (!strcmp(argv[1], "grow") && mremap(map(1, 0, MAP_PRIVATE), 1, HUGE, MREMAP_MAYMOVE) == MAP_FAILED) abort();
    if (!strcmp(argv[1], "probe")) map(HUGE, 0, MAP_PRIVATE);
    pause();
}"#;

fn build() -> Lab {
    let lab = Lab::new("");
    compile(&lab, "cc -o app app.c", SERVER);
    lab
}

fn run(lab: &Lab, way: &str, limit: &str) -> Called {
    let test = "[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true'\n";
    lab.describe(&format!(
        "[[process]]\nname = 'app'\nready = ''\ncommand = '{{here}}/app {way}'\n{test}"
    ));
    let mut shell = start("sh");
    shell.args(["-c", &format!("ulimit {limit} && exec \"$@\""), "sh", BINARY]);
    lab.call_with(shell, "run calm --seed 0 --system system.toml")
}

#[test]
fn a_hard_limit_is_named_and_gives_no_verdict() {
    let lab = build();
    for (way, limit, named) in [
        ("share", "-f 1000000", "ulimit -f"),
        ("malloc", "-v 2000000", "ulimit -v"),
        ("brk", "-v 2000000", "ulimit -v"),
        ("grow", "-v 2000000", "ulimit -v"),
        ("malloc", "-d 2000000", "ulimit -d"),
        ("protect", "-d 2000000", "ulimit -d"),
    ] {
        run(&lab, way, limit).assert_ends(98, &[named]);
    }
}

#[test]
fn a_soft_limit_is_raised() {
    let lab = build();
    for (way, limit) in [
        ("share", "-S -f 1000000"),
        ("malloc", "-S -v 2000000"),
        ("none", "-S -n 100"),
    ] {
        run(&lab, way, limit).assert_ends(0, &["PASS"]);
    }
}

#[test]
fn a_limit_that_does_no_harm_changes_no_verdict() {
    let lab = build();
    run(&lab, "probe", "-v 2000000").assert_ends(0, &["PASS"]);
    run(&lab, "overflow", "-v 2000000").assert_ends(100, &["keeps-running"]);
    assert_eq!(run(&lab, "none", "-v 2000000").out, run(&lab, "none", "-c 0").out);
}

#[test]
fn a_limit_that_lets_no_process_start_is_named() {
    let run = run(&build(), "none", "-n 200");
    assert!(matches!(run.code, Some(3 | 98)), "{}", run.err);
    run.assert_ends(run.code.unwrap(), &["ulimit -n"]);
}
