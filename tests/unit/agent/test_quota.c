// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <linux/quota.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/prepare/cleanup.h"
#include "agent/prepare/microvm.h"
#include "agent/prepare/mounts.h"
#include "agent/prepare/orphans.h"
#include "agent/prepare/prepare_task.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/tmpfs_quota.h"
#include "agent/snapshot/dirs.h"
#include "agent/snapshot/restore.h"
#include "proto/base/fd.h"
#include "proto/model/defaults.h"

enum { GROUPS = 4, EACH = 10000, ALL = GROUPS * EACH };

static int by_number(const void *a, const void *b) {
    uint32_t x = *(const uint32_t *) a, y = *(const uint32_t *) b;
    return (x > y) - (x < y);
}

/* The first inodes of four groups of an xfs whose groups have 2^BITS each. */
static void check(unsigned bits) {
    static uint32_t projects[ALL];
    for (uint64_t i = 0; i < ALL; i++)
        projects[i] = quota_project((i / EACH) << bits | (128 + i % EACH));
    qsort(projects, ALL, sizeof *projects, by_number);
    for (size_t i = 1; i < ALL; i++) assert_int_not_equal(projects[i], projects[i - 1]);
    assert_true(projects[0] >> 31 == 1);
}

static void test_directories_of_a_large_xfs_have_projects_of_their_own(void **state) {
    (void) state;
    for (unsigned bits = 20; bits < 40; bits++) check(bits);
}

static void test_files_of_a_tenant_are_as_many_as_its_part_of_the_disk_has(void **state) {
    (void) state;
    assert_int_equal(quota_files(0), 0); /* no limit */
    assert_int_equal(quota_files(1), 65536);
    assert_int_equal(quota_files(UINT64_C(1) << 30), 65536);
    assert_int_equal(quota_files(UINT64_C(100) << 30), 100 * 65536);
}

/* As many containers of APP as get room in /tmp for one file of BYTES each. */
static int fill(const char *app, size_t bytes, struct err *err) {
    static int next;
    for (int n = 0;; n++) {
        char dir[32], file[48];
        struct room room;
        snprintf(dir, sizeof dir, "/tmp/%d", next++);
        snprintf(file, sizeof file, "%s/0", dir);
        assert_int_equal(mkdir(dir, 0700), 0);
        assert_int_equal(tmpfs_quota_load_usage(&room, dir, app, err), 0);
        int r = tmpfs_quota_reserve(&room, bytes, err);
        if (r == -ENOSPC) return n;
        assert_int_equal(r, 0);
        auto_fd int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_true(fd >= 0);
        if (bytes && posix_fallocate(fd, 0, (off_t) bytes) != 0) return n;
    }
}

static void test_a_tenant_has_an_eighth_of_the_room_for_files(void **state) {
    const size_t page = (size_t) sysconf(_SC_PAGESIZE);
    struct err err = {0};
    (void) state;
    if (unshare(CLONE_NEWNS) < 0) skip();
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("test", "/tmp", "tmpfs", 0, "nr_blocks=128"), 0);
    assert_int_equal(fill("a@one", 3 * page + 1, &err), 4);
    assert_non_null(strstr(err.text, "tenant a has"));
    assert_int_equal(fill("a@two", 1, &err), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "/tmp/0"), 0); /* a container has ended */
    assert_int_equal(fill("a@two", 1, &err), 4);
    assert_int_equal(fill("ab@one", 0, &err), 16); /* an empty file takes memory, too */
    const char *const others[] = {"b@one", "c@one", "d@one", "e@one", "f@one"};
    for (size_t i = 0; i < 5; i++) assert_int_equal(fill(others[i], 4 * page, &err), 4);
    assert_int_equal(fill("g@one", 1, &err), 0);
    assert_non_null(strstr(err.text, "no space left for tenants'"));
    assert_int_equal(fill("of-none", 4 * page, &err), 8); /* the last quarter */
    assert_int_equal(umount("/tmp"), 0);
}

