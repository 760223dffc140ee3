// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/volumes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/anonymous_scan.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/volume_lock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "proto/model/tenant.h"
#include "proto/platform/sys.h"
#include "runtime/fs/copy_tree.h"

enum { APP_NAME_MAX = 256 };

bool volumes_name_ok(const char *name) {
    size_t n = strlen(name);
    if (n == 0 || n > 200 || *name == '.' || *name == '-') return false;
    for (size_t i = 0; i < n; i++) {
        char c = name[i];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!plain && !strchr("_.-@", c)) return false; /* "@": proto/model/tenant.h */
    }
    return true;
}

/* ---- make ---- */

int volumes_make_home(const char *volumes_dir) {
    int r = fd_mkdirs(AT_FDCWD, volumes_dir, 0700);
    return r == 0 && chmod(volumes_dir, 0700) < 0 ? -errno : r;
}

static int fill(int data, int root, const char *target, struct err *err) {
    return root < 0 ? 0 : copy_image_directory(root, target, data, err);
}

/* What a new volume is made of. */
struct origin {
    const char *app;
    int root; /* -1: it begins empty */
    const char *target;
    const void *made; /* by hand: how it was asked for */
    size_t n_made;
    bool disk;                   /* for a micro-VM: the folder stays empty */
    const struct paths *limited; /* not NULL: it is, or is not any more: */
    uint64_t size_bytes;         /* 0: as much as the disk has */
};

static int limit(const char *path, const struct origin *o, struct err *err) {
    if (!o->limited) return 0;
    return tenant_of(o->app).set ? quota_limit_tenants_volume(o->limited, path, o->size_bytes, err)
                                 : quota_limit_volume(o->limited, path, o->size_bytes, 0, err);
}

static int make_new(const char *tmp, const struct origin *o, struct err *err) {
    char path[VOLUMES_PATH_MAX + 16];
    int r = fd_remove_tree(AT_FDCWD, tmp); /* of an agent that died in the middle */
    if (r == 0) r = fd_mkdirs(AT_FDCWD, tmp, 0711);
    snprintf(path, sizeof path, "%s/app", tmp);
    if (r == 0 && *o->app) r = fd_replace_file(AT_FDCWD, path, o->app, strlen(o->app), 0600);
    snprintf(path, sizeof path, "%s/made", tmp);
    if (r == 0 && o->made) r = fd_replace_file(AT_FDCWD, path, o->made, o->n_made, 0600);
    snprintf(path, sizeof path, "%s/_data", tmp);
    if (r == 0 && mkdir(path, 0755) < 0) r = -errno;
    if (r < 0) return err_set(err, r, "cannot create volume directory %s", tmp);
    auto_fd int data = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (data < 0) return err_set(err, -errno, "cannot open %s", path);
    if (fchmod(data, 0755) < 0)
        return err_set(err, -errno, "cannot set the permissions of %s", path);
    if ((r = limit(path, o, err)) < 0) return r;
    r = fill(data, o->root, o->target, err);
    if (r == 0 && !*o->app) anonymous_save_initial_fingerprint(tmp);
    if (r == 0 && syncfs(data) < 0) r = err_set(err, -errno, "cannot sync %s", path);
    return r;
}

/* One is what containers share with their node, the other what a guest's kernel writes alone. */
static int check_kind(const char *dir, const struct origin *o, struct err *err) {
    char folder[VOLUMES_PATH_MAX + 16], disk[VOLUMES_DISK_MAX];
    snprintf(folder, sizeof folder, "%s/_data", dir);
    snprintf(disk, sizeof disk, "%s/disk", dir);
    bool has_disk = access(disk, F_OK) == 0;
    if (o->disk ? has_disk || copy_directory_is_empty(folder) : !has_disk) return 0;
    return err_say(err, -EINVAL, "volume %s is %s", strrchr(dir, '/') + 1,
                   o->disk ? "a directory that containers have written to: a micro-VM cannot use it"
                           : "the disk of a micro-VM: containers cannot use it");
}

