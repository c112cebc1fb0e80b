//! Files as a whole: their identity, the cache, and damage.

use crate::lab::{Program, run};
use squall_places::{Executable, is_runtime_library};
use std::fs;
use std::sync::Arc;

#[test]
fn a_copy_has_the_same_identity_and_a_rebuild_has_another() {
    for options in ["-Wl,--build-id=sha1", "-Wl,--build-id=none", "-Wl,--build-id=0x1234"] {
        let program = Program::of_c(options);
        let copy = Program::build(&format!("cp {} program", program.path));
        assert_eq!(copy.file.identity(), program.file.identity(), "{options}");
        let rebuilt = Program::build(&format!(
            "sed 's/total = 5/total = 6/' \"$SOURCES/counter.c\" > counter.c
            cc -O2 -pthread {options} -o program counter.c"
        ));
        assert_ne!(rebuilt.file.identity(), program.file.identity(), "{options}");
    }
}

#[test]
fn a_file_is_read_once_until_it_is_replaced() {
    let program = Program::of_c("");
    assert!(Arc::ptr_eq(&program.file, &Executable::open(&program.path).unwrap()));
    run(
        program.folder.path(),
        "rm program && cc -o program \"$SOURCES/traps.s\"",
    );
    assert_eq!(
        Executable::open(&program.path)
            .unwrap()
            .find_entries("skips_lock")
            .len(),
        1
    );
    // A process may still run the old file, of which no table has been read yet.
    assert_eq!(program.list_meant("choose"), ["choose"]);
}

#[test]
fn only_executable_segments_have_code() {
    let program = Program::of_c("");
    let bytes = fs::read(&program.path).unwrap();
    let function = program.function("choose");
    let code = program.file.code_at(function.offset);
    assert!(code.len() as u64 >= function.len);
    assert!(bytes[function.offset as usize..].starts_with(code));
    for outside in [function.offset + code.len() as u64, bytes.len() as u64, u64::MAX] {
        assert_eq!(program.file.code_at(outside), [0; 0]);
        assert_eq!(program.file.find_function(outside), None);
    }
    assert_eq!(program.file.list_places(usize::MAX), []);
}

#[test]
fn other_files_are_not_opened() {
    let folder = tempfile::tempdir().unwrap();
    let command = "echo text > text && : > empty && mkfifo pipe && cc -c -o object \"$SOURCES/traps.s\"";
    run(folder.path(), command);
    for name in ["text", "empty", "pipe", "object", "missing", "."] {
        assert!(
            Executable::open(&format!("{}/{name}", folder.path().display())).is_none(),
            "{name}"
        );
    }
}

#[test]
fn the_runtime_is_known_by_its_files() {
    let runtime = "libc.so.6 libc-2.31.so ld-linux-x86-64.so.2 ld-musl-x86_64.so.1 libm.so.6 libstdc++.so.6.0.30 \
        libgcc_s.so.1 libtsan.so.2 libclang_rt.asan-x86_64.so libstd-0a1b2c.so";
    for name in runtime.split(' ') {
        assert!(is_runtime_library(&format!("/lib/{name}")), "{name}");
    }
    for name in [
        "libcrypto.so.3",
        "libc-client.so.2007e",
        "libmongo.so",
        "libc.so.6/server",
        "ld",
    ] {
        assert!(!is_runtime_library(&format!("/lib/{name}")), "{name}");
    }
}

/// Damages a program at one position after another, and asks each copy for everything.
fn assert_survives_damage(program: &Program, positions: impl Iterator<Item = usize>) {
    let original = fs::read(&program.path).unwrap();
    let mut with_functions = 0;
    for (round, position) in positions.enumerate() {
        let mut bytes = original.clone();
        let fill = [0xff, 0x00, 0x7f][round % 3];
        bytes
            .iter_mut()
            .skip(position)
            .take([8, 1][round % 2])
            .for_each(|byte| *byte = fill);
        // A new path, since the time of change may be the same.
        let path = format!("{}-{round}", program.path);
        fs::write(&path, bytes).unwrap();
        if let Some(file) = Executable::open(&path) {
            ask_for_everything(&file);
            with_functions += usize::from(!file.functions().is_empty());
        }
        fs::remove_file(path).unwrap();
    }
    assert!(with_functions > 0);
}

fn ask_for_everything(file: &Executable) {
    file.identity();
    file.find_entries("save");
    let functions = file.functions();
    assert!(
        functions
            .windows(2)
            .all(|pair| pair[0].offset + pair[0].len <= pair[1].offset)
    );
    // The program's own functions come last.
    for (index, function) in functions.iter().enumerate().rev().take(20) {
        file.describe(function.offset);
        file.find_symbol(function.offset);
        for place in file.list_places(index) {
            assert_eq!(file.find_function(place.offset), Some(index));
            file.describe(place.offset);
        }
    }
}

#[test]
fn a_damaged_file_causes_no_panic() {
    let program = Program::of_c("-g");
    let bytes = fs::read(&program.path).unwrap();
    // Most of a small program is padding.
    let is_used = |position: &usize| bytes.iter().skip(*position).take(16).any(|&byte| byte != 0);
    assert_survives_damage(&program, (0..bytes.len()).step_by(4).filter(is_used));
}

#[test]
#[ignore = "needs golang-go"]
fn slowly_a_damaged_table_of_go_causes_no_panic() {
    let program = Program::build("go build -ldflags='-s -w' -o program \"$SOURCES/store.go\"");
    let bytes = fs::read(&program.path).unwrap();
    let is_header = |it: &[u8]| matches!(it, [0xf0 | 0xf1, 0xff, 0xff, 0xff, 0, 0, 1, 8]);
    let table = 8 * bytes.chunks(8).position(is_header).unwrap();
    assert_survives_damage(&program, (table..table + 72).chain((table..bytes.len()).step_by(1001)));
}
