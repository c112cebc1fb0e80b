// A server with calls that only a pause brings about, and only once: it then saves its state.
//
//   follow_ups in-place  truncates the file, so a kill before the write leaves it empty
//   follow_ups safely    renames a new file over it

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static void save(const char *path) {
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    // Only a kill is to leave the file empty.
    while (file >= 0 && pwrite(file, "state", 5, 0) != 5) {}
    close(file);
}

static long read_milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int main(int count, char **words) {
    struct stat state;
    if (count != 2) return 2;
    if (stat("/state", &state) == 0 && state.st_size == 0) abort();
    puts("up");
    fflush(stdout);
    long before;
    do {
        before = read_milliseconds();
        usleep(100000);
    } while (read_milliseconds() - before < 200);
    if (strcmp(words[1], "in-place") == 0) {
        save("/state");
    } else {
        save("/state.new");
        if (stat("/state.new", &state) == 0 && state.st_size > 0) rename("/state.new", "/state");
    }
    for (;;) pause();
}
