// SPDX-License-Identifier: Apache-2.0
/* bench_log_files DIR MIB: writes the log of a web server, in files of 64 MiB. Each line has its own index record, as
 * when lines come more than a millisecond apart, which is the worst case for a search. One line in 16 is on stderr, and
 * one in 100,000 is an error. */
#include <stdio.h>
#include <stdlib.h>

#include "runtime/keeper/logfile.h"

enum { FILE_BYTES = 64 << 20, ERROR_EVERY = 100000, STDERR_EVERY = 16, LINE_NS = 2000000 };

static FILE *create(const char *dir, unsigned number, const char *suffix) {
    char path[4096];
    snprintf(path, sizeof path, "%s/%u.%s", dir, number, suffix);
    FILE *f = fopen(path, "we");
    if (f) return f;
    perror(path);
    exit(1);
}

static int write_line(FILE *data, uint64_t n) {
    static const char *const paths[] = {"products", "cart/items", "users/profile", "search",
                                        "orders"};
    const unsigned long long random = n * 0x9e3779b97f4a7c15;
    if (n % ERROR_EVERY == 0)
        return fprintf(data, "Traceback (most recent call last): request %llx\n", random);
    return fprintf(
        data, "level=info method=GET path=/api/%s/%llu status=200 took=%llums request=%016llx\n",
        paths[(random >> 40) % 5], random >> 44, random >> 56, random);
}

int main(int argc, char **argv) {
    if (argc != 3) return 2;
    const uint64_t total = strtoull(argv[2], NULL, 10) << 20;
    uint64_t written = 0, n = 0;
    for (unsigned number = 1; written < total; number++) {
        FILE *data = create(argv[1], number, "log"), *index = create(argv[1], number, "idx");
        uint64_t size = 0;
        while (size < FILE_BYTES && written + size < total) {
            n++;
            const struct log_record record = log_record_make(
                (int64_t) n * LINE_NS, size, n % STDERR_EVERY ? LOG_STDOUT : LOG_STDERR);
            const int len = write_line(data, n);
            if (len < 0 || fwrite(&record, sizeof record, 1, index) != 1) return 1;
            size += (uint64_t) len;
        }
        if (fwrite(&(struct log_record){0}, sizeof(struct log_record), 1, index) != 1) return 1;
        if (fclose(data) != 0 || fclose(index) != 0) return 1;
        written += size;
    }
    return 0;
}
