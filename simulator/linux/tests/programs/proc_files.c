/* The files of /proc and /sys. Their values depend on the machine, so the cases print whether they agree with calls. */
#include "check.h"
#include <dirent.h>
#include <net/if.h>
#include <sys/sysinfo.h>
#include <sys/un.h>
#include <sys/utsname.h>

/* Returns the text of a file, which lasts until the next call. */
static char *text_of(const char *path) {
    static char text[1 << 22];
    int fd = must(path, open(path, O_RDONLY));
    size_t length = 0;
    for (ssize_t got; (got = MUST(read(fd, text + length, sizeof text - 1 - length))) > 0;) length += got;
    text[length] = 0;
    close(fd);
    return text;
}

/* Returns the number that follows a label, or -1. */
static long field(const char *path, const char *label, int base) {
    const char *found = strstr(text_of(path), label);
    return found ? strtol(found + strlen(label), NULL, base) : -1;
}

static int has_entry(const char *folder, const char *name) {
    DIR *listing = opendir(folder);
    int found = 0;
    for (struct dirent *entry; listing && (entry = readdir(listing));) found |= !strcmp(entry->d_name, name);
    if (listing) closedir(listing);
    return found;
}

static void settings(void) {
    const char *paths[] = {"/proc/sys/vm/max_map_count", "/proc/sys/vm/overcommit_memory", "/proc/sys/fs/file-max",
                           "/proc/sys/fs/nr_open", "/proc/sys/kernel/threads-max", "/proc/self/oom_score_adj",
                           "/proc/sys/net/ipv4/tcp_keepalive_time", "/sys/class/net/lo/statistics/rx_bytes"};
    for (size_t i = 0; i < COUNT(paths); i++) {
        char *text = text_of(paths[i]), *end;
        strtol(text, &end, 10);
        show(paths[i], end > text && !strcmp(end, "\n"));
    }
    SHOW(field("/proc/sys/kernel/pid_max", "", 10) > getpid());
    int low, high, port = ntohs(port_of(make_listener("127.0.0.1")));
    SHOW(sscanf(text_of("/proc/sys/net/ipv4/ip_local_port_range"), "%d\t%d", &low, &high));
    SHOW(low <= port && port <= high);
    int idle = get_option(make_socket(AF_INET, SOCK_STREAM), IPPROTO_TCP, TCP_KEEPIDLE);
    SHOW(field("/proc/sys/net/ipv4/tcp_keepalive_time", "", 10) == idle);
}

static void machine(void) {
    struct utsname name;
    struct sysinfo info;
    MUST(uname(&name));
    MUST(sysinfo(&info));
    SHOW(!strncmp(text_of("/proc/sys/kernel/osrelease"), name.release, strlen(name.release)));
    SHOW(strstr(text_of("/proc/version"), name.release) != NULL);
    SHOW(field("/proc/meminfo", "SwapTotal:", 10) == (long)(info.totalswap * info.mem_unit / 1024));
    SHOW(field("/proc/meminfo", "\nCached:", 10) >= 0);
    SHOW(field("/proc/vmstat", "pgmajfault ", 10) >= 0);
    SHOW(field("/proc/stat", "\nctxt ", 10) >= 0);
    SHOW(field("/sys/devices/system/cpu/cpu0/topology/core_id", "", 10) >= 0);
    SHOW(field("/sys/class/net/lo/ifindex", "", 10) == if_nametoindex("lo"));
    SHOW(field("/proc/net/dev", " lo:", 10) >= 0);
}

static void process(void) {
    MUST(setrlimit(RLIMIT_NOFILE, &(struct rlimit){100, 200}));
    printf("%.68s\n", text_of("/proc/self/limits"));
    printf("%.78s\n", strstr(text_of("/proc/self/limits"), "Max open files"));
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/limits", idle_child());
    SHOW(field(path, "Max open files", 10));
    kill(atoi(path + strlen("/proc/")), SIGKILL);
    handle(SIGUSR1, count_signal, 0);
    mask(SIG_BLOCK, SIGUSR2);
    SHOW(field("/proc/self/status", "SigCgt:", 16) >> (SIGUSR1 - 1) & 1);
    SHOW(field("/proc/self/status", "SigBlk:", 16));
    SHOW(field("/proc/self/status", "VmSwap:", 10) >= 0);
    SHOW(field("/proc/self/smaps", "\nPrivate_Dirty:", 10) >= 0);
    SHOW(field("/proc/self/smaps_rollup", "\nRss:", 10) > 0);
    SHOW(field("/proc/self/io", "write_bytes:", 10) >= 0);
    snprintf(path, sizeof path, "/proc/self/fdinfo/%d", make_file("file", "12345"));
    SHOW(field(path, "pos:", 10));
}

/* Prints the state and the queue of a socket, which is found by its inode. */
static void show_socket(const char *path, int fd) {
    in_port_t own = ntohs(port_of(fd));
    ino_t wanted = stat_of(fd).st_ino;
    for (char *line = strtok(text_of(path), "\n"); line; line = strtok(NULL, "\n")) {
        unsigned ip, port, state, waiting;
        unsigned long inode;
        const char *format = "%*d: %x:%x %*x:%*x %x %*x:%x %*x:%*x %*x %*d %*d %lu";
        if (sscanf(line, format, &ip, &port, &state, &waiting, &inode) == 5 && inode == wanted) {
            printf("%s: %08X, own port %d, state %u, waiting %u\n", path, ip, port == own, state, waiting);
        }
    }
}

static void sockets(void) {
    int listener = make_listener("127.0.0.1");
    int client = make_socket(AF_INET, SOCK_STREAM);
    MUST(connect_to(client, local_address(listener)));
    await_events(listener, POLLIN);
    show_socket("/proc/net/tcp", listener);
    int server = MUST(accept(listener, NULL, NULL));
    put(client, "abc");
    await_events(server, POLLIN);
    show_socket("/proc/self/net/tcp", server);
    show_socket("/proc/net/udp", bound_socket("127.0.0.1", SOCK_DGRAM));
    struct sockaddr_un address = {AF_UNIX, "proc-files.sock"};
    MUST(bind(make_socket(AF_UNIX, SOCK_STREAM), (struct sockaddr *)&address, sizeof address));
    SHOW(strstr(text_of("/proc/net/unix"), " proc-files.sock\n") != NULL);
}

static void folders(void) {
    SHOW(has_entry("/proc", "meminfo"));
    SHOW(has_entry("/proc/self", "limits"));
    SHOW(has_entry("/proc/sys", "vm"));
    SHOW(has_entry("/proc/self/net", "tcp"));
    SHOW(has_entry("/sys/class/net", "lo"));
    SHOW(has_entry("/sys/devices/system/cpu", "cpu0"));
    SHOW(has_entry("/sys/devices/system/cpu/cpu0", "topology"));
    SHOW(stat_of(open("/proc/sys", O_RDONLY)).st_ino != stat_of(open("/proc/sys/vm", O_RDONLY)).st_ino);
    SHOW(open("/proc/sys/vm/no_such_setting", O_RDONLY));
    SHOW(open("/sys/devices/system/cpu/cpu99999/online", O_RDONLY));
}

static const struct test_case cases[] = {CASE(settings), CASE(machine), CASE(process), CASE(sockets), CASE(folders)};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
