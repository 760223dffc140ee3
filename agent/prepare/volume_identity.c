// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/volume_identity.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/quota.h"
#include "agent/prepare/volumes.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/model/tenant.h"
#include "runtime/snapshot/snapstore.h"

#define RECORDS "volume-ids"
#define SUFFIX ".id"            /* tells records from their temporary files */
#define SAVED_RECORD "identity" /* in a staging directory; empty if the volume had no record */

enum { COPY_QUIET_MS = 3000, LOCK_WAIT_MS = 20000 };

struct directory_id {
    uint64_t inode, birth_ns;
};

/* The file format. */
struct volume_record {
    struct directory_id current;
    uint64_t has_had_files;
    uint64_t reserved[2];
    int64_t current_since_unix_ms; /* 0: since its creation */
};

struct found_directory {
    int error; /* why there is none */
    struct directory_id id;
    bool has_files;
    int64_t changed_unix_ms;
};

/* --- the decision ---------------------------------------------------------------------------- */

enum verdict { SAME, COPY, GONE, EMPTY, OUTDATED };

static bool is_same_directory(struct directory_id a, struct directory_id b) {
    return a.inode == b.inode && a.birth_ns == b.birth_ns;
}

static enum verdict compare_with_record(const struct found_directory *now,
                                        const struct volume_record *record) {
    if (now->error) return GONE;
    if (is_same_directory(now->id, record->current)) return SAME;
    if (!now->has_files) return record->has_had_files ? EMPTY : COPY;

    if (!record->has_had_files) return COPY;

    /* After a move to another disk, the old files often stay below its mount point. A copy of the current directory is
     * always newer than that directory. */
    const int64_t born_ms = (int64_t) (record->current.birth_ns / 1000000);
    const int64_t since_ms =
        record->current_since_unix_ms ? record->current_since_unix_ms : born_ms;
    /* A tool that writes the disk's image, such as `mkfs -d`, also copies the change time. */
    const bool was_created_since = (int64_t) (now->id.birth_ns / 1000000) >= since_ms;
    return now->changed_unix_ms < since_ms && !was_created_since ? OUTDATED : COPY;
}

/* --- the volumes that are missing now -------------------------------------------------------- */

struct missing_volume {
    uint64_t bytes, files; /* of a copy that is arriving */
    int64_t measured_ms;   /* since when it has had that size; 0: there is none */
};

static pthread_mutex_t missing_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct map missing_volumes; /* name -> struct missing_volume */

static void set_missing(const char *name, bool is_missing) {
    pthread_mutex_lock(&missing_mutex);
    if (!is_missing) {
        mem_free(map_del(&missing_volumes, name));
    } else if (!map_get(&missing_volumes, name)) {
        struct missing_volume *m = mem_zalloc(sizeof *m);
        if (m && map_set(&missing_volumes, name, m) < 0) mem_free(m); /* the next check retries */
        log_warn("volume.missing", "volume=%s", name);
    }
    if (!map_len(&missing_volumes)) map_fini(&missing_volumes);
    pthread_mutex_unlock(&missing_mutex);
}

bool volume_identity_is_missing(const char *name) {
    pthread_mutex_lock(&missing_mutex);
    const bool is_missing = map_get(&missing_volumes, name) != NULL;
    pthread_mutex_unlock(&missing_mutex);
    return is_missing;
}

int volume_identity_list_missing(struct strv *ret, size_t max) {
    const char *name;
    int r = 0;
    pthread_mutex_lock(&missing_mutex);
    for (size_t i = 0; !r && map_next(&missing_volumes, &i, &name, NULL);)
        r = ret->n < max ? strv_add(ret, name) : 1;
    pthread_mutex_unlock(&missing_mutex);
    return r;
}

/* A container that waits for its volume must not start on the first files of a manual restore. */
static bool copy_is_arriving(const char *name, int volume) {
    uint64_t bytes = 0, files = 0;
    if (!volume_identity_is_missing(name)) return false;
    (void) quota_measure(volume, &bytes, &files); /* what it has counted so far will do */

    const int64_t now_ms = clock_mono_ms();
    pthread_mutex_lock(&missing_mutex);
    struct missing_volume *m = map_get(&missing_volumes, name);
    if (m && (!m->measured_ms || m->bytes != bytes || m->files != files))
        *m = (struct missing_volume){bytes, files, now_ms};
    const bool is_arriving = m && now_ms - m->measured_ms < COPY_QUIET_MS;
    pthread_mutex_unlock(&missing_mutex);
    return is_arriving;
}

/* --- directories and records ----------------------------------------------------------------- */

