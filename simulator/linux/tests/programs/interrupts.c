/* What a handler does to a call that waits: EINTR, or a restart. A timer repeats the signal, so one comes in time. */
#include "check.h"
#include <linux/futex.h>

/* What the third signal does to end a wait that was restarted. */
static void (*release)(void);
static struct pipe gate;
static int held;
static int word;
static pid_t child;
static struct address listening;

static void on_tick(int number) {
    int saved = errno;
    if (++caught[number] == 3 && release) release();
    errno = saved;
}

static void start_ticks(int flags, void (*on_third)(void)) {
    sigset_t tick = mask(SIG_BLOCK, SIGALRM);
    caught[SIGALRM] = 0;
    release = on_third;
    handle(SIGALRM, on_tick, flags);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){{0, 3000}, {0, 3000}}, NULL));
    MUST(sigprocmask(SIG_UNBLOCK, &tick, NULL));
}

static void release_reader(void) { notify(gate); }

/* A read of a pipe is restarted only under SA_RESTART. */
static void pipe_read(void) {
    gate = make_pipe(0);
    start_ticks(0, NULL);
    show_read("interrupted", gate.reader);
    start_ticks(SA_RESTART, release_reader);
    show_read("restarted", gate.reader);
}

/* A write that has made progress returns its count, even under SA_RESTART. */
static void partial_write(void) {
    static char bytes[100000];
    gate = make_pipe(0);
    start_ticks(SA_RESTART, NULL);
    SHOW(write(gate.writer, bytes, sizeof bytes));
    start_ticks(0, NULL);
    SHOW(write(gate.writer, bytes, sizeof bytes));
}

static void release_acceptor(void) {
    held = make_socket(AF_INET, SOCK_STREAM);
    MUST(connect_to(held, listening));
}

static void release_receiver(void) { put(held, "."); }

/* accept and recv are restarted under SA_RESTART, unless the socket has a timeout. */
static void socket_waits(void) {
    int listener = make_listener("127.0.0.1");
    listening = local_address(listener);
    start_ticks(0, NULL);
    SHOW(accept(listener, NULL, NULL));
    start_ticks(SA_RESTART, release_acceptor);
    int server = MUST(accept(listener, NULL, NULL));
    start_ticks(0, NULL);
    show_read("interrupted", server);
    start_ticks(SA_RESTART, release_receiver);
    show_read("restarted", server);
    set_timeout(server, SO_RCVTIMEO, 100000);
    show_read("with a timeout", server);
}

static void release_lock(void) { close(held); }

/* Waits for a file's lock are restarted only under SA_RESTART. */
static void lock_waits(void) {
    struct flock whole = {.l_type = F_WRLCK};
    int fd = make_file("file", "");
    held = make_file("file", "");
    MUST(flock(held, LOCK_EX));
    MUST(fcntl(held, F_OFD_SETLK, &whole));
    start_ticks(0, NULL);
    SHOW(flock(fd, LOCK_EX));
    SHOW(fcntl(fd, F_SETLKW, &whole));
    start_ticks(SA_RESTART, release_lock);
    SHOW(fcntl(fd, F_SETLKW, &whole));
}

static void release_parent(void) { kill(child, SIGKILL); }

/* A wait for a child is restarted only under SA_RESTART. */
static void child_wait(void) {
    child = idle_child();
    start_ticks(0, NULL);
    SHOW_OK(waitpid(child, NULL, 0));
    start_ticks(SA_RESTART, release_parent);
    SHOW_OK(waitpid(child, NULL, 0));
}

static void release_futex(void) { word = 1; }

/* A futex wait without a timeout is restarted under SA_RESTART, and then compares its word anew. */
static void futex_wait(void) {
    struct timespec long_time = {100, 0};
    start_ticks(0, NULL);
    SHOW(syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, NULL));
    start_ticks(SA_RESTART, NULL);
    SHOW(syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, &long_time));
    start_ticks(SA_RESTART, release_futex);
    SHOW(syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, NULL));
}

