/* What only a simulated machine can show. `kernel/machine.rs` judges each case, and none runs on the real kernel. */
#include "check.h"

#include <cpuid.h>
#include <dirent.h>
#include <linux/futex.h>
#include <sys/auxv.h>
#include <x86intrin.h>

/* The folder that the test has made. */
static const char *folder;

static void *print_owner(void *unused) {
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&lock);
    printf("owner %d\n", lock.__data.__owner);
    pthread_mutex_unlock(&lock);
    return unused;
}

/* All that could differ between two runs of a seed. */
static void curious(void) {
    unsigned a, b, c, d;
    __cpuid(1, a, b, c, d);
    printf("core %u, rdrand %u\n", b >> 24, c >> 30 & 1);
    __cpuid_count(7, 0, a, b, c, d);
    printf("rdseed %u\n", b >> 18 & 1);
    printf("stack %p, user %lu, counter %llu\n", (void *)&a, getauxval(AT_UID), __rdtsc());
    printf("random %lx\n", *(const unsigned long *)getauxval(AT_RANDOM));
    pthread_join(start_thread(print_owner, NULL), NULL);
    if (must_fork() == 0) {
        print_owner(NULL);
        _exit(0);
    }
    printf("child %d\n", wait(NULL));
}

static volatile long flag, rounds;

/* Neither a register nor a flag of the processor shows that this loop counts. It ends by itself. */
static void *count_in_memory(void *unused) {
    __asm__ volatile("1: addq $256, %0; cmpq $0, %1; jne 2f; testl $0x40000000, 1+%0; jz 1b; 2:"
                     : "+m"(rounds)
                     : "m"(flag));
    return unused;
}

static void counting(void) {
    rounds = (1L << 38) - (1L << 35);
    pthread_t thread = start_thread(count_in_memory, NULL);
    nap();
    flag = 1;
    pthread_join(thread, NULL);
    printf("finished: %d\n", rounds == 1L << 38);
}

/* It saves and restores its flags, as the JVM does, for long enough to be looked at. */
static void saving_flags(void) {
    long seen = 0;
    for (long round = 0; round < 3000000; round++) {
        long flags;
        __asm__ volatile("subq $128, %%rsp; pushfq; movq (%%rsp), %0; popfq; addq $128, %%rsp" : "=r"(flags));
        seen |= flags;
    }
    printf("trap flag: %ld\n", seen & 0x100);
}

static void show_lengths(const char *label, int64_t monotonic, int64_t wall) {
    printf("%s: %ld ms, wall %ld ms\n", label, (long)((nanoseconds(CLOCK_MONOTONIC) - monotonic) / MS),
           (long)((nanoseconds(CLOCK_REALTIME) - wall) / MS));
}

/* The clock is stepped at 1 s and at 3 s. */
static void steps(void) {
    int64_t monotonic = nanoseconds(CLOCK_MONOTONIC), wall = nanoseconds(CLOCK_REALTIME);
    sleep(2);
    show_lengths("for 2 s", monotonic, wall);
    monotonic = nanoseconds(CLOCK_MONOTONIC), wall = nanoseconds(CLOCK_REALTIME);
    struct timespec until = from_now(CLOCK_REALTIME, 10000);
    clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &until, NULL);
    show_lengths("until 10 s", monotonic, wall);
}

/* n1 has a silent connection to n0, and waits 20 s for news of it. */
static void keep_alive(void) {
    char name[8];
    MUST(gethostname(name, sizeof name));
    int fd = make_socket(AF_INET, SOCK_STREAM);
    if (strcmp(name, "n0") == 0) {
        MUST(bind_to(fd, address_of("0.0.0.0", htons(7000))));
        MUST(listen(fd, 1));
        for (;;) pause();
    }
    nap();
    MUST(set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1));
    MUST(set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, 2));
    MUST(set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, 1));
    MUST(set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, 3));
    MUST(connect_to(fd, address_of("198.18.0.1", htons(7000))));
    int64_t start = nanoseconds(CLOCK_MONOTONIC);
    set_timeout(fd, SO_RCVTIMEO, 20000);
    show_read("read", fd);
    printf("after %ld s\n", (long)((nanoseconds(CLOCK_MONOTONIC) - start) / (1000 * MS)));
}

