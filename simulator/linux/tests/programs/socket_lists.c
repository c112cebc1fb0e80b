/* Lists of sockets: sock_diag and /proc/net. The real machine has others, so each case looks only at its own. */
#include "check.h"
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <sys/un.h>

#define ALL_STATES 0xfff

struct replies {
    int count;
    /* It is 0 if there was none. */
    int error;
    /* Each begins with its header. */
    _Alignas(struct nlmsghdr) char messages[1024][512];
};

/* Sends a request with an optional filter, and returns the replies, which last until the next call. */
static const struct replies *ask_as(int kind, int flags, const void *request, size_t length, const void *code,
                                    size_t code_length) {
    static struct replies replies;
    static _Alignas(struct nlmsghdr) char bytes[8192];
    int fd = MUST(socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG));
    struct rtattr attribute = {RTA_LENGTH(code_length), INET_DIAG_REQ_BYTECODE};
    struct nlmsghdr header = {NLMSG_LENGTH(length) + (code ? attribute.rta_len : 0), kind, NLM_F_REQUEST | flags, 7, 0};
    struct iovec pieces[] = {{&header, sizeof header}, {(void *)request, length}, {&attribute, sizeof attribute},
                             {(void *)code, code_length}};
    MUST(writev(fd, pieces, code ? 4 : 2));
    replies.count = replies.error = 0;
    for (int is_done = 0; !is_done;) {
        int left = MUST(recv(fd, bytes, sizeof bytes, 0));
        for (struct nlmsghdr *reply = (void *)bytes; NLMSG_OK(reply, left); reply = NLMSG_NEXT(reply, left)) {
            is_done = reply->nlmsg_type != kind || !(reply->nlmsg_flags & NLM_F_MULTI);
            if (reply->nlmsg_type != kind) replies.error = -*(int *)NLMSG_DATA(reply);
            else if (replies.count < 1024) memcpy(replies.messages[replies.count++], reply, 512);
        }
    }
    close(fd);
    return &replies;
}

static const struct replies *ask(int flags, const void *request, size_t length, const void *code, size_t code_length) {
    return ask_as(SOCK_DIAG_BY_FAMILY, flags, request, length, code, code_length);
}

static const void *body_of(const struct replies *replies, int index) { return NLMSG_DATA(replies->messages[index]); }

static const void *find_attribute(const struct replies *replies, int index, size_t body_length, int kind) {
    int left = ((const struct nlmsghdr *)replies->messages[index])->nlmsg_len - NLMSG_LENGTH(body_length);
    const struct rtattr *attribute = (const void *)((const char *)body_of(replies, index) + body_length);
    for (; RTA_OK(attribute, left); attribute = RTA_NEXT(attribute, left)) {
        if (attribute->rta_type == kind) return RTA_DATA(attribute);
    }
    return NULL;
}

/* Prints the sockets at a port of 127.0.0.77, in the order of their states, and whether each is that of `fd`. */
static void show_port(const char *label, int protocol, in_port_t port, int fd) {
    printf("%s:\n", label);
    for (int state = TCP_ESTABLISHED; state <= TCP_CLOSING; state++) {
        struct inet_diag_req_v2 request = {AF_INET, protocol, 0, 0, 1 << state, {.idiag_sport = port}};
        const struct replies *replies = ask(NLM_F_DUMP, &request, sizeof request, NULL, 0);
        for (int i = 0; i < replies->count; i++) {
            const struct inet_diag_msg *it = body_of(replies, i);
            if (it->id.idiag_src[0] != inet_addr("127.0.0.77")) continue;
            const char *owner = it->idiag_inode == stat_of(fd).st_ino ? "ours" : it->idiag_inode ? "another" : "none";
            struct in_addr peer = {it->id.idiag_dst[0]};
            printf("  state %d, to %s, socket %s", it->idiag_state, inet_ntoa(peer), owner);
            if (protocol == IPPROTO_UDP) printf(", has input %d\n", it->idiag_rqueue > 0);
            else if (state == TCP_TIME_WAIT) printf(", timer %d of %d\n", it->idiag_timer, it->idiag_expires > 30000);
            else printf(", queues %u %u\n", it->idiag_rqueue, it->idiag_wqueue);
        }
    }
}