/* Polls, sleeps and waits for a signal give EINTR even under SA_RESTART. */
static void never_restarted(void) {
    struct epoll_event event;
    sigset_t other = mask(SIG_BLOCK, SIGUSR1);
    start_ticks(SA_RESTART, NULL);
    SHOW(poll(NULL, 0, -1));
    SHOW(select(0, NULL, NULL, NULL, NULL));
    SHOW(epoll_wait(epoll_create1(0), &event, 1, -1));
    SHOW(pause());
    SHOW(sigwaitinfo(&other, NULL));
    struct timespec deadline = from_now(CLOCK_MONOTONIC, 100000);
    SHOW_ERROR(clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &deadline, NULL));
}

/* An interrupted sleep says how much of it is left. */
static void sleep_remainder(void) {
    struct timespec left = {0, 0};
    start_ticks(SA_RESTART, NULL);
    SHOW(nanosleep(&(struct timespec){1000, 0}, &left));
    SHOW(left.tv_sec > 0 && left.tv_sec <= 1000);
    SHOW(nanosleep(&(struct timespec){0, 1000 * MS}, NULL));
}

/* A signal that is ignored or blocked interrupts nothing. */
static void not_interrupted(void) {
    start_ticks(0, NULL);
    handle(SIGALRM, SIG_IGN, 0);
    SHOW(poll(NULL, 0, 15));
    mask(SIG_BLOCK, SIGALRM);
    handle(SIGALRM, count_signal, 0);
    SHOW(usleep(15000));
}

static const char *label_of_wait;
static long (*wait_in_child)(void);

static void *wait_and_report(void *unused) {
    show(label_of_wait, wait_in_child());
    _exit(0);
    return unused;
}

/* Stops and continues a child until its wait is over, which is in its first thread or in another. */
static void under_stops(const char *label, long (*wait)(void)) {
    label_of_wait = label;
    wait_in_child = wait;
    for (int is_first = 0; is_first < 2; is_first++) {
        child = must_fork();
        if (child == 0 && !is_first) pthread_join(start_thread(wait_and_report, NULL), NULL);
        if (child == 0) wait_and_report(NULL);
        int status;
        do {
            MUST(kill(child, SIGCONT));
            nap();
            MUST(kill(child, SIGSTOP));
            MUST(waitpid(child, &status, WUNTRACED));
        } while (WIFSTOPPED(status));
    }
}

static long wait_for_epoll(void) { return epoll_wait(epoll_create1(0), &(struct epoll_event){0}, 1, 20000); }

static long wait_for_signal(void) {
    sigset_t set = set_of(SIGUSR1);
    return sigtimedwait(&set, NULL, &(struct timespec){20, 0});
}

static long wait_for_aio(void) {
    unsigned long context = 0, event[4];
    MUST(syscall(SYS_io_setup, 1, &context));
    return syscall(SYS_io_getevents, context, 1, 1, event, &(struct timespec){20, 0});
}

static long wait_for_bytes(void) {
    int fd = tcp_pair().client;
    set_timeout(fd, SO_RCVTIMEO, 20000);
    return read(fd, &word, 1);
}

static long wait_for_client(void) {
    int fd = make_listener("127.0.0.1");
    set_timeout(fd, SO_RCVTIMEO, 20000);
    return accept(fd, NULL, NULL);
}

static long wait_in_poll(void) { return poll(NULL, 0, 30); }

static long wait_in_sleep(void) { return usleep(30000); }

static long wait_without_timeout(void) {
    struct pair pair = unix_pair(SOCK_STREAM);
    if (must_fork() == 0) {
        usleep(30000);
        put(pair.server, ".");
        _exit(0);
    }
    return read(pair.client, &word, 1);
}

/* A few calls give EINTR after SIGSTOP and SIGCONT, although no handler has run. The others go on. */
static void stop_and_continue(void) {
    mask(SIG_BLOCK, SIGUSR1);
    under_stops("epoll_wait", wait_for_epoll);
    under_stops("sigtimedwait", wait_for_signal);
    under_stops("io_getevents", wait_for_aio);
    under_stops("read with a timeout", wait_for_bytes);
    under_stops("accept with a timeout", wait_for_client);
    under_stops("poll", wait_in_poll);
    under_stops("sleep", wait_in_sleep);
    under_stops("read", wait_without_timeout);
}

static const struct test_case cases[] = {
    CASE(pipe_read), CASE(partial_write), CASE(socket_waits), CASE(lock_waits), CASE(child_wait), CASE(futex_wait),
    CASE(never_restarted), CASE(sleep_remainder), CASE(not_interrupted), CASE(stop_and_continue),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
