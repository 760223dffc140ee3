// SPDX-License-Identifier: Apache-2.0
#include "file.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "proto/validate/check.h"
#include "scheduler/features/snapshots/state/binds.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"

enum { FILE_NOTES_MAX = 32 };

static char file_kind[] = SNAP_FILE_MAGIC;

/* Omits cluster-specific fields. Also omits the manifest digest, which is derived from secrets, and
 * memory images, which contain them. */
static Orlop__SnapFileContent *build_export_content(struct arena *a, const struct state *s,
                                                    const Orlop__Snap *m) {
    Orlop__SnapFileContent *c = pb_new(a, snap_file_content);
    const Orlop__SnapInfo *info = snap_info(a, s, m, true);
    if (!c || !info || !(c->snap = arena_copy(a, &m->base))) return NULL;
    c->kind = file_kind;
    c->images = info->images;
    c->n_images = info->n_images;
    c->snap->manifest = c->snap->schedule = c->snap->compose_files = arena_strdup(a, "");
    c->snap->n_copies = 0;
    c->snap->n_parts = 0;
    bool usable = !snap_is_lost(s, m), partial = false;
    for (size_t i = 0; i < m->n_parts; i++) {
        Orlop__SnapPart *p = c->snap->parts[i];
        bool omitted = usable && snap_part_is_lost_but_optional(s, p);
        partial |= omitted;
        p->n_nodes = 0;
        if (!omitted && !snap_is_memory(p->place)) c->snap->parts[c->snap->n_parts++] = p;
    }
    c->snap->n_left_out = 0;
    if (info->memory) PB_LIST_ADD_WORD(a, c->snap, left_out, SNAP_FILE_NO_MEMORY);
    if (partial) PB_LIST_ADD_WORD(a, c->snap, left_out, SNAP_FILE_PARTIAL);
    for (size_t i = 0; i < m->n_left_out; i++)
        PB_LIST_ADD_WORD(a, c->snap, left_out, m->left_out[i]);
    return a->exhausted ? NULL : c;
}

int snap_file_make_header(struct arena *a, const struct state *s, struct seal *seal,
                          const Orlop__Snap *m, uint8_t *key, Orlop__SnapFileHead *ret,
                          struct err *why) {
    Orlop__SnapFileContent *c = build_export_content(a, s, m);
    size_t len;
    if (c && key) c->key = (ProtobufCBinaryData){SNAP_FILE_KEY_BYTES, key};
    auto_free uint8_t *sealed = c ? pb_pack(&c->base, &len) : NULL;
    int r = sealed ? seal_encrypt(seal, &sealed, &len, why) : err_set(why, -ENOMEM, "snapshot");
    if (r < 0) return r;
    *ret = (Orlop__SnapFileHead) ORLOP__SNAP_FILE_HEAD__INIT;
    ret->content = key ? NULL : c;
    ret->sealed = (ProtobufCBinaryData){len, (uint8_t *) arena_strndup(a, (char *) sealed, len)};
    return ret->sealed.data ? 0 : err_set(why, -ENOMEM, "snapshot");
}

static bool serializes_to(const ProtobufCMessage *m, const uint8_t *data, size_t len) {
    size_t n;
    auto_free uint8_t *packed = pb_pack(m, &n);
    return packed && n == len && !memcmp(packed, data, len);
}

static int decrypt_file_header(struct arena *a, const struct state *s, struct seal *seal,
                               const Orlop__SnapFileHead *head, const Orlop__SnapFileContent **ret,
                               struct err *why) {
    auto_free uint8_t *plain = NULL;
    size_t len = 0;
    const ProtobufCBinaryData restored = s->snapshot_keys;
    int r = seal_decrypt(seal, head->sealed.data, head->sealed.len, &plain, &len, NULL);
    if (r == -ENOKEY)
        r = seal_decrypt_with(seal, restored.data, restored.len, head->sealed.data,
                              head->sealed.len, &plain, &len);
    if (r == -ENOKEY)
        return err_say(why, -EPERM, "the file is from another cluster: %s",
                       head->content ? "an administrator who trusts it can use --foreign"
                                     : "it is encrypted; restore that cluster's state backup, or "
                                       "pass its keys with --keys");
    *ret = plain ? arena_unpack(a, &orlop__snap_file_content__descriptor, plain, len) : NULL;
    if (*ret && (!head->content || serializes_to(&head->content->base, plain, len))) return 0;
    return err_say(why, -EPERM, "the file was changed since it was written");
}

