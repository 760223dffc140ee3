// SPDX-License-Identifier: Apache-2.0
/* Restores a tree in three passes: names and data; owners, modes and times; sync. A full restore is an incremental
 * one from an empty tree. */
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/snapshot/capture.h"
#include "runtime/snapshot/loose.h"
#include "runtime/snapshot/patch.h"
#include "runtime/snapshot/restore_attrs.h"

enum {
    CHUNKS_PER_JOB = 64,
    PAGE_BYTES = 4096,
    NAMES_PER_SPACE_CHECK = 256, /* inodes need space beyond the tree's byte count */
    SYNC_EACH_MAX = 256,         /* above this, one syncfs replaces the fsync calls */
};

struct restore {
    struct snapdir shelf;
    struct chunks *chunks;
    struct patch *patch; /* or NULL */
    struct thread_pool *pool;
    struct tree_file to, from;
    bool *touched; /* for each entry of TO */
    size_t n_touched, n_made;
    int top, disk;           /* the destination, and the result of open_dir_for_space_checks */
    int loose;               /* the tree's loose files, or negative */
    uint32_t *loose_entries; /* for each entry of TO, its number in the whole tree */
    bool take_loose, short_of_room;
    struct err *err;
};

static int restore_file_error(const struct restore *t, int code, const char *name) {
    char shown[NAME_MAX + 1];
    snprintf(shown, sizeof shown, "%s", name);
    str_make_printable(shown, "");
    return err_set(t->err, code, "cannot restore \"%.100s\"", shown);
}

static void mark_touched(struct restore *t, uint32_t entry) {
    t->n_touched += !t->touched[entry];
    t->touched[entry] = true;
}

static int open_below(int dir, const char *name, int flags) {
    return sys_openat2(dir, name, (unsigned) flags | O_CLOEXEC, flags & O_CREAT ? 0600 : 0,
                       RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
}

/* ---- file data ---- */

/* E is an entry of TREE, or NULL for a file without chunks. */
static struct table_reader reader_of(const struct tree_file *tree, const struct listing_entry *e) {
    if (!e) return (struct table_reader){.fd = -1};
    return (struct table_reader){.fd = tree->fd, .unread = tree->tables[e - tree->outline.entries]};
}

/* Reads chunk C of E into H->data. */
static int load_chunk(const struct restore *t, const struct listing_entry *e,
                      const struct listing_chunk *c, struct chunk_io *h, struct err *err) {
    const uint32_t len = listing_chunk_len(e->head->size, c->place);
    const uint32_t number = chunks_find(t->chunks, &c->id, len);
    if (number != CHUNK_NONE) return chunks_read(t->chunks, h, number, err);
    if (t->patch) return patch_read_chunk(t->patch, &c->id, len, h, err);
    return err_say(err, -EBADMSG,
                   "the snapshot store on this node is damaged, or an earlier restore has "
                   "used the downloaded files");
}

/* A database changes few pages of a chunk, and reading the others is much cheaper than writing them again. */
static int write_changed_pages(int fd, const uint8_t *data, size_t len, uint64_t at) {
    auto_free uint8_t *old = mem_alloc(len);
    if (!old || snapdir_pread(fd, old, len, at) != (ssize_t) len)
        return fd_pwrite_all(fd, data, len, at);

    size_t from = 0; /* where the current run of changed pages starts */
    for (size_t page = 0; page < len; page += PAGE_BYTES) {
        const size_t n = len - page < PAGE_BYTES ? len - page : PAGE_BYTES;
        if (memcmp(old + page, data + page, n) != 0) continue;
        const int r = fd_pwrite_all(fd, data + from, page - from, at + from);
        if (r < 0) return r;
        from = page + n;
    }
    return fd_pwrite_all(fd, data + from, len - from, at + from);
}

static int write_chunks(const struct crew_job *job, bool has_old_data, struct chunk_io *h,
                        struct err *err) {
    const struct restore *t = job->ctx;
    const struct listing_entry *e = job->what;
    const struct chunk_table *table = &t->to.tables[e - t->to.outline.entries];
    const size_t n = job->to - job->from;
    struct listing_chunk p[CHUNKS_PER_JOB];
    int r = snapdir_pread_all(t->to.fd, p, n * sizeof *p, table->at + job->from * sizeof *p);
    if (r < 0) return err_set(err, r, "cannot read the list of files");

    for (size_t k = 0; k < n; k++) {
        const uint32_t len = listing_chunk_len(e->head->size, p[k].place);
        const uint64_t at = p[k].place * CHUNK_BYTES;
        r = load_chunk(t, e, &p[k], h, err);
        if (r < 0) return r;
        r = has_old_data ? write_changed_pages(job->fd, h->data, len, at)
                         : fd_pwrite_all(job->fd, h->data, len, at);
        if (r < 0) return err_set(err, r, "cannot restore a file");
    }
    if (n < CHUNKS_PER_JOB) return 0;
    /* Start writeback early. The final sync reports errors. */
    (void) sync_file_range(job->fd, (off_t) (p[0].place * CHUNK_BYTES),
                           (off_t) CHUNKS_PER_JOB * CHUNK_BYTES, SYNC_FILE_RANGE_WRITE);
    return snapdir_check_free_space(&t->shelf, t->disk, 0, err);
}

static int fill_new_file(const struct crew_job *job, struct chunk_io *h, struct err *err) {
    return write_chunks(job, false, h, err);
}

static int update_old_file(const struct crew_job *job, struct chunk_io *h, struct err *err) {
    return write_chunks(job, true, h, err);
}

static int punch_chunk_hole(int fd, uint64_t place) {
    return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) (place * CHUNK_BYTES),
                     CHUNK_BYTES) < 0
               ? -errno
               : 0;
}

