/* IPv6, and how it meets IPv4. These cases need a machine that has the address ::1. */
#include "check.h"

static int six_socket(int type, int v6only) {
    int fd = make_socket(AF_INET6, type);
    MUST(set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, v6only));
    return fd;
}

/* TCP and UDP work over ::1 as they do over 127.0.0.1. */
static void loopback(void) {
    struct pair pair = connect_pair(make_listener("::1"));
    show_host("peer", peer_address(pair.server));
    SHOW(same_address(peer_address(pair.server), local_address(pair.client)));
    put(pair.client, "stream");
    show_read("tcp", pair.server);
    int fd = bound_socket("::1", SOCK_DGRAM);
    SHOW(send_to(fd, "datagram", local_address(fd)));
    show_read("udp", fd);
}

/* The wildcard of IPv6 shares a port with IPv4 only under IPV6_V6ONLY, which a bind makes final. */
static void dual_stack(void) {
    /* This socket only finds a port that is free in both families. */
    int finder = six_socket(SOCK_STREAM, 0);
    int four = make_socket(AF_INET, SOCK_STREAM);
    MUST(set_option(finder, SOL_SOCKET, SO_REUSEADDR, 1));
    MUST(set_option(four, SOL_SOCKET, SO_REUSEADDR, 1));
    MUST(bind_to(finder, address_of("::", 0)));
    MUST(bind_to(four, address_of("0.0.0.0", port_of(finder))));
    close(finder);
    SHOW(bind_to(six_socket(SOCK_STREAM, 0), address_of("::", port_of(four))));
    int six = six_socket(SOCK_STREAM, 1);
    SHOW(bind_to(six, address_of("::", port_of(four))));
    SHOW(set_option(six, IPPROTO_IPV6, IPV6_V6ONLY, 0));
}

/* A socket of IPv6 meets IPv4 under mapped addresses, unless it has IPV6_V6ONLY. */
static void mapped_addresses(void) {
    int listener = six_socket(SOCK_STREAM, 0);
    SHOW(bind_to(listener, address_of("::ffff:127.0.0.1", 0)));
    MUST(listen(listener, 8));
    int client = make_socket(AF_INET, SOCK_STREAM);
    SHOW(connect_to(client, address_of("127.0.0.1", port_of(listener))));
    show_host("the server sees", peer_address(MUST(accept(listener, NULL, NULL))));
    show_host("the client sees", peer_address(client));
    SHOW(connect_to(six_socket(SOCK_STREAM, 1), local_address(listener)));
}

/* A disconnected socket chooses its address anew, which getaddrinfo relies on to sort its results. */
static void udp_connect_again(void) {
    int fd = six_socket(SOCK_DGRAM, 0);
    SHOW(connect_to(fd, local_address(bound_socket("::1", SOCK_DGRAM))));
    show_host("first", local_address(fd));
    SHOW(connect(fd, &(struct sockaddr){.sa_family = AF_UNSPEC}, sizeof(struct sockaddr)));
    show_host("between", local_address(fd));
    SHOW(connect_to(fd, local_address(bound_socket("127.0.0.1", SOCK_DGRAM))));
    show_host("second", local_address(fd));
}

/* A socket of IPv6 takes an address of IPv4 only in its own form, or as the receiver of a datagram. */
static void other_family(void) {
    struct address listening = local_address(make_listener("127.0.0.1"));
    SHOW(bind_to(make_socket(AF_INET6, SOCK_STREAM), address_of("127.0.0.1", 0)));
    SHOW(bind_to(make_socket(AF_INET6, SOCK_DGRAM), address_of("127.0.0.1", 0)));
    SHOW(connect_to(make_socket(AF_INET6, SOCK_STREAM), listening));
    SHOW(connect_to(make_socket(AF_INET6, SOCK_DGRAM), listening));
    listening.length = sizeof listening.storage;
    SHOW(connect_to(make_socket(AF_INET6, SOCK_STREAM), listening));
}

static int shared_listener(const char *host, in_port_t port, int is_only_six) {
    struct address address = address_of(host, port);
    int fd = make_socket(address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK);
    MUST(set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1));
    if (is_only_six) MUST(set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1));
    MUST(bind_to(fd, address));
    MUST(listen(fd, 16));
    return fd;
}

static void show_share(const char *host, int listener) {
    struct address to = address_of(host, port_of(listener));
    int accepted = 0;
    for (int i = 0; i < 8; i++) MUST(connect_to(make_socket(to.any.sa_family, SOCK_STREAM), to));
    nap();
    while (accept(listener, NULL, NULL) != -1) accepted++;
    show(host, accepted);
}

/* At a shared port, the wildcard of IPv4 wins over that of both families, and ::1 over the wildcard of IPv6. */
static void shared_port(void) {
    int four = shared_listener("0.0.0.0", 0, 0);
    int both = shared_listener("::", port_of(four), 0);
    show_share("127.0.0.1", four);
    show_share("::1", both);
    int specific = shared_listener("::1", 0, 0);
    shared_listener("::", port_of(specific), 1);
    show_share("::1", specific);
}

/* A connection over IPv4 of a listener for both families keeps its port from sockets of IPv4 too. */
static void lingering_of_both(void) {
    int listener = make_socket(AF_INET6, SOCK_STREAM), client = make_socket(AF_INET, SOCK_STREAM);
    MUST(set_option(listener, IPPROTO_IPV6, IPV6_V6ONLY, 0));
    MUST(listen(listener, 1));
    in_port_t port = port_of(listener);
    MUST(connect_to(client, address_of("127.0.0.1", port)));
    close(MUST(accept(listener, NULL, NULL)));
    close(listener);
    SHOW(bind_to(make_socket(AF_INET, SOCK_STREAM), address_of("0.0.0.0", port)));
    SHOW(bind_to(make_socket(AF_INET6, SOCK_STREAM), address_of("::", port)));
    SHOW(bind_to(make_socket(AF_INET6, SOCK_STREAM), address_of("::1", port)));
}

static const struct test_case cases[] = {
    CASE(loopback), CASE(dual_stack), CASE(mapped_addresses), CASE(udp_connect_again), CASE(other_family),
    CASE(shared_port), CASE(lingering_of_both),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
