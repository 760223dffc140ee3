// SPDX-License-Identifier: Apache-2.0
/* One place of a swap, cut short before each rename in turn. What a power cut does to it: tests/integration/snapshots/snapshot.sh. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/prepare/criu.h"
#include "agent/prepare/memory.h"
#include "agent/prepare/microvm.h"
#include "agent/snapshot/memory_cache.h"
#include "agent/snapshot/restore.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"
#include "runtime/container/criu.h"
#include "runtime/vm/vm.h"

static char top[64], tree[SNAPSTORE_HEX_MAX];
static const struct snapstore store = {.path = "store"};
static unsigned cut_in; /* renames; 0: never */
static Orlop__SnapPlace place;
static Orlop__SwapFill what;
static struct restore_dir fill;

int __real_renameat(int from_dir, const char *from, int to_dir, const char *to);
int __wrap_renameat(int from_dir, const char *from, int to_dir, const char *to);
int __wrap_renameat(int from_dir, const char *from, int to_dir, const char *to) {
    if (!cut_in || --cut_in) return __real_renameat(from_dir, from, to_dir, to);
    errno = EIO;
    return -1;
}

/* The disk is not what is looked at. */
int __wrap_fsync(int fd);
int __wrap_fsync(int fd) {
    return fd < 0 ? -1 : 0;
}

/* Nor are its quotas. */
static bool has_obeyed;
void __wrap_sys_obey_quotas(bool yes);
void __wrap_sys_obey_quotas(bool yes) {
    if (yes) has_obeyed = true;
}

/* Below a folder with a quota the kernel tells the room of that. */
enum { RESERVE_BYTES = 128 << 20 };
static const char *full_once_there; /* NULL: the disk never fills */
int __wrap_fstatvfs(int fd, struct statvfs *ret);
int __wrap_fstatvfs(int fd, struct statvfs *ret) {
    char link[32], path[256] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) < 0) return -1;
    bool little = strstr(path, "/v/part") || (full_once_there && !access(full_once_there, F_OK));
    *ret = (struct statvfs){.f_frsize = RESERVE_BYTES / 2, .f_bavail = little ? 1 : 100};
    return 0;
}

static int setup(void **) {
    snprintf(top, sizeof top, "/tmp/orlop-fill-XXXXXX");
    return mkdtemp(top) ? chdir(top) : -1;
}

static int teardown(void **) {
    return chdir("/") < 0 ? -1 : fd_remove_tree(AT_FDCWD, top);
}

static void put(const char *folder, const char *name, const char *text) {
    assert_int_equal(fd_mkdirs(AT_FDCWD, folder, 0755), 0);
    auto_fd int dir = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fd_replace_file(dir, name, text, strlen(text), 0644), 0);
}

static const char *text_of(const char *path) {
    static char text[40];
    auto_free char *data = NULL;
    snprintf(text, sizeof text, "%s",
             fd_read_file(AT_FDCWD, path, sizeof text - 1, &data, NULL) < 0 ? "none" : data);
    return text;
}

static void capture_source(void) {
    struct snapstore_capture *c;
    struct snapstore_tree t;
    auto_fd int dir = open("source", O_PATH | O_CLOEXEC);
    assert_int_equal(snapstore_begin(&store, &(struct snapstore_source){dir, NULL}, 1, &c, NULL),
                     0);
    assert_int_equal(snapstore_final_pass(c, NULL), 0);
    assert_int_equal(snapstore_commit_capture(c, &t, NULL), 0);
    snapstore_capture_free(c);
    snapstore_id_hex(&t.id, tree);
}

static void begin(Orlop__SnapPlace__Kind kind, bool machine) {
    static const struct paths paths = {.state = "."};
    static char present[96];
    assert_int_equal(fd_remove_tree(AT_FDCWD, "swaps"), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "volume-ids"), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "volumes"), 0);
    snprintf(present, sizeof present, "%s/volumes/v", top);
    orlop__snap_place__init(&place);
    orlop__swap_fill__init(&what);
    place.kind = kind;
    place.machine = machine;
    what.place = &place;
    what.tree = tree;
    fill = (struct restore_dir){.what = &what,
                                .paths = &paths,
                                .app = "shop",
                                .dir = "swaps/1/v",
                                .unused_dir = "volumes/.swaps/1/v",
                                .present = present};
}