/* Another container of its tenant may have been given a descriptor. */
static void test_files_of_an_ended_container_take_no_room_while_they_are_open(void **state) {
    struct paths p;
    struct room room;
    struct statfs before, after;
    (void) state;
    if (unshare(CLONE_NEWNS) < 0) skip();
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("test", "/tmp", "tmpfs", 0, NULL), 0);
    assert_int_equal(paths_init(&p, "/tmp/state", "/tmp/run", NULL), 0);
    assert_int_equal(prepare_mount_private_tmpfs(&p, NULL), 0);
    assert_int_equal(statfs("/tmp/run/private", &before), 0);
    for (int stray = 0; stray < 2; stray++) {
        assert_int_equal(mkdir("/tmp/run/private/1.1.1-1.1", 0700), 0);
        assert_int_equal(tmpfs_quota_load_usage(&room, "/tmp/run/private/1.1.1-1.1", "a@one", NULL),
                         0);
        auto_fd int kept = open("/tmp/run/private/1.1.1-1.1/0", O_RDWR | O_CREAT | O_CLOEXEC, 0400);
        assert_int_equal(posix_fallocate(kept, 0, 1 << 16), 0);
        assert_int_equal(stray ? cleanup_strays(&p, &(struct strv){0}, NULL)
                               : cleanup_attempt(&p, "1.1.1-1.1", "1.1.1-1.1", NULL),
                         0);
        assert_int_equal(statfs("/tmp/run/private", &after), 0);
        assert_int_equal(after.f_bavail, before.f_bavail);
        assert_int_equal(after.f_ffree, before.f_ffree);
    }
    assert_int_equal(umount2("/tmp", MNT_DETACH), 0);
}

