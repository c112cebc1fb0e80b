/* Connections between nodes, and times that are too long for the real kernel. `kernel/network.rs` judges each case. */
#include "check.h"

#define SERVER "198.18.0.1"
#define PORT htons(7000)

static int is_server(void) {
    char name[8];
    MUST(gethostname(name, sizeof name));
    return strcmp(name, "n0") == 0;
}

static int try_listening(int reuses_address) {
    int fd = make_socket(AF_INET, SOCK_STREAM);
    MUST(set_option(fd, SOL_SOCKET, SO_REUSEADDR, reuses_address));
    if (bind_to(fd, address_of("0.0.0.0", PORT)) == 0 && listen(fd, 8) == 0) return fd;
    close(fd);
    return -1;
}

static int dial(void) {
    int fd = make_socket(AF_INET, SOCK_STREAM);
    MUST(connect_to(fd, address_of(SERVER, PORT)));
    return fd;
}

/* n0's server is killed at 2 s. n1 closes its idle connection `patience` seconds later. */
static void kill_server(int patience) {
    if (!is_server()) {
        nap();
        int idle = dial(), busy = dial(), queued = dial();
        put(busy, "request");
        show_read("idle", idle);
        show_read("busy", busy);
        show_read("queued", queued);
        show("new", connect_to(make_socket(AF_INET, SOCK_STREAM), address_of(SERVER, PORT)));
        sleep(patience);
        close(idle);
        for (;;) pause();
    }
    pid_t server = must_fork();
    if (server == 0) {
        int listener = MUST(try_listening(1));
        for (int i = 0; i < 2; i++) MUST(accept(listener, NULL, NULL));
        for (;;) pause();
    }
    sleep(2);
    MUST(kill(server, SIGKILL));
    usleep(500000);
    show("with SO_REUSEADDR", close(try_listening(1)));
    int seconds = 0;
    while (try_listening(0) == -1) sleep(1), seconds++;
    printf("without: after %d s\n", seconds);
}

static void peer_closes_late(void) { kill_server(10); }

static void peer_never_closes(void) { kill_server(1000); }

/* n1 writes more than n0's receive buffer takes, and closes at once. n0 begins to read at 5 s. */
static void slow_reader(void) {
    static char bytes[1 << 20];
    if (!is_server()) {
        nap();
        int fd = dial();
        show("written", send(fd, bytes, sizeof bytes, MSG_DONTWAIT));
        close(fd);
        for (;;) pause();
    }
    int fd = MUST(accept(MUST(try_listening(0)), NULL, NULL));
    sleep(5);
    show("waiting", readable_bytes(fd));
    show("read", drain(fd));
}

static void from_loopback(void) {
    if (is_server()) pause();
    show("tcp", connect_to(bound_socket("127.0.0.1", SOCK_STREAM), address_of(SERVER, PORT)));
    show("udp", send_to(bound_socket("127.0.0.1", SOCK_DGRAM), "x", address_of(SERVER, PORT)));
}

/* With the number loaded right before the call, as Go has it, which gives it a fast path. */
static __attribute__((noinline)) long raw_read(int fd, void *bytes, size_t length) {
    long result;
    __asm__ volatile("nop; movl $0, %%eax; syscall"
                     : "=a"(result)
                     : "D"(fd), "S"(bytes), "d"(length)
                     : "rcx", "r11", "cc", "memory");
    return result;
}

/* n1 sends its time again and again, and n0 looks for that between short sleeps. A packet takes a millisecond. */
static void reads_among_sleeps(void) {
    int64_t sent;
    if (!is_server()) {
        nap();
        for (int fd = dial();; usleep(7030)) {
            sent = nanoseconds(CLOCK_REALTIME);
            MUST(write(fd, &sent, sizeof sent));
        }
    }
    int fd = MUST(accept4(MUST(try_listening(0)), NULL, NULL, SOCK_NONBLOCK)), early = 0;
    for (int received = 0; received < 100;) {
        for (int i = 0; i < 30; i++) usleep(20);
        if (raw_read(fd, &sent, sizeof sent) != sizeof sent) continue;
        received++;
        early += nanoseconds(CLOCK_REALTIME) < sent + MS;
    }
    printf("%d early", early);
}

static const struct test_case cases[] = {
    CASE(peer_closes_late), CASE(peer_never_closes), CASE(slow_reader), CASE(from_loopback), CASE(reads_among_sleeps),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