/* True: the swap was cut short, before its rename number CUT. */
static bool swap_cut(bool was_there, unsigned cut) {
    begin(ORLOP__SNAP_PLACE__KIND__VOLUME, false);
    if (was_there) put("volumes/v/_data", "f", "old");
    if (was_there) put("volumes/v", "app", "owner");
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
    cut_in = cut;
    int r = restore_dir_swap(&fill, NULL);
    cut_in = 0;
    return r < 0;
}

static void test_a_swap_that_is_cut_short_goes_on_or_back(void **) {
    put("source", "f", "new");
    capture_source();
    for (int was_there = 0; was_there < 2; was_there++) {
        unsigned cut = 1;
        for (bool more = true; more; cut++) {
            more = swap_cut(was_there, cut);
            for (int again = 0; again < 2; again++)
                assert_int_equal(restore_dir_swap(&fill, NULL), 0);
            assert_string_equal(text_of("volumes/v/_data/f"), "new");
            assert_string_equal(text_of("volumes/v/app"), was_there ? "owner" : "shop");
            assert_string_equal(text_of("swaps/1/v/old/_data/f"), was_there ? "old" : "none");
            for (unsigned back = 1; back <= 3; back++) {
                (void) swap_cut(was_there, cut);
                cut_in = back;
                (void) restore_dir_undo(&fill, NULL);
                cut_in = 0;
                for (int again = 0; again < 2; again++)
                    assert_int_equal(restore_dir_undo(&fill, NULL), 0);
                assert_string_equal(text_of("volumes/v/_data/f"), was_there ? "old" : "none");
            }
        }
        assert_true(cut > 4);
    }
}

/* A tree may have a setuid program, and the state directory may be open to all. */
static void test_no_user_of_the_node_reaches_a_volume(void **) {
    struct stat st;
    put("source", "f", "new");
    capture_source();
    for (int was_open = 0; was_open < 2; was_open++) {
        assert_false(swap_cut(was_open, 0));
        assert_int_equal(stat("volumes", &st), 0);
        assert_int_equal(st.st_mode & 0777, 0700);
    }
}

static void test_what_is_not_staged_replaces_nothing(void **) {
    put("source", "f", "new");
    capture_source();
    for (Orlop__SnapPlace__Kind kind = 1; kind <= ORLOP__SNAP_PLACE__KIND__ROOT; kind++) {
        begin(kind, false);
        put("volumes/v/_data", "f", "old");
        assert_int_equal(restore_dir_swap(&fill, NULL), -ENODATA);
        assert_int_equal(restore_dir_undo(&fill, NULL), 0);
        assert_string_equal(text_of("volumes/v/_data/f"), "old");
    }
}

static void test_staged_again_it_is_the_newer_tree(void **) {
    put("source", "f", "first");
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__VOLUME, false);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
    put("source", "f", "second");
    capture_source();
    assert_int_equal(restore_dir_swap(&fill, NULL), -ENODATA);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
    assert_int_equal(restore_dir_swap(&fill, NULL), 0);
    assert_string_equal(text_of("volumes/v/_data/f"), "second");
}

static void test_a_tree_says_nothing_of_how_it_is_mounted(void **) {
    put("source", "disk", "new");
    put("source", "made", "options");
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__VOLUME, true);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
    assert_int_equal(restore_dir_swap(&fill, NULL), 0);
    assert_string_equal(text_of("volumes/v/disk"), "new");
    assert_string_equal(text_of("volumes/v/made"), "none");

    assert_int_equal(fd_remove_tree(AT_FDCWD, "source"), 0);
    put("source/0123", "f", "");
    assert_int_equal(symlink("elsewhere", "source/0123/_data"), 0);
    assert_int_equal(symlink("elsewhere", "source/disk"), 0);
    capture_source();
    for (Orlop__SnapPlace__Kind kind = 1; kind <= ORLOP__SNAP_PLACE__KIND__ROOT; kind++) {
        begin(kind, true);
        assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EBADMSG);
    }
    assert_int_equal(unlink("source/disk"), 0);
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__ANONYMOUS, false);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EBADMSG);
    assert_int_equal(restore_dir_swap(&fill, NULL), -ENODATA);
}

static void test_a_tenants_tree_is_held_to_its_size(void **) {
    put("source", "disk", "12345678");
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__VOLUME, true);
    fill.app = "acme@shop";
    what.limit_bytes = 7;
    has_obeyed = false;
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EDQUOT);
    assert_true(has_obeyed);
    put("volumes/v", "disk", "of before");
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);

    assert_int_equal(fd_remove_tree(AT_FDCWD, "source"), 0);
    put("source/0123", "disk", "1234567");
    put("source/4567", "disk", "12345678");
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__ANONYMOUS, true);
    fill.app = "acme@shop";
    what.limit_bytes = 7;
    put("volumes/v/0123", "disk", "of before");
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EDQUOT);
    put("volumes/v/4567", "disk", "of before");
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
}