/* One disk of a root's size for each target that a revision has had. */
static void test_anonymous_disks_of_a_tenant_do_not_pile_up(void **state) {
    char parent[] = "/tmp/orlop-anonymous-XXXXXX", dir[64], disk[80];
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Mount volume = ORLOP__MOUNT__INIT, *mounts[] = {&volume};
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    const struct prepare_input in = {.task = &task, .owner = tenant_of("acme@shop")};
    struct microvm vm = {.in = &in};
    struct err err = {0};
    int answers[7] = {0};
    (void) state;
    limits.root_bytes = 1 << 30;
    volume.kind = ORLOP__MOUNT__KIND__VOLUME;
    service.resources = &limits;
    service.mounts = mounts;
    service.n_mounts = 1;
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    assert_non_null(mkdtemp(parent));
    for (int i = 0; i < 4; i++) {
        snprintf(dir, sizeof dir, "%s/%d", parent, i);
        snprintf(disk, sizeof disk, "%s/disk", dir);
        answers[i] = microvm_check_anonymous_quota(&vm, parent, dir, &err);
        auto_fd int fd =
            mkdir(dir, 0700) < 0 ? -1 : open(disk, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        if (ftruncate(fd, 1 << 30) < 0) answers[i] = -errno;
    }
    answers[4] = microvm_check_anonymous_quota(&vm, parent, dir, &err); /* one that is there */
    task.disk_bytes = limits.root_bytes /= 2;
    answers[5] =
        microvm_check_anonymous_quota(&vm, parent, dir, &err); /* but not for a smaller root */
    answers[6] =
        truncate(disk, (off_t) DEFAULT_DISK_GIB << 30); /* unless it is of before the quota */
    if (!answers[6]) answers[6] = microvm_check_anonymous_quota(&vm, parent, dir, &err);
    assert_int_equal(fd_remove_tree(AT_FDCWD, parent), 0);
    assert_memory_equal(answers, ((int[]){0, 0, 0, -EFBIG, 0, -EFBIG, 0}), sizeof answers);
}

/* Its file had them, and they were counted; now its image declares them. The last folder is a container's, without a disk. */
static void test_disks_that_an_image_takes_over_count_together(void **state) {
    char parent[] = "/tmp/orlop-anonymous-XXXXXX", dir[64], disk[80];
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    const struct prepare_input in = {.task = &task, .owner = tenant_of("acme@shop")};
    struct microvm vm = {.in = &in, .image_volumes = 3}, next = {.in = &in, .image_volumes = 1};
    struct err err = {0};
    int answers[4];
    (void) state;
    task.disk_bytes = limits.root_bytes = 1 << 30;
    service.resources = &limits;
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    assert_non_null(mkdtemp(parent));
    for (int i = 0; i < 4; i++) {
        snprintf(dir, sizeof dir, "%s/%d", parent, i);
        snprintf(disk, sizeof disk, "%s/%d/disk", parent, i);
        assert_int_equal(mkdir(dir, 0700), 0);
        auto_fd int fd = i < 3 ? open(disk, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
        assert_true(i == 3 || ftruncate(fd, 1 << 30) == 0);
        answers[i] = microvm_check_anonymous_quota(i < 3 ? &vm : &next, parent, dir, &err);
    }
    assert_int_equal(fd_remove_tree(AT_FDCWD, parent), 0);
    assert_memory_equal(answers, ((int[]){0, 0, -EFBIG, -EFBIG}), sizeof answers);
}

/* --- a file system with project quotas, on which all is of another project --- */

static char top[32];
static struct paths paths;
static const char *going; /* is removed when it has been opened */
static struct if_dqblk limits_set[4];
static size_t n_limits_set;
static uint32_t limited;       /* the last project that got a limit */
static uint32_t marked;        /* that all directories have */
static uint32_t with_files[2]; /* projects */
static bool marks_stay;        /* what is given to a project is in it */
static size_t n_marks;
static uint64_t their_bytes; /* of each of these */

int __wrap_ioctl(int fd, unsigned long request, struct fsxattr *x);
int __wrap_ioctl(int fd, unsigned long request, struct fsxattr *x) {
    (void) fd;
    if (request == FS_IOC_FSGETXATTR) *x = (struct fsxattr){.fsx_projid = marked};
    n_marks += request == FS_IOC_FSSETXATTR;
    if (request == FS_IOC_FSSETXATTR && marks_stay) marked = with_files[0] = x->fsx_projid;
    return 0;
}

int __real_fstat(int fd, struct stat *st);
int __wrap_fstat(int fd, struct stat *st);
int __wrap_fstat(int fd, struct stat *st) {
    if (going && __real_fstat(fd, st) == 0 && S_ISREG(st->st_mode)) (void) unlink(going);
    return __real_fstat(fd, st);
}

int __wrap_sys_quotactl_fd(int fd, unsigned command, uint32_t id, void *data);
int __wrap_sys_quotactl_fd(int fd, unsigned command, uint32_t id, void *data) {
    (void) fd;
    if (command >> SUBCMDSHIFT == Q_XGETQSTAT) {
        ((struct fs_quota_stat *) data)->qs_flags = FS_QUOTA_PDQ_ENFD;
    } else if (command >> SUBCMDSHIFT == Q_GETQUOTA) {
        if (id != with_files[0] && id != with_files[1]) return -ENOENT; /* as xfs says it */
        *(struct if_dqblk *) data = (struct if_dqblk){
            .dqb_curinodes = 1, .dqb_curspace = their_bytes, .dqb_bhardlimit = 1024};
    } else {
        limited = id;
        if (n_limits_set < array_len(limits_set))
            limits_set[n_limits_set++] = *(struct if_dqblk *) data;
    }
    return 0;
}

/* An image without layers: its mount fails. */
int __wrap_image_take(void *store, const char *name, char *ret, struct err *err);
int __wrap_image_take(void *store, const char *name, char *ret, struct err *err) {
    (void) store, (void) name, (void) err;
    return *ret = 0;
}

int __wrap_image_read_config(void);
int __wrap_image_read_config(void) {
    return 0;
}

int __wrap_image_layers(void);
int __wrap_image_layers(void) {
    return 0;
}

static int make_top(void **state) {
    (void) state;
    going = NULL;
    marked = 1;
    marks_stay = false;
    their_bytes = n_limits_set = with_files[0] = with_files[1] = 0;
    snprintf(top, sizeof top, "/dev/shm/orlop-quota-XXXXXX");
    if (!mkdtemp(top) || paths_init(&paths, top, top, NULL) < 0) return -1;
    return chdir(top) == 0 && mkdir("anon", 0700) == 0 ? 0 : -1;
}

static int drop_top(void **state) {
    (void) state;
    return chdir("/") < 0 ? -1 : fd_remove_tree(AT_FDCWD, top);
}

/* By a container that has the volume by `volumes_from`. */
static void test_a_file_may_be_removed_while_its_volume_gets_another_root(void **state) {
    (void) state;
    assert_int_equal(fd_replace_file(AT_FDCWD, "anon/file", "x", 1, 0600), 0);
    going = "anon/file";
    assert_int_equal(quota_join(&paths, "anon", ".", 1 << 20, NULL), 0);
}

/* They stay in the project of the last root: each update would give room for as many again. */
static void test_links_in_anonymous_volumes_do_not_pile_up(void **state) {
    char text[4000] = "", name[32];
    (void) state;
    memset(text, 'x', sizeof text - 1);
    for (int i = 0; i < 100; i++) {
        snprintf(name, sizeof name, "anon/%d", i);
        assert_int_equal(symlink(text, name), 0);
    }
    assert_int_equal(quota_join(&paths, "anon", ".", 1 << 20, NULL), 0);
    assert_int_equal(quota_join(&paths, "anon", ".", 100 << 10, NULL), -EFBIG);
    for (uint64_t i = 100; i <= quota_files(1 << 20); i++) { /* these take no room */
        snprintf(name, sizeof name, "anon/%d", (int) i);
        assert_int_equal(mkfifo(name, 0600), 0);
    }
    assert_int_equal(quota_join(&paths, "anon", ".", 1 << 20, NULL), -EFBIG);
}

static void test_anonymous_volumes_of_before_the_quota_join_the_root(void **state) {
    (void) state;
    marked = 0;
    assert_int_equal(fd_replace_file(AT_FDCWD, "anon/file", "x", 1, 0600), 0);
    assert_int_equal(quota_join(&paths, "anon", ".", 1, NULL), -EFBIG);
}

static void test_files_of_before_the_quota_grow_within_the_size(void **state) {
    (void) state;
    assert_int_equal(fd_mkdirs(AT_FDCWD, "v/_data/old", 0700), 0);
    assert_int_equal(fd_replace_file(AT_FDCWD, "v/_data/old/file", "x", 1, 0600), 0);
    n_marks = marked = 0;
    marks_stay = true;
    for (int i = 0; i < 2; i++) { /* what it writes later gives it no room */
        their_bytes += 5 << 20;
        n_limits_set = 0;
        assert_int_equal(volumes_make_limited(&paths, "v", "acme@shop", -1, "/", 1 << 20, NULL), 0);
        assert_int_equal(limits_set[n_limits_set - 1].dqb_bhardlimit, 6 << 10);
        assert_true(n_marks >= 3);
    }
}

/* An update has gone back to a container while the root of its micro-VM was moved. */
static void test_what_a_tenants_new_root_has_joins_its_project(void **state) {
    (void) state;
    n_marks = marked = 0;
    assert_int_equal(fd_replace_file(AT_FDCWD, "anon/disk", "x", 1, 0600), 0);
    assert_int_equal(quota_limit(&paths, "anon", "anon", 1 << 20, quota_files(1 << 20), NULL), 0);
    assert_int_equal(n_marks, 3); /* the file, and both folders */
}

/* As the folder of a micro-VM's volume: as `external`, and by `volumes_from`. */
static void test_a_tenant_mounts_no_volume_without_a_limit(void **state) {
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Volume volume = ORLOP__VOLUME__INIT, *volumes[] = {&volume};
    Orlop__Mount at = ORLOP__MOUNT__INIT, *mounts[] = {&at};
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    const char *borrowed[] = {NULL};
    const struct prepare_input in = {
        .task = &task, .owner = tenant_of("acme@shop"), .paths = &paths, .borrowed = borrowed};
    static const struct image_config image;
    struct mounts m = {.in = &in, .out = prepared_new(), .image = &image};
    (void) state;
    if (geteuid() != 0) skip();
    at.kind = ORLOP__MOUNT__KIND__VOLUME;
    at.source = volume.key = volume.name = (char[]){"acme@data"};
    at.target = (char[]){"/data"};
    at.nocopy = volume.external = true;
    task.disk_bytes = limits.root_bytes = 1 << 20;
    service.resources = &limits;
    service.mounts = mounts;
    task.volumes = volumes;
    service.n_mounts = task.n_volumes = 1;
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    assert_int_equal(fd_mkdirs(AT_FDCWD, "volumes/acme@data/_data", 0700), 0);
    for (int i = 0; i < 2; i++) {
        marked = 0;
        assert_int_equal(mounts_add_service(&m, NULL), -EAGAIN);
        marked = with_files[0] = UINT32_MAX;
        assert_int_equal(mounts_add_service(&m, NULL), 0);
        borrowed[0] = "volumes/acme@data";
    }
    marked = 0; /* a snapshot can bring this name into an anonymous volume */
    assert_int_equal(fd_replace_file(AT_FDCWD, "volumes/acme@data/made", "", 0, 0600), 0);
    assert_int_equal(mounts_add_service(&m, NULL), -EAGAIN);
    borrowed[0] = NULL;
    assert_int_equal(mounts_add_service(&m, NULL), 0);
    prepared_free(m.out);
}

/* A directory with this inode was removed, and has left files behind. */
static void test_a_new_directory_gets_a_project_without_files_and_keeps_it(void **state) {
    struct stat st;
    (void) state;
    assert_int_equal(stat("anon", &st), 0);
    with_files[0] = quota_project(st.st_ino);
    assert_int_equal(quota_limit_volume(&paths, "anon", 1 << 20, 0, NULL), 0);
    assert_int_not_equal(limited, with_files[0]);
    marked = with_files[1] = limited;
    with_files[0] = limited = 0;
    assert_int_equal(quota_limit(&paths, "anon", "anon", 1 << 20, 0, NULL), 0);
    assert_int_equal(limited, marked);
    limited = 0;
    assert_int_equal(quota_limit_volume(&paths, "anon", 0, 0, NULL), 0); /* its limit is lifted */
    assert_int_equal(limited, marked);
}

/* Its anonymous volumes are of the same project, and others may write to them meanwhile. */
static void test_a_tenants_root_has_a_limit_while_it_is_mounted(void **state) {
    char word[] = "x";
    const char *command[] = {word};
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    const struct prepare_input in = {
        .task = &task, .owner = tenant_of("acme@shop"), .paths = &paths, .boot = 1, .attempt = 1};
    struct prepared *out;
    struct err err = {0};
    bool retry;
    (void) state;
    limits.root_bytes = 1 << 30;
    service.resources = &limits;
    service.user = word;
    service.command = command;
    service.n_command = 1;
    service.has_command = true;
    task.spec = &service;
    task.task = (char[]){"1.1.1"};
    task.app = (char[]){"acme@shop"};
    assert_int_equal(prepare_task_run(&in, &out, &retry, &err), -EINVAL);
    assert_non_null(strstr(err.text, "layers"));
    assert_in_range(limits_set[0].dqb_bhardlimit, (1 << 20) + 1, 2 << 20);
    assert_in_range(limits_set[0].dqb_ihardlimit, 65536 + 1, 2 * 65536);
    assert_int_equal(n_limits_set, 2);
    assert_int_equal(limits_set[1].dqb_bhardlimit, 1 << 20);
    assert_int_equal(limits_set[1].dqb_ihardlimit, 65536);
}

/* DIR, below the state, gets a project with files for TASK. */
static uint32_t run_with(const Orlop__TaskSpec *task, const char *dir) {
    char path[PATHS_FULL_MAX];
    assert_int_equal(fd_mkdirs(AT_FDCWD, paths_state(&paths, dir, path), 0700), 0);
    assert_int_equal(quota_limit_volume(&paths, path, 1 << 20, 1, NULL), 0);
    marked = with_files[with_files[0] != 0] = limited;
    assert_int_equal(orphans_record_project_owner(&paths, task, path, NULL), 0);
    n_limits_set = 0;
    return marked;
}

static void test_what_stays_of_removed_roots_and_volumes_counts_until_it_is_gone(void **state) {
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    struct err err = {0};
    (void) state;
    if (unshare(CLONE_NEWNS) < 0) skip();
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    task.app = (char[]){"acme@shop"};
    task.disk_bytes = 10 << 20;
    Orlop__TaskSpec other = task;
    other.app = (char[]){"other@shop"};
    their_bytes = 11 << 20;
    (void) run_with(&task, "volumes/acme@data/_data");
    assert_int_equal(orphans_check_within_quota(&paths, &task, &err),
                     0); /* its `size` was larger */
    assert_int_equal(n_limits_set, 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "volumes/acme@data"), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &other, &err), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, &err), -EDQUOT);
    assert_non_null(strstr(err.text, "still take 11 MiB"));
    assert_int_equal(limits_set[0].dqb_bhardlimit, 11 << 10);

    their_bytes = 1 << 20; /* small now, and to be filled later */
    (void) run_with(&task, "tasks/1.1.1/upper");
    assert_int_equal(mkdir("tasks/1.1.1/upper/busy", 0700), 0);
    assert_int_equal(mount("test", "tasks/1.1.1/upper/busy", "tmpfs", 0, NULL), 0);
    assert_int_equal(cleanup_task(&paths, "1.1.1", &err), -EXDEV); /* gone, though never empty */
    assert_true(umount("tasks/1.1.1/upper.gone/busy") == 0 ||
                umount("tasks/1.1.1/upper/busy") == 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, &err), 0);
    assert_int_equal(n_limits_set, 2);
    assert_int_equal(limits_set[0].dqb_bhardlimit + limits_set[1].dqb_bhardlimit, 10 << 10);
    assert_int_equal(limits_set[0].dqb_ihardlimit + limits_set[1].dqb_ihardlimit, 65536);

    with_files[0] = with_files[1] = 0;
    assert_int_equal(orphans_check_within_quota(&paths, &other, &err), 0);
    assert_int_equal(rmdir("projects"), 0);

    their_bytes = 12 << 20; /* anonymous volumes that were too large for it */
    (void) run_with(&task, "tasks/1.1.2/upper");
    assert_int_equal(orphans_check_within_quota(&paths, &task, &err), -EDQUOT);
}

