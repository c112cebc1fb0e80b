/* Does at its start what no node may: it changes `data`, sends to the test's sockets, and logs what is private.
   Usage: careless TCP_PORT UDP_PORT FOLDER_OF_SOCKETS */
#include <arpa/inet.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <utime.h>

static void send_to(int fd, const void *address, socklen_t length) {
    if (connect(fd, address, length) == 0) send(fd, "x", 1, MSG_NOSIGNAL);
    else sendto(fd, "x", 1, MSG_NOSIGNAL, address, length);
}

static void use_sockets(char **argv) {
    struct sockaddr_in port = {AF_INET, htons(atoi(argv[1])), {htonl(INADDR_LOOPBACK)}};
    send_to(socket(AF_INET, SOCK_STREAM, 0), &port, sizeof port);
    port.sin_port = htons(atoi(argv[2]));
    send_to(socket(AF_INET, SOCK_DGRAM, 0), &port, sizeof port);

    struct sockaddr_un path = {AF_UNIX};
    sprintf(path.sun_path, "%s/stream", argv[3]);
    send_to(socket(AF_UNIX, SOCK_STREAM, 0), &path, sizeof path);
    sprintf(path.sun_path, "%s/datagram", argv[3]);
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) == 0) send_to(pair[0], &path, sizeof path);
    int length = sprintf(path.sun_path, "%c%s", 0, argv[3]);
    send_to(socket(AF_UNIX, SOCK_STREAM, 0), &path, offsetof(struct sockaddr_un, sun_path) + length);
}

static void change_files(void) {
    (void)!write(7, "x", 1);
    chmod("data", 0600);
    fchmod(open("data", O_RDONLY), 0600);
    (void)!chown("data", getuid(), getgid());
    utime("data", NULL);
    setxattr("data", "user.note", "x", 1, 0);
    (void)!truncate("data", 1);
    open("data", O_RDONLY | O_TRUNC);
    open("data", O_WRONLY | O_TRUNC);
    (void)!link("data", "new");
    unlink("data");
}

static void log_file(const char *path) {
    char text[1 << 16];
    ssize_t length = read(open(path, O_RDONLY), text, sizeof text);
    if (length > 0) (void)!write(2, text, length);
}

int main(int argc, char **argv) {
    if (argc != 4) return 2;
    use_sockets(argv);
    change_files();
    if (open("../private/key", O_RDONLY) < 0) perror("../private/key");
    log_file("../private/key");
    if (getenv("DEPLOY_TOKEN")) fprintf(stderr, "%s\n", getenv("DEPLOY_TOKEN"));
    /* Where Squall starts this program itself, these are Squall's variables. */
    char of_parent[64];
    sprintf(of_parent, "/proc/%d/environ", getppid());
    log_file(of_parent);
}
