// An API that charges each order at a gateway, and a mock of that gateway. Both serve one request at a time.
//
//   payments gateway    POST /charges/ID charges once for each Idempotency-Key. GET /charges lists the orders
//   payments api MODE   POST /orders/ID. The modes other than `right` are the mistakes in `take_order`
#include <netdb.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

static char request[4096], keys[1 << 17], charges[1 << 16];

static void answer(int peer, const char *status, const char *body) {
    dprintf(peer, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(body), body);
}

// Reads the head of a message into `request`, and returns whether it is whole.
static int read_head(int peer) {
    size_t length = 0;
    ssize_t got;
    while ((got = read(peer, request + length, sizeof request - 1 - length)) > 0) {
        request[length += got] = 0;
        if (strstr(request, "\r\n\r\n")) return 1;
    }
    return 0;
}

static void take_charge(int peer) {
    static char list[sizeof charges + 2];
    char order[64], key[80];
    if (sscanf(request, "POST /charges/%63s", order) != 1) {
        sprintf(list, "[%s]", charges + (charges[0] == ','));
        return answer(peer, "200 OK", list);
    }
    sscanf(strstr(request, "Idempotency-Key:"), "%*s %79s", key);
    if (!strstr(keys, key)) {
        strcat(keys, key);
        sprintf(charges + strlen(charges), ",\"%s\"", order);
    }
    answer(peer, "200 OK", "");
}

static int charge(const char *order, int has_fresh_key) {
    char key[80];
    unsigned long fresh;
    getrandom(&fresh, sizeof fresh, 0);
    has_fresh_key ? sprintf(key, "key-%016lx", fresh) : sprintf(key, "key-%s", order);
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    if (getaddrinfo("gateway", "80", &hints, &found)) return 0;
    int gateway = socket(AF_INET, SOCK_STREAM, 0);
    int is_done = !connect(gateway, found->ai_addr, found->ai_addrlen) &&
                  dprintf(gateway, "POST /charges/%s HTTP/1.1\r\nIdempotency-Key: %s\r\n\r\n", order, key) > 0 &&
                  read_head(gateway) && !strncmp(request, "HTTP/1.1 200", 12);
    freeaddrinfo(found);
    close(gateway);
    return is_done;
}

static void take_order(int peer, const char *mode) {
    char order[64];
    if (sscanf(request, "POST /orders/%63s", order) != 1) return;
    if (!strcmp(mode, "confirms-early")) {
        answer(peer, "200 OK", "");
        usleep(20000);
        while (!charge(order, 0)) usleep(100000);
        return;
    }
    int is_charged = charge(order, !strcmp(mode, "fresh-keys"));
    usleep(20000);
    answer(peer, is_charged ? "200 OK" : "503 Later", "");
    if (!strcmp(mode, "delivers-again") && !strcmp(order, "sq00n10001x") && !fork()) {
        close(peer);
        sleep(25);
        _exit(!charge(order, 1));
    }
}

int main(int count, char **words) {
    signal(SIGPIPE, SIG_IGN);
    int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) return 1;
    for (;;) {
        int peer = accept(listener, NULL, NULL);
        // A caller that has vanished must not hold up the others.
        setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 1}, sizeof(struct timeval));
        if (read_head(peer)) count > 2 ? take_order(peer, words[2]) : take_charge(peer);
        close(peer);
    }
}
