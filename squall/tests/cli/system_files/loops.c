// Loops without system calls. The argument chooses one. Those that another thread ends print how far they have counted.
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

struct link {
    const struct link *volatile next;
    volatile int key;
};

static const char *mode;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static atomic_flag spin_lock = ATOMIC_FLAG_INIT;
static volatile sig_atomic_t is_released;
static volatile long rounds;

static int is(const char *name) { return !strcmp(mode, name); }

static void poll_under_mutex(void) {
    for (int is_done = 0; !is_done; rounds++) {
        pthread_mutex_lock(&mutex);
        is_done = is_released;
        pthread_mutex_unlock(&mutex);
    }
}

static void take_spin_lock(void) {
    while (atomic_flag_test_and_set(&spin_lock)) {}
}

static void poll_under_spin_lock(void) {
    for (int is_done = 0; !is_done; rounds++) {
        take_spin_lock();
        is_done = is_released;
        atomic_flag_clear(&spin_lock);
    }
}

// Only the outer loop looks at the flag.
static void poll_with_backoff(void) {
    for (; !is_released; rounds++) {
        for (volatile int step = 0; step < 20000; step++) {}
    }
}

__attribute__((noinline)) static void count_for_ever(void) {
    for (;;) rounds++;
}

// It never comes to an odd goal.
__attribute__((noinline)) static void count_up_to(long goal) {
    for (rounds = 0; rounds != goal; rounds += 2) {}
}

__attribute__((noinline)) static void search_ring(void) {
    static struct link ring[3] = {{ring + 1, 1}, {ring + 2, 2}, {ring, 3}};
    long steps = 0;
    for (const struct link *link = ring; link->key != 7; link = link->next) steps++;
    rounds = steps;
}

// The code of the loop does not exist yet when its stretch begins.
static void poll_in_new_code(void) {
    // inc qword [rsi]; mov eax, [rdi]; test eax, eax; jz back; ret
    static const unsigned char loop[] = {0x48, 0xff, 0x06, 0x8b, 0x07, 0x85, 0xc0, 0x74, 0xf7, 0xc3};
    unsigned char *code = mmap(NULL, 4096, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    memcpy(code, loop, sizeof loop);
    ((void (*)(volatile sig_atomic_t *, volatile long *))code)(&is_released, &rounds);
}

static void poll_and_copy(void) {
    static char from[1 << 16], to[1 << 16];
    static volatile size_t size = sizeof from;
    for (; !is_released; rounds++) {
        char *source = from, *target = to;
        size_t left = size;
        __asm__ volatile("rep movsb" : "+S"(source), "+D"(target), "+c"(left) : : "memory");
    }
}

// It reads a request, and then waits for a flag that nobody sets.
static void forget_request(void) {
    static volatile int is_ready;
    int ends[2];
    char request;
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) || write(ends[0], "?", 1) < 1) return;
    if (is("request") && read(ends[1], &request, 1) < 1) return;
    while (!is_ready) rounds++;
}

static long read_clock(void) {
    struct timespec now;
    clock_gettime(is("cpu-time") ? CLOCK_THREAD_CPUTIME_ID : CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000L + now.tv_nsec;
}

static void calibrate(long nanoseconds) {
    rounds = 8;
    for (long took = 0; took < nanoseconds;) {
        rounds *= 2;
        long start = read_clock();
        for (volatile long step = 0; step < rounds; step++) {}
        took = read_clock() - start;
    }
}

static void *work(void *unused) {
    if (is("mutex")) poll_under_mutex();
    if (is("spin-lock")) poll_under_spin_lock();
    if (is("backoff")) poll_with_backoff();
    if (is("copy")) poll_and_copy();
    if (is("request") || is("idle")) forget_request();
    if (is("endless")) count_for_ever();
    if (is("ring")) search_ring();
    if (is("new-code")) poll_in_new_code();
    return unused;
}

static void release(int signal) { is_released = signal; }

int main(int count, char **words) {
    pthread_t worker;
    mode = words[count - 1];
    setlinebuf(stdout);
    puts("ready");
    usleep(200000);
    if (is("microsecond") || is("millisecond") || is("cpu-time")) {
        calibrate(is("microsecond") ? 1000 : 10000000);
    } else if (is("coin")) {
        unsigned char coin = 0;
        if (getrandom(&coin, 1, 0) == 1) count_up_to(coin & 1 ? 1 : 600000000);
    } else if (is("clock")) {
        for (;; read_clock()) {
            for (volatile int step = 0; step < 1000000; step++) {}
        }
    } else if (is("alarm") || is("alone")) {
        signal(SIGALRM, release);
        if (is("alarm")) alarm(1);
        while (!is_released) rounds++;
    } else {
        pthread_create(&worker, NULL, work, NULL);
        usleep(30000);
        pthread_mutex_lock(&mutex);
        take_spin_lock();
        is_released = 1;
        atomic_flag_clear(&spin_lock);
        pthread_mutex_unlock(&mutex);
        if (!is("idle") && !is("request")) pthread_join(worker, NULL);
    }
    printf("done after %ld rounds\n", rounds);
    for (;;) pause();
}
