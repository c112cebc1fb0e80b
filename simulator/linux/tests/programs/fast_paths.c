/* Calls that are made so often at one place that the process answers them itself, or relays them. */
#include "check.h"

#include <linux/futex.h>

/* Enough calls in vain for a fast path. */
#define OFTEN 200

/* A read with the number loaded right before the call, as Go has it. glibc's has no room for a jump. */
static __attribute__((noinline)) long raw_read(int fd, void *bytes, size_t length) {
    long result;
    __asm__ volatile("nop; movl $0, %%eax; syscall"
                     : "=a"(result)
                     : "D"(fd), "S"(bytes), "d"(length)
                     : "rcx", "r11", "cc", "memory");
    return result;
}

static int poll_once(int epoll) {
    struct epoll_event event;
    return epoll_wait(epoll, &event, 1, 0);
}

static int watch_input(int fd) {
    int epoll = MUST(epoll_create1(0));
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN}));
    return epoll;
}

/* Each of the two leaves its thread right after a stop, so that the next call could be answered in the process. */
static void poll_often(int epoll) {
    int found = 0;
    for (int i = 0; i < OFTEN; i++) found += poll_once(epoll);
    SHOW(found);
    getppid();
}

static void read_often(int fd) {
    int refused = 0;
    for (int i = 0; i < OFTEN; i++) refused += raw_read(fd, &(char){0}, 1) == -EAGAIN;
    SHOW(refused);
    getppid();
}

static void polls(void) {
    int counter = MUST(eventfd(0, 0)), full = watch_input(MUST(eventfd(1, 0)));
    int epoll = watch_input(counter);
    struct epoll_event event;
    poll_often(epoll);
    SHOW(poll_once(full));
    poll_often(epoll);
    SHOW(epoll_wait(epoll, &event, 0, 0));
    poll_often(epoll);
    SHOW(poll_once(-1));
    poll_often(epoll);
    MUST(eventfd_write(counter, 1));
    SHOW(poll_once(epoll));
    MUST(eventfd_read(counter, &(eventfd_t){0}));
    poll_often(epoll);
    if (MUST(fork()) == 0) {
        poll_often(epoll);
        usleep(20000);
        _exit(eventfd_write(counter, 1));
    }
    int woken = epoll_wait(epoll, &event, 1, 60000);
    wait(NULL);
    SHOW(woken);
    close(epoll);
    SHOW(poll_once(epoll));
}

static void reads(void) {
    struct pair pair = tcp_pair(), other = tcp_pair();
    char byte;
    MUST(fcntl(pair.server, F_SETFL, O_NONBLOCK));
    put(other.client, "x");
    await_events(other.server, POLLIN);
    read_often(pair.server);
    SHOW(raw_read(other.server, &byte, 1));
    read_often(pair.server);
    SHOW(raw_read(pair.server, &byte, 0));
    read_often(pair.server);
    put(pair.client, "x");
    await_events(pair.server, POLLIN);
    SHOW(raw_read(pair.server, &byte, 1));
    read_often(pair.server);
    MUST(fcntl(pair.server, F_SETFL, 0));
    put(pair.client, "x");
    SHOW(raw_read(pair.server, &byte, 1));
    MUST(fcntl(pair.server, F_SETFL, O_NONBLOCK));
    read_often(pair.server);
    close(pair.client);
    await_events(pair.server, POLLIN);
    SHOW(raw_read(pair.server, &byte, 1));
}

static void await_input(int epoll) { MUST(epoll_wait(epoll, &(struct epoll_event){0}, 1, -1)); }

static void deliver(struct pair pair, int epoll, const char *text) {
    put(pair.client, text);
    await_input(epoll);
}

/* Returns whether a read leaves the registers of its arguments as they are. */
static __attribute__((noinline)) int keeps_arguments(long fd, char *bytes) {
    long first = fd, length = 8;
    char *second = bytes;
    __asm__ volatile("nop; movl $0, %%eax; syscall"
                     : "+D"(first), "+S"(second), "+d"(length)
                     :
                     : "rax", "rcx", "r11", "cc", "memory");
    return first == fd && second == bytes && length == 8;
}

