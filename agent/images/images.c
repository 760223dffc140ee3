// SPDX-License-Identifier: Apache-2.0
/* Dispatches image requests and serves the simple ones. */
#include "agent/images/images.h"

#include <errno.h>
#include <string.h>

#include "agent/images/internal.h"
#include "agent/images/redact.h"
#include "agent/images/source.h"
#include "bus.pb-c.h"
#include "images.pb-c.h"
#include "proto/base/mem.h"

struct job {
    struct images_call call;
    uint32_t method;
    char *name;
    bool force, name_alone, imported, without_values, foreign; /* foreign: a tenant asks */
    bool with_manifest;
    char *manifest;
    size_t manifest_len;

    struct image_info info, *list;
    size_t n;
    struct image_removed removed;
};

int agent_images_new(uv_loop_t *loop, struct image_store *store, agent_images_in_use *in_use,
                     void *ctx, struct agent_images **ret) {
    struct agent_images *a = mem_zalloc(sizeof *a);
    if (!a) return -ENOMEM;
    *a = (struct agent_images){.loop = loop,
                               .store = store,
                               .in_use = in_use,
                               .ctx = ctx,
                               .refs = 1,
                               .turn_ms = AGENT_IMAGES_TURN_MS,
                               .dial_ms = SOURCE_DIAL_MS,
                               .failure_ms = AGENT_IMAGES_FAILURE_MS};
    workq_init(&a->threads, loop, WORKQ_IMAGES);
    workq_init(&a->looks, loop, WORKQ_IMAGE_QUERIES);
    workq_init(&a->walks, loop, WORKQ_IMAGE_WALKS);
    collection_schedule_init(&a->schedule);
    list_init(&a->imports);
    list_init(&a->pulls);
    list_init(&a->waiting_imports);
    list_init(&a->waiting_pulls);
    list_init(&a->sheds);
    list_init(&a->arrivals);
    list_init(&a->offers);
    list_init(&a->sendings);
    *ret = a;
    return 0;
}

void agent_images_enable_peers(struct agent_images *a, const struct agent_images_self *self) {
    a->self = *self;
}

void agent_images__unref(struct agent_images *a) {
    ensure(a->refs > 0);
    if (--a->refs) return;
    agent_images__free_fetches(a);
    agent_images__free_tenant_usage(a);
    map_fini(&a->guests_of);
    mem_free(a);
}

void agent_images_free(struct agent_images *a) {
    if (!a) return;
    a->in_use = NULL; /* its context goes away now */
    agent_images__stop_fetches(a);
    agent_images__unref(a);
}

static void job_free(struct images_call *call) {
    struct job *j = container_of(call, struct job, call);
    for (size_t i = 0; i < j->n; i++) image_info_fini(&j->list[i]);
    mem_free(j->list);
    image_info_fini(&j->info);
    image_removed_fini(&j->removed);
    mem_free(j->manifest);
    mem_free(j->name);
    mem_free(j);
}

/* ---- answers ---- */

void agent_images__fill_info(Orlop__ImageInfo *m, const struct image_info *i, bool in_use) {
    static char empty[] = "";
    orlop__image_info__init(m);
    m->digest = i->digest;
    m->names = i->names.v;
    m->n_names = i->names.n;
    m->size_bytes = i->size_bytes;
    m->created_unix_ms = i->created_unix_ms;
    m->arch = i->arch;
    m->os = i->os;
    m->platforms = i->platforms;
    m->all_platforms = i->all_platforms;
    m->layers = i->layers.v;
    m->n_layers = i->layers.n;
    m->labels = i->labels.v;
    m->n_labels = i->labels.n;
    m->config_json = i->config_json ? i->config_json : empty;
    m->in_use = in_use;
}

void agent_images__answer_info(struct bus_stream *s, int r, const struct err *err,
                               const struct image_info *info, const struct strv *in_use) {
    if (!s) return;
    if (r < 0) {
        bus_fail(s, -r, "%s", err->text[0] ? err->text : err_text(r));
        return;
    }
    Orlop__ImageInfo m;
    agent_images__fill_info(&m, info, in_use && strv_has(in_use, info->digest));
    bus_respond_pb(s, &m.base);
}

