// SPDX-License-Identifier: Apache-2.0
#include "result_cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "build_internal.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { ENTRIES_MAX = 1000, CLOCK_POLL_MS = 1, CLOCK_POLLS = 50 };

/* --- the key ---------------------------------------------------------------------------------- */

void result_cache_extend_key(char key[static FILES_HEX], const char *text) {
    auto_free char *both = need(mem_printf("%s %s", key, text));
    files_sha256(both, strlen(both), key);
}

/* An upgrade changes the program's inode or ctime, even if the version number stays the same. */
static bool hash_program_inode_and_ctime(char key[static FILES_HEX], const char *path) {
    struct stat st;
    if (stat(path, &st) < 0) return false;
    auto_free char *identity = need(mem_printf("%s %ju %jd.%ld", path, (uintmax_t) st.st_ino,
                                               (intmax_t) st.st_ctim.tv_sec, st.st_ctim.tv_nsec));
    result_cache_extend_key(key, identity);
    return true;
}

/* Hashes Buildah's command line, so that new options are covered too. The paths differ between builds, and are left out. */
static void hash_options(char key[static FILES_HEX], const struct build *b) {
    const struct build_paths paths = {.cache = "",
                                      .run = "",
                                      .base = "",
                                      .context = "",
                                      .folders = &(struct strv){0},
                                      .dockerfile = "",
                                      .ignorefile = "",
                                      .runtime = "",
                                      .id = "",
                                      .files_max = b->places.files_max,
                                      .processes_max = b->places.processes_max};
    struct compose_build options = *b->what;
    auto_strv struct strv words = {0};
    options.no_cache = false; /* later builds reuse its result */
    buildah_build_args(&options, &paths, &words, &words);
    for (size_t i = 0; i < words.n; i++) result_cache_extend_key(key, words.v[i]);
    result_cache_extend_key(key, options.network ? options.network : "default");
}

/* A source that is not in a view is in a stage, an image or a heredoc, which the rest of the key covers. */
static bool hash_sources(const struct build *b, size_t first, size_t end, char *key,
                         int64_t *changed_ns) {
    for (size_t i = first; i + 1 < end; i += 2) {
        const char *from = b->sources.v[i], *glob = b->sources.v[i + 1];
        if (key && str_eq(from, DOCKERFILE_REMOTE)) return false;
        for (const struct build_view *v = b->named_views; v; v = v->next) {
            char digest[FILES_HEX];
            struct err err = {0};
            if (strcasecmp(v->name, from) != 0) continue;
            if (view_digest_copy_source(&v->view, glob, key ? digest : NULL, changed_ns, &err) < 0)
                return false;
            if (key) result_cache_extend_key(key, digest);
        }
    }
    return true;
}

int64_t result_cache_newest_ctime_ns(const struct build *b, size_t first, size_t end) {
    int64_t ns = 0;
    return hash_sources(b, first, end, NULL, &ns) ? ns : INT64_MAX;
}

static bool has_external_inputs(const struct compose_build *w) {
    for (const char **c = w->contexts; c && *c; c++) {
        const char *value = strchr(*c, '=') + 1;
        if (*value != '/' && !str_starts(value, "docker-image://")) return true;
    }
    return w->n_secrets || (w->ssh && *w->ssh);
}

/* The key is empty if some input cannot be hashed. */
static struct result_key compute_key(const struct build *b, const struct dockerfile *d) {
    auto_free char *settings = need(json_dumps(d->image, JSON_COMPACT));
    struct result_key key = {0};
    char self[PROGRAM_PATH_MAX];
    struct err err = {0};
    result_cache_extend_key(key.hex, b->version);
    result_cache_extend_key(key.hex, buf_str(&d->text));
    result_cache_extend_key(key.hex, settings);
    result_cache_extend_key(key.hex, b->generated);
    for (size_t i = 0; i < b->digests.n; i++) result_cache_extend_key(key.hex, b->digests.v[i]);
    hash_options(key.hex, b);
    bool complete = !has_external_inputs(b->what) && program_self(self, &err) == 0 &&
                    hash_program_inode_and_ctime(key.hex, self) &&
                    hash_program_inode_and_ctime(key.hex, b->program) &&
                    hash_sources(b, 0, b->sources.n, key.hex, &key.changed_ns);
    return complete ? key : (struct result_key){0};
}

