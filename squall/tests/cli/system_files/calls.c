// A relay and its load, for the scenario `calls`. Each role has one argument, which names its mistake or is "none".
//
//   relay    takes a number, has the gateway send it, counts it in a file, and confirms it
//   gateway  remembers the numbers that it was given over HTTP
//   load     gives numbers to the relay, and then asks the gateway for each that was confirmed

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { NUMBERS = 200 };

static const char *mistake;

static int has(const char *name) { return strcmp(mistake, name) == 0; }

// Returns the status of the answer, or 0 if there is none.
static int ask(const char *host, const char *method, int number) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    struct timeval patience = {.tv_usec = 500000};
    char answer[200] = "";
    int status = 0;
    if (getaddrinfo(host, "80", &hints, &found) != 0) return 0;
    int peer = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (connect(peer, found->ai_addr, found->ai_addrlen) == 0) {
        dprintf(peer, "%s /numbers/%d HTTP/1.1\r\n\r\n", method, number);
        if (read(peer, answer, sizeof answer - 1) > 0) sscanf(answer, "HTTP/1.1 %d", &status);
    }
    close(peer);
    freeaddrinfo(found);
    return status;
}

static void serve(int (*handle)(const char *method, int number)) {
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(listener, (struct sockaddr *)&any, sizeof any) != 0 || listen(listener, 99) != 0) exit(1);
    for (;;) {
        char request[200] = "", method[9];
        int peer = accept(listener, NULL, NULL), number;
        if (read(peer, request, sizeof request - 1) > 0 && sscanf(request, "%8s /numbers/%d", method, &number) == 2)
            dprintf(peer, "HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n", handle(method, number));
        close(peer);
    }
}

static int gateway(const char *method, int number) {
    static char is_sent[NUMBERS];
    is_sent[number] |= strcmp(method, "POST") == 0;
    return is_sent[number] ? 200 : 404;
}

static int relay(const char *method, int number) {
    int status = ask("gateway", method, number);
    if (status != 200 && !(has("drops") && status != 0)) return 503;
    const char *draft = has("truncates") ? "/count" : "/count.tmp";
    int file = open(draft, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    // With the mistake, only a kill is to leave the file empty.
    while (file >= 0 && pwrite(file, "count", 5, 0) != 5) {}
    close(file);
    if (file >= 0 && !has("truncates")) rename(draft, "/count");
    return 200;
}

static void check_count(void) {
    char count[5];
    int file = open("/count", O_RDONLY);
    if (file < 0 && errno == ENOENT) return;
    ssize_t length = read(file, count, sizeof count);
    if (length < 0) exit(1);
    if (length != sizeof count) abort();
}

static int load(void) {
    char is_confirmed[NUMBERS];
    for (int number = 0; number < NUMBERS; number++) {
        is_confirmed[number] = ask("relay", "POST", number) == 200;
        usleep(30000);
    }
    for (int number = 0; number < NUMBERS; number++) {
        if (is_confirmed[number] && ask("gateway", "GET", number) == 404) return puts("a confirmed number is lost"), 1;
    }
    return 0;
}

int main(int count, char **words) {
    if (count != 3) return 2;
    signal(SIGPIPE, SIG_IGN);
    mistake = words[2];
    if (strcmp(words[1], "load") == 0) return load();
    if (strcmp(words[1], "gateway") == 0) serve(gateway);
    check_count();
    serve(relay);
}
