/* Who may have a port: connections keep theirs, a process that dies leaves some behind, and groups share one. */
#include "check.h"

static int socket_with(int type, int option) {
    int fd = make_socket(AF_INET, type);
    if (option) MUST(set_option(fd, SOL_SOCKET, option, 1));
    return fd;
}

static int listener_with(int option, const char *host, in_port_t port) {
    int fd = socket_with(SOCK_STREAM | SOCK_NONBLOCK, option);
    MUST(bind_to(fd, address_of(host, port)));
    MUST(listen(fd, 128));
    return fd;
}

/* Prints whether a server could start at a port: without an option, with SO_REUSEADDR, and with SO_REUSEPORT. */
static void show_restart(const char *label, in_port_t port) {
    const int options[] = {0, SO_REUSEADDR, SO_REUSEPORT};
    printf("%s:", label);
    for (size_t i = 0; i < COUNT(options); i++) {
        int fd = socket_with(SOCK_STREAM, options[i]);
        int has_failed = bind_to(fd, address_of("127.0.0.1", port)) == -1 || listen(fd, 1) == -1;
        printf(" %s", has_failed ? strerrorname_np(errno) : "ok");
        close(fd);
    }
    puts("");
}

static int dial(const char *host, in_port_t port) {
    int fd = make_socket(AF_INET, SOCK_STREAM);
    MUST(connect_to(fd, address_of(host, port)));
    return fd;
}

static int accept_next(int listener) {
    await_events(listener, POLLIN);
    return MUST(accept(listener, NULL, NULL));
}

/* A server is killed with one idle connection, one with unread bytes, and one that it has not accepted. */
static void killed_server(void) {
    const int options[] = {0, SO_REUSEADDR, SO_REUSEPORT};
    for (size_t i = 0; i < COUNT(options); i++) {
        int listener = listener_with(options[i], "127.0.0.1", 0);
        in_port_t port = port_of(listener);
        struct pipe gate = make_pipe(0);
        pid_t server = must_fork();
        if (server == 0) {
            accept_next(listener);
            await_events(accept_next(listener), POLLIN);
            notify(gate);
            for (;;) pause();
        }
        close(listener);
        int idle = dial("127.0.0.1", port), busy = dial("127.0.0.1", port), queued = dial("127.0.0.1", port);
        put(busy, "request");
        await(gate);
        MUST(kill(server, SIGKILL));
        reap("server", server);
        show_read("idle", idle);
        show_read("busy", busy);
        show_read("queued", queued);
        SHOW(connect_to(make_socket(AF_INET, SOCK_STREAM), address_of("127.0.0.1", port)));
        show_restart("FIN_WAIT2", port);
        close(idle);
        nap();
        show_restart("TIME_WAIT", port);
    }
}

/* Only the end that closes first keeps its port, and a reset frees it. */
static void who_lingers(void) {
    enum { CLIENT_FIRST, SERVER_FIRST, LINGER_ZERO, UNREAD, LATE_WRITE, HALF_CLOSED, WAYS };
    for (int way = 0; way < WAYS; way++) {
        int listener = make_listener("127.0.0.1");
        struct pair pair = connect_pair(listener);
        in_port_t port = port_of(listener);
        close(listener);
        show("way", way);
        show_restart("open", port);
        if (way == CLIENT_FIRST) close(pair.client);
        if (way == LINGER_ZERO) MUST(setsockopt(pair.server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, 8));
        if (way == UNREAD) put(pair.client, "x");
        if (way == HALF_CLOSED) MUST(shutdown(pair.server, SHUT_WR));
        if (way == HALF_CLOSED) close(pair.client);
        close(pair.server);
        if (way == SERVER_FIRST) close(pair.client);
        if (way == UNREAD) show_read("client", pair.client);
        if (way == LATE_WRITE) nap();
        if (way == LATE_WRITE) put(pair.client, "x");
        nap();
        show_restart("closed", port);
    }
}

/* A port that connect has chosen is taken too, but only at the connection's own address. */
static void port_of_client(void) {
    int client = tcp_pair().client;
    SHOW(bind_to(make_socket(AF_INET, SOCK_STREAM), local_address(client)));
    SHOW(bind_to(make_socket(AF_INET, SOCK_STREAM), address_of("0.0.0.0", port_of(client))));
    SHOW(bind_to(make_socket(AF_INET, SOCK_STREAM), address_of("127.0.0.9", port_of(client))));
}

/* SO_REUSEADDR counts even if it is set after bind. */
static void option_after_bind(void) {
    int listener = bound_socket("127.0.0.1", SOCK_STREAM);
    in_port_t port = port_of(listener);
    MUST(set_option(listener, SOL_SOCKET, SO_REUSEADDR, 1));
    show_restart("bound", port);
    MUST(listen(listener, 1));
    close(connect_pair(listener).server);
    close(listener);
    show_restart("closed", port);
}

