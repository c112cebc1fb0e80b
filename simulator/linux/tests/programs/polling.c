/* poll, select and epoll. */
#include "check.h"

static int watch(int epoll, int operation, int fd, uint32_t events) {
    return epoll_ctl(epoll, operation, fd, &(struct epoll_event){.events = events, .data.fd = fd});
}

static int epoll_on(int fd, uint32_t events) {
    int epoll = MUST(epoll_create1(0));
    MUST(watch(epoll, EPOLL_CTL_ADD, fd, events));
    return epoll;
}

/* Takes at most one event. */
static void show_next(const char *label, int epoll, int timeout) {
    struct epoll_event event = {0};
    if (MUST(epoll_wait(epoll, &event, 1, timeout)) == 0) printf("%s: none\n", label);
    else printf("%s: events %#x on %d\n", label, event.events, event.data.fd);
}

static fd_set only(int fd) {
    fd_set set;
    FD_ZERO(&set);
    FD_SET(fd, &set);
    return set;
}

/* poll counts entries, skips negative descriptors, flags closed ones, and finds a file always ready. */
static void poll_entries(void) {
    struct pipe pipe = make_pipe(0);
    struct pollfd entries[] = {{pipe.reader, POLLIN, POLLIN}, {pipe.writer, POLLIN | POLLOUT, 0}, {-1, POLLIN, POLLIN},
                               {CLOSED_FD, 0, 0}, {make_file("file", ""), POLLIN | POLLOUT, 0}};
    SHOW(poll(entries, COUNT(entries), -1));
    for (size_t i = 0; i < COUNT(entries); i++) SHOW(entries[i].revents);
}

/* POLLRDNORM and POLLWRNORM are reported as POLLIN and POLLOUT are, if they are asked for. */
static void poll_rdnorm(void) {
    struct pair pair = tcp_pair();
    struct pipe pipe = make_pipe(0);
    put(pair.client, "x");
    notify(pipe);
    await_events(pair.server, POLLRDNORM);
    show_events("socket", pair.server, POLLRDNORM | POLLWRNORM);
    show_events("pipe", pipe.reader, POLLIN | POLLRDNORM);
    show_next("epoll", epoll_on(pair.server, EPOLLRDNORM), 0);
}

/* A timeout lasts at least as long as was asked, and the raw calls write back what is left. */
static void select_time_left(void) {
    struct pipe pipe = make_pipe(0);
    fd_set readable = only(pipe.reader);
    struct timeval left = {0, 10000};
    struct timespec exact = {0, 10 * MS};
    int64_t start = nanoseconds(CLOCK_MONOTONIC);
    SHOW(select(pipe.reader + 1, &readable, NULL, NULL, &left));
    SHOW(left.tv_usec);
    SHOW(FD_ISSET(pipe.reader, &readable));
    SHOW(syscall(SYS_ppoll, NULL, 0L, &exact, NULL, 8L));
    SHOW(exact.tv_nsec);
    SHOW(poll(NULL, 0, 10));
    show_next("epoll", epoll_on(pipe.reader, EPOLLIN), 10);
    SHOW(nanoseconds(CLOCK_MONOTONIC) - start >= 40 * MS);
}

/* select counts a descriptor once for each set, and fails if one is closed. */
static void select_closed(void) {
    int fd = MUST(eventfd(1, 0));
    fd_set readable = only(fd);
    fd_set writable = only(fd);
    fd_set exceptional = only(fd);
    SHOW(select(fd + 1, &readable, &writable, &exceptional, NULL));
    SHOW(FD_ISSET(fd, &exceptional));
    close(fd);
    SHOW(select(fd + 1, &readable, NULL, NULL, &(struct timeval){0, 0}));
    SHOW(select(-1, NULL, NULL, NULL, &(struct timeval){0, 0}));
}

/* The mask of ppoll, pselect and epoll_pwait holds only while they wait. */
static void temporary_masks(void) {
    struct epoll_event event;
    sigset_t others = set_of(SIGUSR2);
    handle(SIGUSR1, count_signal, SA_RESTART);
    mask(SIG_BLOCK, SIGUSR1);
    raise(SIGUSR1);
    SHOW(ppoll(NULL, 0, NULL, &others));
    raise(SIGUSR1);
    SHOW(pselect(0, NULL, NULL, NULL, NULL, &others));
    raise(SIGUSR1);
    SHOW(epoll_pwait(epoll_create1(0), &event, 1, -1, &others));
    SHOW(caught[SIGUSR1]);
    SHOW(is_blocked(SIGUSR1));
    SHOW(is_blocked(SIGUSR2));
}