static void answer_list(struct job *j) {
    Orlop__ImageListAnswer m = ORLOP__IMAGE_LIST_ANSWER__INIT;
    auto_free Orlop__ImageInfo *infos = mem_array(j->n + 1, sizeof *infos);
    auto_free Orlop__ImageInfo **each = mem_array(j->n + 1, sizeof(Orlop__ImageInfo *));
    if (!infos || !each) {
        bus_fail(j->call.stream, ENOMEM, "out of memory");
        return;
    }
    strv_sort(&j->call.in_use);
    for (size_t i = 0; i < j->n; i++) {
        agent_images__fill_info(&infos[i], &j->list[i],
                                agent_images__has_digest(&j->call.in_use, j->list[i].digest));
        each[i] = &infos[i];
    }
    m.images = each;
    m.n_images = j->n;
    bus_respond_pb(j->call.stream, &m.base);
}

static void answer_one(struct job *j) {
    const struct agent_images *a = j->call.owner;
    if (a->in_use && !j->foreign) a->in_use(a->ctx, j->info.digest, &j->call.in_use);

    Orlop__ImageInfo m;
    agent_images__fill_info(&m, &j->info, strv_has(&j->call.in_use, j->info.digest));
    m.manifest = (ProtobufCBinaryData){j->manifest_len, (uint8_t *) j->manifest};
    m.origin =
        j->info.pulled ? ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY : ORLOP__IMAGE_ORIGIN__IMAGE_FILE;
    bus_respond_pb(j->call.stream, &m.base);
}

static void answer(struct images_call *call) {
    struct job *j = container_of(call, struct job, call);
    if (j->method == ORLOP__METHOD__IMAGE_LIST && !j->foreign)
        agent_images__collect_in_use(call, call->owner);
    if (j->method == ORLOP__METHOD__IMAGE_LIST)
        answer_list(j);
    else if (j->method == ORLOP__METHOD__IMAGE_REMOVE)
        agent_images__respond_removed(call->stream, &j->removed, NULL);
    else
        answer_one(j);
}

/* ---- work ---- */

/* A name's digest, names and size; the config only for an inspection. */
static int inspect(struct job *j, bool with_config) {
    struct image_store *s = j->call.owner->store;
    int r = image_inspect(s, j->name, &j->info, &j->call.err);
    if (r == 0 && j->imported && j->info.pulled) {
        image_info_fini(&j->info);
        /* In the store's words for one that is missing: others would tell what is here. */
        return err_say(&j->call.err, -ENOENT, "no image \"%.100s\" on this node", j->name);
    }
    if (r == 0 && with_config && j->with_manifest)
        r = image_read_manifest(s, j->info.digest, &j->manifest, &j->manifest_len, &j->call.err);
    if (r == 0 && !with_config) mem_free(steal_ptr(&j->info.config_json));
    if (r == 0 && j->without_values && j->info.config_json) {
        auto_free char *whole = j->info.config_json;
        j->info.config_json = redact_image_config(whole);
        if (!j->info.config_json)
            r = err_set(&j->call.err, -ENOMEM, "cannot redact the config of image %s", j->name);
    }
    if (r == 0 && j->foreign) { /* what others call it is not a tenant's to know */
        strv_fini(&j->info.names);
        r = strv_add(&j->info.names, j->name);
    }
    if (r == 0 && j->method == ORLOP__METHOD__IMAGE_RESOLVE)
        image_request(s, j->info.digest); /* for an app that no revision names yet */
    return r;
}

static int run(struct images_call *call) {
    struct job *j = container_of(call, struct job, call);
    struct image_store *s = call->owner->store;
    if (j->method == ORLOP__METHOD__IMAGE_LIST) return image_list(s, &j->list, &j->n, &call->err);
    if (j->method == ORLOP__METHOD__IMAGE_REMOVE && j->name_alone)
        return image_untag(s, j->name, &j->removed, &call->err);
    if (j->method == ORLOP__METHOD__IMAGE_REMOVE)
        return image_remove(s, j->name, &call->in_use, call->takes, j->force, &j->removed,
                            &call->err);
    return inspect(j, j->method == ORLOP__METHOD__IMAGE_INSPECT);
}

static int collect_in_use(struct job *j, const struct agent_images *a, const Orlop__ImageRef *ref) {
    int r = 0;
    agent_images__collect_in_use(&j->call, a);
    for (size_t i = 0; r == 0 && i < ref->n_in_use; i++)
        r = strv_add(&j->call.in_use, ref->in_use[i]);
    return r;
}

