// SPDX-License-Identifier: Apache-2.0
#include "checkout_mounts.h"

#include <ctype.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "cli/core/cli.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/model/checkout_mount.h"
#include "proto/model/microvm.h"
#include "proto/model/revision.h"
#include "worker.h"

/* On a volume: the path that it stands for, such as "./data" or "..". */
static const char path_label[] = "orlop.checkout-path";

struct conversion {
    Orlop__App *app;
    const Orlop__App *accepted;
    const char *directory;
    struct strv all, writable; /* the sources of the bind mounts in the checkout */
    struct arena *arena;
};

bool checkout_mounts_includes(const Orlop__Mount *m) {
    return m->kind == ORLOP__MOUNT__KIND__BIND && subpath_of(m->source, "/" WORKER_CHECKOUT);
}

static char *keep(const struct conversion *c, char *text) {
    auto_free char *owned = need(text);
    return need(arena_strdup(c->arena, owned));
}

/* Appends ITEM to a list of pointers in the arena. */
static void *append(const struct conversion *c, const void *list, size_t *n, void *item) {
    void **longer = need(arena_alloc(c->arena, (*n + 1) * sizeof *longer));
    if (*n) memcpy(longer, list, *n * sizeof *longer);
    longer[(*n)++] = item;
    return longer;
}

/* --- paths ----------------------------------------------------------------------------------- */

static bool overlaps_writable_mount(const struct conversion *c, const char *path) {
    for (size_t i = 0; i < c->writable.n; i++)
        if (subpath_of(path, c->writable.v[i]) || subpath_of(c->writable.v[i], path)) return true;
    return false;
}

static bool is_in_repository(const char *path) {
    struct stat st;
    return stat(path, &st) == 0;
}

/* Any other read-only mount is a plain copy. */
static bool needs_volume(const struct conversion *c, const char *path) {
    return overlaps_writable_mount(c, path) || !is_in_repository(path);
}

/* The length of the longest directory that has both PATH and the project's directory. */
static size_t common_length(const struct conversion *c, const char *path, unsigned *ret_levels_up) {
    auto_free char *above = need(mem_strdup(c->directory));
    for (*ret_levels_up = 0; !subpath_of(path, above); ++*ret_levels_up)
        *strrchr(above, '/') = '\0';
    return strlen(above);
}

/* "./data", "../shared", "." or ".." */
static char *relative_path(const struct conversion *c, const char *path) {
    unsigned levels_up;
    const char *rest = path + common_length(c, path, &levels_up);
    char *text = keep(c, mem_printf("%s%s", levels_up ? ".." : ".", rest));
    while (levels_up-- > 1) text = keep(c, mem_printf("../%s", text));
    return text;
}

/* The absolute path that PATH's volume stands for. */
static char *root_of(const struct conversion *c, const char *path) {
    unsigned levels_up;
    size_t len = common_length(c, path, &levels_up);
    if (path[len]) len += 1 + strcspn(path + len + 1, "/");

    for (size_t i = 0; i < c->all.n; i++) {
        const char *other = c->all.v[i];
        if (strlen(other) < len && subpath_of(path, other) && needs_volume(c, other) &&
            subpath_of(c->directory, other))
            len = strlen(other);
    }
    return keep(c, mem_strndup(path, len));
}

/* --- volumes --------------------------------------------------------------------------------- */

/* A name that is not usable as it is gets a hash, so that two paths never share a volume. */
static char *volume_key(const struct conversion *c, const char *root) {
    if (str_eq(root, ".")) return keep(c, mem_strdup("checkout"));
    const char *name = str_starts(root, "./") ? root + 2 : root;
    char *key = keep(c, mem_printf("checkout-%.24s", name));
    bool is_altered = strlen(name) > 24;
    for (char *p = key; *p; p++) {
        if (isalnum((unsigned char) *p) || strchr("_.-", *p)) continue;
        *p = '-';
        is_altered = true;
    }
    if (!is_altered) return key;
    return keep(c, mem_printf("%s-%08" PRIx32, key, (uint32_t) str_hash(root, strlen(root))));
}

