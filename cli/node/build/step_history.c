// SPDX-License-Identifier: Apache-2.0
#include "step_history.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "build_internal.h"
#include "cli/core/cli.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "step_removal.h"

enum {
    EXPIRY_BATCH_BUILDS = 5, /* a removal rewrites Buildah's lists, so several builds share one */
    HISTORY_MAX = 64 << 20,
};

static int open_histories(const struct build *b) {
    auto_free char *path = need(mem_printf("%s/made/steps", b->store));
    if (fd_mkdirs(AT_FDCWD, path, 0700) < 0) return -1;
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void series_key(const struct compose_build *what, char ret[static FILES_HEX]) {
    const char *colon = strrchr(what->image, ':');
    const bool has_tag = colon && !strchr(colon, '/');
    const size_t repository_len = has_tag ? (size_t) (colon - what->image) : strlen(what->image);
    auto_free char *text = need(mem_printf("%.*s\n%s\n%s\n%s", (int) repository_len, what->image,
                                           what->context, what->dockerfile ? what->dockerfile : "",
                                           what->target ? what->target : ""));
    files_sha256(text, strlen(text), ret);
}

static void list_cached_steps(const struct build *b, struct strv *ret) {
    auto_free char *path = need(mem_printf("%s/overlay-images", b->cache));
    auto_dir DIR *images = opendir(path);
    for (const struct dirent *e; images && (e = fd_next_entry(images)) != NULL;)
        if (strlen(e->d_name) == IMAGE_HEX_LEN && image_is_hex(e->d_name, IMAGE_HEX_LEN))
            ensure(strv_add(ret, e->d_name) == 0);
}

void step_history_begin(struct build *b) {
    list_cached_steps(b, &b->steps.earlier);
}

/* A failure costs only cache hits, so it does not fail the build. */
void step_history_record(const struct build *b) {
    char key[FILES_HEX];
    series_key(b->what, key);
    auto_fd int dir = open_histories(b);
    auto_fd int fd = openat(dir, key, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return;

    auto_strv struct strv cached = {0};
    list_cached_steps(b, &cached);
    struct buf line;
    buf_init(&line, HISTORY_MAX);
    for (size_t i = 0; i < cached.n; i++) {
        const char *id = cached.v[i];
        const bool is_new = !strv_has(&b->steps.earlier, id);
        if (is_new || strv_has(&b->steps.reused, id)) buf_printf(&line, "%s ", id);
    }
    buf_putc(&line, '\n');
    (void) fd_write_all(fd, buf_str(&line), line.len);
    buf_fini(&line);
}

static size_t count_lines(const char *text) {
    size_t n = 0;
    for (const char *p = text; *p; p++) n += *p == '\n';
    return n;
}

static const char *skip_lines(const char *text, size_t n) {
    for (; n && *text; text++) n -= *text == '\n';
    return text;
}

/* Copies the ID at *AT to RET, and advances *AT. False: the history has ended. */
static bool next_step(const char **at, char ret[static IMAGE_HEX_MAX]) {
    *at += strspn(*at, " \n");
    const size_t len = strcspn(*at, " \n");
    snprintf(ret, IMAGE_HEX_MAX, "%.*s", (int) len, *at);
    *at += len;
    return len > 0;
}

static int spare_listed_steps(int dir, struct map *unused) {
    char id[IMAGE_HEX_MAX];
    auto_dir DIR *histories = fd_entries(dir);
    if (!histories) return -errno;

    for (const struct dirent *e; (e = fd_next_entry(histories)) != NULL;) {
        auto_free char *history = NULL;
        const int r = fd_read_file(dir, e->d_name, HISTORY_MAX, &history, NULL);
        if (r < 0) return r;
        for (const char *at = history; next_step(&at, id);) (void) map_del(unused, id);
    }
    return -errno;
}

int step_history_expire(const struct build *b, struct err *err) {
    char key[FILES_HEX], id[IMAGE_HEX_MAX];
    series_key(b->what, key);
    auto_fd int dir = open_histories(b);
    auto_free char *history = NULL;
    if (dir < 0 || fd_read_file(dir, key, HISTORY_MAX, &history, NULL) < 0) return 0;
    const size_t builds = count_lines(history);
    if (builds < STEP_HISTORY_BUILDS + EXPIRY_BATCH_BUILDS) return 0;

    /* A full disk must not fail the build here: a later step asks the agent for space. */
    const char *recent = skip_lines(history, builds - STEP_HISTORY_BUILDS);
    if (fd_replace_file(dir, key, recent, strlen(recent), 0600) < 0) return 0;

    struct map unused = {0};
    for (const char *at = history; next_step(&at, id);) ensure(map_set(&unused, id, &unused) == 0);
    int r = 0;
    if (spare_listed_steps(dir, &unused) == 0 && map_len(&unused))
        r = step_removal_run(b->cache, b->dir, &unused, err);
    map_fini(&unused);
    return r;
}
