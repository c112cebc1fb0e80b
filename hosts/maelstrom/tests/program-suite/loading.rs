//! A program that cannot run is refused before any run, with what is wrong and what to do.

use crate::guest::Guest;
use crate::lab::{Lab, exit};

const BUILD: &str = "GOOS=wasip1 GOARCH=wasm go build";
const MEMORY: &str = r#"(memory (export "memory") 1)"#;
const START: &str = r#"(func (export "_start"))"#;

#[track_caller]
fn assert_refused(bytes: impl AsRef<[u8]>, why: &str) {
    let lab = Lab::new();
    lab.write("node.wasm", bytes);
    lab.run("")
        .exits(exit::BAD_FILE)
        .says("node.wasm")
        .says(why)
        .says(BUILD);
}

fn assemble(fields: &[&str]) -> Vec<u8> {
    wat::parse_str(format!("(module {})", fields.concat())).unwrap()
}

#[test]
fn a_missing_file_is_refused() {
    Lab::new()
        .run("")
        .exits(exit::BAD_FILE)
        .says("node.wasm: cannot be read")
        .says(BUILD);
}

#[test]
fn a_folder_is_refused() {
    let lab = Lab::new();
    std::fs::create_dir(lab.path("node.wasm")).unwrap();
    lab.run("").exits(exit::BAD_FILE).says("a regular file").says(BUILD);
}

#[test]
fn a_file_that_is_no_module_is_refused() {
    assert_refused("package main\n", "not a WebAssembly module");
    assert_refused("", "not a WebAssembly module");
}

#[test]
fn a_native_executable_with_the_name_of_a_module_is_refused() {
    assert_refused(b"\x7fELF\x02\x01\x01\0", "a native executable");
}

#[test]
fn an_archive_of_go_is_refused() {
    assert_refused("!<arch>\n", "a package other than `main`");
}

#[test]
fn a_component_is_refused() {
    assert_refused(b"\0asm\x0d\0\x01\0", "a component");
}

#[test]
fn a_truncated_module_is_refused() {
    let module = Guest::new().echo().build();
    assert_refused(&module[..module.len() / 2], "cannot be compiled");
}

#[test]
fn a_module_for_a_browser_is_refused() {
    let import = r#"(import "gojs" "runtime.wasmExit" (func (param i32)))"#;
    assert_refused(assemble(&[import, MEMORY]), "GOOS=js");
}

#[test]
fn an_unknown_import_is_named() {
    let import = r#"(import "wasi" "thread-spawn" (func (param i32) (result i32)))"#;
    assert_refused(assemble(&[import, MEMORY, START]), "imports `wasi.thread-spawn`");
}

#[test]
fn an_import_with_another_signature_is_named() {
    let import = r#"(import "wasi_snapshot_preview1" "fd_write" (func (param i64)))"#;
    assert_refused(assemble(&[import, MEMORY, START]), "fd_write");
}

#[test]
fn a_module_without_a_start_or_a_memory_is_refused() {
    assert_refused(assemble(&[MEMORY]), "`_start`");
    assert_refused(assemble(&[START]), "`memory`");
}

#[test]
fn a_start_with_parameters_is_refused() {
    assert_refused(
        assemble(&[MEMORY, r#"(func (export "_start") (param i32))"#]),
        "`_start`",
    );
}

#[test]
fn a_module_is_known_by_its_content_whatever_its_name() {
    let lab = Lab::new();
    lab.write("my node", Guest::new().echo().build());
    lab.run_program("--program 'my node' --workload echo").passes();
}

#[test]
fn an_unknown_workload_gets_a_suggestion() {
    let ran = Lab::with_guest(&Guest::new().echo()).run_program("--program node.wasm --workload lin-vk");
    ran.exits(exit::BAD_FILE).says("did you mean lin-kv?");
}

#[test]
fn a_missing_workload_or_program_names_its_option() {
    let lab = Lab::with_guest(&Guest::new().echo());
    lab.run_program("--program node.wasm")
        .exits(exit::BAD_FILE)
        .says("add --workload with one of echo,");
    lab.run_program("--workload echo")
        .exits(exit::BAD_FILE)
        .says("add --program");
}