static void put_bytes(const char *folder, const char *name, size_t n) {
    auto_free char *text = mem_zalloc(n + 1);
    assert_non_null(text);
    memset(text, 'x', n);
    put(folder, name, text);
}

static int stage_anonymous(uint64_t limit_bytes, uint64_t disk_bytes) {
    static const struct paths paths = {.state = "."};
    begin(ORLOP__SNAP_PLACE__KIND__ANONYMOUS, true);
    fill.app = "acme@shop";
    fill.paths = &paths;
    fill.disk_bytes = disk_bytes;
    what.limit_bytes = limit_bytes;
    return restore_dir_stage(&fill, &store, NULL);
}

/* The micro-VM has replaced a container, and each clone would get that one's files. */
static void test_files_beside_anonymous_disks_are_held_to_the_size(void **) {
    put_bytes("source/0123/_data", "f", 3 << 20);
    capture_source();
    assert_int_equal(stage_anonymous(4096, 0), -EDQUOT);
    put_bytes("source/4567", "disk", 3 << 20);
    capture_source();
    assert_int_equal(stage_anonymous(3 << 20, 0), 0);
}

static int stage_of_tenant(Orlop__SnapPlace__Kind kind, bool machine, uint64_t limit_bytes) {
    capture_source();
    begin(kind, machine);
    fill.app = "acme@shop";
    what.limit_bytes = limit_bytes;
    return restore_dir_stage(&fill, &store, NULL);
}

/* An update may make its `size` small before the root is taken. */
static void test_a_micro_vms_root_has_nothing_beside_its_disk(void **) {
    put_bytes("source", "disk", 3 << 20);
    assert_int_equal(stage_of_tenant(ORLOP__SNAP_PLACE__KIND__ROOT, true, 8 << 20), 0);
    put_bytes("source/a", "disk", 3 << 20);
    assert_int_equal(stage_of_tenant(ORLOP__SNAP_PLACE__KIND__ROOT, true, 8 << 20), -EDQUOT);
}

/* In an imported file a name costs a few bytes; on the disk it may take an inode and a block. */
static void test_too_many_files_of_a_micro_vm_are_never_made(void **) {
    enum { FOLDERS = 70, NAMES = 1000 };
    static const Orlop__SnapPlace__Kind kinds[] = {ORLOP__SNAP_PLACE__KIND__ANONYMOUS,
                                                   ORLOP__SNAP_PLACE__KIND__VOLUME,
                                                   ORLOP__SNAP_PLACE__KIND__ROOT};
    char name[16];
    for (int i = 0; i < FOLDERS; i++) {
        snprintf(name, sizeof name, "source/%d", i);
        put(name, "f", "");
        auto_fd int dir = open(name, O_PATH | O_CLOEXEC);
        for (int k = 0; k < NAMES; k++) {
            snprintf(name, sizeof name, "%d", k);
            assert_int_equal(linkat(dir, "f", dir, name, 0), 0);
        }
    }
    capture_source();
    for (size_t i = 0; i < array_len(kinds); i++) {
        begin(kinds[i], true);
        fill.app = "acme@shop";
        what.limit_bytes = 8 << 20;
        assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EDQUOT);
        assert_int_equal(access("swaps/1/v/part", F_OK), -1);
    }
    begin(ORLOP__SNAP_PLACE__KIND__MEMORY, true); /* it has no limit */
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EBADMSG);
    assert_int_equal(access("swaps/1/v/part", F_OK), -1);
}

