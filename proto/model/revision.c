// SPDX-License-Identifier: Apache-2.0
#include "revision.h"

#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { SUMMARY_MAX = 64 << 10 };

bool revisions_messages_equal(const ProtobufCMessage *a, const ProtobufCMessage *b) {
    size_t n, m;
    auto_free uint8_t *x = pb_pack(a, &n);
    auto_free uint8_t *y = pb_pack(b, &m);
    return x && y && n == m && memcmp(x, y, n) == 0;
}

const Orlop__Service *revisions_find_service(const Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return app->services[i];
    return NULL;
}

bool revisions_services_equal(const Orlop__Service *a, const Orlop__Service *b) {
    Orlop__Service x = *a; /* shallow: packed and dropped */
    x.origin = b->origin;
    return revisions_messages_equal(&x.base, &b->base);
}

static bool equal_except_replicas(const Orlop__Service *a, const Orlop__Service *b) {
    if (!a || !b) return a == b;
    Orlop__Service x = *a;
    x.replicas = b->replicas;
    return revisions_services_equal(&x, b);
}

static bool equal_except_services(const Orlop__App *a, const Orlop__App *b) {
    Orlop__App x = *a, y = *b;
    x.n_services = y.n_services = 0;
    return revisions_messages_equal(&x.base, &y.base);
}

/* DEF may be NULL. */
static bool mounted_contents_differ(const Orlop__App *a, const Orlop__App *b,
                                    const Orlop__Service *def) {
    for (size_t i = 0; def && i < def->n_secrets; i++)
        if (revisions_resource_changed(a, b, "secret", def->secrets[i]->source)) return true;
    for (size_t i = 0; def && i < def->n_configs; i++)
        if (revisions_resource_changed(a, b, "config", def->configs[i]->source)) return true;
    return false;
}

const Orlop__ContentUse *revisions_find_secret_at(const Orlop__Service *def, const char *path) {
    for (size_t i = 0; i < def->n_secrets; i++)
        if (str_eq(def->secrets[i]->target, path)) return def->secrets[i];
    return NULL;
}

bool revisions_differ(const Orlop__App *a, const Orlop__App *b, const char *const *services,
                      size_t n) {
    for (size_t i = 0; i < n; i++)
        if (!equal_except_replicas(revisions_find_service(a, services[i]),
                                   revisions_find_service(b, services[i])) ||
            mounted_contents_differ(a, b, revisions_find_service(a, services[i])))
            return true;
    if (n) return false;
    for (size_t i = 0; i < a->n_services; i++)
        if (!equal_except_replicas(a->services[i], revisions_find_service(b, a->services[i]->name)))
            return true;
    return a->n_services != b->n_services || !equal_except_services(a, b);
}

/* A repeated field of App, and the field that identifies its items. */
struct kind {
    const char *noun, *field, *key;
};

static const struct kind kinds[] = {
    {"network", "networks", "key"},
    {"volume", "volumes", "key"},
    {"secret", "secrets", "name"},
    {"config", "configs", "name"},
    {"credentials for", "logins", "registry"},
};

/* NULL: past the last one. */
static const void *item_at(const Orlop__App *app, const struct kind *k, size_t i) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(app->base.descriptor, k->field);
    size_t n = *(const size_t *) ((uintptr_t) app + f->quantifier_offset);
    return i < n ? (*(ProtobufCMessage ***) ((uintptr_t) app + f->offset))[i] : NULL;
}

static const char *name_of(const ProtobufCMessage *item, const struct kind *k) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(item->descriptor, k->key);
    return *(char **) ((uintptr_t) item + f->offset);
}

/* Most items keep their index between revisions, so index HINT is tried first. */
static const void *find_item(const Orlop__App *app, const struct kind *k, const char *name,
                             size_t hint) {
    const ProtobufCMessage *item = item_at(app, k, hint);
    if (item && str_eq(name_of(item, k), name)) return item;
    for (size_t i = 0; (item = item_at(app, k, i)); i++)
        if (str_eq(name_of(item, k), name)) return item;
    return NULL;
}