/* An update goes on with all of them, and a quota counts those that it mounts. */
static void test_anonymous_disks_that_no_task_has_room_for_count(void **state) {
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    (void) state;
    service.resources = &limits;
    service.isolation = (char[]){"microvm"};
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    task.task = (char[]){"1.1.1"};
    task.disk_bytes = 1 << 20;
    limits.root_bytes = 2 << 20;
    assert_int_equal(fd_mkdirs(AT_FDCWD, "tasks/1.1.1/" PREPARE_ANONYMOUS "/a", 0700), 0);
    auto_fd int disk =
        open("tasks/1.1.1/" PREPARE_ANONYMOUS "/a/disk", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(fallocate(disk, 0, 0, 2 << 20), 0);
    assert_int_equal(orphans_record_volume_allowance(&paths, &task, NULL), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), 0);

    assert_int_equal(prepare_move_task_subdir(&paths, PREPARE_ANONYMOUS, "1.1.1", "1.1.2"), 1);
    task.task = (char[]){"1.1.2"};
    limits.root_bytes = 4096;
    assert_int_equal(orphans_record_volume_allowance(&paths, &task, NULL), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), -EDQUOT);

    assert_int_equal(prepare_move_task_subdir(&paths, PREPARE_ANONYMOUS, "1.1.2", "1.1.3"), 1);
    task.task = (char[]){"1.1.3"};
    limits.root_bytes = 2 << 20;
    service.isolation = (char[]){""};
    assert_int_equal(orphans_record_volume_allowance(&paths, &task, NULL), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), -EDQUOT);
    Orlop__TaskSpec other = task;
    other.app = (char[]){"other@shop"};
    assert_int_equal(orphans_check_within_quota(&paths, &other, NULL), 0);
    assert_int_equal(ftruncate(disk, (off_t) DEFAULT_DISK_GIB << 30), 0); /* of before the quota */
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), 0);
}

