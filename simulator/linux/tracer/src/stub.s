// The stub of a fast path. `fast_path.rs` fills in the numbers, and copies it into traced processes.
//
// Like a `syscall`, it changes only rax, rcx and r11. It uses no stack, since that of a goroutine may have no room.

.pushsection .rodata.squall_fast_path, "a"
.globl squall_fast_path, squall_fast_path_copy, squall_fast_path_after_copy
.hidden squall_fast_path, squall_fast_path_copy, squall_fast_path_after_copy
.globl squall_fast_path_seconds, squall_fast_path_nanoseconds, squall_fast_path_unanswered
.hidden squall_fast_path_seconds, squall_fast_path_nanoseconds, squall_fast_path_unanswered
.globl squall_fast_path_word, squall_fast_path_buffer, squall_fast_path_without_operands
.hidden squall_fast_path_word, squall_fast_path_buffer, squall_fast_path_without_operands
.globl squall_fast_path_output, squall_fast_path_after_output
.hidden squall_fast_path_output, squall_fast_path_after_output
squall_fast_path:
    movabs rcx, {page}
    // A compiler may rely on the flags after the call.
    mov r11, rax
    lahf
    seto al
    mov [rcx + {flags}], rax
    mov rax, r11
    cmp rax, {getpid}
    je 6f
    cmp rax, {futex}
    je 7f
    cmp rax, {nanosleep}
    je 30f
    // The page has a descriptor plus one, so that 0 names none.
    mov r11d, edi
    inc r11
    cmp rax, {read}
    je 3f
    cmp rax, {epoll_wait}
    je 2f
    cmp rax, {epoll_pwait}
    jne 5f
    // A mask could let a pending signal through.
    test r8, r8
    jnz 5f
2:
    // The timeout must be 0, and the buffer must have room.
    test r10d, r10d
    jnz 5f
    test edx, edx
    jle 5f
    cmp r11, [rcx + {epoll}]
    jne 5f
    cmp qword ptr [rcx + {ready_stream}], 0
    jne 5f
    cmp qword ptr [rcx + {polls}], 0
    je 5f
    dec qword ptr [rcx + {polls}]
    xor eax, eax
    jmp 4f
3:
    // A read of no bytes returns 0.
    test rdx, rdx
    jle 5f
    cmp r11, [rcx + {ready_stream}]
    je 22f
    cmp r11, [rcx + {empty_stream}]
    jne 5f
    mov qword ptr [rcx + {empty_stream}], 0
    mov rax, {again}
    jmp 4f
22:
    cmp rdx, [rcx + {input_bytes}]
    jb 5f
    mov r11, rcx
    mov [r11 + {flags} + 8], rsi
    mov [r11 + {flags} + 16], rdi
    mov rdi, rsi
    lea rsi, [r11 + {input}]
    mov rcx, [r11 + {input_bytes}]
squall_fast_path_copy:
    rep movsb
    mov qword ptr [r11 + {ready_stream}], 0
    mov rax, [r11 + {input_bytes}]
squall_fast_path_after_copy:
    // After a copy that has faulted, rax still has the number of `read`, which is 0.
    mov rcx, r11
    mov rsi, [rcx + {flags} + 8]
    mov rdi, [rcx + {flags} + 16]
    test rax, rax
    jz 5f
    jmp 4f
6:
    mov r11, [rcx + {process_id}]
    test r11, r11
    jz 5f
    mov qword ptr [rcx + {process_id}], 0
    mov rax, r11
    jmp 4f
30:
    cmp qword ptr [rcx + {sleeps}], 0
    je 5f
squall_fast_path_seconds:
    cmp qword ptr [rdi], 0
    jne 5f
squall_fast_path_nanoseconds:
    mov r11, [rdi + 8]
    // A sleep of zero yields, and a negative one is an error. Both are now too large.
    dec r11
    cmp r11, [rcx + {sleep_nanoseconds}]
    jae 5f
    dec qword ptr [rcx + {sleeps}]
    mov r11, [rcx + {sleep_nanoseconds}]
    add [rcx + {monotonic_nanoseconds}], r11
    add [rcx + {wall_nanoseconds}], r11
    xor eax, eax
    jmp 4f
7:
    cmp esi, {wake}
    jne 5f
    cmp edx, 1
    jne 5f
    cmp qword ptr [rcx + {wakes}], 0
    je 5f
    // Such an address is an error, and must not be taken for that of a woken waiter.
    test dil, {mark}
    jnz 5f
    lea r11, [rcx + {futexes} - 8]