/* --- entries ---------------------------------------------------------------------------------- */

/* A concurrent build keeps its descriptor of the removed directory, and so cannot add an outdated entry. */
static int open_or_reset_cache_dir(struct build *b, struct err *err) {
    auto_free char *path = need(mem_printf("%s/results", b->base.made)),
                   *old = need(mem_printf("%s/old-results", b->dir));
    fd_close(&b->results.dir);
    if (b->what->no_cache) {
        (void) fd_remove_tree(AT_FDCWD, old); /* the rename reports a failure */
        if (rename(path, old) < 0 && errno != ENOENT)
            return err_set(err, -errno, "cannot remove %s", path);
    }
    if (fd_mkdirs(AT_FDCWD, path, 0700) == 0)
        b->results.dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return 0;
}

/* File times come from the coarse clock, which lags by a few milliseconds. Afterwards, no change can appear older than NS. */
static void await_coarse_clock(int64_t ns) {
    struct timespec now;
    for (int i = 0; i < CLOCK_POLLS && clock_gettime(CLOCK_REALTIME_COARSE, &now) == 0 &&
                    (int64_t) now.tv_sec * 1000000000 + now.tv_nsec < ns;
         i++)
        (void) poll(NULL, 0, CLOCK_POLL_MS);
}

int result_cache_open(struct build *b, struct err *err) {
    b->results.opened_ns = clock_unix_ns();
    await_coarse_clock(b->results.opened_ns);
    return open_or_reset_cache_dir(b, err);
}

const char *result_cache_find(struct build *b, const struct dockerfile *d) {
    struct result_cache *c = &b->results;
    auto_free char *digest = NULL;
    c->key = compute_key(b, d);
    if (!*c->key.hex || b->what->no_cache ||
        fd_read_file(c->dir, c->key.hex, IMPORT_DIGEST_MAX, &digest, NULL) < 0)
        return NULL;
    for (size_t i = 0; i < b->images->n_images; i++)
        if (str_eq(b->images->images[i]->digest, digest)) return b->images->images[i]->digest;
    return NULL;
}

/* Buildah reads the live context, so the image may not match the key if a source changed meanwhile, even if it changed back. */
static bool inputs_unchanged_during_build(const struct build *b, const struct dockerfile *d) {
    const struct result_key *before = &b->results.key;
    if (!*before->hex || before->changed_ns >= b->results.opened_ns) return false;
    const struct result_key after = compute_key(b, d);
    return str_eq(after.hex, before->hex) && after.changed_ns == before->changed_ns;
}

/* Evicts entries until one more fits. After a failure, the next build retries. */
static void remove_oldest(const struct build *b) {
    auto_free char *path = need(mem_printf("%s/results", b->base.made));
    auto_strv struct strv entries = {0}; /* "MTIME/NAME" */
    struct stat st;
    DIR *dir = opendir(path);
    if (!dir) return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        if (fstatat(dirfd(dir), e->d_name, &st, 0) == 0 && S_ISREG(st.st_mode))
            ensure(strv_take(&entries, need(mem_printf("%020jd/%s", (intmax_t) st.st_mtime,
                                                       e->d_name))) == 0);
    strv_sort(&entries);
    for (size_t i = 0; i + ENTRIES_MAX <= entries.n; i++)
        (void) unlinkat(dirfd(dir), strchr(entries.v[i], '/') + 1, 0);
    (void) closedir(dir);
}

/* No fsync: a truncated entry matches no image. */
int result_cache_store(struct build *b, const struct dockerfile *d, struct err *err) {
    int r = b->what->no_cache ? open_or_reset_cache_dir(b, err) : 0;
    if (r < 0 || !inputs_unchanged_during_build(b, d)) return r;
    remove_oldest(b);
    auto_fd int fd =
        openat(b->results.dir, b->results.key.hex, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd >= 0) (void) fd_write_all(fd, b->ret_digest, strlen(b->ret_digest));
    return 0;
}