/* A tenant can import any tree. */
static void test_all_among_anonymous_disks_counts_whatever_its_name(void **state) {
    static const char *const names[] = {".a/disk", ".a/_data/f", "a/f", "a/disk.new", "a/b/disk"};
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    char name[16];
    (void) state;
    service.resources = &limits;
    service.isolation = (char[]){"microvm"};
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    task.task = (char[]){"1.1.1"};
    task.disk_bytes = 1 << 20;
    limits.root_bytes = 4096;
    assert_int_equal(fd_mkdirs(AT_FDCWD, "tasks/1.1.1/" PREPARE_ANONYMOUS "/a/b", 0700), 0);
    auto_fd int all = open("tasks/1.1.1/" PREPARE_ANONYMOUS, O_PATH | O_CLOEXEC);
    assert_int_equal(fd_mkdirs(all, ".a/_data", 0700), 0);
    assert_int_equal(orphans_record_volume_allowance(&paths, &task, NULL), 0);
    for (size_t i = 0; i < array_len(names); i++) {
        auto_fd int fd = openat(all, names[i], O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), 0);
        assert_int_equal(fallocate(fd, 0, 0, 2 << 20), 0);
        assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), -EDQUOT);
        assert_int_equal(unlinkat(all, names[i], 0), 0);
    }

    assert_int_equal(prepare_move_task_subdir(&paths, PREPARE_ANONYMOUS, "1.1.1", "1.1.2"), 1);
    task.task = (char[]){"1.1.2"};
    service.isolation = (char[]){""}; /* it has no room for what is in no project */
    assert_int_equal(orphans_record_volume_allowance(&paths, &task, NULL), 0);
    for (unsigned i = 0; i < quota_files(task.disk_bytes); i++) {
        snprintf(name, sizeof name, "a/%u", i);
        assert_int_equal(mknodat(all, name, S_IFREG | 0600, 0), 0);
    }
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), -EDQUOT);
}