/* The chunks that a file has before the restore. */
struct old_chunks {
    struct table_reader reader;
    struct listing_chunk next;
    int has_next; /* or an error */
};

/* Turns the old chunks before PLACE into holes. */
static int remove_old_chunks_before(struct old_chunks *old, int fd, uint64_t place) {
    while (old->has_next == 1 && old->next.place < place) {
        const int r = punch_chunk_hole(fd, old->next.place);
        if (r < 0) return r;
        old->has_next = table_reader_next(&old->reader, &old->next);
    }
    return old->has_next < 0 ? old->has_next : 0;
}

/* Moves on to the next chunk in NEW. Returns 1 if the file FD already has it. */
static int compare_next_chunk(struct table_reader *new, struct old_chunks *old, int fd) {
    struct listing_chunk chunk;
    int r = table_reader_next(new, &chunk);
    if (r != 1) return r < 0 ? r : -EBADMSG;
    r = remove_old_chunks_before(old, fd, chunk.place);
    if (r < 0 || !old->has_next || old->next.place != chunk.place) return r;

    const bool is_same = snapstore_id_eq(&old->next.id, &chunk.id);
    old->has_next = table_reader_next(&old->reader, &old->next);
    return is_same;
}

/* Queues a write for each run of file chunks that differs from WAS, which may be NULL. */
static int queue_changed_chunks(struct restore *t, int fd, struct listing_entry *e,
                                const struct listing_entry *was) {
    struct table_reader new = reader_of(&t->to, e);
    struct old_chunks old = {.reader = reader_of(&t->from, was)};
    struct crew_job job = {
        .run = was ? update_old_file : fill_new_file, .ctx = t, .what = e, .fd = fd};
    if (ftruncate(fd, (off_t) e->head->size) < 0) return restore_file_error(t, -errno, e->name);

    old.has_next = table_reader_next(&old.reader, &old.next);
    for (size_t k = 0, n = new.unread.n; k < n; k++) {
        const int is_same = compare_next_chunk(&new, &old, fd);
        if (is_same < 0) return restore_file_error(t, is_same, e->name);

        job.to = is_same ? k : k + 1;
        const bool run_ends = is_same || k + 1 == n || job.to - job.from == CHUNKS_PER_JOB;
        if (!run_ends) continue;
        const int r = job.to > job.from ? thread_pool_submit(t->pool, &job, t->err) : 0;
        if (r < 0) return r;
        job.from = k + 1;
    }

    const int r =
        remove_old_chunks_before(&old, fd, (e->head->size + CHUNK_BYTES - 1) / CHUNK_BYTES);
    return r < 0 ? restore_file_error(t, r, e->name) : 0;
}