bool revisions_resource_changed(const Orlop__App *a, const Orlop__App *b, const char *noun,
                                const char *name) {
    for (const struct kind *k = kinds; k < kinds + array_len(kinds); k++) {
        if (!str_eq(k->noun, noun)) continue;
        const ProtobufCMessage *x = find_item(a, k, name, 0), *y = find_item(b, k, name, 0);
        return x && y && !revisions_messages_equal(x, y);
    }
    return false;
}

static const Orlop__Content *find_content(Orlop__Content *const *all, size_t n, const char *name) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(all[i]->name, name)) return all[i];
    return NULL;
}

/* A and B are the contents that the uses refer to, or NULL. */
static bool is_same_file(const Orlop__ContentUse *a_use, const Orlop__Content *a,
                         const Orlop__ContentUse *b_use, const Orlop__Content *b) {
    if (!a || !b) return false;
    Orlop__ContentUse use = *a_use; /* shallow */
    Orlop__Content content = *a;
    use.source = b_use->source;
    content.name = b->name;
    content.version_of = b->version_of;

    return str_eq(*a->version_of ? a->version_of : a->name,
                  *b->version_of ? b->version_of : b->name) &&
           revisions_messages_equal(&use.base, &b_use->base) &&
           revisions_messages_equal(&content.base, &b->base);
}

bool revisions_same_files(const Orlop__App *a_app, const Orlop__Service *a, const Orlop__App *b_app,
                          const Orlop__Service *b) {
    bool same = a->n_secrets == b->n_secrets && a->n_configs == b->n_configs;
    for (size_t i = 0; same && i < a->n_secrets; i++)
        same = is_same_file(
            a->secrets[i], find_content(a_app->secrets, a_app->n_secrets, a->secrets[i]->source),
            b->secrets[i], find_content(b_app->secrets, b_app->n_secrets, b->secrets[i]->source));
    for (size_t i = 0; same && i < a->n_configs; i++)
        same = is_same_file(
            a->configs[i], find_content(a_app->configs, a_app->n_configs, a->configs[i]->source),
            b->configs[i], find_content(b_app->configs, b_app->n_configs, b->configs[i]->source));
    return same;
}

static bool mounts(const Orlop__Service *def, const char *noun, const char *name) {
    for (size_t i = 0; str_eq(noun, "secret") && i < def->n_secrets; i++)
        if (str_eq(def->secrets[i]->source, name)) return true;
    for (size_t i = 0; str_eq(noun, "config") && i < def->n_configs; i++)
        if (str_eq(def->configs[i]->source, name)) return true;
    for (size_t i = 0; str_eq(noun, "volume") && i < def->n_mounts; i++)
        if (def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME &&
            str_eq(def->mounts[i]->source, name))
            return true;
    return false;
}

bool revisions_services_need(const Orlop__App *app, const struct strv *only, const char *noun,
                             const char *name) {
    bool mounted = false, has_routes = false;
    if (!only->n) return true;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        const bool uses = mounts(def, noun, name),
                   selected = (uses || def->n_routes) && strv_has(only, def->name);
        if (uses && selected) return true;
        mounted |= uses;
        has_routes |= selected;
    }
    /* A secret that no container mounts has the certificate or the passwords of a route. */
    return str_eq(noun, "secret") && !mounted && has_routes;
}

/* Whether SERVICE has its own version of the NOUN KEY in BEFORE, and that differs from the value of KEY in AFTER. */
static bool leaves_own_version(const Orlop__App *before, const Orlop__App *after,
                               const char *service, const char *noun, const char *key) {
    const Orlop__Service *was = revisions_find_service(before, service);
    const bool is_secret = str_eq(noun, "secret");
    Orlop__Content *const *all = is_secret ? before->secrets : before->configs;
    const size_t n = is_secret ? before->n_secrets : before->n_configs;

    for (size_t i = 0; was && i < n; i++) {
        if (!str_eq(all[i]->version_of, key) || !mounts(was, noun, all[i]->name)) continue;
        const Orlop__Content *next = is_secret
                                         ? find_content(after->secrets, after->n_secrets, key)
                                         : find_content(after->configs, after->n_configs, key);
        return next && !str_eq(next->digest, all[i]->digest);
    }
    return false;
}

