# Handwritten code in which a careless breakpoint would do harm. The bytes 0x89, 0x07 are `mov %eax, (%rdi)`.

.macro begin name
    .globl \name
    .type \name, @function
\name:
.endm

.macro end name
    .size \name, . - \name
.endm

.text

begin main
    ret
end main

# The table decodes cleanly, up to the function's end.
begin reads_its_table
    call main
    lea 1f(%rip), %rax
    ret
1:  .byte 0x89, 0x07, 0xc3
end reads_its_table

begin has_zeros
    call main
    ret
    .byte 0, 0, 0xc3
end has_zeros

begin skips_data
    jmp 1f
    .byte 0x89, 0x07
1:  mov %eax, (%rdi)
    ret
end skips_data

# With the data, a sweep sees `mov $0x789, %ax`, and then a store within the constant of the next instruction.
begin misleads_a_sweep
    call main
    jmp 1f
    .byte 0x66, 0xb8
1:  mov $0x90078900, %eax
    mov %eax, (%rdi)
    ret
end misleads_a_sweep

begin skips_lock
    je 1f
    lock
1:  cmpxchg %esi, (%rdi)
    ret
end skips_lock

begin overlaps
    je 1f + 1
1:  mov $0x90900789, %eax
    ret
end overlaps

begin has_no_place
    nop
    syscall
    rep movsb
    lea 8(%rdi), %rax
    nopl 8(%rdi)
    int3
end has_no_place

begin starts_with_syscall
    syscall
    ret
end starts_with_syscall

begin starts_with_int3
    int3
    ret
end starts_with_int3

# The entry for unwinding claims a table that a symbol declares as data.
.type table, @object
table:
    .cfi_startproc
    .byte 0x89, 0x07, 0xc3
    .cfi_endproc
end table

# As in glibc, the entry for unwinding begins one byte before the code, within the padding.
    .byte 0x0f, 0x1f, 0x40
    .cfi_startproc
    .cfi_signal_frame
    .byte 0x08
begin returns_from_signal
    mov $15, %eax
    syscall
    .cfi_endproc
end returns_from_signal

.section .note.GNU-stack, "", @progbits
