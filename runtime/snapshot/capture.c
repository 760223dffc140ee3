// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/capture.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/references.h"

enum {
    WARM_PASSES_MAX = 4,
    WARM_ENOUGH_BYTES = 64 << 20, /* a pass that stored less leaves little for the final pass */
    WARM_ENOUGH_MS = 10,          /* the same for a pass that made reflinks within this time */
    IDS_PER_JOB = 64,
    ALWAYS_COPY_BYTES = 64 << 20,
    CLOCK_TICK_MS = 20,
};

void snapstore_capture_free(struct snapstore_capture *c) {
    if (!c) return;
    thread_pool_free(c->pool);
    thread_pool_free(c->background_pool);
    for (size_t i = 0; i < c->n_sources; i++) {
        patch_capture_free(c->sources[i].patch);
        scan_clear_source(&c->sources[i]);
        *c->shelf.options.memory_bytes -= c->sources[i].memory_bytes;
        fd_close(&c->sources[i].folder);
        fd_close(&c->sources[i].cached_tree);
        mem_free(c->sources[i].only);
    }
    if (c->reflinks >= 0 && fd_remove_tree(c->shelf.work, c->reflinks_name) < 0) {
        /* the next sweep removes it */
    }
    fd_close(&c->reflinks);
    fd_close(&c->listed);
    chunks_free(c->chunks);
    snapdir_close(&c->shelf);
    mem_free(c->sources);
    mem_free(c);
}

static void enter_step(struct snapstore_capture *c, enum capture_step step) {
    c->step = step;
    c->crew = c->background_pool && step != CAPTURE_SETTLE ? c->background_pool : c->pool;
}

static int scan_all_sources(struct snapstore_capture *c, enum capture_step step, struct err *err) {
    int r = 0;
    ensure(c->step <= CAPTURE_WARM);
    enter_step(c, step);
    c->pass++;
    c->flushed = false;
    for (size_t i = 0; r == 0 && i < c->n_sources; i++) {
        r = scan_source(c, &c->sources[i], err);
        c->sources[i].reference_idle = false; /* a file that changes again is in use */
    }
    int waited = thread_pool_wait(c->crew, r < 0 ? NULL : err);
    if (r == 0) r = waited;
    if (r < 0) c->step = CAPTURE_OVER;
    return r;
}