/* epoll_ctl refuses a second registration, a missing one, a file, and the epoll itself. */
static void epoll_errors(void) {
    struct pipe pipe = make_pipe(0);
    int epoll = epoll_on(pipe.reader, EPOLLIN);
    SHOW(watch(epoll, EPOLL_CTL_ADD, pipe.reader, EPOLLIN));
    SHOW(watch(epoll, EPOLL_CTL_MOD, pipe.writer, EPOLLIN));
    SHOW(watch(epoll, EPOLL_CTL_DEL, pipe.writer, 0));
    SHOW(watch(epoll, EPOLL_CTL_ADD, make_file("file", ""), EPOLLIN));
    SHOW(watch(epoll, EPOLL_CTL_ADD, epoll, EPOLLIN));
    SHOW(watch(epoll, EPOLL_CTL_ADD, CLOSED_FD, EPOLLIN));
    SHOW(watch(pipe.writer, EPOLL_CTL_ADD, pipe.reader, EPOLLIN));
}

/* Level-triggered events repeat, and take turns if there is room for only one. */
static void epoll_level(void) {
    int epoll = epoll_on(MUST(eventfd(1, 0)), EPOLLIN);
    MUST(watch(epoll, EPOLL_CTL_ADD, MUST(eventfd(1, 0)), EPOLLIN));
    for (int i = 0; i < 4; i++) show_next("turn", epoll, 0);
}

/* An edge is reported once for each arrival, even if older data is unread. */
static void epoll_edge(void) {
    struct pair pair = tcp_pair();
    int epoll = epoll_on(pair.server, EPOLLIN | EPOLLRDHUP | EPOLLET);
    for (int i = 0; i < 2; i++) {
        put(pair.client, "x");
        show_next("after a write", epoll, -1);
        show_next("again", epoll, 0);
    }
    MUST(watch(epoll, EPOLL_CTL_MOD, pair.server, EPOLLIN | EPOLLRDHUP | EPOLLET));
    show_next("after a change", epoll, 0);
    close(pair.client);
    show_next("after a close", epoll, -1);
}

/* EPOLLONESHOT silences a descriptor, even its hang-up, until it is armed again. */
static void epoll_oneshot(void) {
    struct pipe pipe = make_pipe(0);
    int epoll = epoll_on(pipe.reader, EPOLLIN | EPOLLONESHOT);
    notify(pipe);
    show_next("first", epoll, 0);
    close(pipe.writer);
    show_next("disarmed", epoll, 0);
    SHOW(watch(epoll, EPOLL_CTL_MOD, pipe.reader, EPOLLIN | EPOLLONESHOT));
    show_next("armed", epoll, 0);
}

static void *notify_later(void *gate) {
    nap();
    notify(*(struct pipe *)gate);
    return NULL;
}

/* An epoll is readable while it has events, so it can be watched, but not in a cycle. */
static void epoll_nested(void) {
    struct pipe pipe = make_pipe(0);
    int inner = epoll_on(pipe.reader, EPOLLIN);
    int outer = epoll_on(inner, EPOLLIN);
    SHOW(watch(inner, EPOLL_CTL_ADD, outer, EPOLLIN));
    pthread_t thread = start_thread(notify_later, &pipe);
    show_next("outer", outer, -1);
    pthread_join(thread, NULL);
    show_ready("inner", inner);
    await(pipe);
    show_next("outer after the read", outer, 0);
}

/* A registration lasts until the last duplicate of its descriptor is closed. */
static void epoll_closed(void) {
    int fd = MUST(eventfd(1, 0));
    int copy = MUST(dup(fd));
    int epoll = epoll_on(fd, EPOLLIN);
    close(fd);
    show_next("a duplicate is open", epoll, 0);
    SHOW(watch(epoll, EPOLL_CTL_DEL, copy, 0));
    close(copy);
    show_next("all are closed", epoll, 0);
}

static void show_order(const char *label, int epoll, int most) {
    struct epoll_event events[8];
    int count = MUST(epoll_wait(epoll, events, most, 0));
    printf("%s:", label);
    for (int i = 0; i < count; i++) printf(" %d", events[i].data.fd);
    puts("");
}

