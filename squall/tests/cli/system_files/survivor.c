// Prints what is left of a process that was ended while its machine stayed up. Each finding begins with "sees".
//
//   survivor server PORT SHM   listens, and leaves traces of itself. The next one looks for them
//   survivor neighbour         is another process of that machine
//   survivor peer HOST PORT    connects, and waits for the server's end
//   survivor caller HOST PORT  connects and writes, which needs no thread of the server
#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

static void see(const char *what, long result) {
    printf("sees %s: %s\n", what, result >= 0 ? "ok" : strerror(errno));
}

static int listen_on(const char *port, int reuses) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    // The real machine must offer nothing beyond its loopback.
    in_addr_t where = getenv("ANY_ADDRESS") ? INADDR_ANY : INADDR_LOOPBACK;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(port)), .sin_addr = {htonl(where)}};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses);
    return bind(listener, (struct sockaddr *)&address, sizeof address) ? -1 : listen(listener, 8) ? -1 : listener;
}

static int dial(const char *host, const char *port) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found = NULL;
    if (getaddrinfo(host, port, &hints, &found)) exit(1);
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    struct timeval limit = {getenv("IMPATIENT") ? 1 : 0, 0};
    setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    int result = connect(connection, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return result ? -1 : connection;
}

static int lock(const char *path) {
    return flock(open(path, O_RDWR | O_CREAT, 0644), LOCK_EX | LOCK_NB);
}

static int serve(const char *port, const char *memory) {
    int is_first = access("server.lock", F_OK) != 0;
    if (!is_first) {
        char text[16] = "";
        see("the lock file, free", lock("server.lock"));
        see("its neighbour's lock", lock("neighbour.lock"));
        see("shared memory", shm_open(memory, O_RDWR, 0));
        shm_unlink(memory);
        see("an unsynced file", read(open("unsynced", O_RDONLY), text, sizeof text - 1));
        printf("sees in it: %s\n", text);
        see("its port without SO_REUSEADDR", listen_on(port, 0));
        see("its port with SO_REUSEADDR", listen_on(port, 1));
    } else {
        int listener = listen_on(port, 1);
        if (listener < 0 || lock("server.lock") || shm_open(memory, O_RDWR | O_CREAT, 0600) < 0) return 1;
        puts("listens");
        // The first connection is idle. The second has a request that is never read.
        for (int i = 0; i < 2; i++) accept(listener, NULL, NULL);
        if (write(open("unsynced", O_WRONLY | O_CREAT, 0644), "kept", 4) != 4) return 1;
    }
    puts("waits");
    for (;;) pause();
}

static int watch(const char *host, const char *port) {
    char byte = 0;
    int idle = dial(host, port), asking = dial(host, port);
    if (write(asking, "?", 1) != 1) return 1;
    puts("waits");
    printf("sees the idle connection end: %zd\n", read(idle, &byte, 1));
    close(idle);
    see("the answer", read(asking, &byte, 1));
    // Linux closes the descriptors of a process one by one, so the listener may outlast the connections.
    int again = dial(host, port);
    while (again >= 0 || errno == ECONNRESET) again = dial(host, port);
    see("a new connection", again);
    return 0;
}

static int call(const char *host, const char *port) {
    int connection = dial(host, port), unacknowledged = 1;
    see("a connection", connection);
    if (connection < 0 || write(connection, "?", 1) != 1) return 0;
    while (!ioctl(connection, SIOCOUTQ, &unacknowledged) && unacknowledged) usleep(1000);
    printf("sees bytes unacknowledged: %d\n", unacknowledged);
    char byte = 0;
    see("an answer", recv(connection, &byte, 1, MSG_DONTWAIT));
    return 0;
}

int main(int count, char **words) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (count == 4 && !strcmp(words[1], "server")) return serve(words[2], words[3]);
    if (count == 4 && !strcmp(words[1], "peer")) return watch(words[2], words[3]);
    if (count == 4 && !strcmp(words[1], "caller")) return call(words[2], words[3]);
    if (lock("neighbour.lock")) return 1;
    puts("waits");
    for (;;) pause();
}