/* A connection comes from the address that its socket is bound to, and no two have the same pair of addresses. */
static void source_address(void) {
    int listener = make_listener("127.0.0.3");
    show_host("unbound", peer_address(connect_pair(listener).server));
    int first = socket_with(SOCK_STREAM, SO_REUSEADDR), second = socket_with(SOCK_STREAM, SO_REUSEADDR);
    MUST(bind_to(first, address_of("127.0.0.7", 0)));
    MUST(bind_to(second, local_address(first)));
    MUST(connect_to(first, local_address(listener)));
    show_host("bound", peer_address(accept_next(listener)));
    SHOW(connect_to(second, local_address(listener)));
}

static int count_accepted(int listener) {
    int count = 0;
    while (accept(listener, NULL, NULL) != -1) count++;
    return count;
}

/* The listener at a specific address wins, whichever came first, and the wildcard takes over when it closes. */
static void specific_beside_wildcard(void) {
    const char *hosts[] = {"127.0.0.1", "0.0.0.0"};
    for (int first = 0; first < 2; first++) {
        int fds[2];
        fds[first] = listener_with(SO_REUSEPORT, hosts[first], 0);
        in_port_t port = port_of(fds[first]);
        fds[!first] = listener_with(SO_REUSEPORT, hosts[!first], port);
        for (int i = 0; i < 8; i++) dial("127.0.0.1", port);
        dial("127.0.0.2", port);
        nap();
        SHOW(count_accepted(fds[0]));
        SHOW(count_accepted(fds[1]));
        close(fds[0]);
        dial("127.0.0.1", port);
        SHOW_OK(accept_next(fds[1]));
    }
}

/* Each listener of a group has its own queue, which is reset when its process dies. The other then gets all. */
static void group_of_listeners(void) {
    int ours = listener_with(SO_REUSEPORT, "127.0.0.1", 0);
    in_port_t port = port_of(ours);
    int theirs = listener_with(SO_REUSEPORT, "127.0.0.1", port);
    pid_t other = idle_child();
    close(theirs);
    struct pollfd clients[48];
    for (size_t i = 0; i < COUNT(clients); i++) clients[i] = (struct pollfd){.fd = dial("127.0.0.1", port)};
    nap();
    int accepted = count_accepted(ours);
    SHOW(accepted > 0 && accepted < 48);
    MUST(kill(other, SIGKILL));
    reap("other", other);
    nap();
    SHOW(accepted + poll(clients, COUNT(clients), 0));
    for (int i = 0; i < 8; i++) dial("127.0.0.1", port);
    nap();
    SHOW(count_accepted(ours));
}

static int receiver_with(int option, const char *host, in_port_t port) {
    int fd = socket_with(SOCK_DGRAM | SOCK_NONBLOCK, option);
    MUST(bind_to(fd, address_of(host, port)));
    return fd;
}

static int count_received(int fd) {
    int count = 0;
    for (char byte; read(fd, &byte, 1) != -1;) count++;
    return count;
}

static void send_from_many(int senders, int each, struct address to) {
    for (int i = 0; i < senders; i++) {
        int fd = make_socket(AF_INET, SOCK_DGRAM);
        for (int j = 0; j < each; j++) MUST(send_to(fd, "x", to));
    }
    nap();
}

/* A group of UDP sockets shares the senders, and each sender stays with one. A connected member gets only its peer. */
static void group_of_receivers(void) {
    int first = receiver_with(SO_REUSEPORT, "127.0.0.1", 0);
    struct address to = local_address(first);
    int second = receiver_with(SO_REUSEPORT, "127.0.0.1", port_of(first));
    int wildcard = receiver_with(SO_REUSEPORT, "0.0.0.0", port_of(first));
    send_from_many(48, 1, to);
    int share = count_received(first);
    SHOW(share > 0 && share < 48);
    SHOW(share + count_received(second));
    send_from_many(1, 10, to);
    SHOW(count_received(first) * count_received(second));
    int peer = bound_socket("127.0.0.1", SOCK_DGRAM);
    MUST(connect_to(second, local_address(peer)));
    MUST(send_to(peer, "x", to));
    send_from_many(8, 1, to);
    SHOW(count_received(first));
    SHOW(count_received(second));
    SHOW(count_received(wildcard));
    close(first);
    send_from_many(8, 1, to);
    SHOW(count_received(wildcard));
}

/* With SO_REUSEADDR, the UDP socket that was bound last gets all. */
static void last_receiver_wins(void) {
    int first = receiver_with(SO_REUSEADDR, "127.0.0.1", 0);
    int second = receiver_with(SO_REUSEADDR, "127.0.0.1", port_of(first));
    send_from_many(8, 1, local_address(first));
    SHOW(count_received(first));
    SHOW(count_received(second));
}

static const struct test_case cases[] = {
    CASE(killed_server), CASE(who_lingers), CASE(port_of_client), CASE(option_after_bind), CASE(source_address),
    CASE(specific_beside_wildcard), CASE(group_of_listeners), CASE(group_of_receivers), CASE(last_receiver_wins),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
