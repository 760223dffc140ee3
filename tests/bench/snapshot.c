// SPDX-License-Identifier: Apache-2.0
/* The store of snapshots by itself, for tests/bench/snapshot.
 *
 *   take STORE FOLDER                prints the tree
 *   restore STORE FOLDER TREE
 *   still STORE FOLDER PAGES-A-SECOND   as take, while a process writes FOLDER/0 and a log as a database does; prints for how
 *                                       many ms that was stopped */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "runtime/snapshot/snapstore.h"

enum { PAGE = 8192, LOG_BYTES = 16 << 20, TICKS_A_SECOND = 100 };

static struct err err;

static void must(int r) {
    if (r >= 0) return;
    fprintf(stderr, "snapshot: %s\n", err.text);
    exit(1);
}

/* Pages anywhere, left to the kernel; and the log, synced at each tick. */
[[noreturn]] static void write_as_database(int folder, uint32_t pages_a_second) {
    static uint64_t page[PAGE / 8];
    struct stat st;
    int table = openat(folder, "0", O_WRONLY),
        log = openat(folder, "log", O_WRONLY | O_CREAT, 0600);
    ensure(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && fstat(table, &st) == 0 && log >= 0);
    for (off_t at = 0;; at = (at + PAGE) % LOG_BYTES) {
        int64_t next_ns = clock_mono_ns() + 1000000000 / TICKS_A_SECOND;
        for (uint32_t i = 0; i < pages_a_second / TICKS_A_SECOND; i++) {
            ensure(getrandom(page, 64, 0) == 64);
            off_t place = (off_t) (page[0] % (uint64_t) (st.st_size / PAGE)) * PAGE;
            ensure(pwrite(table, page, PAGE, place) == PAGE);
        }
        ensure(pwrite(log, page, PAGE, at) == PAGE && fdatasync(log) == 0);
        const struct timespec next = {next_ns / 1000000000, next_ns % 1000000000};
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &next, NULL);
    }
}

static void take(const struct snapstore *store, int folder, uint32_t pages_a_second) {
    struct snapstore_capture *c;
    struct snapstore_tree tree;
    char hex[SNAPSTORE_HEX_MAX];
    pid_t writer = pages_a_second ? fork() : -1;
    if (!writer) write_as_database(folder, pages_a_second);
    if (writer > 0) nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
    must(snapstore_begin(store, &(struct snapstore_source){.folder = folder}, 1, &c, &err));
    must(snapstore_precopy(c, &err));
    int64_t stopped_ns = clock_mono_ns();
    if (writer > 0) ensure(kill(writer, SIGSTOP) == 0 && waitpid(writer, NULL, WUNTRACED) > 0);
    must(snapstore_final_pass(c, &err));
    stopped_ns = clock_mono_ns() - stopped_ns;
    if (writer > 0) kill(writer, SIGCONT);
    must(snapstore_commit_capture(c, &tree, &err));
    snapstore_capture_free(c);
    if (writer > 0) {
        ensure(kill(writer, SIGKILL) == 0 && waitpid(writer, NULL, 0) > 0);
        printf("%.1f\n", (double) stopped_ns / 1e6);
    } else {
        puts(snapstore_id_hex(&tree.id, hex));
    }
}

int main(int argc, char **argv) {
    if (argc < 4 || argc != (str_eq(argv[1], "take") ? 4 : 5)) return 2;
    const struct snapstore store = {.path = argv[2]};
    struct snapstore_restore what = {0};
    uint32_t pages_a_second = 0;
    int folder = open(argv[3], O_PATH);
    if (str_eq(argv[1], "restore")) {
        if (snapstore_id_parse(argv[4], &what.tree) < 0) return 2;
        must(snapstore_restore(&store, &what, folder, &err));
        return 0;
    }
    if (argc == 5 && str_to_u32(argv[4], 1000000, &pages_a_second) < 0) return 2;
    take(&store, folder, pages_a_second);
    return 0;
}
