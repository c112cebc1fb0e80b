// A server that makes calls which a container's profile refuses, and prints what becomes of each. It also prints
// some of its addresses.
#define _GNU_SOURCE
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static void try(const char *name, long number, long argument) {
    errno = 0;
    syscall(number, argument, 0L, 0L, 0L, 0L, 0L);
    printf("probe of %s: error %d\n", name, errno);
}

static void *probe(void *unused) {
    try("io_uring_setup", 425, 0);
    try("get_mempolicy", SYS_get_mempolicy, 0);
    try("keyctl", SYS_keyctl, 0);
    try("unshare", SYS_unshare, 0);
    try("personality", SYS_personality, 0x40000);
    try("socket", SYS_socket, 40);
    try("clone3", 435, 0);
    try("an unused number", 350, 0);
    // A large block is a mapping of its own, which the next one keeps from growing in place.
    char *large = malloc(1 << 20), *next = malloc(1 << 20);
    printf("addresses: %p %p %p", (void *)&large, (void *)printf, (void *)next);
    char *grown = realloc(next, 9 << 20);
    printf(" %p\n", (void *)grown);
    free(grown);
    free(large);
    return unused;
}

int main(void) {
    pthread_t thread;
    setlinebuf(stdout);
    puts("ready");
    void *small = malloc(1);
    printf("addresses: %p %p %p\n", (void *)&thread, (void *)main, small);
    free(small);
    usleep(100000);
    pthread_create(&thread, NULL, probe, NULL);
    pthread_join(thread, NULL);
    for (;;) pause();
}