/* PART of swap 1, as a folder without a project; and FILE in it, if there is one. */
static void stage(const char *part, const char *file, off_t bytes) {
    char path[128];
    snprintf(path, sizeof path, SNAPDIR_SWAPS "/0000000000000001/%s-web-1/new", part);
    assert_int_equal(fd_mkdirs(AT_FDCWD, path, 0700), 0);
    auto_fd int dir = open(path, O_PATH | O_CLOEXEC);
    auto_fd int fd = file ? openat(dir, file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    assert_true(!file || ftruncate(fd, bytes) == 0);
}

static int take(Orlop__TaskSpec *task) {
    struct astore_task stored = {
        .spec = task, .owner = tenant_of(task->app), .orders = {.swap = 1}};
    struct task t = {.id = "1.1.1", .st = &stored};
    task->task = (char *) (uintptr_t) "1.1.1";
    task->service = (char *) (uintptr_t) "web";
    task->slot = 1;
    return snapdir_install_restored_parts(&paths, &t, NULL);
}

/* The app may have been updated since they were staged, and the quota counts the new definition. */
static void test_a_micro_vm_takes_no_files_of_a_swap_that_are_too_large(void **state) {
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    (void) state;
    service.resources = &limits;
    service.isolation = (char[]){"microvm"};
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    task.disk_bytes = 1 << 30;
    limits.root_bytes = 8 << 20;
    limits.memory_limit_bytes = 1 << 30;
    stage(PREPARE_ANONYMOUS, NULL, 0);
    stage(PREPARE_ROOT, "disk", 1 << 30);
    stage(PREPARE_MEMORY, "memory", 1 << 30);
    assert_int_equal(take(&task), -EFBIG);
    limits.root_bytes = 1 << 30;
    limits.memory_limit_bytes = 128 << 20;
    assert_int_equal(take(&task), -EFBIG);
    limits.memory_limit_bytes = 1 << 30;
    stage(PREPARE_MEMORY, "facts", 1 << 30);
    assert_int_equal(take(&task), -EFBIG);
    stage(PREPARE_MEMORY, "facts", 0);
    (void) run_with(&task, SNAPDIR_SWAPS "/0000000000000001/upper-web-1/new"); /* a container's */
    assert_int_equal(take(&task), -EFBIG);
    assert_int_equal(access("tasks", F_OK), -1);
    marked = 1;
    assert_int_equal(take(&task), 0);
    assert_int_equal(access("tasks/1.1.1/upper/disk", F_OK), 0);
}

static void test_what_a_task_takes_of_a_swap_counts_before_it_starts(void **state) {
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SwapFill what = ORLOP__SWAP_FILL__INIT;
    char tree[SNAPSTORE_HEX_MAX] = "";
    (void) state;
    service.resources = &limits;
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    task.disk_bytes = limits.root_bytes = 1 << 20;
    stage(PREPARE_ROOT, NULL, 0);
    assert_int_equal(
        quota_limit_volume(&paths, SNAPDIR_SWAPS "/0000000000000001/upper-web-1/new", 1, 1, NULL),
        0);
    marked = with_files[0] = limited;
    their_bytes = 2 << 20;
    assert_int_equal(take(&task), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), -EDQUOT);

    place.kind = ORLOP__SNAP_PLACE__KIND__ROOT; /* and no more are copied */
    what.place = &place;
    what.tree = memset(tree, 'a', sizeof tree - 1);
    const struct restore_dir f = {
        .paths = &paths, .app = task.app, .what = &what, .dir = "next", .disk_bytes = 1 << 20};
    assert_int_equal(restore_dir_stage(&f, &(struct snapstore){.path = "store"}, NULL), -EDQUOT);

    marked = 1; /* a container's volume that has come with a micro-VM's is in no project */
    with_files[0] = 0;
    assert_int_equal(fd_mkdirs(AT_FDCWD, "tasks/1.1.1/" PREPARE_ANONYMOUS "/a/_data", 0700), 0);
    assert_int_equal(orphans_record_volume_allowance(&paths, &task, NULL), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), 0);
    auto_fd int file = open("tasks/1.1.1/" PREPARE_ANONYMOUS "/a/_data/file",
                            O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(fallocate(file, 0, 0, 2 << 20), 0);
    assert_int_equal(orphans_check_within_quota(&paths, &task, NULL), -EDQUOT);
}

