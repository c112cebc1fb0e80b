/* TCP over IPv4's loopback. */
#include "check.h"

/* Each end sees the other's address, and an accepted socket has only the flags of accept4. */
static void connection(void) {
    int listener = make_listener("127.0.0.1");
    int client = make_socket(AF_INET, SOCK_STREAM);
    MUST(fcntl(listener, F_SETFL, O_NONBLOCK));
    SHOW(accept(listener, NULL, NULL));
    SHOW(connect_to(client, local_address(listener)));
    await_events(listener, POLLIN);
    struct address from = {.length = sizeof from.storage};
    int server = MUST(accept4(listener, &from.any, &from.length, SOCK_CLOEXEC));
    SHOW(same_address(from, local_address(client)));
    SHOW(same_address(peer_address(client), local_address(server)));
    SHOW(fcntl(server, F_GETFL));
    SHOW(fcntl(server, F_GETFD));
    SHOW(connect_to(client, local_address(listener)));
}

/* A socket without a connection can neither carry data nor accept. */
static void unconnected(void) {
    int fd = make_socket(AF_INET, SOCK_STREAM);
    show_ready("fresh", fd);
    show_read("read", fd);
    SHOW(send(fd, "x", 1, MSG_NOSIGNAL));
    SHOW(accept(fd, NULL, NULL));
    SHOW(shutdown(fd, SHUT_RDWR));
    SHOW(listen(make_pipe(0).reader, 1));
}

/* A port has one owner, unless all set SO_REUSEADDR and none listens, or all set SO_REUSEPORT. */
static void bind_twice(void) {
    const int options[] = {SO_KEEPALIVE, SO_REUSEADDR, SO_REUSEPORT};
    for (size_t i = 0; i < COUNT(options); i++) {
        int fds[3];
        for (size_t j = 0; j < COUNT(fds); j++) {
            fds[j] = make_socket(AF_INET, SOCK_STREAM);
            MUST(set_option(fds[j], SOL_SOCKET, options[i], 1));
        }
        show("option", options[i]);
        MUST(bind_to(fds[0], address_of("127.0.0.1", 0)));
        SHOW(bind_to(fds[0], address_of("127.0.0.1", 0)));
        SHOW(bind_to(fds[1], local_address(fds[0])));
        SHOW(listen(fds[0], 1));
        SHOW(bind_to(fds[2], address_of("0.0.0.0", port_of(fds[0]))));
    }
}

/* A socket whose connect was refused may try again. */
static void connect_again(void) {
    int listener = bound_socket("127.0.0.1", SOCK_STREAM);
    int fd = make_socket(AF_INET, SOCK_STREAM);
    SHOW(connect_to(fd, local_address(listener)));
    MUST(listen(listener, 1));
    SHOW(connect_to(fd, local_address(listener)));
}

/* A connect that does not block reports its outcome by poll, and once by SO_ERROR. */
static void connect_nonblocking(void) {
    const int targets[] = {make_listener("127.0.0.1"), bound_socket("127.0.0.1", SOCK_STREAM)};
    for (size_t i = 0; i < COUNT(targets); i++) {
        int fd = make_socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK);
        SHOW(connect_to(fd, local_address(targets[i])));
        await_events(fd, POLLOUT);
        SHOW_ERROR(get_option(fd, SOL_SOCKET, SO_ERROR));
        SHOW_ERROR(get_option(fd, SOL_SOCKET, SO_ERROR));
        show_ready("afterwards", fd);
    }
}

/* While the backlog is full, connect waits, and SO_SNDTIMEO ends the wait. */
static void connect_timeout(void) {
    int listener = bound_socket("127.0.0.1", SOCK_STREAM);
    MUST(listen(listener, 1));
    for (int i = 0; i < 10; i++) {
        int fd = make_socket(AF_INET, SOCK_STREAM);
        set_timeout(fd, SO_SNDTIMEO, 20);
        if (connect_to(fd, local_address(listener)) == -1) {
            show_error("first failure", errno);
            return;
        }
    }
    puts("first failure: none");
}

/* MSG_PEEK leaves the data, MSG_WAITALL waits for all of it, and MSG_DONTWAIT for none. */
static void receive_flags(void) {
    struct pair pair = tcp_pair();
    char text[8] = "";
    SHOW(recv(pair.server, text, 6, MSG_DONTWAIT));
    put(pair.client, "abc");
    SHOW(recv(pair.server, text, 2, MSG_PEEK));
    SHOW(readable_bytes(pair.server));
    pid_t child = must_fork();
    if (child == 0) {
        nap();
        put(pair.client, "def");
        _exit(0);
    }
    SHOW(recv(pair.server, text, 6, MSG_WAITALL));
    printf("text: %s\n", text);
    reap("sender", child);
}

/* shutdown ends one direction, and POLLHUP comes when both have ended. */
static void half_close(void) {
    struct pair pair = tcp_pair();
    handle(SIGPIPE, count_signal, 0);
    SHOW(shutdown(pair.client, SHUT_WR));
    show_read("server", pair.server);
    show_ready("server", pair.server);
    SHOW(send(pair.client, "x", 1, MSG_NOSIGNAL));
    SHOW(send(pair.client, "x", 1, 0));
    SHOW(caught[SIGPIPE]);
    put(pair.server, "reply");
    show_read("client", pair.client);
    close(pair.server);
    show_read("client", pair.client);
    show_ready("client", pair.client);
}

