//! The names, locks and standard libraries of Rust, C++ and Go.

use crate::lab::Program;
use squall_places::PlaceKind::{Access, Atomic};

#[test]
fn rust_has_its_names_in_both_manglings() {
    // Servers that an earlier Rust has built have the legacy mangling, which is now an unstable option.
    for options in ["-O -Z unstable-options -C symbol-mangling-version=legacy", ""] {
        let program = Program::build(&format!(
            "RUSTC_BOOTSTRAP=1 rustc -g {options} -o program \"$SOURCES/store.rs\""
        ));
        for name in ["put", "Store::put", "store::Store::put"] {
            assert_eq!(program.file.find_entries(name).len(), 2, "{name} with {options}");
        }
        assert_eq!(
            program.list_meant("Store::save"),
            ["<store::Store<u8> as store::Save>::save"]
        );
        assert_eq!(
            program.file.list_near_names("Store::pt")[0],
            (1, "store::Store::put".to_owned())
        );
        assert!(!program.function("Store::save").is_runtime);
        assert!(program.function("std::rt::lang_start_internal").is_runtime);
        // Optimised, the place is an instruction that was inlined from `core`. Otherwise it is a call.
        let atomics = program.describe("Store::save", Atomic);
        assert_eq!(atomics.len(), 1, "{options}");
        assert!(atomics[0].ends_with(" (store.rs:26)"), "{atomics:?}");
        let put = program.file.find_function(program.file.find_entries("put")[0]).unwrap();
        let atomics = program
            .file
            .list_places(put)
            .iter()
            .filter(|place| place.kind == Atomic);
        assert!(
            atomics.count() >= 2,
            "the lock and the drop of its guard, with {options}"
        );
    }
}

#[test]
#[ignore = "needs a C++ compiler"]
fn cpp_has_its_overloads_templates_and_locks() {
    let program = Program::build("c++ -pthread -o program \"$SOURCES/store.cc\"");
    let of_int = "kv::Store<int>::put";
    let of_long = "kv::Store<long>::put";
    assert_eq!(program.list_meant("Store::put"), [of_int, of_int, of_long, of_long]);
    assert_eq!(program.list_meant(of_long), [of_long, of_long]);
    assert_eq!(program.list_meant("Store::operator<").len(), 2);
    assert!(program.function("std::mutex::lock").is_runtime);
    let put = program.file.find_function(program.file.find_entries("put")[0]).unwrap();
    assert!(!program.file.functions()[put].is_runtime);
    let kinds: Vec<_> = program.file.list_places(put).iter().map(|place| place.kind).collect();
    assert_eq!(kinds, [Atomic, Access, Atomic]);
}

#[test]
#[ignore = "needs golang-go"]
fn slowly_stripped_go_has_its_names_and_lines_however_it_is_linked() {
    for options in [
        "-ldflags=-s",
        "-buildmode=pie -trimpath",
        "-ldflags='-s -linkmode=external'",
        "-buildmode=pie -ldflags='-s -linkmode=external'",
    ] {
        let program = Program::build(&format!(
            "CC=cc CGO_ENABLED=1 go build {options} -o program \"$SOURCES/store.go\""
        ));
        for name in ["Put", "Store.Put", "(*Store).Put", "main.(*Store).Put"] {
            assert_eq!(program.list_meant(name), ["main.(*Store).Put"], "{options}");
        }
        assert_eq!(program.list_meant("main.Assign"), ["main.Assign"; 2], "{options}");
        assert!(!program.function("Put").is_runtime, "{options}");
        assert!(program.function("runtime.mallocgc").is_runtime, "{options}");
        // Assembly calls this function through a wrapper of the same name.
        assert!(program.function("runtime.schedinit").is_runtime, "{options}");

        let mut atomics = program.describe("Put", Atomic);
        atomics.dedup();
        assert_eq!(
            atomics,
            ["main.(*Store).enter (store.go:11)", "main.(*Store).Put (store.go:17)"],
            "{options}"
        );
        // The checks of the stack and of the write barrier are no places, and nor is the call that grows the stack.
        for place in program.places("Put") {
            assert!(!program.file.describe(place.offset).ends_with(":14)"), "{options}");
            assert!(
                !program.file.code_at(place.offset).starts_with(&[0x83, 0x3d]),
                "{options}"
            );
        }
        assert!(
            program
                .describe("Put", Access)
                .contains(&"main.(*Store).Put (store.go:16)".to_owned())
        );
    }
}

#[test]
#[ignore = "needs golang-go"]
fn slowly_a_go_module_with_a_short_name_is_not_taken_for_the_standard_library() {
    for (module, options) in [("kv", "-trimpath"), ("index/kv", "")] {
        let program = Program::build(&format!(
            "mkdir lib && sed 's/^package main/package lib/; s/^func main/func Run/' \"$SOURCES/store.go\" > lib/lib.go
            printf 'module {module}\\ngo 1.18\\n' > go.mod
            echo 'package main; import \"{module}/lib\"; func main() {{ lib.Run() }}' > main.go
            go build -buildvcs=false {options} -o program"
        ));
        assert!(!program.function(&format!("{module}/lib.Store.Put")).is_runtime);
        assert!(program.function("runtime.main").is_runtime);
    }
}