8:
    add r11, 8
    cmp qword ptr [r11], 0
    je 5f
    cmp [r11], rdi
    jne 8b
    mov rax, [rcx + {wakes}]
    or [r11], rax
    dec qword ptr [rcx + {wakes}]
    mov eax, 1
4:
    // The call is answered.
    mov r11, [rcx + {renewed_readings}]
    cmp r11, [rcx + {readings}]
    cmovl r11, [rcx + {readings}]
    mov [rcx + {readings}], r11
    lea r11, [rip + 20f]
    jmp 9f
5:
squall_fast_path_unanswered:
    // It is not. One that may not stop the thread is left to the program's own `syscall`.
    cmp rax, [rcx + {relayable_end}]
    jae 29f
    bt [rcx + {relayable}], rax
    jnc 29f
    mov r11, rcx
    mov [r11 + {call}], rax
    mov [r11 + {call} + 8], rdi
    mov [r11 + {call} + 16], rsi
    mov [r11 + {call} + 24], rdx
    mov [r11 + {call} + 32], r10
    mov [r11 + {call} + 40], r8
    mov [r11 + {call} + 48], r9
    mov [r11 + {call} + 56], rsp
    // The buffer that the call reads is to have its address in rsi, and its length in rcx.
    xor ecx, ecx
    mov [r11 + {word} - 8], rcx
    cmp rax, {write}
    je 26f
    cmp rax, {pwrite}
    je 26f
    cmp rax, {sendto}
    je 26f
    cmp rax, {connect}
    je 26f
    cmp rax, {epoll_ctl}
    je 33f
    cmp rax, {setsockopt}
    je 33f
    cmp rax, {poll}
    je 34f
    cmp rax, {openat}
    je 32f
    cmp rax, {newfstatat}
    je 32f
    cmp rax, {nanosleep}
    je 25f
    cmp rax, {futex}
    jne 27f
    and esi, {futex_command}
    cmp esi, {wait}
    je 24f
    cmp esi, {wait_bitset}
    jne 27f
24:
squall_fast_path_word:
    mov esi, [rdi]
    mov [r11 + {word} - 16], rdi
    mov qword ptr [r11 + {word} - 8], 4
    mov [r11 + {word}], rsi
33:
    // An event, the value of an option and a short list for `poll` are no longer than a timeout.
    mov rdi, r10
34:
    test rdi, rdi
    jz 27f
25:
    mov rsi, rdi
    mov ecx, {timespec_bytes}
    jmp 27f
32:
    // The length of a path is not known, and the next page may not exist.
    mov ecx, esi
    or ecx, -{page_bytes}
    neg ecx
    cmp ecx, {path_bytes}
    jbe 27f
    mov ecx, {path_bytes}
    jmp 27f
26:
    cmp rdx, {buffer_bytes_max}
    cmovbe rcx, rdx
27:
    mov [r11 + {buffer} - 16], rsi
    mov [r11 + {buffer} - 8], rcx
    lea rdi, [r11 + {buffer}]
squall_fast_path_buffer:
    rep movsb
    jmp 28f
squall_fast_path_without_operands:
    mov qword ptr [r11 + {buffer} - 8], 0
28:
    mov rdi, [r11 + {call} + 8]
    mov rsi, [r11 + {call} + 16]
    mov rax, [rip + 23f]
    mov [r11 + {next}], rax
    // Adding 127 overflows exactly if the flag for that was set.
    mov rax, [r11 + {flags}]
    add al, 127
    sahf
    mov eax, {harmless_call}
    syscall
    // No instruction from here on changes the flags.
    movabs rax, {page}
    mov rcx, [rax + {buffer} - 8]
    jrcxz 31f
    mov [rax + {flags} + 8], rsi
    mov [rax + {flags} + 16], rdi
    lea rsi, [rax + {buffer}]
    mov rdi, [rax + {buffer} - 16]
squall_fast_path_output:
    rep movsb
squall_fast_path_after_output:
    mov rsi, [rax + {flags} + 8]
    mov rdi, [rax + {flags} + 16]
31:
    mov rax, [rax + {result}]
    mov rcx, [rip + 23f]
    jmp 20f
29:
    lea r11, [rip + 21f]
9:
    mov rcx, [rcx + {flags}]
    xchg rax, rcx
    add al, 127
    sahf
    mov rax, rcx
    jmp r11
.org squall_fast_path + {bytes}
20:
.org squall_fast_path + {bytes} + {jump_bytes}
21:
.org squall_fast_path + {bytes} + 2 * {jump_bytes}
23:
.popsection
