/* The buffers of sockets: how much they take, and what happens when they are full. */
#include "check.h"

static char bytes[1 << 20];

/* Writes until the socket stays full, and returns the number of bytes. */
static long fill(int fd) {
    long total = 0;
    for (int round = 0; round < 3; round++, nap()) {
        for (ssize_t length; (length = send(fd, bytes, 65536, MSG_DONTWAIT)) > 0;) total += length;
    }
    return total;
}

/* What the reader has no room for waits at the writer, and still arrives after a close. */
static void megabyte(void) {
    struct pair pair = tcp_pair();
    long sent = fill(pair.client);
    int unsent = 0;
    MUST(ioctl(pair.client, TIOCOUTQ, &unsent));
    SHOW(sent > 1 << 20);
    SHOW(unsent > readable_bytes(pair.server));
    close(pair.client);
    nap();
    SHOW(drain(pair.server) == sent);
}

/* A connection inherits its listener's receive buffer before it is accepted. */
static void small_buffers(void) {
    int listener = make_listener("127.0.0.1");
    int client = make_socket(AF_INET, SOCK_STREAM);
    MUST(set_option(listener, SOL_SOCKET, SO_RCVBUF, 4096));
    MUST(set_option(client, SOL_SOCKET, SO_SNDBUF, 4096));
    MUST(connect_to(client, local_address(listener)));
    long sent = send(client, bytes, 200000, MSG_DONTWAIT);
    SHOW(sent > 0 && sent < 200000);
    sent += fill(client);
    SHOW(sent < 100000);
    close(client);
    SHOW(drain(MUST(accept(listener, NULL, NULL))) == sent);
}

static void small_unix_buffer(void) {
    struct pair stream = unix_pair(SOCK_STREAM), packets = unix_pair(SOCK_DGRAM);
    MUST(set_option(stream.client, SOL_SOCKET, SO_SNDBUF, 4096));
    MUST(set_option(packets.client, SOL_SOCKET, SO_SNDBUF, 4096));
    SHOW(fill(stream.client) < 20000);
    SHOW(send(packets.client, bytes, 20000, MSG_DONTWAIT));
}

/* TCP_USER_TIMEOUT ends a connection whose peer makes no room, and no other. */
static void user_timeout(void) {
    struct pair stuck = tcp_pair(), idle = tcp_pair();
    MUST(set_option(stuck.client, IPPROTO_TCP, TCP_USER_TIMEOUT, 100));
    MUST(set_option(idle.client, IPPROTO_TCP, TCP_USER_TIMEOUT, 100));
    put(idle.client, "unread");
    fill(stuck.client);
    await_events(stuck.client, 0);
    SHOW(send(stuck.client, "x", 1, MSG_NOSIGNAL));
    SHOW(send(idle.client, "x", 1, MSG_NOSIGNAL));
}

/* A socket that has shut both directions answers new bytes with a reset. SHUT_RD alone does not. */
static void shut_both_ways(void) {
    struct pair pair = tcp_pair();
    MUST(shutdown(pair.server, SHUT_RD));
    put(pair.client, "early");
    MUST(shutdown(pair.server, SHUT_RDWR));
    nap();
    show_ready("client", pair.client);
    while (send(pair.client, bytes, sizeof bytes, MSG_NOSIGNAL) != -1) continue;
    show_error("last send", errno);
    show_read("server", pair.server);
    show_read("server", pair.server);
}

static int count_kept(int buffer, size_t length) {
    int inbox = bound_socket("127.0.0.1", SOCK_DGRAM), sender = make_socket(AF_INET, SOCK_DGRAM), kept = 0;
    if (buffer) MUST(set_option(inbox, SOL_SOCKET, SO_RCVBUF, buffer));
    MUST(connect_to(sender, local_address(inbox)));
    for (int i = 0; i < 600; i++) MUST(send(sender, bytes, length, 0));
    nap();
    while (recv(inbox, bytes, 1, MSG_DONTWAIT) != -1) kept++;
    MUST(send(sender, bytes, length, 0));
    SHOW(recv(inbox, bytes, sizeof bytes, 0));
    return kept;
}

/* A full UDP socket drops datagrams, each of which costs more than its bytes. */
static void full_udp_socket(void) {
    SHOW(count_kept(0, 1000) < 600);
    int large = count_kept(100000, 1000), small = count_kept(100000, 1);
    SHOW(large > 50 && large < 200);
    SHOW(small > 150 && small < 600);
    SHOW(count_kept(4096, 20000));
}

static const struct test_case cases[] = {
    CASE(megabyte), CASE(small_buffers), CASE(small_unix_buffer), CASE(user_timeout), CASE(shut_both_ways),
    CASE(full_udp_socket),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
