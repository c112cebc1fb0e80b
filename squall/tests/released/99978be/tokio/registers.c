// The server of registers.rs as a binary. It has no C library, so it makes the same system calls on every machine.
// Build it with `cc -ffreestanding -fno-stack-protector -nostdlib -static`.

enum { READ, WRITE, OPEN, CLOSE, POLL = 7, SOCKET = 41, ACCEPT = 43, SENDTO, BIND = 49, LISTEN, FSYNC = 74, RENAME = 82 };
enum { CLOCK_GETTIME = 228, EXIT_GROUP = 231, GETRANDOM = 318 };
enum { O_WRONLY = 1, O_CREAT = 0100, O_TRUNC = 01000, POLLIN = 1, MSG_NOSIGNAL = 0x4000, SLOTS = 64 };

#define CALL(number, a, b, c) call(number, (long)(a), (long)(b), (long)(c), 0)

static long call(long number, long a, long b, long c, long d) {
    register long r10 __asm__("r10") = d;
    register long r8 __asm__("r8") = 0;
    register long r9 __asm__("r9") = 0;
    __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9) : "rcx", "r11", "memory");
    return number;
}

static long must(long result) {
    if (result < 0) CALL(EXIT_GROUP, 1, 0, 0);
    return result;
}

// The first slot is the listener's.
static struct { int fd; short events, happened; } slots[SLOTS];
static struct { char bytes[32]; long length; } frames[SLOTS];
static long directory;
static char syncs;

static void store(const char *key, const char *value) {
    long file = must(CALL(OPEN, "new", O_WRONLY | O_CREAT | O_TRUNC, 0644));
    for (long done = 0; done < 24;) done += must(CALL(WRITE, file, value + done, 24 - done));
    if (syncs == 'y') must(CALL(FSYNC, file, 0, 0));
    CALL(CLOSE, file, 0, 0);
    must(CALL(RENAME, "new", key, 0));
    if (syncs == 'y') must(CALL(FSYNC, directory, 0, 0));
}

static void answer(long stream, const char *frame) {
    static char key[8];
    static long reply[4], now[2];
    for (int i = 0; i < 7; i++) key[i] = frame[1 + i];
    if (frame[0] == 'w') store(key, frame + 8);
    reply[0] = reply[1] = reply[2] = 0;
    long file = CALL(OPEN, key, 0, 0);
    if (file >= 0) {
        for (long done = 0, more = 1; done < 24 && more; done += more) more = must(CALL(READ, file, (char *)reply + done, 24 - done));
        CALL(CLOSE, file, 0, 0);
    }
    must(CALL(GETRANDOM, &reply[3], 8, 0));
    must(CALL(CLOCK_GETTIME, 0, now, 0));
    reply[3] ^= now[0] ^ now[1];
    for (long done = 0, more = 1; done < 32 && more > 0; done += more) more = call(SENDTO, stream, (long)reply + done, 32 - done, MSG_NOSIGNAL);
}

static void receive(int slot) {
    long more = CALL(READ, slots[slot].fd, frames[slot].bytes + frames[slot].length, 32 - frames[slot].length);
    if (more <= 0) {
        CALL(CLOSE, slots[slot].fd, 0, 0);
        slots[slot].fd = -1;
    } else if ((frames[slot].length += more) == 32) {
        frames[slot].length = 0;
        answer(slots[slot].fd, frames[slot].bytes);
    }
}

static void admit(void) {
    int slot = 1;
    while (slot < SLOTS && slots[slot].fd >= 0) slot++;
    must(SLOTS - 1 - slot);
    slots[slot].fd = CALL(ACCEPT, slots[0].fd, 0, 0);
    frames[slot].length = 0;
}

__attribute__((force_align_arg_pointer)) void _start(void) {
    static const unsigned char address[16] = {2, 0, 7000 >> 8, 7000 & 255};
    must(CALL(READ, must(CALL(OPEN, "syncs", 0, 0)), &syncs, 1));
    directory = must(CALL(OPEN, ".", 0, 0));
    must(CALL(FSYNC, directory, 0, 0));
    for (int slot = 0; slot < SLOTS; slot++) slots[slot].fd = -1, slots[slot].events = POLLIN;
    slots[0].fd = must(CALL(SOCKET, 2, 1, 0));
    must(CALL(BIND, slots[0].fd, address, 16));
    must(CALL(LISTEN, slots[0].fd, 16, 0));
    for (;;) {
        must(CALL(POLL, slots, SLOTS, -1));
        for (int slot = 1; slot < SLOTS; slot++)
            if (slots[slot].happened) receive(slot);
        if (slots[0].happened) admit();
    }
}
