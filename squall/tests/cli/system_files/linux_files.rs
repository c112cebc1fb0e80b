//! The files of a node: AIO under faults, rot, shared memory, output, and the path of a program.

use super::Lab;
use super::panics::compile;
use crate::{BINARY, Called, command, start};
use std::fs;
use std::os::unix::fs::symlink;

const PROGRAM: &str = r#"#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>
#define MIB (1L << 20)
#define IS(name) !strcmp(argv[1], name)
static long run(int command, int fd, const char *text, int flags) {
    aio_context_t context = 0;
    struct iocb block = {.aio_lio_opcode = command, .aio_fildes = fd, .aio_buf = (long)text,
                         .aio_nbytes = text ? strlen(text) : 0, .aio_rw_flags = flags}, *list = &block;
    struct io_event event;
    if (syscall(SYS_io_setup, 1, &context) || syscall(SYS_io_submit, context, 1, &list) != 1) abort();
    if (syscall(SYS_io_getevents, context, 1, 1, &event, 0) != 1) abort();
    return event.res;
}
static void aio(void) {
    const char *names[] = {"plain", "dsync", "fsync"};
    int fds[3], is_new = access("plain", F_OK);
    for (int i = 0; i < 3; i++) {
        char text[8] = "";
        fds[i] = open(names[i], O_RDWR | O_CREAT, 0600);
        if (!is_new && read(fds[i], text, 7) >= 0) printf("%s has [%s]\n", names[i], text);
    }
    if (!is_new) return;
    sleep(1);
    printf("dsync gives %ld\n", run(IOCB_CMD_PWRITE, fds[1], "two", RWF_DSYNC));
    run(IOCB_CMD_PWRITE, fds[2], "three", 0);
    printf("fsync gives %ld\n", run(IOCB_CMD_FSYNC, fds[2], 0, 0));
    printf("plain gives %ld\n", run(IOCB_CMD_PWRITE, fds[0], "one", 0));
}
static char *share(long len, int fd) {
    return mmap(0, len, PROT_READ | PROT_WRITE, MAP_SHARED | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
}
static void fill(char *bytes, long len) {
    for (long at = 0; at < len; at += 4096) bytes[at] = 1;
}
/* It has a private copy of a page from the boot, and later truncates the file. */
static void private_page(void) {
    int fd = open("mapped", O_RDWR | O_CREAT, 0600);
    if (write(fd, "a", 1) != 1) abort();
    char *bytes = mmap(0, 1, PROT_READ | PROT_WRITE, MAP_PRIVATE, fd, 0);
    bytes[0] = 'b';
    puts("up");
    sleep(1);
    if (bytes[0] != 'b' || ftruncate(fd, 0)) abort();
}
int main(int argc, char **argv) {
    setvbuf(stdout, 0, _IOLBF, 0);
    if (IS("path")) return printf("it is %s\n", realpath("/proc/self/exe", 0)) < 0 || !realpath(argv[0], 0);
    if (IS("aio")) aio();
    if (IS("private")) private_page();
    sleep(1);
    if (IS("anonymous")) fill(share(600 * MIB, -1), 600 * MIB);
    if (IS("system-v")) fill(shmat(shmget(IPC_PRIVATE, 600 * MIB, 0600), 0, 0), 600 * MIB);
    if (IS("reserve") && fallocate(memfd_create("", 0), 0, 0, 9000 * MIB)) abort();
    /* Neither what is only mapped nor what has been freed counts. */
    for (int i = 0; IS("frugal") && i < 3; i++) {
        char *bytes = share(1000 * MIB, -1);
        fill(bytes, 200 * MIB);
        sleep(1);
        munmap(bytes, 1000 * MIB);
    }
    pause();
}"#;

const PASSES: &str = "[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true'\n";

fn build() -> Lab {
    let lab = Lab::new("");
    compile(&lab, "cc -o app app.c", PROGRAM);
    lab
}

fn process(command: &str) -> String {
    format!("[[process]]\nname = 'app'\nready = ''\ncommand = '''{command}'''\n")
}

/// Runs a scenario with these sections, and shows what the processes print.
fn run_scripted(lab: &Lab, sections: &str, options: &str) -> Called {
    let head = "schema = 'squall-scenario/1'\nname = 'scripted'\n[time]\nchaos = '5s'\n";
    lab.write("scripted.toml", &format!("{head}{sections}"));
    lab.call_printing(&format!("run scripted.toml --seed 0 --system system.toml{options}"))
}

fn run_capped(lab: &Lab, options: &str) -> Called {
    let mut shell = start("sh");
    shell.args(["-c", "ulimit -v 2000000 && exec \"$@\"", "sh", BINARY]);
    lab.call_with(shell, &format!("run calm --seed 0 --system system.toml{options}"))
}

#[test]
fn a_write_of_aio_survives_a_power_cut_only_if_it_was_synced() {
    let lab = build();
    lab.describe(&format!("{}{PASSES}", process("{here}/app aio")));
    let crash = "[disk]\nlost = '100%'\ntorn = '0%'\n[[fault]]\nkind = 'crash'\nat = '3s'\ntarget = 'n0'\nfor = '1s'\n";
    let kept = ["plain gives 3", "plain has []", "dsync has [two]", "fsync has [three]"];
    run_scripted(&lab, crash, "").assert_ends(0, &kept);
}

#[test]
fn an_error_of_the_disk_arrives_in_the_event_of_aio() {
    let lab = build();
    lab.describe(&format!("{}{PASSES}", process("{here}/app aio")));
    let fault = |kind: &str| format!("[[fault]]\nkind = '{kind}'\nat = '100ms'\ntarget = 'n0'\nfor = '3s'\n");
    let failed = ["dsync gives -5", "fsync gives -5", "plain gives 3"];
    run_scripted(&lab, &fault("disk-error"), "").assert_ends(0, &failed);
    run_scripted(&lab, &fault("disk-full"), "").assert_ends(0, &["plain gives -28"]);
}

#[test]
fn a_file_that_is_written_once_rots_and_the_story_names_it() {
    let lab = Lab::new("");
    let rot = "[[fault]]\nkind = 'disk-rot'\nat = '3s'\ntarget = 'n1'\n";
    let write = "seq 20000 >snapshot; sync snapshot .";
    let check = "sleep 4; seq 20000 | cmp - snapshot; echo settings are $(cat settings); exec sleep 100";
    // In the boot, and after it.
    for steps in [format!("{write}; echo up"), format!("echo up; sleep 0.5; {write}")] {
        let process = format!("[[process]]\nname = 'app'\nready = 'up'\ncommand = \"sh -c '{steps}; {check}'\"\n");
        lab.describe(&format!(
            "[cluster]\nnodes = 3\n{process}files.settings = 'fine'\n{PASSES}"
        ));
        let called = run_scripted(&lab, rot, " --trace rot.jsonl");
        called.assert_ends(0, &["snapshot differ"]);
        assert_eq!(called.err.matches("settings are fine").count(), 3, "{}", called.err);
        lab.call("explain rot.jsonl")
            .assert_ends(0, &["has corrupt data in snapshot"]);
    }
}

#[test]
fn shared_memory_has_a_limit_that_no_cap_decides() {
    let lab = build();
    let flood = "sh -c 'sleep 1; cat /dev/zero >/dev/shm/flood'";
    for (command, limit) in [
        (flood, "512 MiB"),
        (
            &flood
                .replace("cat", "mkdir /dev/shm/app; cat")
                .replace("/flood", "/app/flood"),
            "512 MiB",
        ),
        ("{here}/app anonymous", "512 MiB"),
        ("{here}/app system-v", "512 MiB"),
        ("{here}/app reserve", "8192 MiB"),
    ] {
        lab.describe(&format!("{}{PASSES}", process(command)));
        run_capped(&lab, "").assert_ends(98, &["unsupported/memory", "`/dev/shm`", limit]);
    }
    lab.describe(&format!("{}{PASSES}", process("{here}/app frugal")));
    run_capped(&lab, "").assert_ends(0, &["PASS"]);
}

#[test]
fn a_flood_of_output_meets_a_limit() {
    let lab = Lab::new("");
    let lines = ["unsupported/output", "500,000 lines", "\"yes\""];
    lab.describe(&format!("{}{PASSES}", process("sh -c 'sleep 1; yes >&2'")));
    run_capped(&lab, " --trace flood.jsonl").assert_ends(98, &lines);
    lab.describe(&(process("sleep 100") + &PASSES.replace("true", "yes")));
    run_capped(&lab, "").assert_ends(98, &lines);
    lab.describe(&format!("{}{PASSES}", process("sh -c 'sleep 1; cat /dev/zero'")));
    run_capped(&lab, "").assert_ends(98, &["unsupported/output", "256 MiB"]);
    lab.describe(&format!(
        "{}{PASSES}",
        process("sh -c 'sleep 1; while :; do printf .; done'")
    ));
    run_capped(&lab, "").assert_ends(98, &["unsupported/output", "100,000 times"]);
    lab.describe(&(process("yes").replace("ready = ''", "ready = 'up'") + PASSES));
    run_capped(&lab, "").assert_ends(3, &["500,000 lines", "a limit of every simulated machine"]);
}

#[test]
fn a_program_resolves_its_own_path_in_a_folder_that_is_hidden() {
    let lab = build();
    let outside = lab.0.parent().unwrap().canonicalize().unwrap();
    for folder in ["real/deep", "links", "path"] {
        fs::create_dir_all(outside.join(folder)).unwrap();
    }
    fs::rename(lab.0.join("app"), outside.join("real/deep/app")).unwrap();
    symlink("../real/deep", outside.join("links/current")).unwrap();
    symlink("../links/current/app", outside.join("path/own-path")).unwrap();
    lab.describe(&(process("sleep 100") + &PASSES.replace("true", "own-path path")));
    let mut squall = command();
    squall.env("PATH", format!("{}/path:/usr/bin:/bin", outside.display()));
    squall.env("SQUALL_PRINT", "all");
    let called = lab.call_with(squall, "run calm --seed 0 --system system.toml");
    called.assert_ends(0, &[&format!("it is {}/real/deep/app", outside.display())]);
}

#[test]
fn a_run_that_truncates_a_private_mapping_spoils_no_later_run() {
    let lab = build();
    lab.describe(&(process("{here}/app private").replace("ready = ''", "ready = 'up'") + PASSES));
    let swept = lab.squall_unsaved("sweep calm --seeds 0..12 --jobs 1");
    // The test never connects to the server, so the sweep is no pass.
    swept.assert_ends(98, &["12 runs, none failed"]);
    // A failure in a snapshot is repeated without one, and would show only as a warning.
    assert!(
        !(swept.out.clone() + &swept.err).contains("warning"),
        "{}{}",
        swept.out,
        swept.err
    );
}