/* A new ext4 file system has `lost+found`, and a restore onto it has its work directory there. */
static bool directory_has_files(int volume) {
    auto_fd int data = openat(volume, "_data", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = data < 0 ? NULL : fd_entries(data);
    bool has_files = false;
    for (const struct dirent *e; !has_files && (e = fd_next_entry(d));)
        has_files = !str_eq(e->d_name, "lost+found") && !snapstore_is_temp_name(e->d_name);
    if (d) closedir(d);
    return has_files;
}

/* VOLUME is a descriptor of its directory, or the error from opening that. */
static struct found_directory examine_directory(int volume) {
    const unsigned mask = STATX_INO | STATX_BTIME | STATX_CTIME;
    struct statx sx;
    if (volume < 0) return (struct found_directory){.error = volume};

    const bool is_vm_disk = statx(volume, "disk", 0, mask, &sx) == 0;
    if (!is_vm_disk && statx(volume, "_data", 0, mask, &sx) < 0)
        return (struct found_directory){.error = -errno};

    struct found_directory found = {.id.inode = sx.stx_ino,
                                    .has_files = is_vm_disk || directory_has_files(volume),
                                    .changed_unix_ms = sx.stx_ctime.tv_sec * 1000 +
                                                       sx.stx_ctime.tv_nsec / 1000000};
    if (sx.stx_mask & STATX_BTIME)
        found.id.birth_ns = (uint64_t) sx.stx_btime.tv_sec * 1000000000 + sx.stx_btime.tv_nsec;
    return found;
}

static const char *record_path(const struct paths *p, const char *name,
                               char buf[static VOLUME_RECORD_PATH_MAX]) {
    snprintf(buf, VOLUME_RECORD_PATH_MAX, "%s/" RECORDS "/%s" SUFFIX, p->state, name);
    return buf;
}

/* A damaged record still shows that the volume existed. */
static int read_record(const char *path, struct volume_record *ret) {
    auto_free char *data = NULL;
    size_t len = 0;
    const int r = fd_read_file(AT_FDCWD, path, sizeof *ret, &data, &len);
    *ret = (struct volume_record){.has_had_files = r != -ENOENT};
    if (r == 0 && len == sizeof *ret) memcpy(ret, data, len);
    return r == -EFBIG ? 0 : r;
}

static int write_record(const struct paths *p, const char *path, const void *data, size_t len) {
    char dir[PATHS_FULL_MAX];
    const int r = fd_mkdirs(AT_FDCWD, paths_state(p, RECORDS, dir), 0700);
    return r < 0 ? r : fd_replace_file(AT_FDCWD, path, data, len, 0600);
}

/* Returns -ENOENT if there was no record. */
static int delete_record(const struct volume_hold *h) {
    char dir[PATHS_FULL_MAX];
    set_missing(h->name, false);
    auto_fd int records =
        open(paths_state(h->paths, RECORDS, dir), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return records < 0 || unlink(h->record) < 0 || fsync(records) < 0 ? -errno : 0;
}

/* A full disk must not keep a container from starting, and the next check retries. */
static void update_record(const struct paths *p, const char *path, const struct volume_record *was,
                          const struct found_directory *now) {
    struct volume_record record = *was;
    if (!is_same_directory(now->id, was->current)) record.current_since_unix_ms = clock_unix_ms();
    record.current = now->id;
    record.has_had_files |= now->has_files;
    if (memcmp(&record, was, sizeof record) != 0)
        (void) !write_record(p, path, &record, sizeof record);
}

/* --- checks ---------------------------------------------------------------------------------- */

static int open_volume(const struct paths *p, const char *name) {
    char path[VOLUME_RECORD_PATH_MAX];
    snprintf(path, sizeof path, "%s/volumes/%s", p->state, name);
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

/* NULL: the volume can be used. */
static const char *find_reason_to_refuse(const char *name, int volume,
                                         const struct found_directory *now,
                                         const struct volume_record *record) {
    switch (compare_with_record(now, record)) {
    case GONE:
        return now->error == -ENOENT ? "its directory is gone" : err_text(now->error);
    case EMPTY:
        return "an empty directory has taken its place";
    case OUTDATED:
        return "an older copy has taken its place";
    case COPY:
        return copy_is_arriving(name, volume) ? "files are still being copied into it" : NULL;
    case SAME:
        break;
    }
    return NULL;
}

/* Returns 1 if the volume can be used and has files. */
static int check_held(const struct volume_hold *h, struct err *err) {
    const char *name = h->name;
    struct volume_record record;
    const int r = read_record(h->record, &record);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "cannot read %s", h->record);

    auto_fd int volume = open_volume(h->paths, name);
    const struct found_directory now = examine_directory(volume);
    if (r == -ENOENT && now.error) return 0;
    if (now.error == -EMFILE || now.error == -ENFILE || now.error == -ENOMEM)
        return err_set(err, now.error, "cannot examine volume %.64s", tenant_bare(name));

    const char *reason = r == -ENOENT ? NULL : find_reason_to_refuse(name, volume, &now, &record);
    set_missing(name, reason != NULL);
    if (reason)
        return err_say(
            err, -ENODATA,
            "volume %.64s is missing: %s. Mount its disk; `orlop status` names the other remedies",
            tenant_bare(name), reason);

    update_record(h->paths, h->record, &record, &now);
    return now.has_files;
}

static int take_hold(struct volume_hold *h, const struct paths *p, const char *name,
                     int64_t wait_ms, struct err *err) {
    const int64_t deadline_ms = clock_mono_ms() + wait_ms;
    h->paths = p;
    h->name = name;
    record_path(p, name, h->record);

    while (volume_lock(&h->lock, h->record, NULL) < 0)
        if (clock_mono_ms() >= deadline_ms)
            return err_say(err, -EBUSY, "volume %s is being replaced or removed",
                           tenant_bare(name));
    return 0;
}

static int check_volume(const struct paths *p, const char *name, int64_t wait_ms, struct err *err) {
    struct volume_hold h;
    int r = take_hold(&h, p, name, wait_ms, err);
    if (r < 0) return r;

    r = check_held(&h, err);
    volume_unlock(&h.lock);
    return r;
}

int volume_identity_check(const struct paths *p, const char *name, struct err *err) {
    const int r = check_volume(p, name, LOCK_WAIT_MS, err);
    return r < 0 ? r : 0;
}

static void check_recorded_volumes(const struct paths *p, struct strv *with_files) {
    char path[PATHS_FULL_MAX], name[NAME_MAX + 1];
    DIR *d = opendir(paths_state(p, RECORDS, path));
    for (const struct dirent *e; (e = fd_next_entry(d));) {
        const char *suffix = strrchr(e->d_name, '.');
        if (!suffix || !str_eq(suffix, SUFFIX)) continue;

        snprintf(name, sizeof name, "%.*s", (int) (suffix - e->d_name), e->d_name);
        if (volumes_name_ok(name) && check_volume(p, name, 0, NULL) > 0)
            (void) !strv_add(with_files, name);
    }
    if (d) closedir(d);
}

/* Those of earlier releases, and those that were copied here by hand. */
static void adopt_unrecorded_volumes(const struct paths *p) {
    char path[VOLUME_RECORD_PATH_MAX];
    DIR *d = opendir(paths_state(p, "volumes", path));
    for (const struct dirent *e; (e = fd_next_entry(d));)
        if (volumes_name_ok(e->d_name) && access(record_path(p, e->d_name, path), F_OK) < 0)
            (void) check_volume(p, e->d_name, 0, NULL);
    if (d) closedir(d);
}

void volume_identity_check_all(const struct paths *p, struct strv *with_files) {
    check_recorded_volumes(p, with_files);
    adopt_unrecorded_volumes(p);
}

/* --- removal and replacement ----------------------------------------------------------------- */

int volume_identity_remove(const struct paths *p, const char *name, struct err *err) {
    char volumes[PATHS_FULL_MAX];
    struct volume_hold h;
    if (!volumes_name_ok(name)) return err_say(err, -EINVAL, "invalid volume name '%s'", name);
    int r = take_hold(&h, p, name, LOCK_WAIT_MS, err);
    if (r < 0) return r;

    r = volumes_remove(paths_state(p, "volumes", volumes), name, err);
    const int deleted = r == 0 || r == -ENOENT ? delete_record(&h) : -ENOENT;
    volume_unlock(&h.lock);
    if (deleted == -ENOENT) return r;
    return deleted < 0 ? err_set(err, deleted, "cannot remove %s", h.record) : 0;
}

int volume_hold_begin(struct volume_hold *h, const struct paths *p, const char *name) {
    return take_hold(h, p, name, LOCK_WAIT_MS, NULL);
}

/* A volume must be able to leave a full disk. An undo then adopts the previous files like a copy. */
int volume_hold_set_record_aside(const struct volume_hold *h, int staging) {
    int r = 0;
    if (faccessat(staging, SAVED_RECORD, F_OK, 0) < 0) {
        struct volume_record record;
        const size_t len = read_record(h->record, &record) == -ENOENT ? 0 : sizeof record;
        r = fd_replace_file(staging, SAVED_RECORD, &record, len, 0600);
    }
    if (r == 0 || r == -ENOSPC) r = delete_record(h);
    return r == -ENOENT ? 0 : r;
}

int volume_hold_restore_record(const struct volume_hold *h, int staging) {
    auto_free char *data = NULL;
    size_t len = 0;
    int r = fd_read_file(staging, SAVED_RECORD, sizeof(struct volume_record), &data, &len);
    if (r == 0 && len) r = write_record(h->paths, h->record, data, len);
    if ((r == 0 && !len) || r == -ENOSPC) r = delete_record(h);
    return r == -ENOENT ? 0 : r;
}

void volume_hold_end(struct volume_hold *h) {
    (void) !check_held(h, NULL);
    volume_unlock(&h->lock);
}