/* mke2fs would take gigabytes of memory, and none of the tenant's. */
static void test_a_tenants_disk_has_a_largest_size(void **state) {
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Mount volume = ORLOP__MOUNT__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    const struct prepare_input in = {.task = &task, .owner = tenant_of("acme@shop")};
    struct microvm vm = {.in = &in};
    char dir[PATHS_FULL_MAX];
    struct err err = {0};
    (void) state;
    limits.root_bytes = (UINT64_C(16) << 40) + 1;
    service.resources = &limits;
    task.spec = &service;
    task.app = (char[]){"acme@shop"};
    assert_int_equal(fd_mkdirs(AT_FDCWD, "anon/a/_data", 0700), 0);
    assert_int_equal(fd_mkdirs(AT_FDCWD, "anon/a/disk.new", 0700), 0); /* so none is ever made */
    assert_int_equal(microvm_add_volume(&vm, paths_state(&paths, "anon/a", dir), &volume, &err),
                     -EFBIG);
    assert_non_null(strstr(err.text, "at most 16 TiB"));
}

/* Or the next count would take it for the remains of that tenant. */
static void test_a_project_that_is_noted_goes_to_no_new_directory(void **state) {
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    (void) state;
    task.app = (char[]){"acme@shop"};
    task.disk_bytes = 10 << 20;
    uint32_t noted = run_with(&task, "anon");
    marked = with_files[0] = 0; /* as another directory with this inode */
    assert_int_equal(quota_limit_volume(&paths, "anon", 1 << 20, 0, NULL), 0);
    assert_int_not_equal(limited, noted);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, make_top, drop_top)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_of_a_tenant_are_as_many_as_its_part_of_the_disk_has),
        cmocka_unit_test(test_directories_of_a_large_xfs_have_projects_of_their_own),
        cmocka_unit_test(test_a_tenant_has_an_eighth_of_the_room_for_files),
        cmocka_unit_test(test_files_of_an_ended_container_take_no_room_while_they_are_open),
        cmocka_unit_test(test_anonymous_disks_of_a_tenant_do_not_pile_up),
        cmocka_unit_test(test_disks_that_an_image_takes_over_count_together),
        T(test_a_file_may_be_removed_while_its_volume_gets_another_root),
        T(test_links_in_anonymous_volumes_do_not_pile_up),
        T(test_anonymous_volumes_of_before_the_quota_join_the_root),
        T(test_files_of_before_the_quota_grow_within_the_size),
        T(test_what_a_tenants_new_root_has_joins_its_project),
        T(test_a_tenant_mounts_no_volume_without_a_limit),
        T(test_a_new_directory_gets_a_project_without_files_and_keeps_it),
        T(test_a_tenants_root_has_a_limit_while_it_is_mounted),
        T(test_what_stays_of_removed_roots_and_volumes_counts_until_it_is_gone),
        T(test_anonymous_disks_that_no_task_has_room_for_count),
        T(test_all_among_anonymous_disks_counts_whatever_its_name),
        T(test_a_micro_vm_takes_no_files_of_a_swap_that_are_too_large),
        T(test_what_a_task_takes_of_a_swap_counts_before_it_starts),
        T(test_a_tenants_disk_has_a_largest_size),
        T(test_a_project_that_is_noted_goes_to_no_new_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
