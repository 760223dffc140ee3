// SPDX-License-Identifier: Apache-2.0
#include "tag_moves.h"

#include "leader.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "state/images.h"
#include "state/tenant_tags.h"

enum { PROPOSED_TAG_BYTES = 16 << 10 };

/* The common fields of ImageName and TenantTag. */
struct tag_record {
    struct tag_key key;
    const char *digest;
    const Orlop__TagMove *move; /* may be NULL */
};

struct proposed_tag {
    struct list link; /* in images_leader.proposed_tags */
    struct arena arena;
    struct tag_record record;
};

/* --- the newest record of a tag --- */

static struct tag_record shared_tag_record(const Orlop__ImageName *m) {
    return (struct tag_record){{"", m->name}, m->digest, m->move};
}

static struct tag_record tenant_tag_record(const Orlop__TenantTag *m) {
    return (struct tag_record){{m->tenant, m->name}, m->digest, m->move};
}

static struct tag_record find_tag_record(const struct sched *s, struct tag_key tag) {
    struct tag_record newest = {.key = tag, .digest = ""};
    const Orlop__ImageName *shared = *tag.tenant ? NULL : images_find(&s->state, tag.full);
    const Orlop__TenantTag *own = tenant_tags_find(&s->state, tag.tenant, tag.full);
    if (shared) newest = shared_tag_record(shared);
    if (own) newest = tenant_tag_record(own);

    list_each (it, &images_leader(s)->proposed_tags) {
        const struct tag_record *r = &list_entry(it, struct proposed_tag, link)->record;
        if (str_eq(r->key.tenant, tag.tenant) && str_eq(r->key.full, tag.full)) newest = *r;
    }
    return newest;
}

/* --- recording a move --- */

bool tag_moves_next(struct sched *s, struct tag_key tag, const char *digest, const char *app,
                    Orlop__TagMove *ret) {
    const struct tag_record was = find_tag_record(s, tag);
    const bool moved = !str_eq(was.digest, digest);
    orlop__tag_move__init(ret);
    if (was.move) *ret = *was.move;

    if (*app) {
        if (moved) ret->app = check_is_name(app, CHECK_NAME_MAX) ? app : "-";
        return moved;
    }

    /* An explicit pull also counts if a deployment has already fetched the same image. */
    if (!moved && !*ret->app) return false;
    orlop__tag_move__init(ret);
    ret->explicit_digest = digest;
    ret->explicit_unix_ms = sched_now_ms(s);
    return true;
}

static void on_tag_proposal_done(void *ctx, int, uint64_t) {
    struct proposed_tag *p = ctx;
    list_del(&p->link);
    arena_fini(&p->arena);
    mem_free(p);
}

void tag_moves_propose(struct sched *s, Orlop__Entry *e) {
    struct proposed_tag *p = mem_zalloc(sizeof *p);
    if (!p) return;
    arena_init(&p->arena, PROPOSED_TAG_BYTES);

    const Orlop__Entry *copy = arena_copy(&p->arena, &e->base);
    if (!copy || sched_propose(s, &e, 1, on_tag_proposal_done, p) < 0) {
        arena_fini(&p->arena);
        mem_free(p);
        return;
    }

    p->record = copy->what_case == ORLOP__ENTRY__WHAT_TENANT_TAG
                    ? tenant_tag_record(copy->tenant_tag)
                    : shared_tag_record(copy->image_name);
    list_add_tail(&images_leader(s)->proposed_tags, &p->link);
}

/* --- the image of a deployed app --- */

struct tag_choice tag_moves_choose_image(const struct sched *s, const char *tenant, const char *app,
                                         const char *image) {
    const struct tag_choice follow_tag = {0};
    char key[TENANT_FULL_MAX], hex[IMAGE_HEX_MAX];
    auto_free char *full = NULL;

    /* APP is untrusted, and must not name the app of another tenant. */
    const struct app *a =
        tenant_of(app).set ? NULL : state_app(&s->state, tenant_full(tenant, app, key));
    if (!a || a->removing || image_name_parse(image, &full, hex, NULL) < 0 || *hex)
        return follow_tag;

    return tag_choice_of(a, full, find_tag_record(s, (struct tag_key){tenant, full}).move);
}

bool tag_moves_is_outdated(const struct sched *s, const char *app, const char *image,
                           const char *stored) {
    char hex[IMAGE_HEX_MAX];
    auto_free char *full = NULL, *stored_full = NULL;
    const struct app *a = tenant_of(app).set ? NULL : state_app(&s->state, app);
    if (!a || a->removing || image_name_parse(image, &full, hex, NULL) < 0 || *hex ||
        image_name_parse(stored, &stored_full, hex, NULL) < 0 || *hex)
        return false;

    const struct tag_record r = find_tag_record(s, (struct tag_key){"", stored_full});
    return *r.digest && tag_choice_is_outdated(a, full, r.digest, r.move);
}