static int make(const char *dir, const struct origin *o, struct err *err) {
    char path[VOLUMES_PATH_MAX + 16], tmp[VOLUMES_PATH_MAX];
    snprintf(path, sizeof path, "%s/_data", dir);
    if (access(path, F_OK) == 0) {
        int r = check_kind(dir, o, err);
        if (r == 0) r = limit(path, o, err);
        return r < 0 || o->disk ? r : copy_image_dir_if_volume_empty(o->root, o->target, path, err);
    }
    const char *base = strrchr(dir, '/');
    base = base ? base + 1 : dir;
    int n = snprintf(tmp, sizeof tmp, "%.*s.%s.new", (int) (base - dir), dir, base);
    if (n >= (int) sizeof tmp - 8) return err_set(err, -ENAMETOOLONG, "volume %s", dir);
    int r = make_new(tmp, o, err);
    if (r == 0 && rename(tmp, dir) < 0)
        r = err_set(err, -errno, "cannot rename the volume directory to %s", dir);
    if (r < 0) {
        int ignored = fd_remove_tree(AT_FDCWD, tmp);
        (void) ignored; /* the next attempt removes it first */
    }
    return r;
}

/* Two replicas may be prepared at the same time: the first one makes and fills it. */
static int make_alone(const char *dir, const struct origin *o, struct err *err) {
    struct volume_lock lock;
    int r = volume_lock(&lock, dir, err);
    if (r < 0) return r;
    sys_obey_quotas(true); /* an image may have more than there is room for */
    r = make(dir, o, err);
    sys_obey_quotas(false);
    volume_unlock(&lock);
    return r;
}

int volumes_make(const char *dir, const char *app, int root, const char *target, struct err *err) {
    return make_alone(dir, &(struct origin){.app = app, .root = root, .target = target}, err);
}

int volumes_make_limited(const struct paths *p, const char *dir, const char *app, int root,
                         const char *target, uint64_t size_bytes, struct err *err) {
    const struct origin o = {
        .app = app, .root = root, .target = target, .limited = p, .size_bytes = size_bytes};
    return make_alone(dir, &o, err);
}

int volumes_make_disk(const char *dir, const char *app, char path[static VOLUMES_DISK_MAX],
                      struct err *err) {
    snprintf(path, VOLUMES_DISK_MAX, "%s/disk", dir);
    return make_alone(dir, &(struct origin){.app = app, .root = -1, .disk = true}, err);
}

/* ---- by hand ---- */

static int read_definition(int dirfd, const char *dir, const char *file, struct arena *a,
                           const Orlop__VolumeCreateRequest **ret) {
    char path[VOLUMES_PATH_MAX + 8];
    auto_free char *bytes = NULL;
    size_t n;
    *ret = NULL;
    snprintf(path, sizeof path, "%s/%s", dir, file);
    int r = fd_read_file(dirfd, path, VOLUMES_MADE_BYTES, &bytes, &n);
    if (r < 0) return r == -ENOENT ? 0 : r;
    *ret = arena_unpack(a, &orlop__volume_create_request__descriptor, bytes, n);
    return *ret ? 0 : a->exhausted ? -ENOMEM : -EBADMSG;
}

int volumes_made(int dirfd, const char *dir, struct arena *a,
                 const Orlop__VolumeCreateRequest **ret) {
    return read_definition(dirfd, dir, "made", a, ret);
}

/* Not in `made`, which marks a volume as created manually. */
void volumes_save_labels(const char *dir, const Orlop__Volume *v) {
    Orlop__VolumeCreateRequest m = ORLOP__VOLUME_CREATE_REQUEST__INIT;
    char path[VOLUMES_PATH_MAX + 8];
    size_t n;
    snprintf(path, sizeof path, "%s/labels", dir);
    if (!v->n_labels || access(path, F_OK) == 0) return;
    m.labels = v->labels;
    m.n_labels = v->n_labels;
    auto_free uint8_t *bytes = pb_pack(&m.base, &n);
    struct volume_lock lock;
    if (!bytes || n > VOLUMES_MADE_BYTES || volume_lock(&lock, dir, NULL) < 0) return;
    (void) !fd_replace_file(AT_FDCWD, path, bytes, n, 0600);
    volume_unlock(&lock);
}

