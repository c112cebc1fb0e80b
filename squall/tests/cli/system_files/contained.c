// What a program in a container can count on. Each case runs on the simulated Linux and on the real one, and prints
// "done" unless a check fails.
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHECK(condition) \
    if (!(condition)) { \
        printf("line %d: %s (%s)\n", __LINE__, #condition, strerror(errno)); \
        _exit(1); \
    }
#define FAILS(call, error) CHECK((call) == -1 && errno == (error))
#define SAME(one, other) CHECK(strcmp(one, other) == 0)

static char text[4096];

static const char *read_file(const char *path) {
    int fd = open(path, O_RDONLY);
    ssize_t len = read(fd, text, sizeof text - 1);
    close(fd);
    text[len < 0 ? 0 : len] = 0;
    return text;
}

static void create(const char *path, const char *content) {
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL, 0644);
    CHECK(write(fd, content, strlen(content)) == (ssize_t)strlen(content));
    close(fd);
}

// Returns the sorted names that begin with a character from `first` to `last`, each with a space after it.
static const char *list(const char *path, char first, char last) {
    struct dirent **names;
    int count = scandir(path, &names, NULL, alphasort);
    text[0] = 0;
    for (int i = 0; i < count; i++) {
        if (names[i]->d_name[0] >= first && names[i]->d_name[0] <= last) {
            strcat(strcat(text, names[i]->d_name), " ");
        }
    }
    return text;
}

static void await_file(const char *path) {
    while (access(path, F_OK) != 0) usleep(10000);
}

static void expect_exit(pid_t child, int code) {
    int status;
    CHECK(waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status) == code);
}

static void *tell_id(void *unused) {
    (void)unused;
    return (void *)(long)gettid();
}

static void ids(void) {
    CHECK(getpid() == 1 && gettid() == 1 && getppid() == 0 && getpgrp() == 1 && getsid(0) == 1);
    pthread_t thread;
    void *id;
    pthread_create(&thread, NULL, tell_id, NULL);
    pthread_join(thread, &id);
    CHECK((long)id == 2);

    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    int pair[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    int locked = open("/tmp", O_TMPFILE | O_RDWR, 0600);
    struct flock lock = {.l_type = F_WRLCK};
    pid_t child = fork();
    if (child == 0) {
        struct ucred peer;
        socklen_t len = sizeof peer;
        getsockopt(pair[0], SOL_SOCKET, SO_PEERCRED, &peer, &len);
        CHECK(getpid() == 3 && getppid() == 1 && peer.pid == 1 && setsid() == 3 && fcntl(locked, F_SETLK, &lock) == 0);
        kill(1, SIGUSR1);
        pause();
    }
    // A blocked signal waits, although process 1 has no handler for it.
    siginfo_t info;
    CHECK(child == 3 && sigwaitinfo(&set, &info) == SIGUSR1 && info.si_pid == 3 && info.si_uid == getuid());
    CHECK(getpgid(3) == 3 && fcntl(locked, F_GETLK, &lock) == 0 && lock.l_pid == 3);
    SAME(list("/proc", '0', '9'), "1 3 ");
    CHECK(readlink("/proc/self", text, 9) == 1 && text[0] == '1');
    CHECK(strstr(read_file("/proc/1/status"), "\nPid:\t1\nPPid:\t0\n"));
    CHECK(strstr(read_file("/proc/3/stat"), " 1 3 3 "));
    FAILS(kill(4, 0), ESRCH);
    CHECK(kill(-1, SIGTERM) == 0 && waitid(P_ALL, 0, &info, WEXITED) == 0);
    CHECK(info.si_pid == 3 && info.si_code == CLD_KILLED);
    FAILS(kill(-1, 0), ESRCH);
}

static volatile sig_atomic_t handled;

static void handle(int signal) {
    handled = signal;
}

static void signals(void) {
    int ignored[] = {SIGTERM, SIGKILL, SIGSTOP, SIGTSTP, SIGHUP, SIGSEGV, SIGRTMIN};
    signal(SIGINT, handle);
    pid_t child = fork();
    if (child == 0) {
        for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) CHECK(kill(1, ignored[i]) == 0);
        // This spares process 1, and there is no other.
        FAILS(kill(-1, SIGINT), ESRCH);
        kill(1, SIGINT);
        _exit(0);
    }
    expect_exit(child, 0);
    CHECK(handled == SIGINT);
    raise(SIGTERM);
    raise(SIGKILL);
    int ends[2];
    CHECK(pipe(ends) == 0 && close(ends[0]) == 0);
    signal(SIGPIPE, SIG_DFL);
    FAILS(write(ends[1], "x", 1), EPIPE);
}