static void inputs(void) {
    struct pair pair = tcp_pair();
    int epoll = watch_input(pair.server), right = 0, kept = 0;
    static char bytes[3 * PAGE], large[PAGE + 1];
    MUST(fcntl(pair.server, F_SETFL, O_NONBLOCK));
    set_option(pair.client, IPPROTO_TCP, TCP_NODELAY, 1);
    for (int i = 0; i < OFTEN; i++) {
        char text[32];
        int length = sprintf(text, "%.*s%d", i % 20, "....................", i);
        deliver(pair, epoll, text);
        memset(bytes, '#', sizeof text);
        right += raw_read(pair.server, bytes, PAGE) == length && !memcmp(bytes, text, length) && bytes[length] == '#';
        right += raw_read(pair.server, bytes, PAGE) == -EAGAIN;
        deliver(pair, epoll, "x");
        kept += keeps_arguments(pair.server, bytes);
    }
    SHOW(right);
    SHOW(kept);
    deliver(pair, epoll, "three");
    SHOW(raw_read(pair.server, bytes, 2));
    SHOW(raw_read(pair.server, bytes, PAGE));
    deliver(pair, epoll, memset(large, 'x', PAGE));
    SHOW(raw_read(pair.server, bytes, sizeof bytes));
    /* A store to a mapped file faults, if the page is clean. */
    int file = make_file("mapped", "........");
    char *mapped = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    deliver(pair, epoll, "stored");
    SHOW(raw_read(pair.server, mapped, PAGE));
    show_file("mapped");
    put(pair.client, "last");
    MUST(shutdown(pair.client, SHUT_WR));
    await_events(pair.server, POLLRDHUP);
    SHOW(raw_read(pair.server, bytes, PAGE));
    SHOW(raw_read(pair.server, bytes, PAGE));
    pair = tcp_pair();
    MUST(fcntl(pair.server, F_SETFL, O_NONBLOCK));
    char *forbidden = mmap(NULL, PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    deliver(pair, watch_input(pair.server), "lost");
    SHOW(raw_read(pair.server, forbidden, PAGE));
}

static void piped_inputs(void) {
    struct pipe pipe = make_pipe(O_NONBLOCK);
    int epoll = watch_input(pipe.reader), right = 0;
    char bytes[8];
    for (int i = 0; i < OFTEN; i++) {
        MUST(write(pipe.writer, &i, sizeof i));
        await_input(epoll);
        if (i % 4 == 0) right += poll_once(epoll);
        right += raw_read(pipe.reader, bytes, sizeof bytes) == sizeof i && !memcmp(bytes, &i, sizeof i);
        right += poll_once(epoll) == 0;
        right += raw_read(pipe.reader, bytes, sizeof bytes) == -EAGAIN;
    }
    SHOW(right);
    put(pipe.writer, "last");
    SHOW(raw_read(pipe.writer, bytes, sizeof bytes));
    close(pipe.writer);
    await_input(epoll);
    SHOW(raw_read(pipe.reader, bytes, sizeof bytes));
    SHOW(poll_once(epoll));
    SHOW(raw_read(pipe.reader, bytes, sizeof bytes));
}

/* One byte fills a pipe of one page, so reading it makes the other end ready. */
static void room_after_input(void) {
    struct pipe pipe = make_pipe(O_NONBLOCK);
    MUST(fcntl(pipe.writer, F_SETPIPE_SZ, PAGE));
    int epoll = watch_input(pipe.reader), ready = 0;
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, pipe.writer, &(struct epoll_event){.events = EPOLLOUT}));
    poll_often(watch_input(MUST(eventfd(0, 0))));
    read_often(pipe.reader);
    for (int i = 0; i < OFTEN; i++) {
        put(pipe.writer, "x");
        await_input(epoll);
        raw_read(pipe.reader, &(char){0}, 1);
        ready += poll_once(epoll);
    }
    SHOW(ready);
}

static void clock_after_answers(void) {
    struct timespec raw;
    int back = 0;
    for (int i = 0; i < OFTEN; i++) getpid();
    syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &raw);
    int64_t start = nanoseconds(CLOCK_MONOTONIC), last = start;
    back += start < raw.tv_sec * 1000 * MS + raw.tv_nsec;
    while (last < start + MS) last = nanoseconds(CLOCK_MONOTONIC);
    getpid();
    back += nanoseconds(CLOCK_MONOTONIC) < last;
    SHOW(back);
}

static void *write_later(void *counter) {
    usleep(20000);
    eventfd_write(*(int *)counter, 1);
    return NULL;
}

/* A thread that only polls must let the others run, and time pass. */
static void busy_poll(void) {
    int counter = MUST(eventfd(0, 0));
    int epoll = watch_input(counter);
    pthread_t writer;
    pthread_create(&writer, NULL, write_later, &counter);
    while (poll_once(epoll) == 0) continue;
    SHOW_ERROR(pthread_join(writer, NULL));
}

