// SPDX-License-Identifier: Apache-2.0
/* Callbacks through which the Dockerfile translator queries files, stages and images. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "build_internal.h"
#include "cli/images/ignore.h"
#include "mount_guard.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "setgid.h"
#include "view.h"

/* --- directories ------------------------------------------------------------------------------ */

static struct view context_view(const struct build *b) {
    return (struct view){.context = b->context, .patterns = &b->ignored, .root = ""};
}

static const struct strv *copy_patterns(struct arena *a, const struct strv *from) {
    if (!from) return NULL;
    struct strv *to = need(arena_alloc(a, sizeof *to));
    to->v = need(arena_alloc(a, (from->n + 1) * sizeof *to->v));
    for (; to->n < from->n; to->n++) to->v[to->n] = need(arena_strdup(a, from->v[to->n]));
    return to;
}

static void record_view(struct build *b, const char *name, const struct view *v) {
    struct arena *a = &b->arena;
    struct build_view *copy = need(arena_alloc(a, sizeof *copy));
    *copy = (struct build_view){need(arena_strdup(a, name)), *v, b->named_views};
    copy->view.root = need(arena_strdup(a, v->root));
    copy->view.more = copy_patterns(a, v->more);
    if (v->patterns != &b->ignored) copy->view.patterns = copy_patterns(a, v->patterns);
    b->named_views = copy;
}

static int add_context_view(struct build *b, const char *name, const struct view *v,
                            char **ret_seen, struct err *err) {
    char *seen;
    int r = view_prepare(v, b->views, &seen, err);
    if (r < 0) return r;
    ensure(strv_take(&b->folders, need(mem_printf("%s=%s", name, seen))) == 0);
    record_view(b, name, v);
    if (ret_seen)
        *ret_seen = seen;
    else
        mem_free(seen);
    return 0;
}

/* Resolved once, so that the view and the digests agree even if a symlink is switched. */
static const char *resolve_context(struct build *b, const char *path) {
    auto_free char *real = realpath(path, NULL);
    return real ? need(arena_strdup(&b->arena, real)) : path; /* view_prepare reports the error */
}

/* Creates views of the context and of local `additional_contexts`, each with its .dockerignore. */
int build__prepare_context_views(struct build *b, const char *dockerfile, struct err *err) {
    const char **contexts = b->what->contexts;
    b->context = resolve_context(b, b->what->context);
    /* A remote client has filtered the context already. */
    int r = b->peer ? 0 : ignore_read(b->context, dockerfile, &b->ignored, err);
    const struct view whole = context_view(b);
    if (r == 0) r = add_context_view(b, DOCKERFILE_CONTEXT, &whole, &b->seen, err);
    b->places.context = b->seen;
    for (size_t i = 0; r == 0 && contexts && contexts[i]; i++) {
        const char *folder = strchr(contexts[i], '=') + 1;
        auto_free char *name = need(mem_strndup(contexts[i], (size_t) (folder - 1 - contexts[i])));
        if (*folder == '/') folder = resolve_context(b, folder);
        struct strv ignored = {0};
        const struct view v = {.context = folder, .patterns = &ignored, .root = ""};
        if (*folder == '/') r = ignore_read(folder, "", &ignored, err);
        if (*folder == '/' && r == 0) r = add_context_view(b, name, &v, NULL, err);
        strv_fini(&ignored);
    }
    return r;
}

static int find_files(void *ctx, const char *glob, struct strv *ret, struct err *err) {
    const struct view v = context_view(ctx);
    return view_find(&v, glob, ret, err);
}

static bool is_dir(void *ctx, const char *path) {
    const struct view v = context_view(ctx);
    return view_is_dir(&v, path);
}

static bool may_be_archive(void *ctx, const char *path) {
    const struct view v = context_view(ctx);
    return view_may_be_archive(&v, path);
}

static int write_generated_file(void *ctx, const char *path, const char *content, struct err *err) {
    struct build *b = ctx;
    result_cache_extend_key(b->generated, content);
    return files_write_in_dir(b->dir, content, strlen(content), err, "%s", path);
}

static int add_partial_context_view(void *ctx, const struct dockerfile_part *part, char **ret_name,
                                    struct err *err) {
    struct build *b = ctx;
    struct view v = context_view(b);
    v.root = part->root;
    v.more = part->more.n ? &part->more : NULL;
    char *name = need(mem_printf("orlop-part-%zu", b->folders.n));
    int r = add_context_view(b, name, &v, NULL, err);
    if (r == 0)
        *ret_name = name;
    else
        mem_free(name);
    return r;
}

/* --- cache keys of mount sources -------------------------------------------------------------- */

/* Builds the stage now to get its image ID. The main build then finds it in the cache. */
static int digest_of_stage(struct build *b, const char *stage, const char *text,
                           char ret[static FILES_HEX], struct err *err) {
    const struct compose_build *whole = b->what;
    struct compose_build part = *whole;
    part.target = stage;
    b->what = &part;
    int code = build__run_dockerfile(b, text);
    b->what = whole;
    if (code) return -ECANCELED;
    auto_free char *id = NULL;
    size_t n;
    int r = fd_read_file(AT_FDCWD, b->id, 256, &id, &n);
    if (r < 0 || n < sizeof "sha256:" + FILES_HEX - 2)
        return err_say(err, -EBADMSG, "Buildah returned no image ID for stage %s", stage);
    snprintf(ret, FILES_HEX, "%s", id + sizeof "sha256:" - 1);
    return 0;
}