/* NULL: V is a volume of the Compose file. */
static const char *root_of_volume(const Orlop__Volume *v) {
    for (size_t i = 0; i < v->n_labels; i++)
        if (str_eq(v->labels[i]->key, path_label)) return v->labels[i]->value;
    return NULL;
}

static const Orlop__Volume *find_volume(const Orlop__App *app, const char *key) {
    for (size_t i = 0; app && i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key)) return app->volumes[i];
    return NULL;
}

static int add_volume(const struct conversion *c, char *key, char *root) {
    const Orlop__Volume *existing = find_volume(c->app, key);
    if (existing && root_of_volume(existing)) return 0;
    if (existing)
        return cli_fail(EXIT_MANIFEST, "rename the volume %s: the bind mount %s needs that name",
                        key, root);

    Orlop__KeyValue *label = need(pb_new(c->arena, key_value));
    label->key = path_label;
    label->value = root;
    Orlop__Volume *v = need(pb_new(c->arena, volume));
    v->key = key;
    v->name = keep(c, mem_printf("%s_%s", c->app->name, key));
    v->labels = append(c, NULL, &v->n_labels, label);
    c->app->volumes = append(c, c->app->volumes, &c->app->n_volumes, v);
    if (!find_volume(c->accepted, key)) render_message("%s: kept in the volume %s", root, v->name);
    return 0;
}

/* --- data that a commit would leave behind --------------------------------------------------- */

static const Orlop__Mount *accepted_mount(const struct conversion *c, const Orlop__Service *s,
                                          const char *target) {
    const Orlop__Service *old = c->accepted ? revisions_find_service(c->accepted, s->name) : NULL;
    for (size_t i = 0; old && i < old->n_mounts; i++)
        if (str_eq(old->mounts[i]->target, target)) return old->mounts[i];
    return NULL;
}

/* `orlop up` on a node has mounted the directory of a real checkout. */
static int check_not_on_node(const struct conversion *c, const Orlop__Service *s,
                             const Orlop__Mount *m) {
    const Orlop__Mount *old = accepted_mount(c, s, m->target);
    if (!old || old->kind != ORLOP__MOUNT__KIND__BIND || old->read_only) return 0;
    return cli_fail(
        EXIT_MANIFEST,
        "service %s has its data at %s in the node's %s, and %s would start empty; write that "
        "absolute path in the Compose file",
        s->name, m->target, old->source, relative_path(c, m->source));
}

/* Whether the root OUTER, such as "..", has the root INNER in it. */
static bool root_contains(const char *outer, const char *inner) {
    const bool is_above = outer[strspn(outer, "./")] == '\0';
    const size_t outer_dots = str_eq(outer, ".") ? 0 : (strlen(outer) + 1) / 3;
    size_t inner_dots = 0;
    for (const char *p = inner; subpath_of(p, ".."); p = subpath_of(p, "..")) inner_dots++;
    return is_above && inner_dots <= outer_dots;
}

static int check_volumes_stay(const struct conversion *c) {
    for (size_t i = 0; c->accepted && i < c->accepted->n_volumes; i++) {
        const Orlop__Volume *old = c->accepted->volumes[i];
        const char *old_root = root_of_volume(old);
        for (size_t k = 0; old_root && !find_volume(c->app, old->key) && k < c->app->n_volumes;
             k++) {
            const char *root = root_of_volume(c->app->volumes[k]);
            if (!root || (!root_contains(root, old_root) && !root_contains(old_root, root)))
                continue;
            return cli_fail(EXIT_MANIFEST,
                            "the data of %s is in the volume %s, which a mount of %s would not "
                            "have; to start empty, "
                            "first push a commit that has neither mount",
                            old_root, old->name, root);
        }
    }
    return 0;
}

