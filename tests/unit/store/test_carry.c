// SPDX-License-Identifier: Apache-2.0
/* Logs that release 0.2 has written (libraft/: shut down, or killed; with snapshots and without), and those of whole nodes of
 * 0.1 and 0.2 (integration/upgrade/stored), open whole; also when the start is killed or its power is cut at any step, or a byte of
 * theirs is damaged: then all is there, or a sentence names the file. Never other entries than those that were written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/raft/legacy/convert.h"
#include "scheduler/raft/store.h"
#include "tests/lib/damage.h"
#include "tests/lib/power.h"

enum { OPEN_BYTES = 4 << 20, SHORT_BYTES = 16 << 10 }; /* short: each is read again and again */

static const struct sample {
    const char *name;
    uint64_t entries;
} samples[] = {{"open", 14}, {"snapshots", 75}, {"closed", 45}};

/* A state machine whose value depends on every entry and on their order. */
struct machine {
    uv_loop_t loop;
    struct store *store;
    uint64_t value, count;
    int acked;
    bool leading, closed;
};

static uint64_t next_value(uint64_t value, const uint8_t *data, size_t len) {
    return value * 31 + str_hash(data, len);
}

static void apply(void *ctx, uint64_t, const uint8_t *data, size_t len) {
    struct machine *m = ctx;
    m->value = next_value(m->value, data, len);
    m->count++;
}

static int snapshot(void *ctx, uint8_t **ret, size_t *ret_len) {
    struct machine *m = ctx;
    const uint64_t words[2] = {m->value, m->count};
    *ret = mem_dup(words, sizeof words);
    *ret_len = sizeof words;
    return *ret ? 0 : -ENOMEM;
}

static int restore(void *ctx, uint64_t, const uint8_t *data, size_t len) {
    struct machine *m = ctx;
    uint64_t words[2];
    if (len != sizeof words) return -EBADMSG;
    memcpy(words, data, sizeof words);
    m->value = words[0];
    m->count = words[1];
    return 0;
}

static void leading(void *ctx, bool is, uint64_t) {
    ((struct machine *) ctx)->leading = is;
}

static const struct store_ops ops = {apply, snapshot, restore, leading, NULL};

static void on_done(void *ctx, int status, uint64_t) {
    ((struct machine *) ctx)->acked += status == 0;
}

static void on_closed(void *ctx) {
    ((struct machine *) ctx)->closed = true;
}

/* As the samples were written. */
static size_t entry_of(uint64_t i, uint8_t data[static 256]) {
    size_t len = 8 + (size_t) i * 37 % 200;
    for (size_t k = 0; k < len; k++) data[k] = (uint8_t) ((size_t) i * 7 + k * 3 + 1);
    return len;
}

static uint64_t value_after(uint64_t entries) {
    uint8_t data[256];
    uint64_t value = 0;
    for (uint64_t i = 0; i < entries; i++) value = next_value(value, data, entry_of(i, data));
    return value;
}

static char dir[64];
static int disk;