static __attribute__((noinline)) long raw_wake(int *word) {
    long result;
    __asm__ volatile("nop; movl $202, %%eax; syscall"
                     : "=a"(result)
                     : "D"(word), "S"(FUTEX_WAKE_PRIVATE), "d"(1)
                     : "rcx", "r11", "cc", "memory");
    return result;
}

static int awaited;

static void *wait_often(void *unused) {
    for (int i = 0; i < OFTEN; i++) syscall(SYS_futex, &awaited, FUTEX_WAIT_PRIVATE, 0, NULL);
    return unused;
}

/* The waiter ends only if each wake that has returned 1 has reached it. */
static void wakes(void) {
    int other = 0, woken = 0, strays = 0;
    pthread_t waiter = start_thread(wait_often, NULL);
    while (woken < OFTEN) {
        usleep(100);
        strays += raw_wake(&other);
        woken += raw_wake(&awaited);
    }
    SHOW_ERROR(pthread_join(waiter, NULL));
    SHOW(strays);
    SHOW(raw_wake(&awaited));
}

static void process_ids(void) {
    pid_t parent = getpid();
    int same = 0;
    for (int i = 0; i < OFTEN; i++) same += getpid() == parent;
    SHOW(same);
    pid_t child = must_fork();
    if (child == 0) {
        for (int i = 0; i < OFTEN; i++) same += getpid() == parent;
        _exit(same - OFTEN);
    }
    reap("child", child);
}

static void *ask_for_id(void *same) {
    for (int i = 0; i < 5; i++) *(int *)same += getpid() == getpid();
    return NULL;
}

/* None of the threads asks often enough to get a fast path of its own. */
static void short_lived_threads(void) {
    int same = 0;
    for (int i = 0; i < 4; i++) ask_for_id(&same);
    for (int i = 0; i < 20; i++) pthread_join(start_thread(ask_for_id, &same), NULL);
    SHOW(same);
}

/* Returns whether the arithmetic flags of a comparison outlast a call. */
static __attribute__((noinline)) int keeps_flags(long left, long right) {
    long before, after;
    __asm__ volatile("sub $128, %%rsp; cmp %3, %2; pushfq; nop; movl $39, %%eax; syscall; pushfq;"
                     "pop %1; pop %0; add $128, %%rsp"
                     : "=r"(before), "=r"(after)
                     : "r"(left), "r"(right)
                     : "rax", "rcx", "r11", "cc", "memory");
    return ((before ^ after) & 0x8d5) == 0;
}

static void flags(void) {
    const long values[] = {0, 1, -1, LONG_MIN, LONG_MAX};
    int kept = 0;
    for (int i = 0; i < OFTEN; i++) kept += keeps_flags(values[i % 5], values[i / 5 % 5]);
    SHOW(kept);
}

/* Makes any call at one place, which ends as Go's `Syscall6` does. Returns LONG_MIN if a register is wrong after it. */
static __attribute__((noinline)) long raw_call(long number, long first, long second, long third, long fourth) {
    register long r10 __asm__("r10");
    long rbx = first, rcx = second, rdi = third, rsi = fourth, rdx, next;
    __asm__ volatile(".byte 0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa, 0x48, 0x89, 0xce, 0x48, 0x89, 0xdf; syscall;"
                     "1: lea 1b(%%rip), %7"
                     : "+a"(number), "+b"(rbx), "+c"(rcx), "+D"(rdi), "+S"(rsi), "=d"(rdx), "=r"(r10), "=r"(next)
                     :
                     : "r11", "cc", "memory");
    return rdi == first && rsi == second && rdx == third && r10 == fourth && rcx == next ? number : LONG_MIN;
}

static void sleep_often(void) {
    for (int i = 0; i < OFTEN; i++) MUST(raw_call(SYS_nanosleep, (long)&(struct timespec){0, 1000}, 0, 0, 0));
}

