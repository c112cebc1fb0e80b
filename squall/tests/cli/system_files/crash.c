// Waits for a second, and then goes wrong as its arguments say, one after the other.
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static sigjmp_buf before;
static int counter;

static void write_nowhere(void) {
    // cppcheck-suppress intToPointerCast
    *(volatile int *)8 = 1;
}

static void exit_at_once(int number) { _exit(number == SIGSEGV); }

static void wait_for_debugger(int number) {
    for (;;) sleep(number);
}

static void jump_back(int number) { siglongjmp(before, number); }

static void report_at_length(int number) {
    for (int line = 0; line < 200; line++) fprintf(stderr, "register %d is of no interest\n", line);
    signal(number, SIG_DFL);
    raise(number);
}

static void *count(void *unused) {
    sleep(1);
    counter++;
    return unused;
}

static void write_until_error(void) {
    int file = open("log", O_CREAT | O_WRONLY, 0600);
    while (write(file, "entry", 5) == 5 && fsync(file) == 0) usleep(50000);
}

static void take_step(const char *step) {
    if (!strcmp(step, "segv")) write_nowhere();
    if (!strcmp(step, "abort")) abort();
    if (!strcmp(step, "exit")) exit(1);
    if (!strcmp(step, "sleep")) sleep(1);
    if (!strcmp(step, "handle")) signal(SIGSEGV, exit_at_once);
    if (!strcmp(step, "hang")) signal(SIGSEGV, wait_for_debugger);
    if (!strcmp(step, "mark")) close(open("/dev/shm/failed", O_CREAT | O_WRONLY, 0600));
    if (!strcmp(step, "write")) write_until_error();
    if (!strcmp(step, "gap")) syscall(SYS_pidfd_open, getpid(), 0);
    if (!strcmp(step, "fork") && fork()) {
        wait(NULL);
        for (;;) pause();
    }
    if (!strcmp(step, "recover")) {
        signal(SIGSEGV, jump_back);
        if (!sigsetjmp(before, 1)) write_nowhere();
    }
    if (!strcmp(step, "report")) {
        fprintf(stderr, "FATAL: the index is damaged\n");
        signal(SIGSEGV, report_at_length);
    }
    if (!strcmp(step, "free")) {
        char *volatile block = malloc(8);
        free(block);
        // cppcheck-suppress doubleFree
        free(block);
    }
    if (!strcmp(step, "overflow")) {
        volatile int large = 2147483647;
        large += getpid();
    }
    if (!strcmp(step, "race")) {
        pthread_t thread;
        pthread_create(&thread, NULL, count, NULL);
        count(NULL);
    }
}

int main(int argc, char **argv) {
    sleep(1);
    for (int step = 1; step < argc; step++) take_step(argv[step]);
    for (;;) pause();
}