bool revisions_mounted_values_changed(const Orlop__App *before, const Orlop__App *after,
                                      const struct strv *only, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_secrets + def->n_configs; i++) {
        const bool is_secret = i < def->n_secrets;
        const char *noun = is_secret ? "secret" : "config";
        const char *name = (is_secret ? def->secrets[i] : def->configs[i - def->n_secrets])->source;
        const bool changes = revisions_resource_changed(before, after, noun, name) ||
                             leaves_own_version(before, after, def->name, noun, name);
        if (changes && revisions_services_need(after, only, noun, name)) return true;
    }
    return false;
}

static void add_change(struct buf *out, const struct kind *k, const ProtobufCMessage *item,
                       const char *change) {
    const Orlop__Content *content =
        item->descriptor == &orlop__content__descriptor ? (const void *) item : NULL;
    if (content && *content->version_of) return; /* the user has never seen its name */
    buf_printf(out, "%s%s %s %s", out->len ? ", " : "", k->noun, name_of(item, k), change);
}

static void describe_resources(const Orlop__App *before, const Orlop__App *after, struct buf *out) {
    for (const struct kind *k = kinds; k < kinds + array_len(kinds); k++) {
        const ProtobufCMessage *item;
        for (size_t i = 0; (item = item_at(after, k, i)); i++) {
            const ProtobufCMessage *old = find_item(before, k, name_of(item, k), i);
            if (!old || !revisions_messages_equal(old, item))
                add_change(out, k, item, old ? "changed" : "new");
        }
        for (size_t i = 0; (item = item_at(before, k, i)); i++)
            if (!find_item(after, k, name_of(item, k), i)) add_change(out, k, item, "removed");
    }
}

static bool definition_changes(const Orlop__App *old, const Orlop__Service *was,
                               const Orlop__App *new, const Orlop__Service *s) {
    if (equal_except_replicas(was, s)) return false;
    if (!revisions_same_files(old, was, new, s)) return true;

    Orlop__Service x = *was, y = *s; /* shallow */
    x.n_secrets = x.n_configs = y.n_secrets = y.n_configs = 0;
    return !equal_except_replicas(&x, &y);
}

/* "web changed, api=3, db new": from OLD to NEW. */
static void describe_app_changes(const Orlop__App *old, const Orlop__App *new, struct buf *out) {
    for (size_t i = 0; i < new->n_services; i++) {
        const Orlop__Service *s = new->services[i], *was = revisions_find_service(old, s->name);
        const char *comma = out->len ? ", " : "";
        if (!was)
            buf_printf(out, "%s%s new", comma, s->name);
        else if (definition_changes(old, was, new, s))
            buf_printf(out, "%s%s changed", comma, s->name);
        else if (was->replicas != s->replicas)
            buf_printf(out, "%s%s=%u", comma, s->name, s->replicas);
    }
    for (size_t i = 0; i < old->n_services; i++)
        if (!revisions_find_service(new, old->services[i]->name))
            buf_printf(out, "%s%s removed", out->len ? ", " : "", old->services[i]->name);
    describe_resources(old, new, out);
    if (!out->len && !equal_except_services(old, new)) buf_puts(out, "app settings changed");
}

Orlop__RevisionInfo *revisions_summarize(const Orlop__App *before, const Orlop__App *app,
                                         uint64_t revision, struct arena *a) {
    Orlop__RevisionInfo *m = arena_alloc(a, sizeof *m);
    Orlop__RevisionImage *images = arena_alloc(a, (app->n_services + 1) * sizeof *images);
    if (!m || !images) return NULL;
    orlop__revision_info__init(m);
    m->revision = revision;
    m->images = arena_alloc(a, (app->n_services + 1) * sizeof(void *));
    for (size_t i = 0; m->images && i < app->n_services; i++) {
        orlop__revision_image__init(&images[i]);
        images[i].service = app->services[i]->name;
        images[i].image = app->services[i]->image;
        images[i].digest = app->services[i]->image_digest;
        m->images[m->n_images++] = &images[i];
    }
    struct buf text;
    buf_init(&text, SUMMARY_MAX);
    if (before)
        describe_app_changes(before, app, &text);
    else
        buf_puts(&text, "oldest retained revision");
    if (!text.len) buf_puts(&text, "no changes");
    m->changes = text.len ? arena_strdup(a, buf_str(&text)) : NULL;
    buf_fini(&text);
    return m->images && m->changes ? m : NULL;
}
