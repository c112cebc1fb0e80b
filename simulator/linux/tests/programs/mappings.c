/* Mapped files and shared memory. */
#include "check.h"
#include <asm/prctl.h>
#include <setjmp.h>
#include <sys/shm.h>

#define READ_WRITE (PROT_READ | PROT_WRITE)

static char *map(int fd, int protection, int flags) { return (char *)MUST(mmap(NULL, PAGE, protection, flags, fd, 0)); }

/* A shared mapping, read and write all see the same bytes; a private mapping keeps its stores. */
static void coherence(void) {
    int fd = make_file("file", "abcd");
    char *shared = map(fd, READ_WRITE, MAP_SHARED);
    char *private = map(fd, READ_WRITE, MAP_PRIVATE);
    shared[0] = 'S';
    private[1] = 'P';
    MUST(pwrite(fd, "W", 1, 2));
    printf("shared: %s\nprivate: %s\n", shared, private);
    show_file("file");
    SHOW(msync(shared, PAGE, MS_SYNC));
    SHOW(msync(shared + 1, 1, MS_SYNC));
    SHOW(msync(shared, PAGE, MS_SYNC | MS_ASYNC));
    close(fd);
    shared[3] = 'C';
    SHOW(munmap(shared, PAGE));
    show_file("file");
}

/* Stores reach the file also if mprotect made the mapping writable. */
static void mprotect_then_read(void) {
    char *bytes = map(make_file("file", "abcd"), PROT_READ, MAP_SHARED);
    SHOW(mprotect(bytes, PAGE, READ_WRITE));
    bytes[0] = 'X';
    show_file("file");
}

/* A shared mapping of a read-only descriptor never becomes writable; a private one may. */
static void mprotect_read_only(void) {
    make_file("file", "abcd");
    int fd = MUST(open("file", O_RDONLY));
    SHOW_OK(mmap(NULL, PAGE, READ_WRITE, MAP_SHARED, fd, 0));
    SHOW(mprotect(map(fd, PROT_READ, MAP_SHARED), PAGE, READ_WRITE));
    SHOW(mprotect(map(fd, PROT_READ, MAP_PRIVATE), PAGE, READ_WRITE));
    SHOW_OK(mmap(NULL, PAGE, PROT_READ, MAP_SHARED, make_pipe(0).reader, 0));
}

/* After a fork, shared mappings are common to both processes, and private ones are not. */
static void across_fork(void) {
    char *shared = shared_page();
    char *private = map(-1, READ_WRITE, MAP_PRIVATE | MAP_ANONYMOUS);
    char *file = map(make_file("file", "abcd"), READ_WRITE, MAP_SHARED);
    pid_t child = must_fork();
    if (child == 0) {
        shared[0] = private[0] = file[0] = 'X';
        _exit(0);
    }
    reap("child", child);
    SHOW(shared[0]);
    SHOW(private[0]);
    show_file("file");
}

/* A memfd is a file without a name, whose size can be sealed. */
static void memfd(void) {
    int fd = MUST(memfd_create("name", MFD_ALLOW_SEALING));
    SHOW(ftruncate(fd, 4));
    memcpy(map(fd, READ_WRITE, MAP_SHARED), "text", 4);
    show_read("contents", fd);
    SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK));
    SHOW(ftruncate(fd, 0));
}

/* An object of shm_open is found by its name, and outlives the name. */
static void posix_shared_memory(void) {
    char name[64];
    snprintf(name, sizeof name, "/squall-test-%d-%ld", getpid(), nanoseconds(CLOCK_REALTIME));
    int first = MUST(shm_open(name, O_RDWR | O_CREAT | O_EXCL, 0600));
    int second = shm_open(name, O_RDONLY, 0);
    SHOW(shm_open(name, O_RDWR | O_CREAT | O_EXCL, 0600));
    SHOW(shm_unlink(name));
    SHOW(shm_open(name, O_RDWR, 0));
    SHOW_ERROR(posix_fallocate(first, 0, PAGE));
    strcpy(map(first, READ_WRITE, MAP_SHARED), "text");
    printf("second: %s\n", map(second, PROT_READ, MAP_SHARED));
}

