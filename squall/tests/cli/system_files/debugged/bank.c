// Two threads pay into one account, through a function of a shared library. The amounts are 1, 2, 3 and so on.
//
//   bank        goes on for ever
//   bank crash  uses a null pointer at the amount 40
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

long add_fee(long amount);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static long balance, payments, *audited = &balance;
static volatile int has_begun;
static int crashes;

static void deposit(long amount) {
    long gross = add_fee(amount);
    balance += gross;
    if (crashes && amount == 30) audited = NULL;
    if (amount % 20 == 0) printf("balance %ld\n", *audited);
}

static void *pay(void *unused) {
    for (;;) {
        usleep(20000);
        pthread_mutex_lock(&lock);
        deposit(++payments);
        pthread_mutex_unlock(&lock);
        has_begun = payments > 10;
    }
    return unused;
}

static int is_open(void) {
    return has_begun;
}

int main(int count, char **words) {
    pthread_t threads[2];
    crashes = count > 1;
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 0; i < 2; i++) pthread_create(&threads[i], NULL, pay, NULL);
    puts("ready");
    while (!is_open()) {}
    return pthread_join(threads[0], NULL);
}