/* Each of two processes takes 40 MiB. What is only reserved does not count. */
static void hungry(void) {
    MUST(mmap(NULL, 1L << 30, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0));
    pid_t child = must_fork();
    char *block = (char *)MUST(mmap(NULL, 40 << 20, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    memset(block, 1, 40 << 20);
    while (child == 0) pause();
    for (int i = 0; i < 5000; i++) sched_yield();
}

static void gives_up(void) { _exit(syscall(SYS_io_uring_setup, 1, NULL) == -1); }

static void manages_without(void) {
    syscall(SYS_io_uring_setup, 1, NULL);
    MUST(set_option(make_socket(AF_INET, SOCK_STREAM), SOL_SOCKET, SO_RCVLOWAT, 10));
    for (int i = 0; i < 100; i++) getppid();
    _exit(1);
}

static void refused(void) { SHOW(chroot(".")); }

static const char *path_of(const char *name) {
    static char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

static void reads(void) {
    show_read("file", open(path_of("inner/file"), O_RDONLY));
    DIR *listing = opendir(path_of("inner"));
    for (const struct dirent *entry; listing && (entry = readdir(listing));) puts(entry->d_name);
    if (listing) closedir(listing);
    SHOW(chdir(path_of("inner")));
    show_read("relative", open("file", O_RDONLY));
}

static void writes(void) {
    const char *path = path_of("inner/file");
    int fd = MUST(open(path, O_RDONLY));
    SHOW_OK(open(path, O_RDWR));
    SHOW(truncate(path, 0));
    SHOW(ftruncate(fd, 0));
    SHOW(unlink(path));
    SHOW(rename(path, "moved"));
    SHOW(chmod(path, 0));
    SHOW(mprotect((void *)MUST(mmap(NULL, PAGE, PROT_READ, MAP_SHARED, fd, 0)), PAGE, PROT_WRITE));
    SHOW_OK(open("/proc/self/fd/3", O_WRONLY));
    make_file(path, "own");
    show_read("replaced", open(path, O_RDONLY));
    SHOW(mkdir(path_of("new"), 0700));
}

/* Its first boot leaves a family behind, and its second ends. */
static void family(void) {
    if (access("booted", F_OK) == 0) return;
    MUST(fsync(make_file("booted", "yes")));
    MUST(fsync(open(".", O_RDONLY)));
    if (must_fork() == 0) {
        MUST(setsid());
        must_fork();
    }
    for (;;) pause();
}

#define AFTER_REPLY(call) (MUST(send_to(sender, "reply", peer)), MUST(call))

/* Each change of the disk follows a datagram that has not left yet. */
static void replies_first(void) {
    char name[8];
    MUST(gethostname(name, sizeof name));
    if (strcmp(name, "n0") != 0) pause();
    int sender = make_socket(AF_INET, SOCK_DGRAM);
    struct address peer = address_of("198.18.0.2", 9);
    int fd = AFTER_REPLY(open("log", O_CREAT | O_RDWR, 0600));
    AFTER_REPLY(pwrite(fd, "entry", 5, 0));
    AFTER_REPLY(ftruncate(fd, 2));
    AFTER_REPLY(fallocate(fd, 0, 0, PAGE));
    AFTER_REPLY(fchmod(fd, 0400));
    AFTER_REPLY(rename("log", "old"));
    AFTER_REPLY(fsync(fd));
}

static void *sleep_12_ms(void *unused) {
    usleep(12000);
    return unused;
}

static void show_timeout(void) {
    int64_t start = nanoseconds(CLOCK_MONOTONIC);
    poll(NULL, 0, 10);
    printf("%ld ms\n", (nanoseconds(CLOCK_MONOTONIC) - start) / MS);
}

/* A timeout of 10 ms: once alone, and once with another thread that wakes 2 ms later. */
static void times_out(void) {
    show_timeout();
    start_thread(sleep_12_ms, NULL);
    show_timeout();
}

/* With the number loaded right before the call, as Go has it, which gives it a fast path. */
static __attribute__((noinline)) long raw_sleep(const struct timespec *length) {
    long result;
    __asm__ volatile("nop; movl $35, %%eax; syscall" : "=a"(result) : "D"(length), "S"(0) : "rcx", "r11", "cc", "memory");
    return result;
}

static long library_sleep(const struct timespec *length) { return nanosleep(length, NULL); }

static volatile int64_t published;

static void *publish_times(void *unused) {
    for (int i = 0; i < 20; i++) {
        usleep(7030);
        published = nanoseconds(CLOCK_MONOTONIC);
    }
    return unused;
}

/* Polls beyond the end of a second. Prints how many rounds have taken more or less than 50 µs on either clock, or have
 * seen the future, and then what becomes of some other sleeps in the midst of short ones. */
static void poll_with(long (*sleep_for)(const struct timespec *)) {
    const struct timespec moment = {0, 20000}, longer = {0, 70000}, seconds = {1, 20000}, negative = {0, -1};
    const struct timespec *others[] = {&longer, &seconds, &negative, (const struct timespec *)8};
    int irregular = 0;
    usleep(900000);
    start_thread(publish_times, NULL);
    for (int i = 0; i < 4000; i++) {
        int64_t before = nanoseconds(CLOCK_MONOTONIC), wall = nanoseconds(CLOCK_REALTIME);
        sleep_for(&moment);
        int64_t after = nanoseconds(CLOCK_MONOTONIC);
        irregular += after - before != 50000 || nanoseconds(CLOCK_REALTIME) - wall != 50000 || after < published;
    }
    printf("%d irregular", irregular);
    for (size_t other = 0; other < COUNT(others); other++) {
        for (int i = 0; i < 50; i++) sleep_for(&moment);
        int64_t before = nanoseconds(CLOCK_MONOTONIC);
        if (sleep_for(others[other]) == 0) printf(", %ld µs", (nanoseconds(CLOCK_MONOTONIC) - before) / 1000);
        else printf(", fails");
    }
}

static void note_time(int signal) {
    (void)signal;
    published = nanoseconds(CLOCK_MONOTONIC);
}

/* Prints how often a thread that polls finds that a timer has fired before its time. */
static void timers_among_sleeps(void) {
    int too_long = 0, early = 0;
    sigset_t alarm;
    sigemptyset(&alarm);
    sigaddset(&alarm, SIGALRM);
    for (int sleeps = 40; sleeps < 80; sleeps++) {
        struct itimerval left;
        signal(SIGALRM, SIG_IGN);
        setitimer(ITIMER_REAL, &(struct itimerval){{0, 3000}, {0, 3000}}, NULL);
        for (int i = 0; i < sleeps; i++) usleep(20);
        getitimer(ITIMER_REAL, &left);
        too_long += left.it_value.tv_usec > 3000;

        signal(SIGALRM, note_time);
        sigprocmask(SIG_BLOCK, &alarm, NULL);
        setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {0, 3000}}, NULL);
        int64_t due = nanoseconds(CLOCK_MONOTONIC) + 3 * MS;
        for (int i = 0; i < sleeps; i++) usleep(20);
        sigprocmask(SIG_UNBLOCK, &alarm, NULL);
        usleep(5000);
        early += published < due;
    }
    printf("%d too long, %d early", too_long, early);
}

static void raw_short_sleeps(void) { poll_with(raw_sleep); }

static void short_sleeps(void) { poll_with(library_sleep); }

/* A program asks `cpuid` first. The constants in the code look like `rdrand`, and must stay as they are. */
static void processor_numbers(void) {
    unsigned a, b, c, d;
    unsigned long whole = 0, half = -1, quarter = -1, table;
    unsigned char carry = 1;
    __cpuid_count(7, 0, a, b, c, d);
    if (b >> 18 & 1) {
        register unsigned long high __asm__("r13");
        __asm__ volatile("rdseed %0; setc %1" : "=r"(high), "=q"(carry));
        whole = high;
        __asm__ volatile("rdrand %k0; rdrand %w1" : "+a"(half), "+d"(quarter));
        half = half >> 32 ? 0 : half;
    }
    __asm__ volatile("jmp 2f; 1: .long 0x90f0c70f; 2: movl 1b(%%rip), %k0" : "=r"(table));
    printf("%lx %d %lx %d\n%lx %lx %lx\n", table, carry, quarter >> 16, half != 0, whole, half, quarter);
}

static unsigned long order;

/* `getpid` gets a fast path. `brk` stops only in a trace of calls, and `sigprocmask` concerns no other thread. */
static void *take_turns(void *number) {
    for (int i = 0; i < 400; i++) {
        getpid();
        order = order * 31 + (unsigned long)number;
        syscall(SYS_brk, 0);
        if (*folder) is_blocked(SIGUSR1);
    }
    return NULL;
}

static int gates[2];

static void *pass_gate(void *gate) {
    for (;;) {
        syscall(SYS_futex, gate, FUTEX_WAIT_PRIVATE, 0, NULL);
        order = order * 31 + 3 + ((int *)gate - gates);
    }
    return NULL;
}

/* The number is loaded right before the call, which leaves room for a fast path. */
static __attribute__((noinline)) void open_gate(int *gate) {
    __asm__ volatile("nop; movl $202, %%eax; syscall"
                     :
                     : "D"(gate), "S"(FUTEX_WAKE_PRIVATE), "d"(1)
                     : "rax", "rcx", "r11", "cc", "memory");
}

static void turns(void) {
    pthread_t other = start_thread(take_turns, (void *)1);
    take_turns((void *)2);
    pthread_join(other, NULL);
    start_thread(pass_gate, &gates[0]);
    start_thread(pass_gate, &gates[1]);
    for (int i = 0; i < 400; i++) {
        usleep(2000);
        open_gate(&gates[1]);
        syscall(SYS_brk, 0);
        open_gate(&gates[0]);
    }
    printf("%lu\n", order);
}

static const struct test_case cases[] = {
    CASE(curious),         CASE(counting), CASE(steps), CASE(keep_alive), CASE(hungry), CASE(gives_up),
    CASE(manages_without), CASE(refused),  CASE(reads), CASE(writes),     CASE(family), CASE(saving_flags),
    CASE(replies_first),   CASE(times_out), CASE(turns), CASE(processor_numbers), CASE(raw_short_sleeps),
    CASE(short_sleeps), CASE(timers_among_sleeps),
};

int main(int argc, char **argv) {
    folder = argc > 2 ? argv[2] : "";
    return run_cases(argc > 2 ? 2 : argc, argv, cases, COUNT(cases));
}
