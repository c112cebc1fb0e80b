// Usage: profile REFUSED COMMAND...
//
// Runs a command without capabilities, under a seccomp filter that answers as Docker's default profile does. REFUSED
// is the number of one more call to refuse, or -1.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

// The ranges of calls that get `EPERM`, by their first and last numbers on x86-64.
static const unsigned refused[][2] = {
    {SYS_syslog, SYS_syslog},
    {SYS_uselib, SYS_uselib},
    {SYS_ustat, SYS_ustat},
    {SYS_sysfs, SYS_sysfs},
    {SYS_vhangup, SYS_vhangup},
    {SYS_pivot_root, SYS__sysctl},
    {SYS_chroot, SYS_chroot},
    {SYS_acct, SYS_security},
    {SYS_lookup_dcookie, SYS_lookup_dcookie},
    {SYS_clock_settime, SYS_clock_settime},
    {SYS_vserver, SYS_get_mempolicy},
    {SYS_kexec_load, SYS_kexec_load},
    {SYS_add_key, SYS_keyctl},
    {SYS_migrate_pages, SYS_migrate_pages},
    {SYS_unshare, SYS_unshare},
    {SYS_move_pages, SYS_move_pages},
    {SYS_perf_event_open, SYS_perf_event_open},
    {SYS_fanotify_init, SYS_fanotify_init},
    {SYS_open_by_handle_at, SYS_open_by_handle_at},
    {SYS_setns, SYS_setns},
    {SYS_kcmp, SYS_finit_module},
    {SYS_kexec_file_load, SYS_bpf},
    {SYS_userfaultfd, SYS_userfaultfd},
    {336, 423}, // unused
    {425, 433}, // io_uring, and the new calls for mounts
    {438, 438}, // pidfd_getfd
    {440, 440}, // process_madvise
    {442, 443}, // mount_setattr, quotactl_fd
    {450, 450}, // set_mempolicy_home_node
};
enum { CLONE3 = 435, LAST_KNOWN = 466, AF_OF_CRYPTOGRAPHY = 38, AF_OF_VIRTUAL_MACHINES = 40 };
static const unsigned namespaces = CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER |
                                   CLONE_NEWPID | CLONE_NEWNET;

static struct sock_filter steps[256];
static unsigned short count;

static void add(unsigned short code, unsigned value, unsigned char if_true, unsigned char if_false) {
    steps[count++] = (struct sock_filter){code, if_true, if_false, value};
}

static void load(unsigned offset) { add(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0); }

static void refuse_range(unsigned first, unsigned last, int error) {
    load(offsetof(struct seccomp_data, nr));
    add(BPF_JMP | BPF_JGE, first, 0, 2);
    add(BPF_JMP | BPF_JGT, last, 1, 0);
    add(BPF_RET, SECCOMP_RET_ERRNO | error, 0, 0);
}

// Refuses a call if its first argument passes the test.
static void refuse_if(unsigned number, unsigned short test, unsigned value) {
    load(offsetof(struct seccomp_data, nr));
    add(BPF_JMP | BPF_JEQ, number, 0, 3);
    load(offsetof(struct seccomp_data, args));
    add(BPF_JMP | test, value, 0, 1);
    add(BPF_RET, SECCOMP_RET_ERRNO | EPERM, 0, 0);
}

int main(int argc, char **argv) {
    if (argc < 3) return 2;
    if (atoi(argv[1]) >= 0) refuse_range(atoi(argv[1]), atoi(argv[1]), EPERM);
    for (size_t at = 0; at < sizeof refused / sizeof *refused; at++) {
        refuse_range(refused[at][0], refused[at][1], EPERM);
    }
    refuse_range(CLONE3, CLONE3, ENOSYS);
    // runc adds this rule for the calls that are newer than the profile.
    refuse_range(LAST_KNOWN + 1, ~0u, ENOSYS);
    refuse_if(SYS_clone, BPF_JSET, namespaces);
    refuse_if(SYS_socket, BPF_JEQ, AF_OF_CRYPTOGRAPHY);
    refuse_if(SYS_socket, BPF_JEQ, AF_OF_VIRTUAL_MACHINES);
    // Of `personality`, the query is allowed, and two flags that do not concern addresses.
    load(offsetof(struct seccomp_data, nr));
    add(BPF_JMP | BPF_JEQ, SYS_personality, 0, 4);
    load(offsetof(struct seccomp_data, args));
    add(BPF_JMP | BPF_JEQ, ~0u, 2, 0);
    add(BPF_JMP | BPF_JSET, ~0x20008u, 0, 1);
    add(BPF_RET, SECCOMP_RET_ERRNO | EPERM, 0, 0);
    add(BPF_RET, SECCOMP_RET_ALLOW, 0, 0);

    // With `PR_SET_NO_NEW_PRIVS`, not even root gets its capabilities back at `execve`.
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct none[2] = {{0}};
    struct sock_fprog program = {count, steps};
    if (syscall(SYS_capset, &header, none) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program)) {
        perror("profile");
        return 2;
    }
    execv(argv[2], argv + 2);
    perror(argv[2]);
    return 2;
}