bool volumes_is_made(const char *volumes_dir, const char *name) {
    char path[VOLUMES_PATH_MAX + 8];
    snprintf(path, sizeof path, "%s/%s/made", volumes_dir, name);
    return access(path, F_OK) == 0;
}

/* Asked for again, with or without what was said at first. */
static bool is_as_asked(const char *dir, const Orlop__VolumeCreateRequest *m, const uint8_t *asked,
                        size_t n_asked) {
    struct arena a;
    size_t n = 0;
    if (!m->n_labels && !m->n_options) return true;
    arena_init(&a, VOLUMES_MADE_BUDGET);
    const Orlop__VolumeCreateRequest *made;
    int r = volumes_made(AT_FDCWD, dir, &a, &made);
    auto_free uint8_t *have = r == 0 && made ? pb_pack(&made->base, &n) : NULL;
    arena_fini(&a);
    return have && n == n_asked && memcmp(have, asked, n) == 0;
}

int volumes_create(const char *volumes_dir, const Orlop__VolumeCreateRequest *m, struct err *err) {
    char dir[VOLUMES_PATH_MAX];
    size_t n;
    int r = volumes_make_home(volumes_dir);
    if (r < 0) return err_set(err, r, "cannot create %s", volumes_dir);
    auto_free uint8_t *made = pb_pack(&m->base, &n);
    if (!made) return err_set(err, -ENOMEM, "volume %s", m->name);
    snprintf(dir, sizeof dir, "%s/%s", volumes_dir, m->name);
    const struct origin o = {.app = "", .root = -1, .made = made, .n_made = n};
    r = make_alone(dir, &o, err);
    if (r < 0 || is_as_asked(dir, m, made, n)) return r;
    return err_say(err, -EEXIST,
                   "volume %s already exists, with other labels or options: remove it, or choose "
                   "another name",
                   m->name);
}

/* ---- list and remove ---- */

static int read_info(int dirfd, const char *name, struct volumes_info *v) {
    char path[VOLUMES_PATH_MAX];
    struct stat st;
    snprintf(path, sizeof path, "%s/_data", name);
    if (fstatat(dirfd, path, &st, AT_SYMLINK_NOFOLLOW) < 0) return -errno;
    snprintf(path, sizeof path, "%s/app", name);
    int r = fd_read_file(dirfd, path, APP_NAME_MAX, &v->app, NULL);
    if (r == -ENOENT) v->app = mem_strdup("");
    v->name = mem_strdup(name);
    arena_init(&v->arena, VOLUMES_MADE_BUDGET);
    if (volumes_made(dirfd, name, &v->arena, &v->made) < 0)
        v->made = NULL; /* a damaged one is listed, and refused where it is used */
    if (!v->made) (void) read_definition(dirfd, name, "labels", &v->arena, &v->made);
    struct statx sx;
    bool born =
        statx(dirfd, name, AT_SYMLINK_NOFOLLOW, STATX_BTIME, &sx) == 0 && sx.stx_mask & STATX_BTIME;
    v->created_unix_ms = born ? sx.stx_btime.tv_sec * 1000 : st.st_ctim.tv_sec * 1000;
    return v->app && v->name ? 0 : r < 0 && r != -ENOENT ? r : -ENOMEM;
}

static void info_fini(struct volumes_info *v) {
    mem_free(v->name);
    mem_free(v->app);
    arena_fini(&v->arena);
}

void volumes_infos_free(struct volumes_info *v, size_t n) {
    for (size_t i = 0; i < n; i++) info_fini(&v[i]);
    mem_free(v);
}

/* One without a name is of the tenant of its app. */
static bool is_of(const char *of, const struct volumes_info *v) {
    return !*of || tenant_same(of, tenant_of(v->name).set ? v->name : v->app);
}

