// A server with much memory that a core need not hold: a large constant, and a block of which it writes one page.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CONSTANT_BYTES = 4 << 20, BLOCK_BYTES = 16 << 20, PAGE_BYTES = 4096 };

__asm__(".section .rodata\n.globl constant\nconstant: .fill 4194304, 1, 1\n.text");
extern const char constant[];

int main(void) {
    char *block = malloc(BLOCK_BYTES);
    if (block == NULL) {
        return 1;
    }
    memset(block + (BLOCK_BYTES / 2), 'Q', PAGE_BYTES);
    int sum = 0;
    for (int at = 0; at < CONSTANT_BYTES; at += PAGE_BYTES) {
        sum += constant[at];
    }
    printf("up %d\n", sum);
    fflush(stdout);
    pause();
    free(block);
    return 0;
}
