/* RLIMIT_AS and RLIMIT_DATA. Each limit is far above what this program has, and far below what it then asks for. */
#include "check.h"

#include <sys/shm.h>

#define LIMIT (64L << 20)
#define SMALL (1L << 20)
#define LARGE (128L << 20)
#define WRITABLE (PROT_READ | PROT_WRITE)

static void limit(int resource) { MUST(setrlimit(resource, &(struct rlimit){LIMIT, RLIM_INFINITY})); }

static long map(long len, int access, int sharing) {
    void *start = mmap(NULL, len, access, sharing | MAP_ANONYMOUS, -1, 0);
    return start == MAP_FAILED ? -1 : munmap(start, len);
}

static void ask_in_every_way(void) {
    SHOW(map(SMALL, WRITABLE, MAP_PRIVATE));
    SHOW(map(LARGE, WRITABLE, MAP_PRIVATE));
    SHOW(map(LARGE, PROT_NONE, MAP_PRIVATE));
    SHOW(map(LARGE, WRITABLE, MAP_SHARED));
    int file = make_file("file", "text");
    SHOW_OK(mmap(NULL, LARGE, WRITABLE, MAP_PRIVATE, file, 0));
    SHOW_OK(sbrk(SMALL));
    SHOW_OK(sbrk(LARGE));
    void *small = mmap(NULL, SMALL, WRITABLE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    SHOW_OK(mremap(small, SMALL, LARGE, MREMAP_MAYMOVE));
    int segment = MUST(shmget(IPC_PRIVATE, LARGE, 0600));
    SHOW_OK(shmat(segment, NULL, 0));
    MUST(shmctl(segment, IPC_RMID, NULL));
}

static void address_space(void) {
    limit(RLIMIT_AS);
    ask_in_every_way();
}

/* Only private, writable memory is data. */
static void data(void) {
    limit(RLIMIT_DATA);
    ask_in_every_way();
    void *reserved = mmap(NULL, LARGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    SHOW(mprotect(reserved, SMALL, WRITABLE));
    SHOW(mprotect(reserved, LARGE, WRITABLE));
}

/* The limit is on the sum. What is unmapped counts no more, and the soft limit can be raised again. */
static void sum(void) {
    limit(RLIMIT_AS);
    void *first = mmap(NULL, LIMIT / 2, WRITABLE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    nap();
    SHOW(map(LIMIT / 2, WRITABLE, MAP_PRIVATE));
    MUST(munmap(first, LIMIT / 2));
    SHOW(map(LIMIT / 2, WRITABLE, MAP_PRIVATE));
    MUST(setrlimit(RLIMIT_AS, &(struct rlimit){RLIM_INFINITY, RLIM_INFINITY}));
    SHOW(map(LARGE, WRITABLE, MAP_PRIVATE));
}

static void ask(void) { SHOW(map(LARGE, WRITABLE, MAP_PRIVATE)); }

static void ask_after_exec(void) { execl("/proc/self/exe", "again", "--ask", NULL); }

static void ask_after_failed_exec(void) {
    SHOW(execl("/no/such/program", "none", NULL));
    ask();
}

static void inherited(void) {
    limit(RLIMIT_DATA);
    in_child("fork", ask);
    in_child("exec", ask_after_exec);
    in_child("failed exec", ask_after_failed_exec);
}

static void start_without_room(void) {
    forbid_core();
    MUST(setrlimit(RLIMIT_AS, &(struct rlimit){4 * PAGE, 4 * PAGE}));
    ask_after_exec();
}

static void program_too_large(void) { in_child("exec", start_without_room); }

static void of_another_process(void) {
    struct pipe gate = make_pipe(0);
    pid_t child = must_fork();
    if (child == 0) {
        await(gate);
        ask();
        exit(0);
    }
    MUST(prlimit(child, RLIMIT_AS, &(struct rlimit){LIMIT, LIMIT}, NULL));
    notify(gate);
    reap("child", child);
    ask();
}

static const struct test_case cases[] = {
    CASE(address_space), CASE(data), CASE(sum), CASE(inherited), CASE(program_too_large), CASE(of_another_process),
};

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "--ask") == 0) {
        ask();
        return 0;
    }
    return run_cases(argc, argv, cases, COUNT(cases));
}
