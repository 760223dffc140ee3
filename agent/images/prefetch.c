// SPDX-License-Identifier: Apache-2.0
/* IMAGE_KEEP for NAME@DIGEST: fetches an image as a task would, before the task exists. The scheduler repeats the
 * request while it fails with EINPROGRESS. EIO is final. */
#include <errno.h>
#include <string.h>

#include "agent/images/internal.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

struct prefetch {
    struct images_call call;
    struct arena arena;
    Orlop__ImageRef *request; /* its name is cut before the digest */
    const char *digest;
    bool missing;
};

static int resolve_image(struct images_call *call) {
    struct prefetch *p = container_of(call, struct prefetch, call);
    char found[IMAGE_DIGEST_MAX];
    int r = image_resolve(call->owner->store, p->digest, found, &call->err);
    if (r == 0) image_use(call->owner->store, found);
    p->missing = r == -ENOENT;
    return r == 0 || p->missing ? 0 : -EIO;
}

static void respond_or_start_fetch(struct images_call *call) {
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    const struct prefetch *p = container_of(call, struct prefetch, call);
    const struct host_ip *address = call->owner->self.address;
    char owner[TENANT_FULL_MAX];
    struct err why = {0};
    if (!p->missing) {
        bus_respond_pb(call->stream, &empty.base);
        return;
    }
    const struct agent_images_wanted w = {.digest = p->digest,
                                          .app = tenant_full(p->request->tenant, "", owner),
                                          .name = p->request->name,
                                          .logins = &p->request->login,
                                          .n_logins = p->request->login != NULL,
                                          .image_bytes = p->request->image_bytes,
                                          .never_pull = p->request->never_pull,
                                          .machines = address && host_is_known(address)};
    bool retry =
        agent_images_start_or_poll_fetch(call->owner, bus_stream_conn(call->stream), &w, &why);
    bus_fail(call->stream, retry ? -EINPROGRESS : -EIO, "%s", why.text);
}

static void prefetch_free(struct images_call *call) {
    struct prefetch *p = container_of(call, struct prefetch, call);
    arena_fini(&p->arena);
    mem_free(p);
}

static int parse_request(struct prefetch *p, const Orlop__ImageRef *m, struct err *err) {
    char hex[IMAGE_HEX_MAX];
    arena_init(&p->arena, AGENT_IMAGES_REQUEST_MAX * 2);
    p->request = arena_copy(&p->arena, &m->base);
    if (!p->request) return err_say(err, -ENOMEM, "out of memory");
    char *at = strrchr(p->request->name, '@');
    *at = 0;
    p->digest = at + 1;
    return image_digest_parse(p->digest, hex, err);
}

void agent_images__prefetch(struct agent_images *a, struct bus_stream *s,
                            const Orlop__ImageRef *m) {
    static const struct images_call_ops ops = {resolve_image, respond_or_start_fetch,
                                               prefetch_free};
    char owner[TENANT_FULL_MAX];
    struct err err = {0};
    struct prefetch *p = mem_zalloc(sizeof *p);
    if (!p) {
        bus_fail(s, -ENOMEM, "out of memory");
    } else if (parse_request(p, m, &err) < 0) {
        bus_fail(s, err.code, "%s", err.text);
        prefetch_free(&p->call);
    } else {
        agent_images__start_call_on(&p->call, &ops, a, s, &a->looks,
                                    tenant_full(m->tenant, "", owner));
    }
}