static int add_source(struct snapstore_capture *c, const struct snapstore_source *from,
                      struct err *err) {
    struct source *s = &c->sources[c->n_sources++];
    struct statfs fs;
    s->cached_tree = -1;
    s->folder = openat(from->folder, ".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (s->folder < 0 || fstatfs(s->folder, &fs) < 0)
        return err_set(err, -errno, "cannot open a directory");
    s->honest_times = fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC ||
                      fs.f_type == BTRFS_SUPER_MAGIC;
    if (!from->only) return 0;
    if (!listing_is_valid_file_name(from->only)) return err_say(err, -EINVAL, "invalid file name");
    s->only = mem_strdup(from->only);
    return s->only ? 0 : err_set(err, -ENOMEM, "cannot open a directory");
}

static int begin_patch(struct snapstore_capture *c, size_t i, struct err *err) {
    struct source *s = &c->sources[i];
    char series[STAT_CACHE_NAME_MAX];
    const int r = stat_cache_name(&c->shelf, s->folder, s->only, series);
    if (r < 0) return err_set(err, r, "cannot open a directory");
    return patch_capture_begin(&c->shelf, &c->shelf.options.bases[i], series, &s->patch, err);
}

static int begin_patches(struct snapstore_capture *c, struct err *err) {
    const struct thread_pool_options background = {.low_priority = true};
    int r = thread_pool_new(&c->shelf, background, &c->background_pool, err);
    for (size_t i = 0; r == 0 && i < c->n_sources; i++) r = begin_patch(c, i, err);
    return r;
}

static int estimate_space(struct snapstore_capture *c, struct err *err) {
    int r = scan_all_sources(c, CAPTURE_BEGIN, err);
    for (size_t i = 0; r == 0 && i < c->n_sources; i++) {
        struct source *s = &c->sources[i];
        uint64_t before = stat_cache_load(c, s);
        c->room_bytes += s->listed_bytes;
        if (!c->shelf.options.forward && s->bytes > before) c->room_bytes += s->bytes - before;
        r = scan_charge_memory(c, s, err);
    }
    return r < 0 ? r : snapdir_check_free_space(&c->shelf, c->shelf.top, c->room_bytes, err);
}

/* Fails if copies of the files being written would not fit. Assumes that they can reuse every stored chunk. */
static int check_busy_files_fit(struct snapstore_capture *c, struct err *err) {
    const int64_t quiet_ms = c->shelf.options.quiet_ms;
    const uint64_t stored = snapstore_stored_bytes(c);
    uint64_t busy = 0;
    /* A file that was written just before the capture would count as being in use. */
    (void) TEMP_FAILURE_RETRY(
        poll(NULL, 0, (quiet_ms > 0 ? (int) quiet_ms : CAPTURE_QUIET_MS) + CLOCK_TICK_MS));
    int r = scan_all_sources(c, CAPTURE_BEGIN, err);
    if (r < 0) return r;
    for (size_t i = 0; i < c->n_sources; i++) busy += c->sources[i].busy_bytes;
    if (busy > stored) c->room_bytes += busy - stored;
    r = snapdir_check_free_space(&c->shelf, c->shelf.top, c->room_bytes, err);
    return r < 0 && busy ? err_wrap(err, r, "cannot copy the files that are in use") : r;
}

/* Files that have changed since the last capture are likely to change again, so they are copied if they fit.
 * Without an earlier capture nothing tells them apart, and copying a large directory would mostly be wasted. */
static int choose_copy_or_reference(struct snapstore_capture *c, struct err *err) {
    uint64_t before = 0, changed = 0;
    for (size_t i = 0; i < c->n_sources; i++) before += stat_cache_load(c, &c->sources[i]);
    int r = scan_all_sources(c, CAPTURE_BEGIN, err);
    if (r < 0) return r;
    for (const struct source *s = c->sources; s < c->sources + c->n_sources; s++) {
        c->room_bytes += s->listed_bytes;
        changed += s->uncached_bytes;
    }
    const bool short_of_room =
        snapdir_check_free_space(&c->shelf, c->shelf.top, c->room_bytes + changed + changed / 4,
                                 NULL) < 0;
    if (short_of_room) r = check_busy_files_fit(c, err);
    for (size_t i = 0; i < c->n_sources; i++)
        c->sources[i].reference_idle = short_of_room || (!before && changed > ALWAYS_COPY_BYTES);
    return r;
}

int snapstore_begin(const struct snapstore *s, const struct snapstore_source *sources, size_t n,
                    struct snapstore_capture **ret, struct err *err) {
    struct snapstore_capture *c = mem_alloc(sizeof *c);
    if (!c) return err_set(err, -ENOMEM, "cannot begin a snapshot");
    *c = (struct snapstore_capture){.shelf = SNAPDIR_CLOSED, .reflinks = -1, .listed = -1};
    c->sources = mem_array(n + 1, sizeof *c->sources);
    int r = c->sources ? snapdir_open(&c->shelf, s, SNAPDIR_WRITE, err)
                       : err_set(err, -ENOMEM, "cannot begin a snapshot");
    if (!s->memory_bytes) c->shelf.options.memory_bytes = &c->memory_bytes;
    for (size_t i = 0; r == 0 && i < n; i++) r = add_source(c, &sources[i], err);
    if (r == 0) r = s->bases ? begin_patches(c, err) : chunks_open(&c->shelf, &c->chunks, err);
    if (r == 0) r = thread_pool_new(&c->shelf, (struct thread_pool_options){0}, &c->pool, err);
    if (r == 0) r = s->references ? choose_copy_or_reference(c, err) : estimate_space(c, err);
    if (r == 0 && (s->references || s->bases) && (c->listed = snapdir_open_scratch(&c->shelf)) < 0)
        r = err_set(err, c->listed, "cannot write to the snapshot store");
    if (r == 0) c->reflinks = snapdir_make_work_dir(&c->shelf, c->reflinks_name, err);
    if (r == 0 && c->reflinks < 0) r = c->reflinks;
    if (r < 0)
        snapstore_capture_free(c);
    else
        *ret = c;
    return r;
}

uint64_t snapstore_stored_bytes(const struct snapstore_capture *c) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; c->chunks && i < c->chunks->n; i++) bytes += c->chunks->all[i].is.len;
    return bytes;
}

