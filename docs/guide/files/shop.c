// A shop with a bug. `shop` serves orders on port 7000, and `shop ORDER` places one and prints the answer.
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct {
    char is_open;
    char order[64];
} shop = {.is_open = 1};

static void serve(int connection) {
    int length = read(connection, shop.order, sizeof shop.order - 1);
    shop.order[length] = 0;
    dprintf(connection, shop.is_open ? "sold\n" : "closed\n");
    close(connection);
}

int main(int count, char **words) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *at;
    int end = socket(AF_INET, SOCK_STREAM, 0);
    signal(SIGPIPE, SIG_IGN);
    if (getaddrinfo(count > 1 ? "n0" : "0.0.0.0", "7000", &hints, &at)) return 2;
    if (count > 1) {
        char answer[16] = "";
        if (connect(end, at->ai_addr, at->ai_addrlen)) return 2;
        usleep(200000);
        if (dprintf(end, "%s", words[1]) < 0 || read(end, answer, sizeof answer - 1) <= 0) return 2;
        printf("%s", answer);
        return strcmp(answer, "sold\n") != 0;
    }
    if (bind(end, at->ai_addr, at->ai_addrlen) || listen(end, 16)) return 2;
    for (;;) {
        int connection = accept(end, NULL, NULL);
        if (connection >= 0) serve(connection);
    }
}