/* --- mounts ---------------------------------------------------------------------------------- */

static void warn_if_file_is_missing(const struct conversion *c, const Orlop__Mount *m) {
    const char *dot = strrchr(strrchr(m->source, '/') + 1, '.');
    const bool looks_like_file = dot && dot[-1] != '/' && !str_eq(dot, ".d");
    if (!looks_like_file && overlaps_writable_mount(c, m->source)) return;
    render_message(
        "orlop: warning: %s is not in the repository, so it starts as an empty directory%s",
        relative_path(c, m->source),
        looks_like_file ? "; if it is a file, commit one, even an empty one" : "");
}

static void add_mount_of_files(const struct conversion *c, Orlop__Service *s,
                               const Orlop__Mount *m) {
    Orlop__Mount *files = need(pb_new(c->arena, mount));
    files->kind = ORLOP__MOUNT__KIND__BIND;
    files->source = m->source;
    files->target = keep(c, mem_printf(CHECKOUT_MOUNT_FILES "%s", m->target));
    files->read_only = files->of_checkout = true;
    s->mounts = append(c, s->mounts, &s->n_mounts, files);
}

static int convert_mount(const struct conversion *c, Orlop__Service *s, size_t index) {
    const Orlop__Mount *bind = s->mounts[index];
    if (microvm_wanted(s))
        return cli_fail(EXIT_MANIFEST,
                        "service %s: a micro-VM cannot mount %s; use a named volume, or ':ro' for "
                        "files of the repository",
                        s->name, relative_path(c, bind->source));
    const char *root = root_of(c, bind->source);
    char *relative_root = relative_path(c, root), *key = volume_key(c, relative_root);
    int r = check_not_on_node(c, s, bind);
    if (!r) r = add_volume(c, key, relative_root);
    if (r) return r;

    /* A top-level name is repeated in its volume, because it may be a file. */
    const char *inner = subpath_of(c->directory, root) ? bind->source + strlen(root)
                                                       : bind->source + (strrchr(root, '/') - root);
    Orlop__Mount *m = s->mounts[index] = need(pb_new(c->arena, mount));
    m->kind = ORLOP__MOUNT__KIND__VOLUME;
    m->source = key;
    m->subpath = keep(c, mem_printf(CHECKOUT_MOUNT_DIRECTORY "%s", inner));
    m->target = bind->target;
    m->read_only = bind->read_only;
    m->nocopy = m->of_checkout = true;

    if (is_in_repository(bind->source))
        add_mount_of_files(c, s, bind);
    else if (!accepted_mount(c, s, bind->target))
        warn_if_file_is_missing(c, bind);
    return 0;
}

static void list_sources(struct conversion *c) {
    for (size_t i = 0; i < c->app->n_services; i++) {
        const Orlop__Service *s = c->app->services[i];
        for (size_t k = 0; k < s->n_mounts; k++) {
            const Orlop__Mount *m = s->mounts[k];
            if (!checkout_mounts_includes(m)) continue;
            ensure(strv_add(&c->all, m->source) == 0);
            if (!m->read_only) ensure(strv_add(&c->writable, m->source) == 0);
        }
    }
}

int checkout_mounts_convert(Orlop__App *app, const char *directory, const Orlop__App *accepted,
                            struct arena *a) {
    struct conversion c = {.app = app, .accepted = accepted, .directory = directory, .arena = a};
    list_sources(&c);

    int r = 0;
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        for (size_t k = 0, n = s->n_mounts; k < n; k++) {
            if (!checkout_mounts_includes(s->mounts[k]) || !needs_volume(&c, s->mounts[k]->source))
                continue;
            const int converted = convert_mount(&c, s, k);
            if (converted) r = converted;
        }
    }
    if (!r) r = check_volumes_stay(&c);
    strv_fini(&c.all);
    strv_fini(&c.writable);
    return r;
}