uint64_t snapstore_estimated_bytes(const struct snapstore_capture *c) {
    return c->room_bytes;
}

static uint64_t new_bytes(const struct snapstore_capture *c) {
    if (c->chunks) return c->chunks->new_bytes;

    uint64_t bytes = 0;
    for (size_t i = 0; i < c->n_sources; i++)
        bytes += patch_capture_changed_bytes(c->sources[i].patch);
    return bytes;
}

/* Pre-copy: each pass stores what was written during the previous one. Repeats while passes get
 * shorter, to minimise the work left for the final pass. */
int snapstore_precopy(struct snapstore_capture *c, struct err *err) {
    int64_t before_ms = INT32_MAX;
    for (int pass = 0; pass < WARM_PASSES_MAX; pass++) {
        uint64_t had = new_bytes(c);
        int64_t began_ms = clock_mono_ms();
        int r = scan_all_sources(c, CAPTURE_WARM, err);
        if (r < 0) return r;
        int64_t took_ms = clock_mono_ms() - began_ms;
        bool worth_repeating =
            new_bytes(c) - had > WARM_ENOUGH_BYTES || (c->flushed && took_ms > WARM_ENOUGH_MS);
        if (!worth_repeating || took_ms > before_ms * 3 / 4) break;
        before_ms = took_ms;
    }
    return 0;
}

int snapstore_final_pass(struct snapstore_capture *c, struct err *err) {
    return scan_all_sources(c, CAPTURE_SETTLE, err);
}

static bool any_source_is_being_written(const struct snapstore_capture *c) {
    for (size_t i = 0; i < c->n_sources; i++)
        if (c->sources[i].active) return true;
    return false;
}

/* Names and attributes are included, because a directory can change after its ctime was read. */
static uint64_t hash_last_pass(const struct snapstore_capture *c) {
    uint64_t hash = 0;
    for (const struct source *s = c->sources; s < c->sources + c->n_sources; s++)
        for (uint32_t k = 0; k < s->n_found; k++) {
            const struct found *f = &s->found[k];
            const struct inode *i = f->inode;
            const uint64_t parts[] = {hash, f->depth, str_hash(f->name, strlen(f->name)),
                                      str_hash((const char *) &i->stamp, sizeof i->stamp),
                                      i->extra ? str_hash(i->extra, i->head.xattrs_len) : 0};
            hash = str_hash((const char *) parts, sizeof parts);
        }
    return hash;
}

/* If two passes see the same ctimes, and any change would have updated one, the capture is already consistent. */
int snapstore_final_pass_if_idle(struct snapstore_capture *c, struct err *err) {
    ensure(c->step == CAPTURE_WARM);
    if (any_source_is_being_written(c)) return 0;
    const uint64_t before = hash_last_pass(c);
    int r = scan_all_sources(c, CAPTURE_WARM, err);
    if (r < 0 || any_source_is_being_written(c) || hash_last_pass(c) != before) return r;
    c->step = CAPTURE_SETTLE;
    return 1;
}

/* ---- seal ---- */

static int read_reflinks(struct snapstore_capture *c, struct err *err) {
    int r = 0;
    for (const struct source *s = c->sources; s < c->sources + c->n_sources; s++)
        for (uint32_t k = 0; r == 0 && k < s->n_found; k++)
            if (source_is_first_hard_link(s, k) && s->found[k].inode->reflink.unread)
                r = content_read_reflink(c, s->found[k].inode, err);
    return r < 0 ? r : thread_pool_wait(c->crew, err);
}

static void mark_span_chunks_used(struct chunks *chunks, const struct span *span,
                                  struct snapstore_tree *t) {
    for (uint32_t k = 0; span->listed_fd < 0 && k < span->n; k++) {
        if (span->chunk[k] == CHUNK_NONE) continue;
        struct chunk *chunk = &chunks->all[span->chunk[k]];
        if (!chunk->used && span->chunk[k] >= chunks->first_new) t->new_bytes += chunk->is.len;
        chunk->used = true;
    }
}

static void mark_source_chunks_used(struct chunks *chunks, const struct source *s,
                                    struct snapstore_tree *t) {
    *t = (struct snapstore_tree){.files = s->n_found};
    for (uint32_t k = 0; k < s->n_found; k++)
        for (const struct span *p = s->found[k].inode->spans; p && source_is_first_hard_link(s, k);
             p = p->next)
            mark_span_chunks_used(chunks, p, t);
}

