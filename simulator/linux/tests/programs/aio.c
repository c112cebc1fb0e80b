/* Kernel AIO. */
#include "check.h"
#include <linux/aio_abi.h>
#include <sys/timerfd.h>

/* The header of the ring whose address is the context, as libaio and Seastar know it. */
struct ring {
    unsigned id, places;
    volatile unsigned head, tail;
    unsigned magic, compatible, incompatible, header_length;
    struct io_event events[];
};

static aio_context_t context;
static struct timespec no_time;

static void set_up(void) { MUST(syscall(SYS_io_setup, 8, &context)); }

static long submit(struct iocb *block) { return syscall(SYS_io_submit, context, 1, &block); }

static long get_events(long least, long most, struct io_event *events, struct timespec *timeout) {
    return syscall(SYS_io_getevents, context, least, most, events, timeout);
}

static struct iocb request(int command, int fd, const void *buffer, size_t length, off_t offset) {
    return (struct iocb){.aio_lio_opcode = command, .aio_fildes = fd, .aio_buf = (uintptr_t)buffer,
                         .aio_nbytes = length, .aio_offset = offset, .aio_data = 7};
}

static struct io_event next_event(void) {
    struct io_event event;
    MUST(get_events(1, 1, &event, NULL));
    return event;
}

/* Submits one request, and prints why that fails, or else its event. */
static void run(const char *label, struct iocb block) {
    if (submit(&block) == -1) return show(label, -1);
    struct io_event event = next_event();
    printf("%s: result %lld, data %llu, own block %d\n", label, event.res, event.data, event.obj == (uintptr_t)&block);
}

static void contexts(void) {
    aio_context_t other = 1;
    SHOW(syscall(SYS_io_setup, 8, &other));
    SHOW(syscall(SYS_io_setup, 0, &context));
    SHOW(syscall(SYS_io_setup, 1 << 30, &context));
    SHOW(syscall(SYS_io_setup, 8, NULL));
    SHOW(syscall(SYS_io_setup, 8, &context));
    SHOW(syscall(SYS_io_submit, context, 0, NULL));
    SHOW(syscall(SYS_io_submit, context, -1L, NULL));
    SHOW(syscall(SYS_io_submit, context, 1, NULL));
    pid_t child = must_fork();
    if (child == 0) _exit(syscall(SYS_io_destroy, context) == -1 && errno == EINVAL);
    reap("child", child);
    SHOW(syscall(SYS_io_destroy, context));
    SHOW(syscall(SYS_io_destroy, context));
    SHOW(syscall(SYS_io_submit, context, 0, NULL));
    SHOW(get_events(0, 0, NULL, &no_time));
}

static void reads_and_writes(void) {
    char first[4] = "", second[8] = "";
    int fd = make_file("file", "0123");
    set_up();
    run("write", request(IOCB_CMD_PWRITE, fd, "abcd", 4, 2));
    run("writev", request(IOCB_CMD_PWRITEV, fd, (struct iovec[]){{"x", 1}, {"yz", 2}}, 2, 6));
    run("readv", request(IOCB_CMD_PREADV, fd, (struct iovec[]){{first, 3}, {second, 7}}, 2, 1));
    printf("%s %s\n", first, second);
    run("read at the end", request(IOCB_CMD_PREAD, fd, first, 3, 9));
    run("bad buffer", request(IOCB_CMD_PREAD, fd, NULL, 3, 0));
    struct iocb block = request(IOCB_CMD_PWRITE, fd, "!", 1, 0);
    block.aio_rw_flags = RWF_APPEND | RWF_DSYNC;
    run("append and sync", block);
    run("fsync", request(IOCB_CMD_FSYNC, fd, NULL, 0, 0));
    run("fdsync", request(IOCB_CMD_FDSYNC, fd, NULL, 0, 0));
    SHOW(lseek(fd, 0, SEEK_CUR));
    show_file("file");
    struct pipe pipe = make_pipe(O_NONBLOCK);
    run("empty pipe", request(IOCB_CMD_PREAD, pipe.reader, first, 3, 0));
    run("into a pipe", request(IOCB_CMD_PWRITE, pipe.writer, "ab", 2, 0));
    run("from a pipe", request(IOCB_CMD_PREAD, pipe.reader, first, 3, 0));
}

static void malformed_requests(void) {
    char byte;
    int fd = make_file("file", "0123");
    set_up();
    run("closed", request(IOCB_CMD_PREAD, CLOSED_FD, &byte, 1, 0));
    run("read-only", request(IOCB_CMD_PWRITE, open("file", O_RDONLY), "x", 1, 0));
    run("directory", request(IOCB_CMD_PREAD, open(".", O_RDONLY), &byte, 1, 0));
    run("negative offset", request(IOCB_CMD_PREAD, fd, &byte, 1, -1));
    run("bad vector", request(IOCB_CMD_PREADV, fd, NULL, 1, 0));
    run("unknown command", request(99, fd, NULL, 0, 0));
    run("sync of a range", request(IOCB_CMD_FSYNC, fd, NULL, 1, 0));
    run("sync of a pipe", request(IOCB_CMD_FSYNC, make_pipe(0).writer, NULL, 0, 0));
    struct iocb good = request(IOCB_CMD_PREAD, fd, &byte, 1, 0), bad = good;
    bad.aio_rw_flags = UNKNOWN_FLAG;
    run("unknown flag", bad);
    bad = good;
    bad.aio_flags = IOCB_FLAG_RESFD;
    bad.aio_resfd = fd;
    run("no eventfd", bad);
    SHOW(syscall(SYS_io_submit, context, 3, (struct iocb *[]){&good, &bad, &good}));
    struct io_event events[3];
    SHOW(get_events(2, 1, events, NULL));
    SHOW(get_events(2, 3, events, &(struct timespec){0, 5 * MS}));
    SHOW(get_events(1, 3, events, &no_time));
    SHOW(get_events(0, 3, events, NULL));
    SHOW(syscall(SYS_io_cancel, context, &good, events));
}