static void orphans(void) {
    if (fork() == 0) {
        if (fork() == 0) {
            while (getppid() != 1) usleep(1000);
            int log = open("/proc/1/fd/1", O_WRONLY);
            _exit(write(log, "\n", 1) == 1 ? 7 : 1);
        }
        _exit(0);
    }
    expect_exit(2, 0);
    expect_exit(3, 7);
    // The end of process 1 kills this one, which would otherwise keep the output open.
    if (fork() == 0) pause();
}

// Volumes are at /v and /v/in/side, a folder at /etc/app, and a file at /etc/one.
static void mounts(void) {
    SAME(list("/etc/app", 'a', 'z'), "site ");
    SAME(read_file("/etc/one"), "one");
    SAME(list("/v/in", 'a', 'z'), "side ");
    create("/v/a", "a");
    create("/v/in/side/b", "b");
    FAILS(rename("/v/a", "/tmp/a"), EXDEV);
    FAILS(rename("/v/a", "/v/in/side/a"), EXDEV);
    FAILS(link("/v/a", "/etc/app/a"), EXDEV);
    FAILS(rename("/v", "/moved"), EBUSY);
    FAILS(rmdir("/v/in/side"), EBUSY);
    FAILS(rmdir("/v/in"), ENOTEMPTY);
    FAILS(mkdir("/v", 0755), EEXIST);
    FAILS(unlink("/etc/one"), EBUSY);
    FAILS(open("/etc/app/conf", O_RDONLY), ENOENT);
    FAILS(open("/etc/one/", O_RDONLY), ENOTDIR);
    create("/etc/two", "two");
    FAILS(rename("/etc/two", "/etc/one"), EBUSY);

    CHECK(symlink("../../../etc/one", "/v/in/side/up") == 0 && symlink("/v/in/side", "/tmp/down") == 0);
    SAME(read_file("/tmp/down/up"), "one");
    SAME(read_file("/tmp/down/../../a"), "a");
    CHECK(chdir("/tmp/down") == 0);
    SAME(getcwd(text, sizeof text), "/v/in/side");
    SAME(read_file("up"), "one");
    SAME(read_file("../../a"), "a");
    int top = open("/v", O_RDONLY);
    CHECK(faccessat(top, "in/side/b", F_OK, 0) == 0 && fsync(top) == 0);

    int nameless = open(".", O_TMPFILE | O_WRONLY, 0600);
    sprintf(text, "/proc/self/fd/%d", nameless);
    CHECK(linkat(AT_FDCWD, text, AT_FDCWD, "named", AT_SYMLINK_FOLLOW) == 0 && rename("b", "c") == 0);
    SAME(list(".", 'a', 'z'), "c named up ");
    int one = open("/etc/one", O_WRONLY | O_APPEND);
    CHECK(write(one, "!", 1) == 1 && fdatasync(one) == 0 && unlink("/etc/app/site") == 0);
    SAME(read_file("/etc/one"), "one!");
}

// A reader has the file of a mounted folder from before its first change.
static void readers(void) {
    int reader = open("/etc/one", O_RDONLY);
    volatile char *shared = mmap(NULL, 3, PROT_READ, MAP_SHARED, reader, 0);
    CHECK(pwrite(open("/etc/one", O_WRONLY), "x", 1, 1) == 1 && shared[1] == 'x');
    CHECK(((char *)mmap(NULL, 3, PROT_READ, MAP_PRIVATE, reader, 0))[1] == 'x');
}

