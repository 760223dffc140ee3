// SPDX-License-Identifier: Apache-2.0
/* What C-Raft asks of the disk, in the order in which others may have committed it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdlib.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "scheduler/raft/raftio.h"
#include "tests/lib/damage.h"

enum { ROUNDS = 8, LARGE = 40 << 20 };

static char dir[64];
static int disk;
static struct raftio io;
static struct strv said;
static unsigned written, saved_behind;
static bool saved, closed;

static struct raft_configuration alone(void) {
    struct raft_configuration conf;
    raft_configuration_init(&conf);
    assert_int_equal(raft_configuration_add(&conf, 1, "1", RAFT_VOTER), 0);
    return conf;
}

static void failed(void *, const struct err *err) {
    fail_msg("%s", err->text);
}

static void open_log(void) {
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    raft_index start;
    struct err err = {0};
    size_t n;
    closed = false;
    if (raftio_open(&io, uv_default_loop(), disk, &said, failed, NULL, &err) < 0)
        fail_msg("%s", err.text);
    assert_int_equal(raftio_load(&io, &snapshot, &start, &entries, &n), 0);
    assert_int_equal(start + n, written + 1);
    if (n) raft_free(entries[0].batch);
    for (size_t i = 1; i < n; i++)
        if (entries[i].batch != entries[i - 1].batch) raft_free(entries[i].batch);
    raft_free(entries);
    if (!snapshot) return;
    raft_configuration_close(&snapshot->configuration);
    raft_free(snapshot->bufs[0].base);
    raft_free(snapshot->bufs);
    raft_free(snapshot);
}

static void on_closed(void *) {
    closed = true;
}

static void close_log(void) {
    raftio_close(&io, on_closed, NULL);
    while (!closed) uv_run(uv_default_loop(), UV_RUN_ONCE);
    uv_run(uv_default_loop(), UV_RUN_NOWAIT);
}

static void on_written(struct raft_io_append *, int status) {
    assert_int_equal(status, 0);
    written++;
}

static void on_saved(struct raft_io_snapshot_put *, int status) {
    assert_int_equal(status, 0);
    saved = true;
    saved_behind = written;
}

/* The majority may be others, and their snapshot's end not on this disk yet. */
static void test_a_snapshot_waits_for_its_entries(void **) {
    struct raft_io_append appends[ROUNDS];
    struct raft_io_snapshot_put put;
    static char text[] = "state";
    struct raft_buffer buf = {text, sizeof text};
    const struct raft_entry e = {.term = 1, .type = RAFT_COMMAND, .buf = buf};
    struct raft_snapshot s = {.term = 1, .configuration = alone(), .configuration_index = 1};
    s.bufs = &buf;
    s.n_bufs = 1;
    open_log();
    for (unsigned round = 0; round < ROUNDS; round++) {
        unsigned before = written;
        saved = false;
        for (unsigned i = 0; i <= round % 3; i++)
            assert_int_equal(raftio_append(&io, &appends[i], &e, 1, on_written), 0);
        s.index = before + round % 3 + 1;
        assert_int_equal(raftio_put(&io, 2, &put, &s, on_saved), 0);
        while (!saved) uv_run(uv_default_loop(), UV_RUN_ONCE);
        assert_int_equal(saved_behind, s.index);
    }
    raft_configuration_close(&s.configuration);
    close_log();
}

/* As a backup that is restored. */
static void test_a_large_entry_is_kept(void **) {
    struct raft_io_append append;
    struct raft_entry e = {.term = 1, .type = RAFT_COMMAND, .buf = {mem_zalloc(LARGE), LARGE}};
    unsigned before = written;
    open_log();
    assert_int_equal(raftio_append(&io, &append, &e, 1, on_written), 0);
    while (written == before) uv_run(uv_default_loop(), UV_RUN_ONCE);
    mem_free(e.buf.base);
    close_log();
    open_log();
    close_log();
}

/* With the entry that says who is a member, as a new log has it. */
static int set_up(void **) {
    struct raft_configuration conf = alone();
    struct raft_buffer b;
    struct buf file, record;
    damage_temp_dir(dir);
    disk = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    buf_init(&file, 1 << 20);
    buf_init(&record, 1 << 20);
    int r = raft_configuration_encode(&conf, &b);
    if (r == 0) r = raftlog_encode_record_header(&record, 1);
    if (r == 0) r = raftlog_encode_entry(&record, 1, RAFT_CHANGE, b.base, b.len);
    if (r == 0) r = storelog_frame(&file, record.data, record.len);
    if (r == 0) r = raftlog_create_file(disk, &file, NULL);
    buf_fini(&file);
    buf_fini(&record);
    raft_free(b.base);
    raft_configuration_close(&conf);
    written = 1;
    return r;
}

static int tear_down(void **) {
    fd_close(&disk);
    strv_fini(&said);
    return fd_remove_tree(AT_FDCWD, dir);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_snapshot_waits_for_its_entries, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_large_entry_is_kept, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