static long attachments(int id) {
    struct shmid_ds status;
    return shmctl(id, IPC_STAT, &status) == -1 ? -1 : (long)status.shm_nattch;
}

/* A System V segment counts attachments through fork and death, and a removed one ends with its last. */
static void system_v_attachments(void) {
    int id = MUST(shmget(IPC_PRIVATE, 100, 0600));
    SHOW(attachments(id));
    char *first = (char *)MUST(shmat(id, NULL, 0));
    const char *second = (char *)MUST(shmat(id, NULL, SHM_RDONLY));
    SHOW(shmctl(id, IPC_RMID, NULL));
    first[0] = 7;
    SHOW(second[0]);
    SHOW(shmdt(second));
    pid_t child = idle_child();
    SHOW(attachments(id));
    kill(child, SIGKILL);
    reap("child", child);
    SHOW(attachments(id));
    SHOW(shmdt(first));
    SHOW(attachments(id));
}

/* A key names one System V segment, until that is removed. */
static void system_v_keys(void) {
    key_t key = 0x53000000 + getpid();
    int id;
    while ((id = shmget(key, 100, IPC_CREAT | IPC_EXCL | 0600)) == -1 && errno == EEXIST) key += 1 << 22;
    MUST(id);
    SHOW(shmget(key, 100, 0) == id);
    SHOW_OK(shmget(key, 100, IPC_CREAT | IPC_EXCL | 0600));
    SHOW_OK(shmget(key, 2 * PAGE, 0));
    SHOW(shmctl(id, IPC_RMID, NULL));
    SHOW_OK(shmget(key, 100, 0));
}

static sigjmp_buf recovery;
static siginfo_t fault;

static void on_fault(int number, siginfo_t *info, void *context) {
    (void)number, (void)context;
    fault = *info;
    siglongjmp(recovery, 1);
}

/* Loads a byte, or first stores one unless that is 0. Prints the byte, or the signal. */
static void touch(const char *label, volatile char *address, char byte) {
    MUST(sigaction(SIGBUS, &(struct sigaction){.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO}, NULL));
    if (sigsetjmp(recovery, 1)) {
        printf("%s: SIGBUS, code %d, there %d\n", label, fault.si_code, fault.si_addr == address);
        return;
    }
    if (byte) *address = byte;
    printf("%s: %d\n", label, *address);
}

static char byte_at(int fd, off_t offset) {
    char byte = -2;
    MUST(pread(fd, &byte, 1, offset));
    return byte;
}

/* The pages that lie wholly beyond the end raise SIGBUS, wherever a call has moved the end. */
static void follow_the_end(int fd) {
    char *shared = (char *)MUST(mmap(NULL, 4 * PAGE, READ_WRITE, MAP_SHARED, fd, 0));
    char *private = (char *)MUST(mmap(NULL, 4 * PAGE, READ_WRITE, MAP_PRIVATE, fd, 0));
    touch("empty", shared, 0);
    put(fd, "abcd");
    touch("rest of the last page", shared + PAGE - 1, 0);
    touch("shared load", shared + PAGE, 0);
    touch("shared store", shared + PAGE, 1);
    touch("private load", private + PAGE, 0);
    touch("private store", private + PAGE, 2);
    SHOW(write(make_pipe(0).writer, shared + PAGE, 1));
    MUST(ftruncate(fd, 2 * PAGE));
    SHOW(byte_at(fd, PAGE));
    touch("shared, grown", shared + PAGE, 3);
    touch("private, grown", private + PAGE, 4);
    SHOW(byte_at(fd, PAGE));
    MUST(fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, 3 * PAGE));
    touch("only reserved", shared + 2 * PAGE, 0);
    MUST(fallocate(fd, 0, 0, 3 * PAGE));
    touch("allocated", shared + 2 * PAGE, 5);
    MUST(ftruncate(fd, 2));
    touch("cut off in the last page", shared + 2, 0);
    touch("shared, cut off", shared + PAGE, 0);
    touch("private, cut off", private + PAGE, 0);
    MUST(pwrite(fd, "z", 1, 3 * PAGE));
    touch("shared, grown again", shared + PAGE, 0);
    touch("private, grown again", private + PAGE, 0);
    SHOW(byte_at(fd, 2 * PAGE));
}