static volatile int *map_words(void) {
    int fd = open("words", O_RDWR | O_CREAT, 0600);
    CHECK(ftruncate(fd, 4096) == 0);
    return mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
}

static void expect_event(int inotify, unsigned mask, const char *name) {
    // Each name of these tests is padded to 16 bytes.
    struct inotify_event *event = (struct inotify_event *)text;
    CHECK(read(inotify, text, sizeof *event + 16) > 0 && event->mask == mask);
    SAME(event->name, name);
}

// This and `second` have one volume as their working directory.
static void first(void) {
    int whole = open("lock", O_RDWR | O_CREAT | O_EXCL, 0600);
    struct flock own = {.l_type = F_WRLCK, .l_len = 1};
    CHECK(flock(whole, LOCK_EX) == 0 && fcntl(whole, F_SETLK, &own) == 0);
    volatile int *words = map_words();
    words[1] = 5;
    create("started", "");
    int inotify = inotify_init();
    inotify_add_watch(inotify, ".", IN_MOVED_TO);
    puts("ready");
    expect_event(inotify, IN_MOVED_TO, "upload");
    SAME(read_file("upload"), "bytes");
    flock(whole, LOCK_UN);

    while (words[0] == 0) syscall(SYS_futex, words, FUTEX_WAIT, 0, NULL);
    CHECK(words[0] == 7 && words[2] == 9);
    // By now the other waits for the first byte, and holds the second.
    usleep(300000);
    struct flock other = {.l_type = F_WRLCK, .l_start = 1, .l_len = 1};
    FAILS(fcntl(whole, F_SETLKW, &other), EDEADLK);
    close(whole);
    await_file("finished");
}

static void second(void) {
    puts("ready");
    await_file("started");
    // A boot is over by then, so the rest runs in a copy of it.
    sleep(1);
    int whole = open("lock", O_RDWR);
    struct flock lock = {.l_type = F_RDLCK};
    FAILS(flock(whole, LOCK_SH | LOCK_NB), EAGAIN);
    CHECK(fcntl(whole, F_GETLK, &lock) == 0 && lock.l_type == F_WRLCK && lock.l_len == 1);
    create("part", "bytes");
    CHECK(rename("part", "upload") == 0 && flock(whole, LOCK_EX) == 0);

    struct flock own = {.l_type = F_WRLCK, .l_start = 1, .l_len = 1};
    int nine = 9;
    volatile int *words = map_words();
    CHECK(fcntl(whole, F_SETLK, &own) == 0 && words[1] == 5 && pwrite(open("words", O_WRONLY), &nine, 4, 8) == 4);
    words[0] = 7;
    syscall(SYS_futex, words, FUTEX_WAKE, 1);
    struct flock other = {.l_type = F_WRLCK, .l_len = 1};
    CHECK(fcntl(whole, F_SETLKW, &other) == 0);
    create("finished", "");
}

static void use_socket(int listens) {
    struct sockaddr_un address = {AF_UNIX, "socket"};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    if (listens) {
        CHECK(bind(fd, (void *)&address, sizeof address) == 0 && listen(fd, 9) == 0);
    } else {
        await_file("socket");
        usleep(100000);
        CHECK(connect(fd, (void *)&address, sizeof address) == 0);
    }
}

static void hold_lock(void) {
    CHECK(flock(open("lock", O_RDWR | O_CREAT, 0600), LOCK_EX) == 0);
}

static int is(const char *name, char **words) {
    return strcmp(words[1], name) == 0;
}

// With a second argument it stays, as a server must.
int main(int count, char **words) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (is("ids", words)) ids();
    else if (is("signals", words)) signals();
    else if (is("orphans", words)) orphans();
    else if (is("abort", words)) abort();
    else if (is("fault", words)) *(volatile int *)8 = 0;
    else if (is("mounts", words)) mounts();
    else if (is("readers", words)) readers();
    else if (is("first", words)) first();
    else if (is("second", words)) second();
    else if (is("listen", words) || is("connect", words)) use_socket(is("listen", words));
    else if (is("lock", words)) hold_lock();
    else return 2;
    puts("done");
    while (count > 2) pause();
}