/* False also after a read error, which the restore of the file then reports. */
static bool have_same_chunks(const struct restore *t, const struct listing_entry *was,
                             const struct listing_entry *e) {
    struct table_reader old = reader_of(&t->from, was), new = reader_of(&t->to, e);
    if (old.unread.n != new.unread.n) return false;

    for (uint32_t left = new.unread.n; left > 0; left--) {
        struct listing_chunk a, b;
        if (table_reader_next(&old, &a) != 1 || table_reader_next(&new, &b) != 1) return false;
        if (memcmp(&a, &b, sizeof a) != 0) return false;
    }
    return true;
}

static int copy_loose_file(const struct restore *t, int from, int to,
                           const struct listing_entry *e) {
    auto_free uint8_t *data = mem_alloc(CHUNK_BYTES);
    struct table_reader reader = reader_of(&t->to, e);
    if (!data) return restore_file_error(t, -ENOMEM, e->name);
    for (size_t k = 0, n = reader.unread.n; k < n; k++) {
        struct listing_chunk chunk = {0};
        int r = table_reader_next(&reader, &chunk);
        const uint64_t offset = chunk.place * CHUNK_BYTES;
        const uint32_t len = listing_chunk_len(e->head->size, chunk.place);
        if (r >= 0) r = snapdir_read_file_chunk(from, e->head, &chunk, data);
        if (r == 0) r = fd_pwrite_all(to, data, len, offset);
        if (r < 0) return restore_file_error(t, r, e->name);
        if ((k + 1) % CHUNKS_PER_JOB && k + 1 < n) continue;
        if (t->short_of_room) loose_punch_hole(&t->shelf, from, 0, offset + len);
        if ((r = snapdir_check_cancel(&t->shelf, t->err)) < 0) return r;
    }
    return ftruncate(to, (off_t) e->head->size) < 0 ? restore_file_error(t, -errno, e->name) : 0;
}

/* Creates ENTRY in DIR from its loose file. Returns 1 if it has none. */
static int restore_from_loose_file(const struct restore *t, int dir, uint32_t entry) {
    const struct listing_entry *e = &t->to.outline.entries[entry];
    char name[LOOSE_NAME_MAX];
    loose_name(t->loose_entries[entry], name);
    /* A link cannot cross mounts or quota projects. */
    if (t->take_loose && linkat(t->loose, name, dir, e->name, 0) == 0) return 0;
    auto_fd int from = open_below(t->loose, name, O_RDWR);
    if (from < 0) return from == -ENOENT ? 1 : restore_file_error(t, from, e->name);
    if (t->short_of_room && unlinkat(t->loose, name, 0) < 0)
        return restore_file_error(t, -errno, e->name);
    auto_fd int to = open_below(dir, e->name, O_WRONLY | O_CREAT | O_EXCL);
    return to < 0 ? restore_file_error(t, to, e->name) : copy_loose_file(t, from, to, e);
}

/* ---- names ---- */

static int open_directory_entry(const struct restore *t, uint32_t entry) {
    if (!entry) return open_below(t->top, ".", O_PATH | O_DIRECTORY);
    auto_fd int above = open_directory_entry(t, t->to.outline.entries[entry].parent);
    return above < 0 ? above
                     : open_below(above, t->to.outline.entries[entry].name, O_PATH | O_DIRECTORY);
}

static int make_hard_link(const struct restore *t, int dir, const struct listing_entry *e) {
    const struct listing_entry *first = &t->to.outline.entries[e->head->size];
    auto_fd int there = open_directory_entry(t, first->parent);
    if (there < 0) return there;
    return linkat(there, first->name, dir, e->name, 0) < 0 ? -errno : 0;
}