int snap_file_open_header(struct arena *a, const struct state *s, struct seal *seal, bool foreign,
                          const Orlop__SnapFileHead *head, const Orlop__SnapFileContent **ret,
                          struct err *why) {
    const Orlop__SnapFileContent *c = head ? head->content : NULL;
    int r = head && (!foreign || !c) ? decrypt_file_header(a, s, seal, head, &c, why) : 0;
    if (r < 0) return r;
    if (!c || !str_eq(c->kind, file_kind) || snaps_check(c->snap, NULL) < 0 ||
        (c->key.len && c->key.len != SNAP_FILE_KEY_BYTES))
        return err_say(why, -EBADMSG, "the snapshot file is damaged");
    *ret = c;
    return 0;
}

/* --- importing -------------------------------------------------------------------------------- */

struct arrival_row {
    struct arena *arena;
    const struct app *app;
    const Orlop__SnapFileContent *content;
    Orlop__Snap *row;
    struct spec *spec; /* the accepted release of the app; NULL: there is no app */
};

static bool has_same_image(const struct arrival_row *w, const Orlop__Service *def) {
    for (size_t i = 0; i < w->content->n_images; i++)
        if (str_eq(w->content->images[i]->key, def->name))
            return str_eq(w->content->images[i]->value, def->image_digest);
    return false;
}

static void note_left_out(struct arrival_row *w, const char *text, const char *more) {
    char note[ERR_TEXT_MAX];
    snprintf(note, sizeof note, "%s%s", text, more);
    str_make_printable(note, "");
    if (w->row->n_left_out < FILE_NOTES_MAX) PB_LIST_ADD_WORD(w->arena, w->row, left_out, note);
}

/* Adapts P to the deployed app. Returns 1 to keep it, 0 to omit it, or a negative errno. */
static int adapt_part_to_deployed_app(struct arrival_row *w, Orlop__SnapPlace *p, struct err *why) {
    char name[TENANT_FULL_MAX];
    const struct spec_service *def = spec_find(w->spec, p->service);
    if (p->kind == ORLOP__SNAP_PLACE__KIND__VOLUME) {
        p->volume =
            arena_strdup(w->arena, tenant_beside(w->app->name, tenant_bare(p->volume), name));
        if (volname_is_in_spec(w->spec, name)) return 1;
        return err_say(why, -ENOENT, "the file has volume %s, which app %s does not define",
                       tenant_bare(name), tenant_bare(w->app->name));
    }
    if (snap_is_bind(p)) {
        for (size_t i = 0; i < w->spec->app->n_services; i++)
            if (binds_mounts_at_or_below(w->spec->app->services[i], p->path)) return 1;
        note_left_out(w, snap_describe_place(w->app->name, p, name),
                      ", which the app does not mount");
        return 0;
    }
    if (snap_is_memory(p)) { /* a memory image is untrusted, and controls how the container runs */
        note_left_out(w, SNAP_FILE_NO_MEMORY, "");
        return 0;
    }
    if (!def)
        return err_say(why, -ENOENT, "the file has service %s, which app %s does not define",
                       p->service, tenant_bare(w->app->name));
    if (p->machine != microvm_wanted(def->def))
        return err_say(why, -EINVAL, "the isolation mode of %s differs from the snapshot's",
                       p->service);
    if (p->kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS || has_same_image(w, def->def)) return 1;
    note_left_out(w, snap_describe_place(w->app->name, p, name), ", which are for another image");
    return 0;
}

static int adapt_parts(struct arrival_row *w, const char **node, struct err *why) {
    const Orlop__Snap *from = w->content->snap;
    for (size_t i = 0; i < from->n_parts; i++) {
        Orlop__SnapPart *p = arena_copy(w->arena, &from->parts[i]->base);
        int r =
            p ? adapt_part_to_deployed_app(w, p->place, why) : err_set(why, -ENOMEM, "snapshot");
        if (r < 0) return r;
        if (r == 0) continue;
        pb_forget_unknown(&p->base);
        if (!check_is_name(p->node, CHECK_NAME_MAX)) p->node = *node;
        p->nodes = node;
        p->n_nodes = 1;
        PB_LIST_ADD(w->arena, w->row, parts, p);
    }
    return 0;
}

static int adapt_services(struct arrival_row *w, struct err *why) {
    const Orlop__Snap *from = w->content->snap;
    for (size_t i = 0; i < from->n_services; i++) {
        const struct spec_service *def = spec_find(w->spec, from->services[i]);
        if (!def)
            return err_say(why, -ENOENT, "the file has a service that app %s does not define",
                           tenant_bare(w->app->name));
        PB_LIST_ADD_WORD(w->arena, w->row, services, def->def->name);
    }
    w->row->data_only = from->data_only;
    for (size_t i = 0; i < from->n_left_out; i++) note_left_out(w, from->left_out[i], "");
    return 0;
}