static void beyond_the_end_on_disk(void) { follow_the_end(make_file("file", "")); }

static void beyond_the_end_in_memory(void) { follow_the_end(MUST(memfd_create("name", 0))); }

/* Another process empties the file, and one without a handler dies. */
static void truncated_by_another(void) {
    volatile char *bytes = map(make_file("file", "abcd"), PROT_READ, MAP_SHARED);
    struct pipe gate = make_pipe(0);
    forbid_core();
    pid_t child = must_fork();
    if (child == 0) {
        await(gate);
        _exit(bytes[0]);
    }
    make_file("file", "");
    notify(gate);
    reap("child", child);
}

/* The cases below have a file of many pages. The simulated kernel finds the stores to one by write protection, and
 * renews that from time to time. None of that may show. */
#define PAGES 64
#define BYTES (PAGES * PAGE)

static char *map_pages(int *fd, long pages) {
    *fd = make_file("file", "");
    MUST(ftruncate(*fd, pages * PAGE));
    return (char *)MUST(mmap(NULL, pages * PAGE, READ_WRITE, MAP_SHARED, *fd, 0));
}

/* Keeps the later pages busy for so long that the others are protected again. Each read compares the busy ones. */
static void rest(char *bytes, int fd) {
    for (int round = 0; round < 3; round++) {
        for (int page = 16; page < PAGES; page++) bytes[page * PAGE]++;
        for (int i = 0; i < 25; i++) byte_at(fd, 0);
    }
}

/* Prints the first byte of each of the first pages, as a read finds them. */
static void show_pages(const char *label, int fd) {
    printf("%s: ", label);
    for (int page = 0; page < 16; page++) putchar(byte_at(fd, page * PAGE) ?: '.');
    putchar('\n');
}

static void show_mappings(char *start) {
    FILE *maps = fopen("/proc/self/maps", "r");
    unsigned long from, to, offset;
    char access[5];
    while (fscanf(maps, "%lx-%lx %4s %lx%*[^\n]", &from, &to, access, &offset) == 4) {
        if (from - (unsigned long)start < BYTES) printf("%lu pages %s at %lu\n", (to - from) / PAGE, access, offset / PAGE);
    }
    fclose(maps);
}

/* A child stores to pages that it has inherited writable, after its parent's reads have made them clean. */
static void stores_after_a_rest(void) {
    int fd;
    char *bytes = map_pages(&fd, PAGES);
    struct pipe gate = make_pipe(0);
    bytes[PAGE] = bytes[3 * PAGE] = 'a';
    pid_t child = must_fork();
    if (child == 0) {
        await(gate);
        bytes[PAGE] = bytes[5 * PAGE] = 'c';
        _exit(0);
    }
    rest(bytes, fd);
    bytes[3 * PAGE] = 'b';
    notify(gate);
    reap("child", child);
    show_pages("both", fd);
    char *second = (char *)MUST(mmap(NULL, BYTES - PAGE, READ_WRITE, MAP_SHARED, fd, PAGE));
    second[7 * PAGE] = 'd';
    memcpy(bytes + 11 * PAGE - 1, "ef", 2);
    show_pages("a second mapping, and across two pages", fd);
}

static void calls_store_to_a_mapping(void) {
    int fd;
    char *bytes = map_pages(&fd, PAGES);
    static char text[3 * PAGE];
    struct pipe pipe = make_pipe(0);
    memset(text, 'r', sizeof text);
    MUST(write(pipe.writer, text, sizeof text));
    bytes[2 * PAGE] = 'a';
    SHOW(read(pipe.reader, bytes + PAGE, sizeof text));
    SHOW(pread(fd, bytes + 6 * PAGE, 1, PAGE));
    SHOW(sigaltstack(NULL, (stack_t *)(bytes + 8 * PAGE + 8)));
    SHOW(byte_at(fd, 8 * PAGE + 16));
    SHOW(mincore(bytes + 2 * PAGE, PAGE, (unsigned char *)bytes + 9 * PAGE + 1));
    SHOW(byte_at(fd, 9 * PAGE + 1));
    SHOW(mincore(bytes + 1, PAGE, (unsigned char *)text));
    SHOW(madvise(bytes + 10 * PAGE, PAGE, MADV_POPULATE_WRITE) == 0 || errno == EINVAL);
    bytes[10 * PAGE] = 'p';
    uint64_t base = 0, stored = 0;
    MUST(syscall(SYS_arch_prctl, ARCH_GET_FS, &base));
    SHOW(syscall(SYS_arch_prctl, ARCH_GET_FS, bytes + 13 * PAGE));
    SHOW(pread(fd, &stored, sizeof stored, 13 * PAGE) > 0 && stored == base);
    memset(bytes + 13 * PAGE, 0, sizeof base);
    SHOW(syscall(SYS_arch_prctl, ARCH_GET_FS, NULL));
    show_pages("stored", fd);
    rest(bytes, fd);
    SHOW(madvise(bytes + 2 * PAGE, PAGE, MADV_REMOVE));
    show_pages("removed", fd);
    MUST(ftruncate(fd, 16 * PAGE));
    SHOW(pread(fd, bytes + 20 * PAGE, 1, 0));
    SHOW(stat_of(fd).st_size / PAGE);
}

