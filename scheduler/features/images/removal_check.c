// SPDX-License-Identifier: Apache-2.0
#include "removal_check.h"

#include <errno.h>

#include "image_names.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/api/api.h"
#include "scheduler/features/images/state/image_holders.h"
#include "scheduler/state/nodes/node_support.h"

struct removal {
    struct sched *sched;
    struct arena arena;
    Orlop__ImageRef *request;
    image_removal_send send;
};

static void removal_free(struct removal *r) {
    if (!r) return;
    arena_fini(&r->arena);
    mem_free(r);
}

static bool is_unprotected_copy(const struct sched *s, const ProtobufCMessage *req,
                                const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageInfo *image = (const void *) one;
    const struct node *n = state_node(&s->state, node);
    if (!n || gated_node_supports(GATED_IMAGES_IN_USE, n->inventory->rules)) return false;
    (void) req;
    return image_holders_of(&s->state, image->digest) != 0;
}

static bool has_tag(const Orlop__ImageInfo *image, const char *name) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(name, &full, hex, NULL) < 0 || *hex) return false;
    for (size_t i = 0; i < image->n_names; i++)
        if (str_eq(image->names[i], image_name_short(full))) return true;
    return false;
}

static void on_inspected(void *ctx, struct bus_stream *stream, const struct fanout_result *found) {
    struct removal *r = ctx;
    Orlop__ImageRef *q = r->request;
    const Orlop__ImageInfo *used = found->node ? (const void *) found->answer : NULL;
    if (used) q->name_alone = q->force || (used->n_names > 1 && has_tag(used, q->name));
    bool is_unknown = !used && found->unknown.code;
    if (is_unknown) q->name_alone = q->force;
    if (stream && is_unknown && !q->name_alone)
        bus_fail(stream, found->unknown.code, "cannot check whether the image is in use: %s",
                 found->unknown.text);
    else if (stream && used && !q->name_alone)
        bus_fail(stream, -EBUSY,
                 "image %.19s is used by a container, service, snapshot or unfinished restore",
                 used->digest);
    else if (stream)
        r->send(r->sched, stream, q);
    removal_free(r);
}

void image_removal_check(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *request,
                         image_removal_send send) {
    static const struct fanout_ops ops = {
        .answer = &orlop__image_info__descriptor, .first = true, .counts = is_unprotected_copy};
    if (request->name_alone || node_support_check_all(&s->state, GATED_IMAGES_IN_USE, NULL) == 0) {
        send(s, stream, request);
        return;
    }
    struct removal *r = mem_zalloc(sizeof *r);
    if (r) {
        *r = (struct removal){.sched = s, .send = send};
        arena_init(&r->arena, API_BUDGET_BYTES);
        r->request = arena_copy(&r->arena, &request->base);
    }
    if (!r || !r->request) {
        removal_free(r);
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageName record;
    /* Other nodes get the tag of an unavailable node only just before the removal. */
    bool only_by_digest = image_names_lookup_record(s, request->name, &r->arena, &record) &&
                          *record.node && image_names_node_is_unavailable(s, &record);
    q.name = only_by_digest ? record.digest : request->name;
    fanout_with_callback(s, stream, NULL, ORLOP__METHOD__IMAGE_INSPECT, &q.base, &ops, on_inspected,
                         r);
}