static void relayed_writes(void) {
    struct pipe pipe = make_pipe(O_NONBLOCK);
    static char sent[PAGE], received[PAGE];
    int right = 0;
    sleep_often();
    for (int length = 1; length <= PAGE; length += length < 20 || (length > 1530 && length < 1540) ? 1 : 151) {
        for (int i = 0; i < length; i++) sent[i] = length + 7 * i;
        right += raw_call(SYS_write, pipe.writer, (long)sent, length, 0) == length;
        right += raw_call(SYS_read, pipe.reader, (long)received, PAGE, 0) == length && !memcmp(sent, received, length);
    }
    SHOW(right);
    char *pages = mmap(NULL, 2 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    MUST(munmap(pages + PAGE, PAGE));
    long gone = (long)pages + PAGE;
    SHOW(raw_call(SYS_write, pipe.writer, gone - 8, 8, 0));
    SHOW(raw_call(SYS_write, pipe.writer, gone, 8, 0));
    SHOW(raw_call(SYS_write, pipe.writer, gone, 0, 0));
    SHOW(raw_call(SYS_nanosleep, gone - 8, 0, 0, 0));
    SHOW(raw_call(SYS_futex, gone, FUTEX_WAIT_PRIVATE, 0, 0));
    SHOW(raw_call(SYS_futex, (long)pages, FUTEX_WAIT_PRIVATE, 0, gone));
    SHOW(raw_call(SYS_futex, (long)pages, FUTEX_WAIT_PRIVATE, 1, 0));
    SHOW(raw_call(SYS_futex, (long)pages, FUTEX_WAIT_PRIVATE, 0, (long)&(struct timespec){0, 1000}));
    /* Linux itself carries these out, the first without a stop. */
    SHOW(raw_call(SYS_mprotect, (long)pages, PAGE, PROT_READ, 0));
    SHOW(raw_call(SYS_munmap, (long)pages, PAGE, 0, 0));
    SHOW(raw_call(SYS_write, pipe.writer, (long)pages, 8, 0));
}

/* Makes a call as `raw_call` does, at another place and with the stack pointer at `top`. */
static __attribute__((noinline)) long call_on_stack(char *top, long number, long first, long second, long third) {
    register char *r12 __asm__("r12") = top;
    long fourth = 0;
    __asm__ volatile("xchg %%rsp, %%r12; .byte 0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa, 0x48, 0x89, 0xce, 0x48, 0x89, 0xdf;"
                     "syscall; xchg %%rsp, %%r12"
                     : "+a"(number), "+b"(first), "+c"(second), "+D"(third), "+S"(fourth), "+r"(r12)
                     :
                     : "rdx", "r10", "r11", "cc", "memory");
    return number;
}

/* The stub copies a path, and stores what a call puts at the top of the stack. */
static void relayed_paths_and_outputs(void) {
    char *pages = mmap(NULL, 3 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    char *top = pages + PAGE, *gone = pages + 2 * PAGE;
    struct pipe pipe = make_pipe(O_NONBLOCK);
    int right = 0;
    MUST(munmap(gone, PAGE));
    for (int i = 0; i < OFTEN; i++) MUST(call_on_stack(top, SYS_nanosleep, (long)&(struct timespec){0, 1000}, 0, 0));
    for (int length = 1; length <= 300; length++) {
        char sent[300];
        for (int i = 0; i < length; i++) sent[i] = 1 + (length + i) % 100;
        memset(top, 0, PAGE);
        MUST(write(pipe.writer, sent, length));
        right += call_on_stack(top, SYS_read, pipe.reader, (long)top + 1, 1000) == length &&
                 !memcmp(top + 1, sent, length) && !top[0] && !top[length + 1];
    }
    SHOW(right);

    struct stat *status = (struct stat *)top;
    char *path = strcpy(gone - 2, "/");
    SHOW(call_on_stack(top, SYS_newfstatat, AT_FDCWD, (long)path, (long)status));
    SHOW(S_ISDIR(status->st_mode));
    SHOW(call_on_stack(top, SYS_openat, AT_FDCWD, (long)path, O_RDONLY) >= 0);
    path[1] = '/';
    SHOW(call_on_stack(top, SYS_openat, AT_FDCWD, (long)path, O_RDONLY));
    SHOW(call_on_stack(top, SYS_openat, AT_FDCWD, 0, O_RDONLY));
    /* Longer than the stub's copy, and in two pages. */
    path = strcpy((char *)memset(top - 400, '/', 700) + 700, "absent") - 700;
    SHOW(call_on_stack(top, SYS_openat, AT_FDCWD, (long)path, O_RDONLY));

    put(pipe.writer, "x");
    MUST(mprotect(top, PAGE, PROT_READ));
    SHOW(call_on_stack(top, SYS_read, pipe.reader, (long)top, 1));
}

/* Each call is the first to touch its part of the main stack, at first with a plain stop and later with a relayed one. */
static void outputs_grow_the_stack(void) {
    char *top = (char *)((uintptr_t)__builtin_frame_address(0) & -PAGE) - 100 * PAGE;
    struct pipe pipe = make_pipe(O_NONBLOCK);
    int right = 0;
    for (int i = 0; i < 50; i++) {
        struct stat *status = (struct stat *)(top -= 3 * PAGE);
        right += call_on_stack(top, SYS_newfstatat, AT_FDCWD, (long)"/", (long)status) == 0 && S_ISDIR(status->st_mode);
        top -= 3 * PAGE;
        right += call_on_stack(top, SYS_write, pipe.writer, (long)top, 1) == 1;
        top -= 3 * PAGE;
        right += call_on_stack(top, SYS_read, pipe.reader, (long)top, 1) == 1 && !*top;
    }
    SHOW(right);
}

/* The limit of the program counts, whatever that of its tracer is. */
static void stack_grows_to_its_limit(void) {
    char *top = (char *)((uintptr_t)__builtin_frame_address(0) & -PAGE);
    struct rlimit limit;
    MUST(getrlimit(RLIMIT_STACK, &limit));
    limit.rlim_cur = 1 << 20;
    MUST(setrlimit(RLIMIT_STACK, &limit));
    SHOW(call_on_stack(top - (4 << 20), SYS_newfstatat, AT_FDCWD, (long)"/", (long)top - (4 << 20)));
    limit.rlim_cur = 64 << 20;
    MUST(setrlimit(RLIMIT_STACK, &limit));
    SHOW(call_on_stack(top - (20 << 20), SYS_newfstatat, AT_FDCWD, (long)"/", (long)top - (20 << 20)));
}

static char waiting_bytes[] = "old";

static void *change_and_drain(void *reader) {
    static char bytes[PAGE];
    usleep(20000);
    strcpy(waiting_bytes, "new");
    MUST(read(*(int *)reader, bytes, PAGE));
    return NULL;
}

/* A write that has to wait takes its bytes when it goes on. */
static void relayed_write_that_waits(void) {
    struct pipe pipe = make_pipe(0);
    static char bytes[PAGE];
    MUST(fcntl(pipe.writer, F_SETPIPE_SZ, PAGE));
    MUST(write(pipe.writer, bytes, PAGE));
    sleep_often();
    pthread_t other = start_thread(change_and_drain, &pipe.reader);
    SHOW(raw_call(SYS_write, pipe.writer, (long)waiting_bytes, 3, 0));
    MUST(read(pipe.reader, bytes, PAGE));
    SHOW(strcmp(bytes, "new"));
    pthread_join(other, NULL);
}

static volatile long interrupted_at;

static void note_place(int signal, siginfo_t *info, void *context) {
    (void)signal, (void)info;
    interrupted_at = ((ucontext_t *)context)->uc_mcontext.gregs[REG_RIP];
}

/* A handler and a child both find the thread in its own code. */
static void place_of_relayed_call(void) {
    MUST(sigaction(SIGALRM, &(struct sigaction){.sa_sigaction = note_place, .sa_flags = SA_SIGINFO}, NULL));
    sleep_often();
    MUST(raw_call(SYS_kill, getpid(), SIGALRM, 0, 0));
    SHOW(interrupted_at > (long)raw_call && interrupted_at < (long)raw_call + 256);
    long child = raw_call(SYS_fork, 0, 0, 0, 0);
    if (child == 0) {
        sleep_often();
        _exit(7);
    }
    reap("child", child);
}

/* A range that the program has freed stays free, although fast paths are made meanwhile. */
static void freed_range(void) {
    size_t length = 2UL << 30;
    char *start = mmap(NULL, length, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    MUST(munmap(start, length));
    for (int i = 0; i < OFTEN; i++) getpid();
    SHOW(mmap(start, length, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, -1, 0) == start);
}

/* The last five bytes of the second store are those of `mov eax, 39`, which is the number of `getpid`. */
static __attribute__((noinline)) int store_before_call(void) {
    long number = SYS_getpid;
    int stored;
    __asm__ volatile("sub $256, %%rsp; movl $0, -0x48(%%rsp); movl $39, -0x48(%%rsp); syscall;"
                     "movl -0x48(%%rsp), %1; add $256, %%rsp"
                     : "+a"(number), "=r"(stored)
                     :
                     : "rcx", "r11", "cc", "memory");
    return stored;
}

static void tail_of_instruction(void) {
    int right = 0;
    for (int i = 0; i < OFTEN; i++) right += store_before_call() == 39;
    SHOW(right);
}

static const struct test_case cases[] = {
    CASE(polls), CASE(reads), CASE(inputs), CASE(piped_inputs), CASE(busy_poll), CASE(wakes),
    CASE(process_ids), CASE(flags), CASE(room_after_input), CASE(clock_after_answers), CASE(relayed_writes),
    CASE(relayed_write_that_waits), CASE(place_of_relayed_call), CASE(freed_range), CASE(tail_of_instruction),
    CASE(short_lived_threads), CASE(relayed_paths_and_outputs), CASE(outputs_grow_the_stack),
    CASE(stack_grows_to_its_limit),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
