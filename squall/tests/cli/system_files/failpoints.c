// A bank whose auditor sees a half-done transfer only if the teller is held at the entry of `credit`.
//
// With -DPLUGIN it is a library instead, which the bank loads after two seconds if it gets its path.

#ifdef PLUGIN
void plugin_work(void) {}
#else
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static volatile long from = 1000, to, interest;
static long start;

void debit(void) { from--; }
void credit(void) { to++; }
void add_interest(void) { interest++; }

// A thread that is held in `puts` would keep the lock of `stdout`.
static void say(const char *line) { write(1, line, strlen(line)); }

static long read_milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

// Sleeps until the next time that is `offset` past a multiple of `period` since the start, all in milliseconds.
static void await_tick(long period, long offset) {
    long now = read_milliseconds() - start;
    usleep(1000 * (period - (now + period - offset) % period));
}

static void *audit(void *unused) {
    for (int was_balanced = 1;; await_tick(20, 0)) {
        int is_balanced = from + to == 1000;
        if (is_balanced != was_balanced) say(is_balanced ? "balanced\n" : "unbalanced\n");
        if (!is_balanced && getenv("STRICT")) exit(1);
        was_balanced = is_balanced;
    }
    return unused;
}

int main(int count, char **arguments) {
    start = read_milliseconds();
    pthread_t auditor;
    pthread_create(&auditor, NULL, audit, NULL);
    say("up\n");
    sleep(1);
    for (int second = 1;; second++) {
        // The teller never wakes at the same instant as the auditor.
        await_tick(1000, 250);
        debit();
        if (getenv("VERBOSE")) say("debited\n");
        credit();
        for (int round = 0; round < 1000000; round++) add_interest();
        if (second == 2 && count > 1) {
            void (*work)(void) = (void (*)(void))dlsym(dlopen(arguments[1], RTLD_NOW), "plugin_work");
            work();
        }
    }
}
#endif