static int digest_of_image(struct build *b, const char *name, char ret[static FILES_HEX]) {
    if (build__add_base_image(b, name)) return -ECANCELED;
    for (size_t i = 0; i < b->given.n; i++)
        if (str_eq(b->given.v[i], name))
            snprintf(ret, FILES_HEX, "%s", b->digests.v[i] + sizeof "sha256:" - 1);
    return 0;
}

static int digest_of_view(struct build *b, const char *name, const char *path,
                          char ret[static FILES_HEX], struct err *err) {
    const struct build_view *v = b->named_views;
    const size_t first = b->sources.n;
    while (v && !str_eq(v->name, name)) v = v->next;
    ensure(v && strv_add(&b->sources, name) == 0 && strv_add(&b->sources, path) == 0);
    int r = view_digest_mount_source(&v->view, path, ret, err);
    /* A remote client's context is locked during the build. */
    return r < 0 || b->peer ? r : mount_guard_track_source(b, first, ret, err);
}

static int digest_of_mount_source(void *ctx, const char *from, const char *text, const char *source,
                                  char ret[static FILES_HEX], struct err *err) {
    static const char image[] = "docker-image://";
    struct build *b = ctx;
    auto_free char *path = ignore_normalize_path(source);
    if (!*from) return digest_of_view(b, DOCKERFILE_CONTEXT, path, ret, err);
    for (const char **c = b->what->contexts; c && *c; c++) {
        const char *value = strchr(*c, '=') + 1;
        if (strlen(from) != (size_t) (value - 1 - *c) || strncmp(*c, from, strlen(from)) != 0)
            continue;
        if (*value == '/') return digest_of_view(b, from, path, ret, err);
        if (str_starts(value, image)) return digest_of_image(b, value + sizeof image - 1, ret);
        /* Only Buildah sees the content of a URL, so the step always runs. */
        files_sha256(&b->results.opened_ns, sizeof b->results.opened_ns, ret);
        return 0;
    }
    if (!text) return digest_of_image(b, from, ret);
    for (size_t i = 0; i < b->known.n; i++)
        if (str_starts(b->known.v[i], from) && b->known.v[i][strlen(from)] == '=') {
            snprintf(ret, FILES_HEX, "%s", b->known.v[i] + strlen(from) + 1);
            return 0;
        }
    int r = digest_of_stage(b, from, text, ret, err);
    if (r == 0 && !b->peer) r = mount_guard_track_source(b, 0, ret, err);
    if (r == 0) ensure(strv_take(&b->known, need(mem_printf("%s=%s", from, ret))) == 0);
    return r;
}

/* ---- images ---- */

static int load_image_config(void *ctx, const char *name, json_t **ret) {
    struct build *b = ctx;
    char hex[FILES_HEX] = "";
    int r = digest_of_image(b, name, hex);
    if (r < 0) return r;
    auto_free char *digest = need(mem_printf("sha256:%s", hex));
    *ret = build_base_config(&b->base, digest);
    if (!*ret) (void) cli_fail(EXIT_FAILED, "cannot read the configuration of image %s", name);
    return *ret ? 0 : -ECANCELED;
}

/* ---- setgid directories ---- */

/* The layers of this build's images, and those of all cached steps. */
static void list_layer_dirs(const struct build *b, struct strv *ret) {
    auto_free char *cached = need(mem_printf("%s/overlay", b->cache));
    for (size_t i = 0; i < b->digests.n; i++) {
        json_auto_t *config = build_base_config(&b->base, b->digests.v[i]);
        const json_t *diffs = json_object_get(json_object_get(config, "rootfs"), "diff_ids");
        const char *diff;
        for (size_t k = 0; build_base_is_digest(diff = json_string_value(json_array_get(diffs, k)));
             k++)
            ensure(strv_take(ret, need(mem_printf("%s/layers/%s", b->base.images,
                                                  diff + strlen("sha256:")))) == 0);
    }
    DIR *dir = opendir(cached);
    if (!dir) return; /* the first build */
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        if (*e->d_name != '.')
            ensure(strv_take(ret, need(mem_printf("%s/%s/diff", cached, e->d_name))) == 0);
    (void) closedir(dir);
}

static bool may_inherit_setgid(void *ctx, const char *path) {
    struct build *b = ctx;
    auto_strv struct strv layers = {0};
    if (strv_has(&b->setgid_paths, path)) return true;
    if (strv_has(&b->plain_paths, path)) return false;
    list_layer_dirs(b, &layers);
    const bool possible = setgid_ancestor_may_exist(&layers, path);
    ensure(strv_add(possible ? &b->setgid_paths : &b->plain_paths, path) == 0);
    return possible;
}

bool build__found_new_setgid_dirs(struct build *b) {
    auto_strv struct strv paths = b->plain_paths;
    bool found = false;
    b->plain_paths = (struct strv){0};
    for (size_t i = 0; i < paths.n; i++) found |= may_inherit_setgid(b, paths.v[i]);
    return found;
}

void build__init_dockerfile_ops(struct build *b, struct dockerfile_ops *ret) {
    *ret = (struct dockerfile_ops){.host_network =
                                       b->what->network && str_eq(b->what->network, "host"),
                                   .arguments = b->what->args,
                                   .contexts = b->what->contexts,
                                   .open_source = &b->open_source,
                                   .optional = &b->optional,
                                   .sources = &b->sources,
                                   .origins = b->origins,
                                   .labels = b->what->labels,
                                   .target = b->what->target,
                                   .digest = digest_of_mount_source,
                                   .image = load_image_config,
                                   .put_file = write_generated_file,
                                   .may_be_archive = may_be_archive,
                                   .find = find_files,
                                   .is_dir = is_dir,
                                   .show = add_partial_context_view,
                                   .may_inherit_setgid = may_inherit_setgid,
                                   .ctx = b};
    ret->architecture = compose_host_arch();
}
