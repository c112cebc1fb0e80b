// Two threads add to a total, every ten milliseconds. The argument says how. The main thread checks the sum.
#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

// Another value makes another build.
#ifndef STEP
#define STEP 1
#endif

static const char *mode;
static atomic_long total, rounds;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static int is(const char *name) { return !strcmp(mode, name); }

__attribute__((noinline)) void add_unlocked(void) {
    long seen = total;
    total = seen + STEP;
}

// Its system call concerns no other thread.
__attribute__((noinline)) void add_around_call(void) {
    long seen = total;
    getppid();
    total = seen + STEP;
}

__attribute__((noinline)) void add_locked(void) {
    pthread_mutex_lock(&lock);
    add_unlocked();
    pthread_mutex_unlock(&lock);
}

__attribute__((noinline)) void never_run(void) { puts("this is not run"); }

static void *work(void *unused) {
    for (int round = 0; round < 150; round++) {
        usleep(10000);
        if (is("unlocked")) add_unlocked();
        else if (is("call")) add_around_call();
        else add_locked();
        rounds += STEP;
    }
    return unused;
}

int main(int count, char **words) {
    pthread_t threads[2];
    mode = words[count - 1];
    setlinebuf(stdout);
    puts("ready");
    usleep(100000);
    if (is("generates")) mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (is("checks-itself") && *(volatile unsigned char *)never_run == 0xcc) exit(3);
    for (int place = 0; place < 2; place++) pthread_create(&threads[place], NULL, work, NULL);
    for (int place = 0; place < 2; place++) pthread_join(threads[place], NULL);
    assert(total == rounds);
    for (;;) pause();
}
