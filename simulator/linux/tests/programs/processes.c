/* The tree of processes: fork, wait, groups and orphans. exec.c has the start of other programs. */
#include "check.h"

/* A child shares open files and keeps handlers and the mask, but has no pending signal and no timer. */
static void fork_inherits(void) {
    int fd = make_file("file", "abcdef");
    pid_t parent = getpid();
    handle(SIGUSR1, count_signal, 0);
    mask(SIG_BLOCK, SIGUSR2);
    kill(parent, SIGUSR2);
    alarm(1000);
    pid_t child = must_fork();
    if (child == 0) {
        SHOW(getppid() == parent);
        SHOW(gettid() == getpid());
        SHOW(is_blocked(SIGUSR2));
        SHOW(is_pending(SIGUSR2));
        SHOW(alarm(0));
        raise(SIGUSR1);
        lseek(fd, 3, SEEK_SET);
        close(fd);
        MUST(chdir("/"));
        _exit(256 + caught[SIGUSR1]);
    }
    reap("child", child);
    SHOW(caught[SIGUSR1]);
    show_read("at the child's offset", fd);
    show_file("file");
}

/* The child of vfork runs in its parent's memory, while the parent waits. */
static void vfork_shares(void) {
    static volatile int stored;
    pid_t child = vfork();
    if (child == 0) {
        nap();
        stored = 7;
        _exit(3);
    }
    SHOW(stored);
    reap("child", child);
}

/* wait4 does not wait under WNOHANG, chooses by ID or group, and reaps a child once. */
static void wait_options(void) {
    int status = 0;
    struct rusage usage;
    SHOW(wait(NULL));
    pid_t near = idle_child();
    pid_t far = idle_child();
    MUST(setpgid(far, far));
    SHOW(wait4(-1, &status, WNOHANG, NULL));
    SHOW(wait4(-1, &status, UNKNOWN_FLAG, NULL));
    SHOW(wait4(-1, &status, WNOHANG | __WCLONE, NULL));
    kill(far, SIGKILL);
    kill(near, SIGTERM);
    SHOW(wait4(0, &status, __WALL, &usage) == near);
    show_status("in our group", status);
    SHOW(wait4(0, &status, 0, NULL));
    SHOW(wait4(-far, &status, __WNOTHREAD, NULL) == far);
    show_status("in its own group", status);
    SHOW(wait4(far, &status, 0, NULL));
}

static void show_change(const char *label, idtype_t type, pid_t child, int options) {
    siginfo_t info = {0};
    if (waitid(type, child, &info, options) == -1) show_error(label, errno);
    else printf("%s: child %d, code %d, status %d\n", label, info.si_pid == child, info.si_code, info.si_status);
}

/* waitid reports only the changes that it is asked for, and WNOWAIT leaves a zombie. */
static void waitid_options(void) {
    pid_t child = idle_child();
    MUST(setpgid(child, child));
    show_change("no kind of change", P_PID, child, WNOHANG);
    kill(child, SIGSTOP);
    show_change("stopped, kept", P_PID, child, WSTOPPED | WNOWAIT);
    show_change("not exited", P_PID, child, WEXITED | WNOHANG);
    show_change("stopped", P_ALL, child, WSTOPPED);
    kill(child, SIGCONT);
    show_change("continued", P_PGID, child, WCONTINUED);
    kill(child, SIGTERM);
    show_change("killed, kept", P_PID, child, WEXITED | WNOWAIT);
    show("signal 0 to the zombie", kill(child, 0));
    show_change("killed", P_PID, child, WEXITED);
    show("signal 0 after that", kill(child, 0));
    show_change("reaped", P_PID, child, WEXITED);
}

/* SIGCHLD says which child ended and how; with SA_NOCLDSTOP a stop sends none. */
static void child_signal(void) {
    sigset_t wanted = mask(SIG_BLOCK, SIGCHLD);
    siginfo_t info;
    handle(SIGCHLD, count_signal, SA_NOCLDSTOP);
    pid_t child = must_fork();
    if (child == 0) {
        raise(SIGSTOP);
        _exit(5);
    }
    MUST(waitpid(child, NULL, WUNTRACED));
    SHOW(is_pending(SIGCHLD));
    kill(child, SIGCONT);
    SHOW(sigwaitinfo(&wanted, &info));
    SHOW(info.si_pid == child);
    SHOW(info.si_code == CLD_EXITED);
    SHOW(info.si_status);
    reap("child", child);
}