static void show_reset(int fd) {
    await_events(fd, 0);
    show_read("first read", fd);
    show_read("second read", fd);
    SHOW(send(fd, "x", 1, MSG_NOSIGNAL));
}

/* A close with unread data, or with a linger of 0, resets the connection, which the peer is told once. */
static void reset(void) {
    struct pair unread = tcp_pair();
    put(unread.client, "x");
    await_events(unread.server, POLLIN);
    close(unread.server);
    show_reset(unread.client);
    struct pair abrupt = tcp_pair();
    SHOW(setsockopt(abrupt.server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)));
    close(abrupt.server);
    show_reset(abrupt.client);
}

/* The first write to a closed peer succeeds, and its answer makes the next one fail. */
static void write_after_close(void) {
    struct pair pair = tcp_pair();
    close(pair.server);
    show_read("end", pair.client);
    SHOW(send(pair.client, "x", 1, MSG_NOSIGNAL));
    await_events(pair.client, 0);
    SHOW(send(pair.client, "x", 1, MSG_NOSIGNAL));
}

/* A sender that nobody reads comes to a halt, and all that it sent arrives after its close. */
static void backpressure(void) {
    static char bytes[16384];
    struct pair pair = tcp_pair();
    MUST(set_option(pair.client, SOL_SOCKET, SO_SNDBUF, 65536));
    long sent = 0;
    for (ssize_t length; (length = send(pair.client, bytes, sizeof bytes, MSG_DONTWAIT)) > 0;) sent += length;
    show_error("last send", errno);
    close(pair.client);
    SHOW(drain(pair.server) == sent);
}

static void urgent_inline(void) {
    struct pair pair = tcp_pair();
    MUST(set_option(pair.server, SOL_SOCKET, SO_OOBINLINE, 1));
    SHOW(send(pair.client, "!", 1, MSG_OOB));
    show_read("in the stream", pair.server);
}

static void *write_twice_and_close(void *fd) {
    for (int i = 0; i < 2; i++) {
        nap();
        put(*(int *)fd, "cd");
    }
    nap();
    close(*(int *)fd);
    return NULL;
}

/* MSG_PEEK with MSG_WAITALL waits for all bytes, until the timeout or the end of the stream. */
static void peek_at_all(void) {
    struct pair pair = tcp_pair();
    char text[16] = "";
    put(pair.client, "ab");
    await_events(pair.server, POLLIN);
    set_timeout(pair.server, SO_RCVTIMEO, 10);
    SHOW(recv(pair.server, text, 6, MSG_PEEK | MSG_WAITALL));
    set_timeout(pair.server, SO_RCVTIMEO, 0);
    pthread_t thread = start_thread(write_twice_and_close, &pair.client);
    SHOW(recv(pair.server, text, 6, MSG_PEEK | MSG_WAITALL));
    SHOW(recv(pair.server, text, 12, MSG_PEEK | MSG_WAITALL));
    puts(text);
    pthread_join(thread, NULL);
}

static struct tcp_info info_of(int fd) {
    struct tcp_info info;
    MUST(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}));
    return info;
}

/* TCP_INFO follows both ends through a close, and shows a listener's queue. */
static void information(void) {
    int listener = make_listener("127.0.0.1");
    struct pair pair = connect_pair(listener);
    struct tcp_info info = info_of(pair.client);
    SHOW(info.tcpi_state);
    SHOW(info.tcpi_snd_mss > 1000 && info.tcpi_rcv_mss > 0 && info.tcpi_snd_cwnd > 0 && info.tcpi_rto > 0);
    SHOW(get_option(pair.client, IPPROTO_TCP, TCP_MAXSEG) == (int)info.tcpi_snd_mss);
    MUST(shutdown(pair.client, SHUT_WR));
    await_events(pair.server, POLLIN);
    /* Linux delays its acknowledgement. */
    while (info_of(pair.client).tcpi_state == TCP_FIN_WAIT1) nap();
    SHOW(info_of(pair.client).tcpi_state);
    SHOW(info_of(pair.server).tcpi_state);
    MUST(shutdown(pair.server, SHUT_WR));
    await_events(pair.client, POLLIN);
    while (info_of(pair.server).tcpi_state == TCP_LAST_ACK) nap();
    SHOW(info_of(pair.client).tcpi_state);
    SHOW(info_of(pair.server).tcpi_state);
    MUST(connect_to(make_socket(AF_INET, SOCK_STREAM), local_address(listener)));
    await_events(listener, POLLIN);
    SHOW(info_of(listener).tcpi_state);
    SHOW(info_of(listener).tcpi_unacked);
    SHOW(info_of(listener).tcpi_sacked);
}

static const struct test_case cases[] = {
    CASE(urgent_inline),
    CASE(connection), CASE(unconnected), CASE(bind_twice), CASE(connect_again), CASE(connect_nonblocking),
    CASE(connect_timeout), CASE(receive_flags), CASE(half_close), CASE(reset), CASE(write_after_close),
    CASE(backpressure), CASE(peek_at_all), CASE(information),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