static int make_link_or_special_file(const struct restore *t, int dir,
                                     const struct listing_entry *e) {
    mode_t type = e->head->mode & S_IFMT;
    if (!type) return make_hard_link(t, dir, e);
    if (type == S_IFLNK) return symlinkat(listing_data(e->head), dir, e->name) < 0 ? -errno : 0;
    return mknodat(dir, e->name, type, e->head->size) < 0 ? -errno : 0;
}

static bool entries_are_identical(const struct listing_head *a, const struct listing_head *b) {
    return !memcmp(a, b, sizeof *a) && !memcmp(a + 1, b + 1, (size_t) a->xattrs_len + a->data_len);
}

/* Hard links are always recreated, so that a reused file keeps no stale link. */
static bool can_reuse(const struct listing_head *old, const struct listing_head *new) {
    if (S_ISDIR(old->mode) || S_ISREG(old->mode))
        return (old->mode & S_IFMT) == (new->mode &S_IFMT);
    return old->mode && entries_are_identical(old, new);
}

static int restore_directory(struct restore *t, int dir, uint32_t entry,
                             const struct listing_entry *old);

/* OLD is the existing entry to reuse, or NULL. */
static int restore_entry(struct restore *t, int dir, uint32_t entry,
                         const struct listing_entry *old) {
    struct listing_entry *e = &t->to.outline.entries[entry];
    bool same = old && entries_are_identical(old->head, e->head) && have_same_chunks(t, old, e);
    if (!same && e->head->mode) mark_touched(t, entry);
    if (!old) mark_touched(t, e->parent);
    int r = old || ++t->n_made % NAMES_PER_SPACE_CHECK
                ? 0
                : snapdir_check_free_space(&t->shelf, t->disk, 0, t->err);
    if (r < 0) return r;
    if (S_ISDIR(e->head->mode)) {
        if (!old && mkdirat(dir, e->name, 0700) < 0) return restore_file_error(t, -errno, e->name);
        auto_fd int below = open_below(dir, e->name, O_PATH | O_DIRECTORY);
        return below < 0 ? restore_file_error(t, below, e->name)
                         : restore_directory(t, below, entry, old);
    }
    if (same) return 0;
    if (S_ISREG(e->head->mode)) {
        if (!old && t->loose >= 0 && (r = restore_from_loose_file(t, dir, entry)) <= 0) return r;
        auto_fd int fd =
            open_below(dir, e->name, old ? O_RDWR | O_NONBLOCK : O_WRONLY | O_CREAT | O_EXCL);
        return fd < 0 ? restore_file_error(t, fd, e->name) : queue_changed_chunks(t, fd, e, old);
    }
    r = make_link_or_special_file(t, dir, e);
    return r < 0 ? restore_file_error(t, r, e->name) : 0;
}

static int restore_directory(struct restore *t, int dir, uint32_t entry,
                             const struct listing_entry *old) {
    const struct listing_entry *to = t->to.outline.entries, *from = t->from.outline.entries;
    uint32_t b = entry + 1, a = old ? (uint32_t) (old - from) + 1 : 0, a_end = old ? old->end : 0;
    int r = 0;
    while (r == 0 && (a < a_end || b < to[entry].end)) {
        int order = a == a_end ? 1 : -1;
        if (a < a_end && b < to[entry].end) order = strcmp(from[a].name, to[b].name);
        if (order < 0 || (order == 0 && !can_reuse(from[a].head, to[b].head))) {
            mark_touched(t, entry);
            r = fd_remove_tree(dir, from[a].name);
            if (r < 0) return restore_file_error(t, r, from[a].name);
        } else {
            r = restore_entry(t, dir, b, order == 0 ? &from[a] : NULL);
            b = to[b].end;
        }
        if (order <= 0) a = from[a].end;
        if (r == 0) r = snapdir_check_cancel(&t->shelf, t->err);
    }
    return r;
}

/* ---- attributes, sync and setup ---- */

