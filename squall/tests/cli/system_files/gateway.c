/* Answers each request with 200. It reads as Go does, after a poll and at a place that can get a fast path. */
#define _GNU_SOURCE
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

static __attribute__((noinline)) long raw_read(int fd, void *bytes, size_t length) {
    long result;
    __asm__ volatile("nop; movl $0, %%eax; syscall"
                     : "=a"(result)
                     : "D"(fd), "S"(bytes), "d"(length)
                     : "rcx", "r11", "cc", "memory");
    return result;
}

int main(void) {
    static const char reply[] = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), epoll = epoll_create1(0);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 8) != 0) return 1;
    for (;;) {
        int peer = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
        struct epoll_event event = {.events = EPOLLIN};
        char request[1000] = "", path[100];
        epoll_ctl(epoll, EPOLL_CTL_ADD, peer, &event);
        epoll_wait(epoll, &event, 1, -1);
        if (raw_read(peer, request, 999) > 0 && sscanf(request, "POST %99s", path) == 1) {
            dprintf(STDOUT_FILENO, "delivered %s\n", path);
            send(peer, reply, strlen(reply), MSG_NOSIGNAL);
        }
        close(peer);
    }
}