/* Prints how many lines of /proc/net/tcp have a port of 127.0.0.77 in a state. */
static void show_lines(in_port_t port, unsigned state) {
    FILE *file = fopen("/proc/net/tcp", "r");
    int count = 0;
    for (char line[256]; fgets(line, sizeof line, file);) {
        unsigned host, local, found;
        if (sscanf(line, "%*d: %x:%x %*x:%*x %x", &host, &local, &found) != 3) continue;
        count += host == inet_addr("127.0.0.77") && local == ntohs(port) && found == state;
    }
    printf("lines in state %u: %d\n", state, count);
    fclose(file);
}

/* A connection is listed before it is accepted, and after it is closed. */
static void life_of_connection(void) {
    int listener = make_listener("127.0.0.77"), client = make_socket(AF_INET, SOCK_STREAM);
    in_port_t port = port_of(listener);
    MUST(connect_to(client, local_address(listener)));
    await_events(listener, POLLIN);
    show_port("not accepted", IPPROTO_TCP, port, listener);
    show_lines(port, TCP_ESTABLISHED);
    int server = MUST(accept(listener, NULL, NULL));
    close(listener);
    put(client, "abc");
    await_events(server, POLLIN);
    show_port("accepted", IPPROTO_TCP, port, server);
    show_read("server", server);
    close(server);
    show_read("client", client);
    close(client);
    nap();
    show_port("closed", IPPROTO_TCP, port, 1);
    show_lines(port, TCP_TIME_WAIT);
}

static void datagram_sockets(void) {
    int fd = bound_socket("127.0.0.77", SOCK_DGRAM);
    show_port("bound", IPPROTO_UDP, port_of(fd), fd);
    MUST(connect_to(fd, local_address(fd)));
    put(fd, "x");
    await_events(fd, POLLIN);
    show_port("connected", IPPROTO_UDP, port_of(fd), fd);
}

static void show_selected(const char *label, int fd, const void *code, size_t length) {
    struct inet_diag_req_v2 request = {AF_INET, IPPROTO_TCP, 0, 0, 1 << TCP_LISTEN, {0}};
    const struct replies *replies = ask(NLM_F_DUMP, &request, sizeof request, code, length);
    int count = 0;
    for (int i = 0; i < replies->count; i++) {
        count += ((const struct inet_diag_msg *)body_of(replies, i))->idiag_inode == stat_of(fd).st_ino;
    }
    if (replies->error) show_error(label, replies->error);
    else show(label, count);
}

#define SHOW_SELECTED(label, fd, ...)                                                                                  \
    do {                                                                                                               \
        const struct inet_diag_bc_op code[] = {__VA_ARGS__};                                                           \
        show_selected(label, fd, code, sizeof code);                                                                   \
    } while (0)

/* Filters compare ports and networks, and jump. One that could jump astray is refused. */
static void filters(void) {
    int fd = make_listener("127.0.0.77");
    unsigned short port = ntohs(port_of(fd));
    const int comparisons[] = {INET_DIAG_BC_S_GE, INET_DIAG_BC_S_LE, INET_DIAG_BC_S_EQ, INET_DIAG_BC_D_GE,
                               INET_DIAG_BC_D_LE, INET_DIAG_BC_D_EQ};
    for (size_t i = 0; i < COUNT(comparisons); i++) {
        for (int step = -1; step <= 1; step++) SHOW_SELECTED("port", fd, {comparisons[i], 8, 12}, {0, 0, port + step});
    }
    SHOW_SELECTED("not this port", fd, {INET_DIAG_BC_S_EQ, 8, 12}, {0, 0, port}, {INET_DIAG_BC_JMP, 4, 8});
    SHOW_SELECTED("not another", fd, {INET_DIAG_BC_S_EQ, 8, 12}, {0, 0, 1}, {INET_DIAG_BC_JMP, 4, 8});
    SHOW_SELECTED("automatic", fd, {INET_DIAG_BC_AUTO, 4, 8});
    SHOW_SELECTED("unknown", fd, {99, 4, 8});
    SHOW_SELECTED("endless", fd, {INET_DIAG_BC_JMP, 4, 0});
    SHOW_SELECTED("too far", fd, {INET_DIAG_BC_JMP, 4, 12});
    SHOW_SELECTED("no operand", fd, {INET_DIAG_BC_S_EQ, 4, 8});
    const int prefixes[] = {0, 25, 26, 32, 33};
    for (size_t i = 0; i < COUNT(prefixes); i++) {
        struct {
            struct inet_diag_bc_op op;
            unsigned char family, prefix;
            int port;
            in_addr_t network;
        } code = {{INET_DIAG_BC_S_COND, 16, 20}, AF_INET, prefixes[i], i ? port : -1, inet_addr("127.0.0.1")};
        show_selected("network", fd, &code, sizeof code);
    }
}

