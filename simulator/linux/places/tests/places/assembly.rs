//! No breakpoint may fall into data or into an instruction.

use crate::lab::Program;
use squall_places::{Flow, decode_step};

fn build() -> Program {
    Program::build("cc -o program \"$SOURCES/traps.s\"")
}

/// Returns how far each place of a function is from its entry.
fn list_distances(program: &Program, name: &str) -> Vec<u64> {
    let entry = program.function(name).offset;
    program.places(name).iter().map(|place| place.offset - entry).collect()
}

#[test]
fn data_within_a_function_has_no_place() {
    let program = build();
    assert_eq!(list_distances(&program, "reads_its_table"), [0]);
    assert_eq!(list_distances(&program, "has_zeros"), [0]);
    assert_eq!(list_distances(&program, "skips_data"), [4]);
    assert_eq!(list_distances(&program, "misleads_a_sweep"), [0, 14]);
}

#[test]
fn no_place_is_within_another_instruction() {
    let program = build();
    assert_eq!(list_distances(&program, "skips_lock"), [2]);
    assert_eq!(program.places("overlaps"), []);
}

#[test]
fn system_calls_traps_and_repeated_instructions_are_no_places() {
    assert_eq!(build().places("has_no_place"), []);
}

#[test]
fn no_function_begins_where_a_breakpoint_would_do_harm() {
    let program = build();
    let before = program.function("has_no_place");
    let after = program.function("returns_from_signal");
    for offset in before.offset + before.len..after.offset {
        assert_eq!(
            program.file.find_function(offset),
            None,
            "{}",
            program.file.describe(offset)
        );
    }
}

#[test]
fn a_step_has_its_flow_and_tells_whether_it_reads_memory() {
    let cases: [(&str, &[u8], Flow, bool); 13] = [
        ("mov eax, [rsp]", &[0x8b, 0x04, 0x24], Flow::Next, true),
        ("mov [rdi], eax", &[0x89, 0x07], Flow::Next, false),
        ("xchg [rdi], eax", &[0x87, 0x07], Flow::Next, true),
        ("lea eax, [rdi]", &[0x8d, 0x07], Flow::Next, false),
        ("nop [rax]", &[0x0f, 0x1f, 0x00], Flow::Next, false),
        ("pop rax", &[0x58], Flow::Next, false),
        ("syscall", &[0x0f, 0x05], Flow::Next, false),
        ("jmp to itself", &[0xeb, 0xfe], Flow::Jump(0x1000), false),
        ("jne", &[0x75, 0x10], Flow::Branch(0x1012), false),
        ("call", &[0xe8, 0, 0, 0, 0], Flow::Call, false),
        ("call [rax]", &[0xff, 0x10], Flow::Call, true),
        ("jmp rax", &[0xff, 0xe0], Flow::IndirectJump, false),
        ("ret", &[0xc3], Flow::Return, false),
    ];
    for (name, code, flow, reads_memory) in cases {
        let step = decode_step(code, 0x1000).unwrap();
        assert_eq!(step.next, 0x1000 + code.len() as u64, "{name}");
        assert_eq!(step.flow, flow, "{name}");
        assert_eq!(step.reads_memory, reads_memory, "{name}");
    }
    for invalid in [&[][..], &[0x06], &[0xe8, 0]] {
        assert_eq!(decode_step(invalid, 0x1000), None);
    }
}
