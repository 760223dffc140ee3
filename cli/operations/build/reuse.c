// SPDX-License-Identifier: Apache-2.0
#include "reuse.h"

#include <errno.h>
#include <string.h>

#include "cli/images/files.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"

enum { INPUTS_MAX = 64 << 20 };

/* As in Docker's cache, the values of secrets do not count. */
static void hash_inputs(const struct compose_build *what, const Orlop__BuildSpec *spec,
                        char ret[static FILES_HEX]) {
    Orlop__BuildSpec public = *spec;
    size_t len;
    public.n_secrets = 0;
    auto_free uint8_t *packed = need(pb_pack(&public.base, &len));

    struct buf inputs;
    buf_init(&inputs, INPUTS_MAX);
    buf_add(&inputs, packed, len);
    for (size_t i = 0; i < spec->n_secrets; i++)
        buf_printf(&inputs, "secret %s\n", spec->secrets[i]->id);
    for (const char **c = what->constraints; c && *c; c++)
        buf_printf(&inputs, "constraint %s\n", *c);
    if (what->arch) buf_printf(&inputs, "arch %s\n", what->arch);
    ensure(buf_error(&inputs) == 0);
    files_sha256(buf_str(&inputs), inputs.len, ret);
    buf_fini(&inputs);
}

static void *append(struct arena *a, const void *list, size_t *n, void *item) {
    void **longer = need(arena_alloc(a, (*n + 1) * sizeof *longer));
    if (*n) memcpy(longer, list, *n * sizeof *longer);
    longer[(*n)++] = item;
    return longer;
}

Orlop__SourceBuild *build_reuse_begin(struct build_reuse *r, const struct compose_build *what,
                                      const Orlop__BuildSpec *spec) {
    Orlop__SourceBuild *m = need(pb_new(r->arena, source_build));
    m->inputs = need(arena_alloc(r->arena, FILES_HEX));
    hash_inputs(what, spec, str_writable(m->inputs));
    return m;
}

void build_reuse_add_base_image(struct build_reuse *r, Orlop__SourceBuild *m, const char *name,
                                const char *digest) {
    auto_free char *pair = need(mem_printf("%s=%s", name, digest));
    m->base_images =
        append(r->arena, m->base_images, &m->n_base_images, need(arena_strdup(r->arena, pair)));
}

void build_reuse_finish(struct build_reuse *r, Orlop__SourceBuild *m, const char *digest) {
    m->digest = need(arena_strdup(r->arena, digest));
    r->current = append(r->arena, r->current, &r->n_current, m);
}

/* A base image that no node has any more has not changed, with MAY_BE_GONE. */
static bool resolves_to(struct client *c, const char *name, const char *digest, bool may_be_gone) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const Orlop__ImageInfo *image;
    q.name = need(arena_strdup(&a, name));
    const int r = client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &a, &image, NULL);
    return r == 0 ? str_eq(image->digest, digest) : r == -ENOENT && may_be_gone;
}

static bool has_same_base_images(struct client *c, const Orlop__SourceBuild *earlier) {
    for (size_t i = 0; i < earlier->n_base_images; i++) {
        auto_free char *name = need(mem_strdup(earlier->base_images[i]));
        char *digest = strrchr(name, '=');
        if (!digest) return false;
        *digest++ = '\0';
        if (!resolves_to(c, name, digest, true)) return false;
    }
    return true;
}

bool build_reuse_try(struct build_reuse *r, struct client *c, const struct compose_build *what,
                     const Orlop__SourceBuild *m) {
    if (what->no_cache || what->pull) return false;
    for (size_t i = 0; i < r->n_earlier; i++) {
        Orlop__SourceBuild *earlier = r->earlier[i];
        if (!str_eq(earlier->inputs, m->inputs)) continue;
        if (!resolves_to(c, what->image, earlier->digest, false) ||
            !has_same_base_images(c, earlier))
            return false;

        r->current = append(r->arena, r->current, &r->n_current, earlier);
        return true;
    }
    return false;
}
