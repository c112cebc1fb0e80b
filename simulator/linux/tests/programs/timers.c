/* Timers and clocks. */
#include "check.h"
#include <sys/timerfd.h>

/* alarm and ITIMER_REAL are one timer, which never fires early. */
static void real_timer(void) {
    sigset_t wanted = mask(SIG_BLOCK, SIGALRM);
    struct itimerval now;
    SHOW(alarm(1000));
    SHOW(getitimer(ITIMER_REAL, &now));
    SHOW(now.it_value.tv_sec > 0 && now.it_value.tv_sec <= 1000);
    SHOW(alarm(0) > 0);
    int64_t start = nanoseconds(CLOCK_MONOTONIC);
    SHOW(setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {0, 10000}}, NULL));
    SHOW(sigwaitinfo(&wanted, NULL));
    SHOW(nanoseconds(CLOCK_MONOTONIC) - start >= 10 * MS);
    SHOW(alarm(0));
}

/* A POSIX timer sends its value with one signal, and counts further expiries as overruns. */
static void posix_timer(void) {
    sigset_t wanted = mask(SIG_BLOCK, SIGRTMIN);
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGRTMIN, .sigev_value.sival_int = 42};
    timer_t timer;
    siginfo_t info;
    struct itimerspec now;
    SHOW(timer_create(CLOCK_MONOTONIC, &event, &timer));
    SHOW(timer_settime(timer, 0, &(struct itimerspec){{0, 2 * MS}, {0, 2 * MS}}, NULL));
    usleep(20000);
    SHOW(sigwaitinfo(&wanted, &info) == SIGRTMIN);
    SHOW(info.si_code == SI_TIMER);
    SHOW(info.si_value.sival_int);
    SHOW(info.si_overrun >= 5);
    SHOW(timer_gettime(timer, &now));
    SHOW(now.it_interval.tv_nsec);
    SHOW(timer_delete(timer));
    SHOW(timer_gettime(timer, &now));
}

static void on_expiry(union sigval value) { put(value.sival_int, gettid() == getpid() ? "main" : "another thread"); }

/* SIGEV_THREAD calls a function in another thread, by way of a signal to one thread of the C library. */
static void timer_thread(void) {
    struct pipe pipe = make_pipe(0);
    struct sigevent event = {
        .sigev_notify = SIGEV_THREAD, .sigev_notify_function = on_expiry, .sigev_value.sival_int = pipe.writer};
    timer_t timer;
    MUST(timer_create(CLOCK_REALTIME, &event, &timer));
    MUST(timer_settime(timer, TIMER_ABSTIME, &(struct itimerspec){.it_value = from_now(CLOCK_REALTIME, 5)}, NULL));
    show_read("called in", pipe.reader);
}

/* A timerfd is readable once it has expired, even at a time in the past, until it is read or set again. */
static void timerfd_once(void) {
    int fd = MUST(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK));
    uint64_t expiries = 0;
    SHOW(timerfd_create(CLOCK_MONOTONIC, UNKNOWN_FLAG));
    SHOW(read(fd, &expiries, sizeof expiries));
    SHOW(timerfd_settime(fd, 0, &(struct itimerspec){.it_value = {0, 5 * MS}}, NULL));
    await_events(fd, POLLIN);
    SHOW(read(fd, &expiries, sizeof expiries));
    SHOW(expiries);
    show_ready("after the read", fd);
    SHOW(timerfd_settime(fd, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = {0, 1}}, NULL));
    await_events(fd, POLLIN);
    SHOW(timerfd_settime(fd, 0, &(struct itimerspec){.it_value = {1000, 0}}, NULL));
    show_ready("set again", fd);
}

/* A read of a periodic timerfd gives the number of periods since the last read, or waits for one. */
static void timerfd_periodic(void) {
    int fd = MUST(timerfd_create(CLOCK_MONOTONIC, 0));
    uint64_t expiries = 0;
    struct itimerspec now;
    MUST(timerfd_settime(fd, 0, &(struct itimerspec){{0, 4 * MS}, {0, 4 * MS}}, NULL));
    usleep(20000);
    SHOW(read(fd, &expiries, sizeof expiries));
    SHOW(expiries >= 5);
    SHOW(read(fd, &expiries, sizeof expiries));
    SHOW(timerfd_gettime(fd, &now));
    SHOW(now.it_interval.tv_nsec);
}

/* A sleep moves the clocks of time, but not those of the processor. */
static void clocks_in_sleep(void) {
    const clockid_t clocks[] = {CLOCK_MONOTONIC, CLOCK_BOOTTIME, CLOCK_PROCESS_CPUTIME_ID, CLOCK_THREAD_CPUTIME_ID};
    for (size_t i = 0; i < COUNT(clocks); i++) {
        /* The least of three, since a virtual machine may charge a pause of its own to the process. */
        int64_t least = INT64_MAX;
        for (int round = 0; round < 3; round++) {
            int64_t start = nanoseconds(clocks[i]);
            usleep(10000);
            int64_t passed = nanoseconds(clocks[i]) - start;
            if (passed < least) least = passed;
        }
        printf("clock %d moved by the sleep: %d\n", clocks[i], least >= 10 * MS);
    }
    SHOW(clock_gettime(99, &(struct timespec){0, 0}));
}

/* Work takes time, so two stamps around 1,000 writes differ. */
static void clock_moves(void) {
    int fd = make_file("file", "");
    int64_t wall = nanoseconds(CLOCK_REALTIME);
    int64_t monotonic = nanoseconds(CLOCK_MONOTONIC);
    for (int i = 0; i < 1000; i++) put(fd, "x");
    SHOW(nanoseconds(CLOCK_REALTIME) != wall);
    SHOW(nanoseconds(CLOCK_MONOTONIC) > monotonic);
}

/* PHP limits each request so. The case ends long before such a timer would. */
static void cpu_timers(void) {
    struct itimerval state;
    struct itimerspec left;
    timer_t timer;
    SHOW(setitimer(ITIMER_PROF, &(struct itimerval){.it_value = {30, 500000}}, NULL));
    SHOW(getitimer(ITIMER_PROF, &state));
    SHOW(state.it_value.tv_sec);
    SHOW(alarm(0));
    SHOW(timer_create(CLOCK_THREAD_CPUTIME_ID, NULL, &timer));
    SHOW(timer_settime(timer, 0, &(struct itimerspec){.it_value = {30, 500 * MS}}, NULL));
    SHOW(timer_gettime(timer, &left));
    SHOW(left.it_value.tv_sec);
}

static const struct test_case cases[] = {
    CASE(real_timer), CASE(posix_timer), CASE(timer_thread), CASE(timerfd_once), CASE(timerfd_periodic),
    CASE(clocks_in_sleep), CASE(clock_moves), CASE(cpu_timers),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