/* If SIGCHLD is ignored, or has SA_NOCLDWAIT, children leave no zombie, and wait fails once they are gone. */
static void children_ignored(void) {
    handle(SIGCHLD, SIG_IGN, 0);
    if (must_fork() == 0) _exit(0);
    SHOW_OK(wait(NULL));
    handle(SIGCHLD, count_signal, SA_NOCLDWAIT | SA_RESTART);
    if (must_fork() == 0) _exit(0);
    SHOW_OK(wait(NULL));
}

static void lead_session(void) {
    SHOW(getsid(0) == getsid(getppid()));
    SHOW(getpgrp() == getpgid(getppid()));
    SHOW(setsid() == getpid());
    SHOW(getsid(0) == getpid());
    SHOW(getpgrp() == getpid());
    SHOW(setpgid(0, 0));
    SHOW(setpgid(getppid(), 0));
}

static void lead_group(void) {
    SHOW(setpgid(0, 0));
    SHOW(getpgrp() == getpid());
    SHOW_OK(setsid());
    in_child("session's leader", lead_session);
}

/* Only a process that leads no group may start a session, and then it cannot leave its group. */
static void session(void) { in_child("group's leader", lead_group); }

/* A signal to a group reaches all of its members, and nobody else. */
static void kill_group(void) {
    pid_t leader = idle_child();
    pid_t member = idle_child();
    pid_t outsider = idle_child();
    MUST(setpgid(leader, leader));
    MUST(setpgid(member, leader));
    SHOW(kill(-leader, SIGTERM));
    reap("leader", leader);
    reap("member", member);
    SHOW(kill(-leader, 0));
    kill(outsider, SIGKILL);
    reap("outsider", outsider);
}

/* An orphan goes to the nearest subreaper, and gets the signal that it chose for its parent's death. */
static void orphan(void) {
    pid_t reaper = getpid();
    struct pipe ready = make_pipe(0);
    SHOW(prctl(PR_SET_CHILD_SUBREAPER, 1L));
    pid_t parent = must_fork();
    if (parent == 0) {
        if (must_fork() == 0) {
            sigset_t wanted = mask(SIG_BLOCK, SIGUSR1);
            SHOW(prctl(PR_SET_PDEATHSIG, (long)SIGUSR1));
            notify(ready);
            SHOW(sigwaitinfo(&wanted, NULL));
            SHOW(getppid() == reaper);
            _exit(9);
        }
        await(ready);
        _exit(0);
    }
    MUST(waitpid(parent, NULL, 0));
    reap("orphan", -1);
}

static void *outlive(void *main_thread) {
    SHOW_ERROR(pthread_join(*(pthread_t *)main_thread, NULL));
    SHOW(gettid() != getpid());
    return NULL;
}

/* A process outlives its main thread, and exits with 0 when its last thread ends. */
static void main_thread_exits(void) {
    static pthread_t main_thread;
    main_thread = pthread_self();
    start_thread(outlive, &main_thread);
    pthread_exit(NULL);
}

static void *exit_process(void *unused) {
    (void)unused;
    exit(4);
}

static void wait_for_exit(void) {
    start_thread(exit_process, NULL);
    pause();
}

/* exit in any thread ends them all. */
static void exit_from_thread(void) { in_child("child", wait_for_exit); }

/* Starts a child that is to be killed when this thread ends, and returns its ID once it has asked for that. */
static void *fork_dependent(void *unused) {
    (void)unused;
    struct pipe gate = make_pipe(0);
    pid_t child = must_fork();
    if (child == 0) {
        MUST(prctl(PR_SET_PDEATHSIG, SIGKILL));
        notify(gate);
        sleep(20);
        _exit(0);
    }
    await(gate);
    return (void *)(intptr_t)child;
}

/* The death signal comes when the thread that has forked ends, and not when another does. */
static void death_signal_of_thread(void) {
    pid_t of_main = (intptr_t)fork_dependent(NULL);
    void *of_thread;
    pthread_join(start_thread(fork_dependent, NULL), &of_thread);
    reap("child of the thread", (intptr_t)of_thread);
    kill(of_main, SIGTERM);
    reap("child of the main thread", of_main);
}

static const struct test_case cases[] = {
    CASE(fork_inherits), CASE(vfork_shares), CASE(wait_options), CASE(waitid_options), CASE(child_signal),
    CASE(children_ignored), CASE(session), CASE(kill_group), CASE(orphan), CASE(main_thread_exits),
    CASE(exit_from_thread), CASE(death_signal_of_thread),
};

int main(int argc, char **argv) { return run_cases(argc, argv, cases, COUNT(cases)); }