/* A program takes events out of the ring by itself, and may spin until one is there. */
static void ring_in_memory(void) {
    set_up();
    struct ring *ring = (struct ring *)context;
    printf("%x %u %u %u\n", ring->magic, ring->compatible, ring->incompatible, ring->header_length);
    struct iocb block = request(IOCB_CMD_PWRITE, make_file("file", ""), "abc", 3, 0);
    long total = 0;
    for (unsigned i = 0; i < 2 * ring->places; i++) {
        MUST(submit(&block));
        total += ring->events[ring->head].res;
        ring->head = (ring->head + 1) % ring->places;
    }
    SHOW(total == 6 * ring->places);
    block = request(IOCB_CMD_FDSYNC, block.aio_fildes, NULL, 0, 0);
    MUST(submit(&block));
    while (ring->head == ring->tail) {}
    SHOW(next_event().res);
    SHOW(ring->head == ring->tail);
}

static void full_ring(void) {
    set_up();
    struct iocb block = request(IOCB_CMD_PWRITE, make_file("file", ""), "abc", 3, 0);
    int count = 0;
    while (submit(&block) == 1) count++;
    show("full", -1);
    SHOW(count >= 8);
    while (count--) next_event();
    SHOW(submit(&block));
}

static void notification(void) {
    set_up();
    int fd = make_file("file", ""), counter = MUST(eventfd(0, EFD_SEMAPHORE));
    struct iocb write = request(IOCB_CMD_PWRITE, fd, "abc", 3, 0), sync = request(IOCB_CMD_FSYNC, fd, NULL, 0, 0);
    write.aio_flags = sync.aio_flags = IOCB_FLAG_RESFD;
    write.aio_resfd = sync.aio_resfd = counter;
    SHOW(syscall(SYS_io_submit, context, 2, (struct iocb *[]){&write, &sync}));
    eventfd_t value;
    SHOW(eventfd_read(counter, &value));
    SHOW(eventfd_read(counter, &value));
    show_events("counter", counter, POLLIN);
    struct io_event events[3];
    SHOW(get_events(0, 3, events, &no_time));
    /* The context ends only after its sync. */
    MUST(submit(&sync));
    SHOW(syscall(SYS_io_destroy, context));
    await_events(counter, POLLIN);
}

static void polls(void) {
    set_up();
    struct pipe pipe = make_pipe(0);
    run("ready", request(IOCB_CMD_POLL, pipe.writer, (void *)POLLOUT, 0, 0));
    run("with a length", request(IOCB_CMD_POLL, pipe.writer, (void *)POLLOUT, 1, 0));
    struct iocb block = request(IOCB_CMD_POLL, pipe.reader, (void *)POLLIN, 0, 0);
    struct io_event event;
    SHOW(submit(&block));
    SHOW(get_events(1, 1, &event, &no_time));
    SHOW(syscall(SYS_io_cancel, context, &block, &event));
    SHOW(next_event().res);
    MUST(submit(&block));
    if (must_fork() == 0) {
        nap();
        notify(pipe);
        _exit(0);
    }
    SHOW(next_event().res & POLLIN);
    int timer = MUST(timerfd_create(CLOCK_MONOTONIC, 0));
    MUST(timerfd_settime(timer, 0, &(struct itimerspec){{0, 0}, {0, 20 * MS}}, NULL));
    block = request(IOCB_CMD_POLL, timer, (void *)POLLIN, 0, 0);
    MUST(submit(&block));
    SHOW(next_event().res & POLLIN);
}

static void signals(void) {
    struct io_event event;
    sigset_t none;
    sigemptyset(&none);
    set_up();
    handle(SIGALRM, count_signal, SA_RESTART);
    mask(SIG_BLOCK, SIGALRM);
    raise(SIGALRM);
    SHOW(syscall(SYS_io_pgetevents, context, 1, 1, &event, NULL, (uintptr_t[]){(uintptr_t)&none, 8}));
    SHOW(caught[SIGALRM]);
    SHOW(is_blocked(SIGALRM));
    SHOW(syscall(SYS_io_pgetevents, context, 1, 1, &event, &no_time, NULL));
    mask(SIG_UNBLOCK, SIGALRM);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){{0, 3000}, {0, 3000}}, NULL));
    SHOW(get_events(1, 1, &event, NULL));
}

static const struct test_case cases[] = {
    CASE(contexts), CASE(reads_and_writes), CASE(malformed_requests), CASE(ring_in_memory), CASE(full_ring),
    CASE(notification), CASE(polls), CASE(signals),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