/* No quota would count it. By a second name a container could give it that size later. */
static void test_a_tenant_brings_no_disk_that_seems_older_than_its_quota(void **) {
    const uint64_t bytes = (uint64_t) DEFAULT_DISK_GIB << 30;
    put("source/a/_data", "f", "");
    assert_int_equal(link("source/a/_data/f", "source/a/disk"), 0);
    assert_int_equal(stage_of_tenant(ORLOP__SNAP_PLACE__KIND__ANONYMOUS, true, bytes), -EBADMSG);
    assert_int_equal(unlink("source/a/_data/f"), 0);
    assert_int_equal(truncate("source/a/disk", (off_t) bytes), 0);
    assert_int_equal(stage_of_tenant(ORLOP__SNAP_PLACE__KIND__ANONYMOUS, true, bytes), -EDQUOT);
    put("volumes/v/a", "disk", "");
    assert_int_equal(truncate("volumes/v/a/disk", (off_t) bytes + 1), 0);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EDQUOT);
    assert_int_equal(truncate("volumes/v/a/disk", (off_t) bytes), 0);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);

    assert_int_equal(rename("source/a/disk", "source/disk"), 0);
    assert_int_equal(stage_of_tenant(ORLOP__SNAP_PLACE__KIND__ROOT, true, bytes), -EDQUOT);
    assert_int_equal(stage_of_tenant(ORLOP__SNAP_PLACE__KIND__VOLUME, true, bytes), 0);
}

/* Clones that never start keep theirs, too. */
static void test_anonymous_disks_are_not_copied_beyond_the_quota(void **) {
    put("source/0123", "disk", "x");
    capture_source();
    put_bytes("tasks/1.1.1/" PREPARE_ANONYMOUS "/0123", "disk", 256 << 10);
    assert_int_equal(symlink("acme@4096", "tasks/1.1.1/room"), 0);
    assert_int_equal(stage_anonymous(4096, 1 << 20), 0);
    assert_int_equal(stage_anonymous(4096, 64 << 10), -EDQUOT);
}

static void test_a_container_is_removed_during_the_swap(void **) {
    put("source/0123/_data", "f", "x");
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__ANONYMOUS, false);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
    fill.present = "/nonexistent/" PREPARE_ANONYMOUS;
    assert_int_equal(restore_dir_swap(&fill, NULL), 0);
}

static const struct snapstore reserved = {.path = "store", .keep_free_bytes = RESERVE_BYTES};

static void test_a_small_quota_is_no_full_disk(void **) {
    put_bytes("source", "f", 4 << 20);
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__VOLUME, false);
    assert_int_equal(restore_dir_stage(&fill, &reserved, NULL), 0);
}

static void test_folders_do_not_take_the_reserve(void **) {
    char path[32];
    for (int i = 0; i < 300; i++) {
        snprintf(path, sizeof path, "source/%d", i);
        assert_int_equal(fd_mkdirs(AT_FDCWD, path, 0755), 0);
    }
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__VOLUME, false);
    full_once_there = "swaps/1/v/part/0";
    int r = restore_dir_stage(&fill, &reserved, NULL);
    full_once_there = NULL;
    assert_int_equal(r, -ENOSPC);
}

static const char *staged_id(Orlop__SnapPlace__Kind kind, bool of_clone) {
    capture_source();
    begin(kind, false);
    fill.of_clone = of_clone;
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
    return text_of("swaps/1/v/new/etc/machine-id");
}

/* V6 */
static void test_a_clone_has_a_machine_id_of_its_own(void **) {
    static const char original[] = "0123456789abcdef0123456789abcdef\n";
    const Orlop__SnapPlace__Kind root = ORLOP__SNAP_PLACE__KIND__ROOT;
    char first[sizeof original], outside[96];
    put("source/etc", "machine-id", original);
    put("source/var/lib/dbus", "machine-id", original);
    assert_string_equal(staged_id(root, false), original);
    assert_string_equal(staged_id(ORLOP__SNAP_PLACE__KIND__VOLUME, true), original);
    snprintf(first, sizeof first, "%.33s", staged_id(root, true));
    assert_string_not_equal(first, original);
    assert_string_equal(first + strspn(first, "0123456789abcdef"), original + 32);
    assert_string_equal(text_of("swaps/1/v/new/var/lib/dbus/machine-id"), first);
    assert_string_not_equal(staged_id(root, true), first);

    put("source/etc", "machine-id", "uninitialized\n");
    put(".", "outside", original);
    snprintf(outside, sizeof outside, "%s/outside", top);
    assert_int_equal(unlink("source/var/lib/dbus/machine-id"), 0);
    assert_int_equal(symlink(outside, "source/var/lib/dbus/machine-id"), 0);
    assert_string_equal(staged_id(root, true), "uninitialized\n");
    assert_string_equal(text_of("outside"), original);
}