static int hash_chunk_range(const struct crew_job *job, struct chunk_io *h, struct err *err) {
    struct chunks *chunks = job->ctx;
    int r = 0;
    for (size_t k = job->from; r == 0 && k < job->to && k < chunks->n; k++)
        if (chunks->all[k].used && !chunks->all[k].has_id)
            r = chunks_compute_id(chunks, h, (uint32_t) k, err);
    return r;
}

static int hash_new_chunks(struct snapstore_capture *c, struct err *err) {
    struct crew_job job = {.run = hash_chunk_range, .ctx = c->chunks, .fd = -1};
    int r = 0;
    for (job.from = c->chunks->first_new; r == 0 && job.from < c->chunks->n; job.from = job.to) {
        job.to = job.from + IDS_PER_JOB;
        r = thread_pool_submit(c->crew, &job, err);
    }
    return r < 0 ? r : thread_pool_wait(c->crew, err);
}

static int build_listing(struct snapstore_capture *c, const struct source *s,
                         struct snapdir_draft *listing, struct snapstore_tree *ret,
                         struct err *err) {
    auto_tree_file struct tree_file parsed = TREE_FILE_CLOSED;
    int r = snapdir_draft_begin(&c->shelf, listing);
    if (r == 0) r = capture_write_listing(c->chunks, s, listing->fd);
    if (r == 0) r = snapstore__digest_file(listing->fd, &ret->id);
    if (r < 0) return err_set(err, r, "cannot list the files in the snapshot");

    /* Parse the listing now, so that no snapshot is stored that a restore would reject. */
    r = tree_file_load(&parsed, listing->fd, err);
    ret->bytes = parsed.bytes;
    ret->listing_bytes = parsed.len;
    return r;
}

static int write_tree(struct snapstore_capture *c, const struct source *s,
                      struct snapstore_tree *ret, struct err *err) {
    auto_draft struct snapdir_draft listing = SNAPDIR_NO_DRAFT;
    int r = build_listing(c, s, &listing, ret, err);
    if (r == 0 && s->patch) r = patch_capture_publish(s->patch, &ret->id, err);
    if (r == 0) r = snapdir_put_tree_draft(&c->shelf, &ret->id, &listing, err);
    /* Other file systems are always copied. They may be remote, and must not block a sweep. */
    if (r == 0 && c->shelf.options.references && s->honest_times &&
        (r = references_set_source(&c->shelf, &ret->id, s->folder)) < 0)
        return err_set(err, r, "cannot write to the snapshot store");
    if (r == 0) stat_cache_save(&c->shelf, s->folder, s->only, &ret->id, s->found, s->n_found);
    return r;
}

static int commit_chunks(struct snapstore_capture *c, struct snapstore_tree *ret, struct err *err) {
    for (size_t i = 0; i < c->n_sources; i++)
        mark_source_chunks_used(c->chunks, &c->sources[i], &ret[i]);
    const int r = hash_new_chunks(c, err);
    return r < 0 ? r : chunks_commit(c->chunks, err);
}

static void end_patches(struct snapstore_capture *c, struct snapstore_tree *ret) {
    for (size_t i = 0; i < c->n_sources; i++) {
        const struct source *s = &c->sources[i];
        ret[i] = (struct snapstore_tree){.files = s->n_found,
                                         .new_bytes = patch_capture_changed_bytes(s->patch)};
        patch_capture_end_input(s->patch, &s->inodes);
    }
}

int snapstore_commit_capture(struct snapstore_capture *c, struct snapstore_tree *ret,
                             struct err *err) {
    ensure(c->step == CAPTURE_SETTLE);
    enter_step(c, CAPTURE_SEAL);
    int r = read_reflinks(c, err);
    if (r < 0) return r;

    if (c->chunks)
        r = commit_chunks(c, ret, err);
    else
        end_patches(c, ret);
    if (r == 0 && c->shelf.options.references && (r = references_clear(&c->shelf)) < 0)
        return err_set(err, r, "cannot clean up the snapshot store");
    for (size_t i = 0; r == 0 && i < c->n_sources; i++)
        r = write_tree(c, &c->sources[i], &ret[i], err);
    return r;
}