static int sync_entry(int dir, const struct listing_entry *e) {
    if (!S_ISDIR(e->head->mode) && !S_ISREG(e->head->mode)) return 0; /* synced with its parent */
    auto_fd int fd = open_below(dir, e->name, O_RDONLY | O_NONBLOCK);
    if (fd < 0) return fd;
    return fsync(fd) < 0 ? -errno : 0;
}

/* Calls ACT in post-order for the touched entries at and below ENTRY, which is in DIR. */
static int for_each_touched_entry(const struct restore *t, int dir, uint32_t entry,
                                  int (*act)(int dir, const struct listing_entry *e)) {
    const struct listing_entry *e = &t->to.outline.entries[entry];
    auto_fd int below = e->end > entry + 1 ? open_below(dir, e->name, O_PATH | O_DIRECTORY) : -1;
    int r = snapdir_check_cancel(&t->shelf, t->err);
    for (uint32_t k = entry + 1; r == 0 && k < e->end; k = t->to.outline.entries[k].end)
        r = below < 0 ? restore_file_error(t, below, e->name)
                      : for_each_touched_entry(t, below, k, act);
    if (r < 0 || !t->touched[entry]) return r;
    r = act(dir, e);
    return r < 0 ? restore_file_error(t, r, e->name) : 0;
}

static int check_empty(const struct restore *t) {
    struct strv names = {0};
    int r = snapdir_list_sorted_names(t->top, 0, &names);
    strv_fini(&names);
    return r < 0 ? err_set(t->err, r == -EFBIG ? -ENOTEMPTY : r, "cannot restore into a directory")
                 : 0;
}

/* Must run before tree_file_narrow_to_subtree, which renumbers the entries; loose files are named by the old numbers. */
static int lock_and_index_loose_files(struct restore *t, const struct snapstore_restore *what) {
    const uint32_t top = what->path ? listing_find(&t->to.outline, what->path) : 0;
    t->loose = loose_lock(&t->shelf, &what->tree);
    if (t->loose == -ENOENT) return 0;
    t->loose_entries = mem_array(t->to.outline.n + 1, sizeof *t->loose_entries);
    if (t->loose < 0 || !t->loose_entries)
        return err_set(t->err, t->loose < 0 ? t->loose : -ENOMEM,
                       "cannot open the downloaded files");
    for (uint32_t i = top; i < t->to.outline.n; i++)
        t->loose_entries[i - top + (what->path != NULL)] = listing_inode(&t->to.outline, i);
    t->take_loose = what->take_loose;
    return 0;
}

/* Loose files that move within one file system need no extra space. */
static int check_free_space(struct restore *t, uint64_t bytes) {
    struct stat from, to;
    if (!t->take_loose || fstat(t->loose, &from) < 0 || fstat(t->top, &to) < 0 ||
        from.st_dev != to.st_dev)
        return snapdir_check_free_space(&t->shelf, t->disk, bytes, t->err);
    t->short_of_room = snapdir_check_free_space(&t->shelf, t->loose, bytes, NULL) < 0;
    return 0;
}

static int prepare_restore(struct restore *t, const struct snapstore *s,
                           const struct snapstore_restore *what) {
    int r = snapdir_open(&t->shelf, s, SNAPDIR_READ, t->err);
    if (r == 0) r = tree_file_open(&t->to, &t->shelf, &what->tree, t->err);
    if (r == 0)
        r = what->from ? tree_file_open(&t->from, &t->shelf, what->from, t->err) : check_empty(t);
    if (r == 0) r = lock_and_index_loose_files(t, what);
    if (r == 0 && !what->path) r = patch_open(&t->shelf, what, &t->patch, t->err);
    if (r == 0 && what->path)
        r = tree_file_narrow_to_subtree(&t->to, what->path, SNAPSTORE_ENTRY, t->err);
    if (r == 0 && what->path && what->from)
        r = tree_file_narrow_to_subtree(&t->from, what->path, SNAPSTORE_ENTRY, t->err);
    if (r == 0 && t->to.bytes > t->from.bytes) r = check_free_space(t, t->to.bytes - t->from.bytes);
    if (r == 0) r = chunks_open(&t->shelf, &t->chunks, t->err);
    if (r < 0) return r;

    const struct thread_pool_options options = {
        .obey_quotas = what->obey_quotas, .low_priority = patch_exists(&t->shelf, &what->tree)};
    r = thread_pool_new(&t->shelf, options, &t->pool, t->err);
    if (r < 0) return r;
    t->touched = mem_array(t->to.outline.n, sizeof *t->touched);
    return t->touched ? 0 : err_set(t->err, -ENOMEM, "cannot restore a directory");
}