static void test_a_guest_gets_no_disk_that_is_no_file(void **) {
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    const Orlop__Mount mount = ORLOP__MOUNT__INIT;
    const struct prepare_input in = {.task = &task};
    struct microvm vm = {.in = &in};
    struct err err = {0};
    task.spec = &service;
    assert_int_equal(fd_mkdirs(AT_FDCWD, "volumes/v/_data", 0755), 0);
    assert_int_equal(mkfifo("volumes/v/disk", 0600), 0);
    assert_int_equal(microvm_add_volume(&vm, "volumes/v", &mount, &err), -EINVAL);
    assert_non_null(strstr(err.text, "is not a regular file"));

    /* The answer does not tell whether the node has what a link names. */
    for (int is_there = 0; is_there < 2; is_there++) {
        if (is_there) put("volumes", "other", "");
        assert_int_equal(unlink("volumes/v/disk"), 0);
        assert_int_equal(symlink("../other", "volumes/v/disk"), 0);
        assert_int_equal(microvm_add_volume(&vm, "volumes/v", &mount, &err), -EINVAL);
        assert_non_null(strstr(err.text, "is not a regular file"));
    }
}

static void test_a_machines_memory_has_nothing_for_criu(void **) {
    static const char *const names[] = VM_SAVED_FILES;
    for (size_t i = 0; i < array_len(names); i++) put("source", names[i], "");
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__MEMORY, true);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);

    const Orlop__Service service = ORLOP__SERVICE__INIT;
    auto_fd int staged = open("swaps/1/v/new", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int source = open("source", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(criu_check_privileges_unchanged(&service, staged, NULL), -ENOENT);
    assert_int_equal(criu_save_privileges(&service, source, NULL), 0);
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__MEMORY, true);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EBADMSG);
    begin(ORLOP__SNAP_PLACE__KIND__MEMORY, false);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);

    assert_int_equal(fd_remove_tree(AT_FDCWD, "source"), 0);
    put("source/state", "uncounted", "");
    capture_source();
    begin(ORLOP__SNAP_PLACE__KIND__MEMORY, true);
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), -EBADMSG);
}

static void capture_memory(const char *text) {
    static const char *const names[] = VM_SAVED_FILES;
    for (size_t i = 0; i < array_len(names); i++) put("source", names[i], text);
    capture_source();
}

/* Returns the number of links to the staged file. */
static nlink_t stage_memory_of_clone(const char *dir, const char *expected) {
    char path[40];
    struct stat st;
    fill.of_clone = true;
    fill.dir = dir;
    assert_int_equal(restore_dir_stage(&fill, &store, NULL), 0);
    snprintf(path, sizeof path, "%s/new/state", dir);
    assert_string_equal(text_of(path), expected);
    assert_int_equal(stat(path, &st), 0);
    return st.st_nlink;
}

static void test_clones_share_their_memory_files(void **) {
    char first[SNAPSTORE_HEX_MAX], path[128];
    struct snapstore_id id;
    capture_memory("one");
    memcpy(first, tree, sizeof first);
    begin(ORLOP__SNAP_PLACE__KIND__MEMORY, true);
    assert_int_equal(stage_memory_of_clone("swaps/1/m", "one"), 2);
    assert_int_equal(stage_memory_of_clone("swaps/2/m", "one"), 3);

    /* An entry that a crash has left incomplete. */
    snprintf(path, sizeof path, "store/memory/%s/state", first);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(stage_memory_of_clone("swaps/3/m", "one"), 2);

    /* Staging another tree in the same place must not change the shared files. */
    capture_memory("two");
    assert_int_equal(stage_memory_of_clone("swaps/3/m", "two"), 2);
    assert_string_equal(text_of(path), "one");

    assert_int_equal(snapstore_id_parse(tree, &id), 0);
    assert_int_equal(memory_cache_sweep(&store, &id, 1), 0);
    assert_string_equal(text_of(path), "none");
    assert_int_equal(stage_memory_of_clone("swaps/4/m", "two"), 3);
}

static void test_the_memory_cache_is_bounded(void **) {
    for (char text[] = "a"; *text < 'a' + 2 * MEMORY_CACHE_MAX; ++*text) {
        capture_memory(text);
        begin(ORLOP__SNAP_PLACE__KIND__MEMORY, true);
        (void) stage_memory_of_clone("swaps/1/m", text);
    }
    size_t entries = 0;
    DIR *d = opendir("store/memory");
    for (const struct dirent *e; (e = readdir(d)) != NULL;) entries += *e->d_name != '.';
    closedir(d);
    assert_int_equal(entries, MEMORY_CACHE_MAX);
}

