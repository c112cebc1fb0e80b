//! A large writable mapping: in crashes, and in runs that start from a snapshot.

use super::Lab;
use super::panics::compile;

/// It fills a file with `a` at its first start. Each page that it stores to later shows another case.
const PROGRAM: &str = r#"#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#define PAGE 4096
#define BYTES (2 << 20)
int main(void) {
    setvbuf(stdout, 0, _IOLBF, 0);
    int fd = open("table", O_RDWR | O_CREAT, 0600), is_new = lseek(fd, 0, SEEK_END) == 0;
    if (is_new && ftruncate(fd, BYTES)) abort();
    char *bytes = mmap(0, BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0), found[9] = "";
    if (is_new) memset(bytes, 'a', BYTES);
    if (msync(bytes, BYTES, MS_SYNC) || fsync(open(".", O_RDONLY))) abort();
    /* The pages become clean, but for this one. */
    for (int i = 0; i < 4; i++) usleep(10000);
    bytes[8 * PAGE] = 'b';
    puts("up");
    sleep(1);
    for (int page = 0; page < 8; page++) found[page] = bytes[page * PAGE] ?: '0';
    printf("%s start finds %s\n", is_new ? "first" : "later", found);
    if (!is_new) pause();
    if (strcmp(found, "aaaaaaaa") || bytes[8 * PAGE]++ != 'b' || bytes[BYTES - 1] != 'a') abort();
    char byte;
    if (pread(fd, &byte, 1, 8 * PAGE) != 1 || byte != 'c') abort();
    bytes[PAGE] = 's';
    if (pread(fd, bytes + 2 * PAGE, 1, PAGE) != 1 || pwrite(fd, "w", 1, 3 * PAGE) != 1) abort();
    if (madvise(bytes + 4 * PAGE, PAGE, MADV_REMOVE) || ftruncate(fd, BYTES / 2) || ftruncate(fd, BYTES)) abort();
    if (msync(bytes, BYTES, MS_SYNC)) abort();
    bytes[PAGE] = bytes[6 * PAGE] = 'u';
    pause();
}"#;

fn build() -> Lab {
    let lab = Lab::new("");
    compile(&lab, "cc -o app app.c", PROGRAM);
    lab.describe(
        "[[process]]\nname = 'app'\nready = 'up'\ncommand = '{here}/app'\n\
         [[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true'\n",
    );
    lab
}

#[test]
fn a_power_cut_may_lose_only_the_stores_that_were_not_synced() {
    let lab = build();
    for (lost, found) in [("100%", "assw0aaa"), ("0%", "ausw0aua")] {
        let scenario = format!(
            "schema = 'squall-scenario/1'\nname = 'cut'\n[time]\nchaos = '6s'\n[disk]\nlost = '{lost}'\ntorn = '0%'\n\
             [[fault]]\nkind = 'crash'\nat = '3s'\ntarget = 'n0'\nfor = '1s'\n"
        );
        lab.write("cut.toml", &scenario);
        let called = lab.call_printing("run cut.toml --seed 0 --system system.toml");
        called.assert_ends(0, &[&format!("later start finds {found}")]);
    }
}

#[test]
fn no_store_of_one_run_reaches_the_next_from_the_same_snapshot() {
    let swept = build().squall_unsaved("sweep calm --seeds 8..14 --jobs 1");
    // The test never connects to the server, so the sweep is no pass.
    swept.assert_ends(98, &["6 runs, none failed"]);
    // A failure in a snapshot is repeated without one, and would show only as a warning.
    let printed = swept.out + &swept.err;
    assert!(!printed.contains("warning"), "{printed}");
}