/* A long list comes in several datagrams. */
static void many(void) {
    for (int i = 0; i < 200; i++) make_listener("127.0.0.77");
    SHOW_SELECTED("the last", make_listener("127.0.0.77"), {INET_DIAG_BC_NOP, 4, 4});
}

/* A request without NLM_F_DUMP names one socket by its addresses. */
static void single(void) {
    struct pair pair = tcp_pair();
    in_addr_t host = inet_addr("127.0.0.1");
    struct inet_diag_req_v2 request = {AF_INET, IPPROTO_TCP, 1 << (INET_DIAG_INFO - 1), 0, ALL_STATES,
                                       {port_of(pair.server), port_of(pair.client), {host}, {host}, 0, {~0U, ~0U}}};
    const struct replies *replies = ask(0, &request, sizeof request, NULL, 0);
    const struct inet_diag_msg *found = body_of(replies, 0);
    SHOW(found->idiag_inode == stat_of(pair.server).st_ino && found->idiag_uid == getuid());
    SHOW(((const struct tcp_info *)find_attribute(replies, 0, sizeof *found, INET_DIAG_INFO))->tcpi_state);
    request.id.idiag_src[0] = inet_addr("127.0.0.78");
    SHOW_ERROR(ask(0, &request, sizeof request, NULL, 0)->error);
    SHOW_ERROR(ask(NLM_F_DUMP, &request, 8, NULL, 0)->error);
    request.sdiag_protocol = 200;
    SHOW_ERROR(ask(NLM_F_DUMP, &request, sizeof request, NULL, 0)->error);
}

/* The request from before Linux 3.3 lists TCP too. An unknown request is an error. */
static void old_request(void) {
    int fd = make_listener("127.0.0.77");
    struct inet_diag_req request = {.idiag_states = 1 << TCP_LISTEN, .id.idiag_sport = port_of(fd)};
    const struct replies *replies = ask_as(TCPDIAG_GETSOCK, NLM_F_DUMP, &request, sizeof request, NULL, 0);
    for (int i = 0; i < replies->count; i++) {
        const struct inet_diag_msg *it = body_of(replies, i);
        if (it->idiag_inode == stat_of(fd).st_ino) SHOW(it->idiag_wqueue);
    }
    SHOW_ERROR(ask_as(99, NLM_F_DUMP, &request, sizeof request, NULL, 0)->error);
}

static void show_unix(const char *label, int flags, int fd, int peer) {
    struct unix_diag_req request = {AF_UNIX, 0, 0, ALL_STATES, stat_of(fd).st_ino,
                                    UDIAG_SHOW_NAME | UDIAG_SHOW_PEER | UDIAG_SHOW_RQLEN, {~0U, ~0U}};
    const struct replies *replies = ask(flags, &request, sizeof request, NULL, 0);
    for (int i = 0; i < replies->count; i++) {
        const struct unix_diag_msg *it = body_of(replies, i);
        if (it->udiag_ino != request.udiag_ino) continue;
        const char *name = find_attribute(replies, i, sizeof *it, UNIX_DIAG_NAME);
        const uint32_t *other = find_attribute(replies, i, sizeof *it, UNIX_DIAG_PEER);
        const uint32_t *queues = find_attribute(replies, i, sizeof *it, UNIX_DIAG_RQLEN);
        printf("%s: type %d, state %d, name %s, peer %d, queues %u %u\n", label, it->udiag_type, it->udiag_state,
               name ? name : "none", other ? *other == stat_of(peer).st_ino : -1, queues[0], queues[1]);
    }
}

static void unix_sockets(void) {
    struct sockaddr_un address = {AF_UNIX, "listed.sock"};
    int listener = make_socket(AF_UNIX, SOCK_STREAM), client = make_socket(AF_UNIX, SOCK_STREAM);
    show_unix("fresh", 0, client, 1);
    MUST(bind(listener, (struct sockaddr *)&address, sizeof address));
    MUST(listen(listener, 5));
    MUST(connect(client, (struct sockaddr *)&address, sizeof address));
    show_unix("listener", NLM_F_DUMP, listener, 1);
    put(client, "abc");
    show_unix("accepted", 0, MUST(accept(listener, NULL, NULL)), client);
}

static const struct test_case cases[] = {
    CASE(life_of_connection), CASE(datagram_sockets), CASE(filters), CASE(many), CASE(single), CASE(unix_sockets),
    CASE(old_request),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
