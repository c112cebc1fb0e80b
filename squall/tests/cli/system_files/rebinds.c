// Listens without SO_REUSEADDR, and keeps a connection to itself, which outlives the process in the kernel.
#include <netinet/in.h>
#include <unistd.h>

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 1)) return 1;
    if (connect(client, (struct sockaddr *)&address, sizeof address)) return 2;
    // The side that closes first is the one that waits.
    close(accept(listener, NULL, NULL));
    close(client);
    for (;;) pause();
}
