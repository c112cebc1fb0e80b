//! The places and names of a C program.

use crate::lab::Program;
use squall_places::PlaceKind::{Access, Atomic, Update};

#[test]
fn each_kind_of_access_is_told_apart_however_the_program_is_linked() {
    for options in [
        "-fpie -pie",
        "-fno-pie -no-pie",
        "-fpic -shared",
        "-fno-plt",
        "-fcf-protection -Wl,-z,ibtplt",
        "-fno-omit-frame-pointer",
        "-fno-asynchronous-unwind-tables",
        "-static",
    ] {
        let program = Program::of_c(&format!("-fno-stack-protector {options}"));
        assert_eq!(program.kinds("store_global"), [Update], "{options}");
        assert_eq!(program.kinds("store_shared"), [Access], "{options}");
        assert_eq!(program.kinds("update_shared"), [Access, Update], "{options}");
        assert_eq!(program.kinds("add_atomically"), [Atomic], "{options}");
        assert_eq!(program.kinds("exchange"), [Atomic], "{options}");
        assert_eq!(program.kinds("lock_and_unlock"), [Atomic, Atomic], "{options}");
        assert_eq!(program.kinds("choose"), [Access; 6], "{options}");
        // A library gets the address of a thread's variable from a call, and nothing follows that pointer.
        if !options.contains("-shared") {
            assert_eq!(program.kinds("use_private"), [], "{options}");
        }
    }
}

#[test]
fn unoptimised_code_has_the_same_places() {
    let program = Program::of_c("-O0 -fno-stack-protector");
    assert_eq!(program.kinds("update_shared"), [Access, Update]);
    assert_eq!(program.kinds("lock_and_unlock"), [Atomic, Atomic]);
}

#[test]
fn a_stripped_program_has_the_same_functions_and_places_without_names() {
    let named = Program::of_c("-fno-pie -no-pie");
    let stripped = Program::build(&format!("strip -o program {}", named.path));
    assert!(named.file.has_names());
    assert!(!stripped.file.has_names());
    assert_eq!(stripped.file.identity(), named.file.identity());
    for name in ["update_shared", "lock_and_unlock", "choose"] {
        let function = named.function(name);
        let index = stripped.file.find_function(function.offset + function.len - 1).unwrap();
        assert_eq!(stripped.file.functions()[index], function);
        assert_eq!(stripped.file.list_places(index), named.places(name));
    }
    let entry = named.function("choose").offset;
    // The linker loads a program with fixed addresses at 4 MiB.
    let address = entry + 0x40_0000;
    assert_eq!(stripped.file.describe(entry + 2), format!("program+{:#x}", address + 2));
    assert_eq!(stripped.file.name_function(entry + 2), format!("program+{address:#x}"));
    assert_eq!(named.file.find_symbol(entry + 2).unwrap(), "choose");
    assert_eq!(stripped.file.find_symbol(entry + 2), None);
}

#[test]
fn every_function_has_a_symbol_so_none_is_a_stub_of_the_plt() {
    let program = Program::of_c("");
    for function in program.file.functions() {
        let name = program.file.name_function(function.offset);
        assert!(!name.starts_with("program+"), "{name}");
    }
    assert!(program.function("_start").is_runtime);
    assert!(!program.function("main").is_runtime);
}

#[test]
fn a_description_has_the_line_where_there_is_dwarf() {
    for options in ["-g", "-gdwarf-4", "-g -gz", ""] {
        let program = Program::of_c(options);
        let distance = program.places("update_shared")[1].offset - program.function("update_shared").offset;
        let line = if options.is_empty() { "" } else { " (counter.c:14)" };
        assert_eq!(
            program.describe("update_shared", Update),
            [format!("update_shared+{distance:#x}{line}")]
        );
        if !options.is_empty() {
            assert_eq!(program.describe("store_inlined", Update), ["reset (counter.c:9)"]);
        }
    }
}

#[test]
fn a_name_means_the_clones_of_a_function_but_not_its_fragments() {
    let program = Program::of_c("");
    assert_eq!(program.list_meant("save"), ["save", "save.constprop.0"]);
    for wrong in ["", "ave", "cold", "0", "<", "é::"] {
        assert_eq!(program.list_meant(wrong), [""; 0], "{wrong}");
    }
}

#[test]
fn a_wrong_name_gets_near_ones() {
    let file = Program::of_c("").file;
    assert_eq!(file.list_near_names("Store_Golbal")[0], (1, "store_global".to_owned()));
    assert_eq!(file.list_near_names("atomically"), [(3, "add_atomically".to_owned())]);
    assert_eq!(file.list_near_names("zzz"), []);
    assert_eq!(file.list_near_names(""), []);
}