static void start(struct agent_images *a, struct bus_stream *s, uint32_t method,
                  const Orlop__ImageRef *ref) {
    static const struct images_call_ops ops = {run, answer, job_free};
    struct job *j = mem_zalloc(sizeof *j);
    if (!j || !(j->name = mem_strdup(ref ? ref->name : ""))) {
        mem_free(j);
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    j->method = method;
    j->force = ref && ref->force;
    j->name_alone = ref && ref->name_alone;
    j->imported = ref && ref->imported;
    j->without_values = ref && ref->without_values;
    j->with_manifest = ref && ref->with_manifest;
    j->foreign = ref && *ref->tenant;
    if (ref && method == ORLOP__METHOD__IMAGE_REMOVE && collect_in_use(j, a, ref) < 0) {
        strv_fini(&j->call.in_use);
        job_free(&j->call);
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    char of[TENANT_FULL_MAX];
    if (method == ORLOP__METHOD__IMAGE_REMOVE ||
        (method == ORLOP__METHOD__IMAGE_RESOLVE && !j->foreign))
        agent_images__start_call(&j->call, &ops, a, s);
    else /* lists take turns with the rest */
        agent_images__start_call_on(&j->call, &ops, a, s, &a->looks,
                                    ref ? tenant_full(ref->tenant, "", of) : "list");
}

static bool is_simple(uint32_t method) {
    return method == ORLOP__METHOD__IMAGE_LIST || method == ORLOP__METHOD__IMAGE_INSPECT ||
           method == ORLOP__METHOD__IMAGE_REMOVE || method == ORLOP__METHOD__IMAGE_RESOLVE;
}

static const ProtobufCMessageDescriptor *request_of(uint32_t method) {
    if (method == ORLOP__METHOD__IMAGE_IMPORT) return &orlop__image_import_request__descriptor;
    if (method == ORLOP__METHOD__IMAGE_PULL) return &orlop__image_pull_request__descriptor;
    if (method == ORLOP__METHOD__IMAGE_PUSH) return &orlop__image_push_request__descriptor;
    if (method == ORLOP__METHOD__REGISTRY_LOGIN) return &orlop__registry_login__descriptor;
    if (method == ORLOP__IMAGES_METHOD__IMAGE_OFFER) return &orlop__image_offer__descriptor;
    bool ref = method == ORLOP__METHOD__IMAGE_FETCH || method == ORLOP__IMAGES_METHOD__IMAGE_KEEP ||
               is_simple(method);
    return ref ? &orlop__image_ref__descriptor : NULL;
}

static void serve(struct agent_images *a, struct bus_stream *s, uint32_t method, const void *m) {
    const Orlop__ImageRef *ref = m;
    if (method == ORLOP__METHOD__IMAGE_IMPORT)
        agent_images__import(a, s, m);
    else if (method == ORLOP__METHOD__IMAGE_PULL)
        agent_images__pull(a, s, m);
    else if (method == ORLOP__METHOD__IMAGE_PUSH)
        agent_images__push(a, s, m);
    else if (method == ORLOP__METHOD__REGISTRY_LOGIN)
        agent_images__test_registry_login(a, s, m);
    else if (method == ORLOP__METHOD__IMAGE_FETCH)
        agent_images__send(a, s, AGENT_IMAGES_BY_SCHEDULER, ref->name, NULL);
    else if (method == ORLOP__IMAGES_METHOD__IMAGE_OFFER)
        agent_images__offer_to_peer(a, s, m);
    else if (method == ORLOP__IMAGES_METHOD__IMAGE_KEEP && strchr(ref->name, '@'))
        agent_images__prefetch(a, s, ref);
    else if (method == ORLOP__IMAGES_METHOD__IMAGE_KEEP)
        agent_images__replicate(a, s, ref);
    else if (method == ORLOP__METHOD__IMAGE_RESOLVE && ref->ask != ORLOP__IMAGE_REF__ASK__NEVER)
        agent_images__resolve(a, s, ref);
    else
        start(a, s, method, ref);
}

bool agent_images_request(struct agent_images *a, struct bus_stream *s, uint32_t method,
                          const uint8_t *body, size_t len) {
    if (agent_images__handle_management(a, s, method, body, len)) return true;
    const ProtobufCMessageDescriptor *request = request_of(method);
    if (!request) return false;
    if (method == ORLOP__METHOD__IMAGE_LIST) {
        start(a, s, method, NULL);
        return true;
    }
    struct arena arena;
    arena_init(&arena, method == ORLOP__METHOD__IMAGE_REMOVE ? AGENT_IMAGES_DIGESTS_REQUEST_MAX
                                                             : AGENT_IMAGES_REQUEST_MAX);
    const void *m = arena_unpack(&arena, request, body, len);
    if (m)
        serve(a, s, method, m);
    else
        bus_fail(s, EBADMSG, "the request is malformed");
    arena_fini(&arena);
    return true;
}