static int list_dir(DIR *d, const char *of, struct volumes_info **v, size_t *n) {
    struct dirent *e;
    size_t cap = *n;
    int r = 0;
    while (r == 0 && (errno = 0, e = readdir(d)) != NULL) {
        if (!volumes_name_ok(e->d_name)) continue;
        if (*of && tenant_of(e->d_name).set && !tenant_same(of, e->d_name)) continue;
        if (array_grow(v, &cap, *n + 1) < 0) return -ENOMEM;
        struct volumes_info *info = &(*v)[(*n)++];
        *info = (struct volumes_info){0};
        r = read_info(dirfd(d), e->d_name, info);
        /* no volume of ours, removed meanwhile, or another's */
        if (r == -ENOENT || r == -ENOTDIR || (r == 0 && !is_of(of, info))) {
            info_fini(info);
            --*n;
            r = 0;
        }
    }
    return r < 0 ? r : -errno;
}

int volumes_list(const char *volumes_dir, const char *of, struct volumes_info **ret, size_t *ret_n,
                 struct err *err) {
    DIR *d = opendir(volumes_dir);
    struct volumes_info *v = NULL;
    size_t n = 0;
    int r = d ? list_dir(d, of, &v, &n) : errno == ENOENT ? 0 : -errno;
    if (d) closedir(d);
    if (r < 0) {
        volumes_infos_free(v, n);
        return err_set(err, r, "cannot list volumes in %s", volumes_dir);
    }
    *ret = v;
    *ret_n = n;
    return 0;
}

static bool is_mount_point(const char *path) {
    struct statx sx;
    return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &sx) == 0 &&
           sx.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

bool volumes_has_own_disk(const char *dir) {
    char data[VOLUMES_PATH_MAX + 8];
    snprintf(data, sizeof data, "%s/_data", dir);
    return is_mount_point(dir) || is_mount_point(data);
}

static int put_away(const char *volumes_dir, int dir, const char *name, const char *gone,
                    struct err *err) {
    char path[VOLUMES_PATH_MAX];
    struct volume_lock lock;
    snprintf(path, sizeof path, "%s/%s", volumes_dir, name);
    /* The rename would take the mount along, and its files would be back after the next boot. */
    if (volumes_has_own_disk(path))
        return err_say(err, -EBUSY,
                       "cannot remove volume %.64s: first unmount the disk below %.140s",
                       tenant_bare(name), path);

    int r = volume_lock(&lock, path, err);
    if (r < 0) return r;
    r = renameat(dir, name, dir, gone) < 0 ? -errno : 0;
    volume_unlock(&lock);
    return r == -EBUSY ? err_set(err, r, "cannot remove volume %s", name) : r;
}

/* Under a name that is no volume's meanwhile: who is killed in the middle leaves no half of one, which the next
 * task would take for its own. */
int volumes_remove(const char *volumes_dir, const char *name, struct err *err) {
    char gone[VOLUMES_PATH_MAX];
    if (!volumes_name_ok(name)) return err_say(err, -EINVAL, "invalid volume name '%s'", name);
    auto_fd int dir = open(volumes_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0 && errno == ENOENT) return err_say(err, -ENOENT, "no such volume: %s", name);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", volumes_dir);
    snprintf(gone, sizeof gone, ".%s.gone", name);
    bool left =
        faccessat(dir, gone, F_OK, AT_SYMLINK_NOFOLLOW) == 0; /* by one that was cut short */
    int r = left ? fd_remove_tree(dir, gone) : 0;
    if (r == 0) r = put_away(volumes_dir, dir, name, gone, err);
    if (r == -EBUSY) return r;
    if (r == -ENOENT) return left ? 0 : err_say(err, r, "no such volume: %s", name);
    if (r == 0) r = fd_remove_tree(dir, gone);
    return r < 0 ? err_set(err, r, "cannot remove volume %s", name) : 0;
}