/* The importing node receives all parts, so it must satisfy every service's constraints. ASKED
 * holds the numbers of the nodes that were already rejected. */
static bool node_allows_all_services(const struct arrival_row *w, const struct node *n,
                                     struct slots *asked) {
    if (!slots_add(asked, n->number)) return false;
    for (size_t i = 0; i < w->spec->app->n_services; i++)
        if (rule_allows(n, &w->spec->services[i], NULL) < 0) return false;
    return true;
}

/* A rollback restores the volumes of a node that is down on the node that has the snapshot. */
static const struct node *substitute_node(const struct arrival_row *w, struct slots *asked) {
    map_each (const struct node, n, &w->app->state->nodes) {
        if (n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE &&
            node_allows_all_services(w, n, asked))
            return n;
    }
    return snap_pick_scheduler_node(w->app->state);
}

/* Prefers a node with the app's volumes or tasks, where a restore will need the data. Falls back to
 * a scheduler's node. */
static const struct node *choose_import_node(const struct arrival_row *w) {
    const Orlop__Snap *from = w->content->snap;
    const struct state *s = w->app->state;
    char name[TENANT_FULL_MAX];
    struct slots asked = {0};
    bool is_placed = false, is_down = false;
    void *svc;
    for (size_t i = 0; i < from->n_parts; i++) {
        tenant_beside(w->app->name, tenant_bare(from->parts[i]->place->volume), name);
        const char *home = volname_is_in_spec(w->spec, name) ? locality_node(s, name) : NULL;
        const struct node *n = home ? state_node(s, home) : NULL;
        if (n && n->up && node_allows_all_services(w, n, &asked)) return n;
        is_placed |= n && n->up;
        is_down |= n && !n->up;
    }
    for (size_t i = 0; map_next(&w->app->services, &i, NULL, &svc);)
        list_each (it, &((const struct service *) svc)->tasks) {
            const struct node *n = list_entry(it, struct task, service_link)->node;
            if (n && n->up && node_allows_all_services(w, n, &asked)) return n;
            is_placed |= n && n->up;
            is_down |= n && !n->up;
        }
    if (is_down) return substitute_node(w, &asked);
    return is_placed ? snap_pick_scheduler_node(s) : NULL;
}

/* FULL is the name of the app with its tenant. */
static int make_import_entry(struct arrival_row w, const char *full,
                             const Orlop__SnapImportRequest *q, Orlop__EntrySnapAdd *ret,
                             const char **ret_node, struct err *why) {
    struct arena *a = w.arena;
    const Orlop__SnapFileContent *c = w.content;
    if (c->key.len && *q->tenant && !tenant_same(full, c->snap->app)) /* another tenant's data */
        return err_say(why, -EPERM, "the file is encrypted, and does not belong to tenant %s",
                       q->tenant);
    const struct node *n = w.spec ? choose_import_node(&w) : NULL;
    if (!n)
        return err_say(why, -ENOENT,
                       "the file has only the data of app %s; deploy the app with `orlop up` first",
                       tenant_bare(full));
    const char **node = arena_copy_words(a, (const char *[]){n->name}, 1);
    if (!w.row || !node) return err_set(why, -ENOMEM, "snapshot");
    w.row->name = arena_strdup(a, *q->name ? q->name : c->snap->name);
    w.row->app = arena_strdup(a, full);
    w.row->moment_unix_ms = c->snap->moment_unix_ms;
    w.row->revision = w.spec->revision;
    w.row->slot = c->snap->slot;
    w.row->imported = true;
    ret->snap = w.row;
    ret->manifest = arena_copy(a, &w.spec->app->base);
    *ret_node = *node;
    int r = adapt_services(&w, why);
    if (r == 0) r = adapt_parts(&w, node, why);
    return a->exhausted ? err_set(why, -ENOMEM, "snapshot") : r;
}

int snap_file_build_import_entry(struct arena *a, const struct state *s,
                                 const Orlop__SnapImportRequest *q, const Orlop__SnapFileContent *c,
                                 Orlop__EntrySnapAdd *ret, const char **ret_node, struct err *why) {
    char full[TENANT_FULL_MAX];
    const struct app *app = state_app(s, tenant_full(q->tenant, tenant_bare(c->snap->app), full));
    struct arrival_row w = {a, app, c, pb_new(a, snap), NULL};
    if (app && !app->removing && !(w.spec = release_pin_accepted(app)))
        return err_set(why, -ENOMEM, "snapshot");
    int r = make_import_entry(w, full, q, ret, ret_node, why);
    spec_unpin(w.spec);
    return r;
}
