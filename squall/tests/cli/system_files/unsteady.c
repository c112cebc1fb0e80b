// A store of counters behind HTTP, which is sound but does all that a client may misread.
//
// Usage: unsteady [forgets]
//
// GET /get/KEY reads, PUT /put/KEY/VALUE writes, PUT /add/KEY/DELTA adds, and PUT /cas/KEY/OLD/NEW swaps. With
// `forgets`, it confirms some writes that it has not made.
#define _GNU_SOURCE
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { KEYS = 1024 };
// What it does with a request. Each comes once in 2 * MANNERS requests.
enum { LATE, HANGS_UP, TIMES_OUT, CUT, CHUNKED, FAILS, REDIRECTS, FORGETS, MANNERS };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static long values[KEYS];
static char exists[KEYS];
static int requests, forgets;

// Returns the status, and writes the body.
static int carry_out(const char *path, int has_effect, char *body) {
    long key, first, second;
    strcpy(body, "{}");
    if (sscanf(path, "/get/%ld", &key) == 1) {
        sprintf(body, "{\"value\": %ld}", values[key % KEYS]);
        return exists[key % KEYS] ? 200 : 404;
    } else if (sscanf(path, "/add/%ld/%ld", &key, &first) == 2) {
        second = values[key % KEYS] + first;
    } else if (sscanf(path, "/cas/%ld/%ld/%ld", &key, &first, &second) == 3) {
        if (!exists[key % KEYS] || values[key % KEYS] != first) {
            return 412;
        }
    } else if (sscanf(path, "/put/%ld/%ld", &key, &second) != 2) {
        return 400;
    }
    if (has_effect) {
        values[key % KEYS] = second;
        exists[key % KEYS] = 1;
    }
    return 200;
}

static void *serve(void *argument) {
    int connection = (int)(intptr_t)argument;
    FILE *input = fdopen(connection, "r");
    char line[512], path[512], body[64];
    while (fgets(line, sizeof line, input) && sscanf(line, "%*s %511s", path) == 1) {
        while (fgets(line, sizeof line, input) && line[0] != '\r') {
        }
        pthread_mutex_lock(&lock);
        int manner = ++requests % (2 * MANNERS);
        int status = carry_out(path, manner != REDIRECTS && !(manner == FORGETS && forgets), body);
        pthread_mutex_unlock(&lock);
        if (manner == LATE) {
            usleep(1500000);
        }
        if (manner == HANGS_UP) {
            break;
        } else if (manner == CHUNKED) {
            dprintf(connection, "HTTP/1.1 %d X\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n", status);
            usleep(5000);
            dprintf(connection, "%zx\r\n%s\r\n0\r\n\r\n", strlen(body) - 1, body + 1);
            continue;
        }
        status = manner == FAILS ? 503 : manner == REDIRECTS ? 307 : status;
        dprintf(connection, "HTTP/1.1 %d X\r\nLocation: %s\r\nContent-Length: %zu\r\n\r\n%s", status, path,
                strlen(body), manner == CUT ? "{" : body);
        if (manner == TIMES_OUT) {
            // The client is idle by now, or else has just sent its next request.
            usleep(2000);
            dprintf(connection, "HTTP/1.1 408 Request Timeout\r\nContent-Length: 0\r\n\r\n");
        }
        if (manner == TIMES_OUT || manner == CUT) {
            break;
        }
    }
    fclose(input);
    return NULL;
}

int main(int count, char **arguments) {
    forgets = count > 1 && strcmp(arguments[1], "forgets") == 0;
    signal(SIGPIPE, SIG_IGN);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8080)};
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 64) != 0) {
        return 1;
    }
    for (;;) {
        int connection = accept(listener, NULL, NULL);
        pthread_t thread;
        if (connection >= 0 && pthread_create(&thread, NULL, serve, (void *)(intptr_t)connection) == 0) {
            pthread_detach(thread);
        }
    }
}