static void copy_sample(const char *name, off_t open_bytes) {
    char path[512];
    snprintf(path, sizeof path, "%s/%s", *name == '/' ? "" : SAMPLES_DIR, name);
    damage_temp_dir(dir);
    disk = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = opendir(path);
    assert_non_null(d);
    for (struct dirent *e; (e = readdir(d));) {
        auto_free char *data = NULL;
        size_t n;
        if (e->d_name[0] == '.') continue;
        assert_int_equal(fd_read_file(dirfd(d), e->d_name, 1 << 20, &data, &n), 0);
        auto_fd int fd = openat(disk, e->d_name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_int_equal(fd_write_all(fd, data, n), 0);
        /* Zeros as far as libraft makes them; the samples are without. */
        if (str_starts(e->d_name, "open-")) assert_int_equal(ftruncate(fd, open_bytes), 0);
    }
    closedir(d);
}

static void drop_copy(void) {
    fd_close(&disk);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

static int open_machine(struct machine *m, struct err *err) {
    *m = (struct machine){0};
    uv_loop_init(&m->loop);
    int r = store_open(&m->loop, dir, &ops, m, &m->store, err);
    while (r == 0 && !m->leading) uv_run(&m->loop, UV_RUN_NOWAIT);
    return r;
}

static void close_machine(struct machine *m) {
    store_close(m->store, on_closed, m);
    while (!m->closed) uv_run(&m->loop, UV_RUN_ONCE);
    uv_run(&m->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&m->loop), 0);
}

static void expect_whole(const struct sample *s, uint64_t more) {
    struct machine m;
    struct err err = {0};
    if (open_machine(&m, &err) < 0) fail_msg("%s: %s", s->name, err.text);
    assert_int_equal(m.count, s->entries + more);
    if (!more) assert_int_equal(m.value, value_after(s->entries));
    assert_int_equal(store_propose(m.store, (const uint8_t *) "more", 4, on_done, &m), 0);
    while (!m.acked) uv_run(&m.loop, UV_RUN_ONCE);
    close_machine(&m);
}

static void expect_no_old_files(void) {
    static const char *const old[] = {"metadata", "orlop-term", "open-", "00000"};
    DIR *d = opendir(dir);
    for (struct dirent *e; (e = readdir(d));)
        for (size_t i = 0; i < array_len(old); i++)
            if (str_starts(e->d_name, old[i])) fail_msg("%s is still there", e->d_name);
    closedir(d);
}

static void test_older_logs_open_whole(void **) {
    for (size_t i = 0; i < array_len(samples); i++) {
        copy_sample(samples[i].name, OPEN_BYTES);
        expect_whole(&samples[i], 0);
        expect_no_old_files();
        expect_whole(&samples[i], 1);
        drop_copy();
    }
}

static int start_in_child(unsigned cut_at, bool only_kill) {
    pid_t pid = fork();
    if (pid == 0) {
        struct machine m = {0};
        uv_loop_init(&m.loop);
        if (only_kill) power_only_kill();
        power_begin(disk, cut_at, cut_at);
        _exit(store_open(&m.loop, dir, &ops, &m, &m.store, NULL) < 0);
    }
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WEXITSTATUS(status);
}

/* What is applied of the log in `dir`, which is deleted then. */
static uint64_t value_of_copy(uint64_t entries) {
    struct machine m;
    struct err err = {0};
    if (open_machine(&m, &err) < 0) fail_msg("%s", err.text);
    assert_int_equal(m.count, entries);
    close_machine(&m);
    expect_no_old_files();
    drop_copy();
    return m.value;
}

static void cut_each_step(const struct sample *s, bool only_kill) {
    unsigned at = 0;
    copy_sample(s->name, SHORT_BYTES);
    uint64_t whole = value_of_copy(s->entries);
    for (int code = POWER_CUT; code == POWER_CUT; at++) {
        copy_sample(s->name, SHORT_BYTES);
        code = start_in_child(at, only_kill);
        assert_true(code == 0 || code == POWER_CUT);
        assert_int_equal(value_of_copy(s->entries), whole);
    }
    assert_true(at > 10);
}

static void test_older_logs_survive_kills_and_power_cuts(void **) {
    static const struct sample nodes[] = {{STORED_DIR "/0.1.0/raft", 25},
                                          {STORED_DIR "/0.2.0/raft", 42}};
    for (int only_kill = 0; only_kill < 2; only_kill++) {
        for (size_t i = 0; i < array_len(samples); i++) cut_each_step(&samples[i], only_kill);
        for (size_t i = 0; i < array_len(nodes); i++) cut_each_step(&nodes[i], only_kill);
    }
}

/* 0: all is there. 1: refused. 2: some is there, in order, and that was said. */
static int open_in_child(const struct sample *s) {
    pid_t pid = fork();
    if (pid == 0) {
        struct machine m;
        struct err err = {0};
        alarm(60);
        if (open_machine(&m, &err) < 0) _exit(err.text[0] ? 1 : 4);
        if (m.count > s->entries || m.value != value_after(m.count)) _exit(3);
        _exit(m.count == s->entries ? 0 : 2);
    }
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* What convert_old_log says of it: -1: nothing. */
static int verdict(const char *file, const char *how, size_t where) {
    struct strv said = {0};
    struct err err = {0};
    int r = convert_old_log(disk, false, &said, &err);
    if (r < 0 && (r != -EBADMSG || !strstr(err.text, file)))
        fail_msg("%s %s %zu: refused with %d, %s", file, how, where, r, err.text);
    bool named = false;
    for (size_t i = 0; i < said.n; i++) named |= strstr(said.v[i], file) != NULL;
    strv_fini(&said);
    return r < 0 ? 1 : named ? 2 : -1;
}

static void hurt(struct damage *d, const struct sample *s, const struct damaged_file *f, bool flip,
                 size_t at) {
    for (int round = 0; round < 2;
         round++) { /* convert_old_log changes the directory: the same again for the store */
        if (flip)
            damage_flip(d, f->name, at * 8 + at % 8);
        else
            damage_cut(d, f->name, at);
        const char *how = flip ? "flipped at byte" : "cut at";
        static int said;
        if (round == 0) {
            said = verdict(f->name, how, at);
        } else {
            int code = open_in_child(s);
            if (code > 2 || (code == 2 && said < 0) || (code == 1) != (said == 1))
                fail_msg("%s: %s %s %zu: outcome %d, said %d", s->name, f->name, how, at, code,
                         said);
        }
        damage_undo(d);
    }
}

/* A sample of all places; each file's first and last bytes. */
static void test_older_logs_say_what_is_damaged(void **) {
    enum { PLACES = 12 };
    for (size_t i = 0; i < array_len(samples); i++) {
        struct damage d;
        copy_sample(samples[i].name, SHORT_BYTES);
        damage_take(&d, dir);
        for (size_t k = 0; k < d.n; k++) {
            const struct damaged_file *f = &d.files[k];
            if (str_eq(f->name, "orlop-log")) continue;
            size_t step = f->used / PLACES + 1;
            for (size_t at = 0; at < f->used; at += step) {
                hurt(&d, &samples[i], f, true, at);
                hurt(&d, &samples[i], f, false, at);
            }
        }
        damage_free(&d);
        drop_copy();
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_older_logs_open_whole),
        cmocka_unit_test(test_older_logs_survive_kills_and_power_cuts),
        cmocka_unit_test(test_older_logs_say_what_is_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