/* Files are reported in the order of their first events. What did not fit comes next, before what was reported. */
static void epoll_order(void) {
    const uint32_t triggers[] = {0, EPOLLET};
    for (size_t i = 0; i < COUNT(triggers); i++) {
        int epoll = MUST(epoll_create1(0));
        struct pipe pipe = make_pipe(0);
        struct pair pairs[] = {tcp_pair(), unix_pair(SOCK_STREAM), {pipe.writer, pipe.reader}, tcp_pair()};
        for (size_t j = 0; j < COUNT(pairs); j++) {
            MUST(watch(epoll, EPOLL_CTL_ADD, pairs[j].server, EPOLLIN | triggers[i]));
        }
        const int writes[] = {3, 1, 0, 2, 1, 3};
        for (size_t j = 0; j < COUNT(writes); j++) {
            put(pairs[writes[j]].client, "x");
            nap();
        }
        MUST(watch(epoll, EPOLL_CTL_ADD, MUST(eventfd(1, 0)), EPOLLIN | triggers[i]));
        MUST(watch(epoll, EPOLL_CTL_MOD, pairs[1].server, EPOLLIN | triggers[i]));
        show_order("two", epoll, 2);
        show_order("the rest", epoll, 8);
        put(pairs[2].client, "x");
        put(pairs[1].client, "x");
        show_order("after more", epoll, 8);
    }
}

/* Room to write is no edge for a reader, and input is none for a writer. A hang-up is one for both. */
static void epoll_directions(void) {
    static char bytes[65536];
    const struct pair pairs[] = {unix_pair(SOCK_STREAM), tcp_pair()};
    for (size_t i = 0; i < COUNT(pairs); i++) {
        int ours = pairs[i].client, theirs = pairs[i].server;
        int reader = epoll_on(ours, EPOLLIN | EPOLLET), writer = epoll_on(ours, EPOLLOUT | EPOLLET);
        show_next("writer", writer, -1);
        put(theirs, "unread");
        show_next("reader", reader, -1);
        show_next("writer after input", writer, 0);
        long sent = 0;
        for (ssize_t length; (length = send(ours, bytes, sizeof bytes, MSG_DONTWAIT)) > 0;) sent += length;
        while (sent > 0) sent -= MUST(read(theirs, bytes, sizeof bytes));
        show_next("writer after room", writer, -1);
        show_next("reader after room", reader, 0);
        put(ours, "unread");
        await_events(theirs, POLLIN);
        close(theirs);
        show_next("reader after a reset", reader, -1);
        show_next("writer after a reset", writer, -1);
    }
    int counter = MUST(eventfd(2, EFD_SEMAPHORE));
    int epoll = epoll_on(counter, EPOLLIN | EPOLLET);
    show_next("counter", epoll, 0);
    MUST(eventfd_read(counter, &(eventfd_t){0}));
    show_next("counter after a read", epoll, 0);
}

/* A descriptor on which several waits have found nothing is still reported once something happens to it. */
static void epoll_after_idling(void) {
    struct pair sent = tcp_pair(), ended = tcp_pair(), shut = tcp_pair();
    struct pipe written = make_pipe(0), closed = make_pipe(0);
    int counter = MUST(eventfd(0, 0)), changed = MUST(eventfd(0, 0));
    const int idle[] = {sent.server, ended.server, shut.server, written.reader, closed.reader, counter, changed};
    int epoll = MUST(epoll_create1(0));
    for (size_t i = 0; i < COUNT(idle); i++) MUST(watch(epoll, EPOLL_CTL_ADD, idle[i], EPOLLIN));
    for (size_t i = 0; i < COUNT(idle); i++) {
        show_next("idle", epoll, 0);
        show_next("still idle", epoll, 1);
        if (idle[i] == sent.server) put(sent.client, "x");
        else if (idle[i] == ended.server) close(ended.client);
        else if (idle[i] == shut.server) MUST(shutdown(shut.server, SHUT_RD));
        else if (idle[i] == written.reader) put(written.writer, "x");
        else if (idle[i] == closed.reader) close(closed.writer);
        else if (idle[i] == counter) MUST(eventfd_write(counter, 1));
        else MUST(watch(epoll, EPOLL_CTL_MOD, changed, EPOLLOUT));
        show_next("woken", epoll, -1);
        MUST(watch(epoll, EPOLL_CTL_DEL, idle[i], 0));
    }
}

static const struct test_case cases[] = {
    CASE(poll_entries), CASE(poll_rdnorm), CASE(select_time_left), CASE(select_closed), CASE(temporary_masks),
    CASE(epoll_errors), CASE(epoll_level), CASE(epoll_edge), CASE(epoll_oneshot), CASE(epoll_nested),
    CASE(epoll_closed), CASE(epoll_order), CASE(epoll_directions), CASE(epoll_after_idling),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