static int write_and_sync_tree(struct restore *t) {
    mark_touched(t, 0);
    int r = restore_directory(t, t->top, 0, t->from.outline.entries);
    if (r == 0) r = thread_pool_wait(t->pool, t->err);
    if (r == 0) r = for_each_touched_entry(t, t->top, 0, restore_attrs);
    if (r < 0) return r;
    if (t->n_touched <= SYNC_EACH_MAX) return for_each_touched_entry(t, t->top, 0, sync_entry);
    return syncfs(t->top) < 0 ? err_set(t->err, -errno, "cannot sync what was restored") : 0;
}

/* Returns the descriptor for free space checks. It is TOP's parent, because a directory with a
 * project quota reports the quota instead of the disk. */
static int open_dir_for_space_checks(int top) {
    int above = sys_openat2(top, "..", O_PATH | O_CLOEXEC, 0, RESOLVE_NO_XDEV);
    return above == -EXDEV ? open_below(top, ".", O_PATH) : above;
}

int snapstore_restore(const struct snapstore *s, const struct snapstore_restore *what, int folder,
                      struct err *err) {
    auto_fd int top = open_below(folder, ".", O_RDONLY | O_DIRECTORY);
    auto_fd int disk = top < 0 ? top : open_dir_for_space_checks(top);
    if (disk < 0) return err_set(err, disk, "cannot restore into a directory");
    struct restore t = {.shelf = SNAPDIR_CLOSED,
                        .to = TREE_FILE_CLOSED,
                        .from = TREE_FILE_CLOSED,
                        .top = top,
                        .disk = disk,
                        .loose = -1,
                        .err = err};
    int r = prepare_restore(&t, s, what);
    if (what->obey_quotas) sys_obey_quotas(true);
    if (r == 0) r = write_and_sync_tree(&t);
    if (what->obey_quotas) sys_obey_quotas(false);
    if (r == 0 && t.take_loose && (r = loose_remove_locked(&t.shelf, &what->tree)) < 0)
        err_set(err, r, "cannot remove the downloaded files");
    if (r == 0 && !what->path && t.loose < 0 && !t.patch)
        stat_cache_save(&t.shelf, top, NULL, &what->tree, NULL, 0);
    if (r == 0 && t.patch && what->take_loose) patch_remove(&t.shelf, &what->tree);
    thread_pool_free(t.pool);
    patch_free(t.patch);
    chunks_free(t.chunks);
    tree_file_close(&t.to);
    tree_file_close(&t.from);
    mem_free(t.touched);
    mem_free(t.loose_entries);
    fd_close(&t.loose);
    snapdir_close(&t.shelf);
    return r;
}

int snapstore_check_has_data(const struct snapstore *s, const struct snapstore_id *id,
                             struct err *err) {
    auto_snapdir struct snapdir dir = SNAPDIR_CLOSED;
    int r = snapdir_open(&dir, s, SNAPDIR_READ, err);
    if (r < 0) return r;
    auto_fd int loose = loose_lock(&dir, id);
    if (loose >= 0 || patch_exists(&dir, id)) return 0;

    auto_listing struct listing l = {0};
    auto_chunks struct chunks *chunks = NULL;
    r = snapdir_read_tree(&dir, id, &l, err);
    if (r == 0) r = chunks_open(&dir, &chunks, err);
    if (r < 0 || chunks_cover(chunks, &l)) return r;
    return err_say(err, -ENODATA, "this node no longer has the files of that copy");
}