static char *forbidden;

static void store_to_forbidden(void) { *forbidden = 'X'; }

static void *forbid(void *gate) {
    await(*(struct pipe *)gate);
    MUST(mprotect(forbidden, PAGE, PROT_READ));
    return NULL;
}

/* The program's own protection holds, also if a thread sets it that is older than the mapping. */
static void own_protection(void) {
    int fd;
    struct pipe gate = make_pipe(0);
    pthread_t thread = start_thread(forbid, &gate);
    nap();
    char *bytes = map_pages(&fd, PAGES);
    forbid_core();
    bytes[PAGE] = 'a';
    show_mappings(bytes);
    forbidden = bytes + 4 * PAGE;
    notify(gate);
    pthread_join(thread, NULL);
    show_mappings(bytes);
    in_child("read-only", store_to_forbidden);
    SHOW(pread(fd, forbidden, 1, 0));
    MUST(mprotect(bytes, BYTES, READ_WRITE));
    in_child("writable again", store_to_forbidden);
    show_pages("stored", fd);
    MUST(munmap(bytes + 6 * PAGE, PAGE));
    forbidden = (char *)MUST(mmap(bytes + 6 * PAGE, PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    SHOW(pread(fd, forbidden, 1, 0));
    in_child("unmapped", store_to_forbidden);
    forbidden = (char *)MUST(mmap(bytes + 8 * PAGE, PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0));
    SHOW(pread(fd, forbidden, 1, 0));
    in_child("replaced", store_to_forbidden);
    MUST(mmap(bytes + PAGE, PAGE, READ_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0));
    rest(bytes, fd);
    bytes[PAGE] = 'n';
    show_pages("not stored", fd);
}

static void moved_and_grown(void) {
    int fd;
    char *bytes = map_pages(&fd, 8);
    char *room = (char *)MUST(mmap(NULL, BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    bytes[2 * PAGE] = 'a';
    MUST(ftruncate(fd, BYTES));
    bytes = (char *)MUST(mremap(bytes, 8 * PAGE, 12 * PAGE, MREMAP_MAYMOVE));
    bytes[4 * PAGE] = bytes[10 * PAGE] = 'b';
    bytes = (char *)MUST(mremap(bytes, 12 * PAGE, BYTES, MREMAP_MAYMOVE | MREMAP_FIXED, room));
    bytes[2 * PAGE] = bytes[14 * PAGE] = 'c';
    char *twin = (char *)MUST(mremap(bytes + 6 * PAGE, 0, PAGE, MREMAP_MAYMOVE));
    *twin = 'd';
    show_pages("stored", fd);
    show_mappings(bytes);
}

static void *raise_signal(void *unused) {
    raise(SIGUSR1);
    return unused;
}

static void *sleep_until_signal(void *unused) {
    sigset_t none;
    sigemptyset(&none);
    sigsuspend(&none);
    return unused;
}

/* Linux writes the frame of a signal to a stack that lies in the mapping. */
static void stacks_in_a_mapping(void) {
    int fd;
    char *bytes = map_pages(&fd, 2 * PAGES);
    handle(SIGUSR1, count_signal, SA_ONSTACK);
    MUST(sigaltstack(&(stack_t){.ss_sp = bytes, .ss_size = BYTES}, NULL));
    raise_signal(NULL);
    SHOW(caught[SIGUSR1]);
    pthread_t thread;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstack(&attributes, bytes + BYTES, BYTES);
    mask(SIG_BLOCK, SIGUSR1);
    SHOW_ERROR(pthread_create(&thread, &attributes, sleep_until_signal, NULL));
    nap();
    rest(bytes, fd);
    pthread_kill(thread, SIGUSR1);
    pthread_join(thread, NULL);
    SHOW(caught[SIGUSR1]);
}

static char *log_of_faults;

static void log_and_allow(int number) {
    caught[number]++;
    log_of_faults[caught[number] * PAGE] = 'h';
    mprotect(forbidden, PAGE, READ_WRITE);
}

/* A handler of the program's own faults gets no others, and can store to the mapping with all signals blocked. */
static void own_handler(void) {
    int fd;
    log_of_faults = map_pages(&fd, PAGES);
    struct sigaction action = {.sa_handler = log_and_allow};
    sigfillset(&action.sa_mask);
    MUST(sigaction(SIGSEGV, &action, NULL));
    for (int page = 8; page < 11; page++) {
        forbidden = log_of_faults + page * PAGE;
        MUST(mprotect(forbidden, PAGE, PROT_READ));
        *(volatile char *)forbidden = 's';
    }
    SHOW(caught[SIGSEGV]);
    show_pages("stored", fd);
}

/* More separate pages than can be protected one by one, and then runs of pages in both directions. */
static void many_stores(void) {
    enum { MANY = 6000 };
    int fd;
    volatile char *bytes = map_pages(&fd, MANY);
    for (int page = 0; page < MANY; page += 2) bytes[page * PAGE] = 1;
    SHOW(byte_at(fd, (MANY - 2) * PAGE));
    for (int page = 0; page < 700; page++) bytes[page * PAGE] += 2;
    for (int page = 1700; page > 1000; page--) bytes[page * PAGE] += 4;
    long sum = 0;
    static char part[100 * PAGE];
    while (read(fd, part, sizeof part) > 0) {
        for (int page = 0; page < 100; page++) sum += part[page * PAGE];
    }
    SHOW(sum);
}

/* Fills a file, and then reads all of it for each byte that it stores. */
static void mostly_read(void) {
    enum { MANY = 2048 };
    int fd;
    char *bytes = map_pages(&fd, MANY);
    memset(bytes, 1, MANY * PAGE);
    long sum = 0;
    for (int step = 0; step < 100; step++) {
        usleep(100);
        bytes[step * 17 * PAGE]++;
        for (int page = 0; page < MANY; page++) sum += bytes[page * PAGE];
    }
    SHOW(sum);
    SHOW(byte_at(fd, 99 * 17 * PAGE));
}

static void show_name_of(const char *bytes) {
    FILE *maps = fopen("/proc/self/maps", "r");
    for (char line[4096]; fgets(line, sizeof line, maps);) {
        if (strtoul(line, NULL, 16) == (uintptr_t)bytes) printf("%s", strrchr(line, '/'));
    }
    fclose(maps);
}

static void names_in_proc(void) {
    char *shared = map(make_file("shared", "a"), READ_WRITE, MAP_SHARED);
    show_name_of(shared);
    show_name_of(map(make_file("private", "a"), PROT_READ, MAP_PRIVATE));
    fflush(stdout);
    pid_t child = must_fork();
    if (child == 0) {
        show_name_of(shared);
        exit(0);
    }
    reap("child", child);
}

static const struct test_case cases[] = {
    CASE(beyond_the_end_on_disk), CASE(beyond_the_end_in_memory), CASE(truncated_by_another),
    CASE(coherence), CASE(mprotect_then_read), CASE(mprotect_read_only), CASE(across_fork), CASE(memfd),
    CASE(posix_shared_memory), CASE(system_v_attachments), CASE(system_v_keys),
    CASE(stores_after_a_rest), CASE(calls_store_to_a_mapping), CASE(own_protection), CASE(moved_and_grown),
    CASE(stacks_in_a_mapping), CASE(many_stores), CASE(mostly_read), CASE(own_handler), CASE(names_in_proc),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
