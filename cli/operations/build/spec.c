// SPDX-License-Identifier: Apache-2.0
#include "spec.h"

#include <errno.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "cli/images/ignore.h"
#include "proto/base/mem.h"

char *build_dockerfile_path(const struct compose_build *w) {
    const char *name = w->dockerfile ? w->dockerfile : "Dockerfile";
    char *path =
        *name == '/' ? need(mem_strdup(name)) : need(mem_printf("%s/%s", w->context, name));
    char *small = need(mem_printf("%s/dockerfile", w->context));
    bool take_small =
        str_eq(name, "Dockerfile") && access(path, F_OK) < 0 && access(small, F_OK) == 0;
    mem_free(take_small ? path : small);
    return take_small ? small : path;
}

static size_t count_strings(const char *const *list) {
    size_t n = 0;
    while (list && list[n]) n++;
    return n;
}

static ProtobufCBinaryData copy_bytes(struct arena *a, const char *data, size_t len) {
    return (ProtobufCBinaryData){len, (uint8_t *) need(arena_strndup(a, data, len))};
}

static int scan_context_directory(struct file_tree *files, char *name, const char *dir,
                                  const char *dockerfile, Orlop__BuildSpec *spec, struct err *err) {
    auto_strv struct strv ignored = {0};
    Orlop__BuildTree *t = spec->trees[spec->n_trees++] = need(pb_new(&files->arena, build_tree));
    if (name) t->name = name;
    t->hash =
        (ProtobufCBinaryData){FILE_TREE_HASH, need(arena_alloc(&files->arena, FILE_TREE_HASH))};
    int r = ignore_read(dir, dockerfile, &ignored, err);
    return r < 0 ? r : file_tree_scan(files, dir, &ignored, t->hash.data, err);
}

static int add_contexts(const struct compose_build *b, const char *dockerfile,
                        struct file_tree *files, Orlop__BuildSpec *spec, struct err *err) {
    size_t n = count_strings(b->contexts);
    spec->trees = need(arena_alloc(&files->arena, (n + 1) * sizeof(void *)));
    spec->contexts = need(arena_alloc(&files->arena, (n + 1) * sizeof(void *)));
    int r = scan_context_directory(files, NULL, b->context, dockerfile, spec, err);
    for (size_t i = 0; r == 0 && i < n; i++) {
        size_t len = strcspn(b->contexts[i], "=");
        const char *value = b->contexts[i] + len + 1;
        if (*value == '/')
            r = scan_context_directory(files,
                                       need(arena_strndup(&files->arena, b->contexts[i], len)),
                                       value, "", spec, err);
        else
            spec->contexts[spec->n_contexts++] = b->contexts[i];
    }
    return r;
}

static int add_secrets(const struct compose_build *b, struct arena *a, Orlop__BuildSpec *spec,
                       struct err *err) {
    spec->secrets = need(arena_alloc(a, (b->n_secrets + 1) * sizeof(void *)));
    for (size_t i = 0; i < b->n_secrets; i++) {
        const struct compose_build_secret *s = &b->secrets[i];
        const char *data = s->value;
        size_t len = s->file ? 0 : strlen(data);
        int r = s->file ? files_read_secret(s->file, &data, &len) : 0;
        if (r < 0) return err_set(err, r, "cannot read the secret %s", s->file);
        Orlop__BuildSecret *m = spec->secrets[spec->n_secrets++] = need(pb_new(a, build_secret));
        m->id = need(arena_strdup(a, s->id));
        m->value = copy_bytes(a, data, len);
    }
    return 0;
}

static void copy_options(const struct compose_build *b, struct arena *a, Orlop__BuildSpec *spec) {
    spec->image = need(arena_strdup(a, b->image));
    if (b->target) spec->target = need(arena_strdup(a, b->target));
    if (b->network) spec->network = need(arena_strdup(a, b->network));
    spec->shm_bytes = b->shm_bytes;
    spec->no_cache = b->no_cache;
    spec->pull = b->pull;
    spec->privileged = b->privileged;
    spec->n_tags = count_strings(spec->tags = b->tags);
    spec->n_args = count_strings(spec->args = b->args);
    spec->n_labels = count_strings(spec->labels = b->labels);
    spec->n_ulimits = count_strings(spec->ulimits = b->ulimits);
    spec->n_hosts = count_strings(spec->hosts = b->hosts);
}

int build_spec_from_compose(const struct compose_build *b, struct file_tree *files,
                            Orlop__BuildSpec *ret, struct err *err) {
    auto_free char *path = build_dockerfile_path(b), *text = NULL;
    struct arena *a = &files->arena;
    if (b->ssh && *b->ssh)
        return err_say(
            err, -ENOTSUP,
            "`build.ssh` works only as root on a node; pass the key as a build secret instead");
    int r = b->dockerfile_inline ? 0 : files_read_text(path, BUILD_DOCKERFILE_MAX, &text, err);
    if (r < 0) return err_wrap(err, r, "cannot read %s", path);
    const char *dockerfile = b->dockerfile_inline ? b->dockerfile_inline : text;
    orlop__build_spec__init(ret);
    ret->dockerfile = copy_bytes(a, dockerfile, strlen(dockerfile));
    ret->dockerfile_path = copy_bytes(a, path, strlen(path));
    copy_options(b, a, ret);
    r = add_secrets(b, a, ret, err);
    return r < 0 ? r : add_contexts(b, path, files, ret, err);
}
