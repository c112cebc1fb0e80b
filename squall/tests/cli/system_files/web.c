// A server of HTTP with one thread, and its load, for the stops of services.
//
//   serve MANNER MS   answers each request MS milliseconds after it has read it. At SIGTERM or SIGQUIT, MANNER is
//                     "drain", "drop", or "cut", which sends the head of the answer and only then gives up
//   load HOST MS      asks again and again, and gives up each request after MS milliseconds

#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static volatile sig_atomic_t is_stopping;

static void note_stop(int signal) { is_stopping = signal; }

static void exit_at_once(int signal) { _exit(signal == 0); }

static int serve(const char *manner, int delay) {
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    signal(SIGTERM, strcmp(manner, "drop") == 0 ? exit_at_once : note_stop);
    signal(SIGQUIT, note_stop);
    signal(SIGPIPE, SIG_IGN);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(listener, (struct sockaddr *)&any, sizeof any) != 0 || listen(listener, 99) != 0) return 1;
    while (!is_stopping) {
        char request[200];
        if (poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, 100) != 1) continue;
        int peer = accept(listener, NULL, NULL);
        if (read(peer, request, sizeof request) > 0) {
            struct timespec left = {.tv_sec = delay / 1000, .tv_nsec = delay % 1000 * 1000000L};
            while (delay > 0 && nanosleep(&left, &left) != 0) continue;
            dprintf(peer, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n");
            if (is_stopping && strcmp(manner, "cut") == 0) return 0;
            dprintf(peer, "ok");
        }
        close(peer);
    }
    return 0;
}

static int load(const char *host, int patience) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    if (getaddrinfo(host, "80", &hints, &found) != 0) return 1;
    for (const struct addrinfo *each = found; each; each = each->ai_next) {
        char answer[200];
        struct pollfd peer = {.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
        if (connect(peer.fd, each->ai_addr, each->ai_addrlen) == 0) {
            dprintf(peer.fd, "POST /orders/17 HTTP/1.1\r\n\r\n");
            while (poll(&peer, 1, patience) == 1 && read(peer.fd, answer, sizeof answer) > 0) continue;
        }
        close(peer.fd);
    }
    usleep(150000);
    return 0;
}

int main(int count, char **words) {
    if (count != 4) return 2;
    return (strcmp(words[1], "serve") == 0 ? serve : load)(words[2], atoi(words[3]));
}