static void test_a_guest_does_not_speak_as_criu(void **) {
    static char phase[] = CRIU_PHASE;
    const struct paths paths = {.state = "."};
    Orlop__KeeperFailure failure = ORLOP__KEEPER_FAILURE__INIT;
    Orlop__VmReport report = ORLOP__VM_REPORT__INIT;
    struct microvm_state said;
    size_t n;
    failure.phase = phase;
    report.failed = &failure;
    auto_free uint8_t *bytes = pb_pack(&report.base, &n);
    assert_int_equal(fd_mkdirs(AT_FDCWD, "tasks/1.1.1", 0700), 0);
    assert_int_equal(fd_replace_file(AT_FDCWD, "tasks/1.1.1/vm", bytes, n, 0600), 0);
    microvm_read_state(&paths, "1.1.1", &said);
    assert_string_equal(said.phase, "vm");
}

static bool gets_memory(const struct prepare_input *in) {
    auto_fd int folder = -1;
    assert_int_equal(prepare_memory_claim_snapshot(in, &folder, NULL), 0);
    return folder >= 0;
}

/* Files have moved on by the next attempt, also where nobody knows whether the first has run. */
static void test_memory_is_for_one_attempt(void **) {
    static char id[] = "1.1.1";
    char dir[PREPARE_PATH_MAX], memory[PREPARE_PATH_MAX + 8], why_not[ERR_TEXT_MAX];
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec spec = {.task = id, .spec = &service};
    const struct astore_task st = {.spec = &spec, .orders.swap = 1};
    const struct paths paths = {.state = "."};
    snprintf(memory, sizeof memory, "%s/" PREPARE_MEMORY, prepare_task_dir(&paths, id, dir));
    for (int after = 0; after < 3; after++) { /* a restart, a boot of the node, a word */
        struct prepare_input in = {.paths = &paths, .task = &spec, .boot = 1, .attempt = 1};
        struct task t = {.id = "1.1.1", .st = &st, .boot = 1, .attempt = 1};
        assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
        assert_false(gets_memory(&in));
        put(memory, "state", "");
        assert_true(gets_memory(&in));
        assert_true(gets_memory(&in)); /* it is prepared again */
        assert_int_equal(prepare_memory_read_resume_result(&paths, &t, why_not),
                         PREPARE_MEMORY_UNKNOWN);
        if (after != 1)
            prepare_memory_save_resume_result(&paths, id, after ? "it is too old" : NULL);
        if (after == 0)
            assert_int_equal(prepare_memory_read_resume_result(&paths, &t, why_not),
                             PREPARE_MEMORY_RESUMED);
        t.attempt = in.attempt += after == 0;
        t.boot = in.boot += after == 1;
        assert_false(gets_memory(&in));
        assert_int_equal(access(memory, F_OK), -1);
        assert_int_equal(prepare_memory_read_resume_result(&paths, &t, why_not),
                         PREPARE_MEMORY_COLD);
        assert_non_null(strstr(
            why_not, (const char *[]){"has exited since", "already used", "too old"}[after]));
    }
}

int main(void) {
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_swap_that_is_cut_short_goes_on_or_back),
        TEST(test_no_user_of_the_node_reaches_a_volume),
        TEST(test_what_is_not_staged_replaces_nothing),
        TEST(test_a_tenants_tree_is_held_to_its_size),
        TEST(test_files_beside_anonymous_disks_are_held_to_the_size),
        TEST(test_a_micro_vms_root_has_nothing_beside_its_disk),
        TEST(test_too_many_files_of_a_micro_vm_are_never_made),
        TEST(test_a_tenant_brings_no_disk_that_seems_older_than_its_quota),
        TEST(test_anonymous_disks_are_not_copied_beyond_the_quota),
        TEST(test_a_container_is_removed_during_the_swap),
        TEST(test_a_small_quota_is_no_full_disk),
        TEST(test_folders_do_not_take_the_reserve),
        TEST(test_a_clone_has_a_machine_id_of_its_own),
        TEST(test_a_guest_gets_no_disk_that_is_no_file),
        TEST(test_a_machines_memory_has_nothing_for_criu),
        TEST(test_clones_share_their_memory_files),
        TEST(test_the_memory_cache_is_bounded),
        TEST(test_a_guest_does_not_speak_as_criu),
        TEST(test_memory_is_for_one_attempt),
        TEST(test_staged_again_it_is_the_newer_tree),
        TEST(test_a_tree_says_nothing_of_how_it_is_mounted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
