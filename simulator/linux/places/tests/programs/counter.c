// Each function has one kind of access. The tests know some line numbers.
#include <pthread.h>

long total;
static __thread long of_thread;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static const long squares[] = {0, 1, 4, 9, 16, 25, 36, 49};

static inline __attribute__((always_inline)) void reset(void) { total = 0; }

void store_global(long value) { total = value; }
void store_inlined(void) { reset(); }
void store_shared(long *counter) { *counter = 1; }
void update_shared(volatile long *counter) { *counter = *counter * 3; }
long add_atomically(long *counter) { return __atomic_fetch_add(counter, 1, __ATOMIC_SEQ_CST); }
long exchange(long *counter) { return __atomic_exchange_n(counter, 1, __ATOMIC_SEQ_CST); }

void lock_and_unlock(void) {
    pthread_mutex_lock(&mutex);
    pthread_mutex_unlock(&mutex);
}

long use_private(unsigned index) {
    volatile long local = squares[index % 8];
    return local + ++of_thread;
}

// The cases are reached through a table of addresses.
void choose(int choice, volatile long *slots) {
    switch (choice) {
    case 0: slots[3] = 9; break;
    case 1: slots[1] = 2; break;
    case 2: slots[4] = 6; break;
    case 3: slots[9] = 5; break;
    case 4: slots[2] = 3; break;
    case 5: slots[7] = 1; break;
    }
}

// The names that GCC gives to the clones and fragments of a function.
void save(void) { total = 1; }
void clone_of_save(void) __asm__("save.constprop.0");
void clone_of_save(void) { total = 2; }
void cold_of_save(void) __asm__("save.cold");
void cold_of_save(void) { total = 3; }
void part_of_save(void) __asm__("save.part.0");
void part_of_save(void) { total = 4; }
void autosave(void) { total = 5; }

int main(void) { return 0; }
