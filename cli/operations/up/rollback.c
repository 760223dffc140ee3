// SPDX-License-Identifier: Apache-2.0
#include "rollback.h"

#include <errno.h>
#include <string.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

static rollback_step check_next_image;

static bool set_next_request(struct rollback_client *x, uint32_t method,
                             const ProtobufCMessage *message, rollback_step *next) {
    x->method = method;
    x->message = message;
    x->next = next;
    x->error = (struct err){0};
    return true;
}

/* Only a definite "not found" refuses the rollback. */
static bool on_image(struct rollback_client *x) {
    if (x->error.code != -ENOENT) return check_next_image(x);

    const Orlop__RevisionImage *m = x->plan->images[x->images_checked - 1];
    if (x->image.ask || m->never_pull ||
        image_name_is_default(m->image, x->request.app, m->service)) {
        (void) err_say(
            &x->error, -ENOENT,
            "no available node or registry has the earlier image of %s (%.19s), so "
            "nothing was changed. Build and deploy that version again: the images of old "
            "releases expire, and give way on a full disk",
            m->service, m->digest);
        return false;
    }

    auto_free char *name =
        need(mem_printf("%.*s@%s", (int) strcspn(m->image, "@"), m->image, m->digest));
    x->image.name = need(arena_strdup(x->arena, name));
    x->image.ask = ORLOP__IMAGE_REF__ASK__MISSING;
    return set_next_request(x, ORLOP__METHOD__IMAGE_RESOLVE, &x->image.base, on_image);
}

/* A cluster restore or a lost node can leave a revision without its images. */
static bool check_next_image(struct rollback_client *x) {
    x->error = (struct err){0};
    if (x->images_checked == x->plan->n_images) return false;

    orlop__image_ref__init(&x->image);
    x->image.name = x->plan->images[x->images_checked++]->digest;
    return set_next_request(x, ORLOP__METHOD__IMAGE_RESOLVE, &x->image.base, on_image);
}

static bool on_plan(struct rollback_client *x) {
    if (x->error.code) return false;

    x->plan = x->response;
    x->request.to = x->plan->to;
    x->request.revision = x->plan->revision;
    return check_next_image(x);
}

bool rollback_next_request(struct rollback_client *x) {
    if (x->next) return x->next(x);
    return set_next_request(x, ORLOP__HISTORY_METHOD__APP_ROLLBACK_PLAN, &x->request.base, on_plan);
}

void rollback_make_write(struct rollback_client *x, Orlop__RequestId *id) {
    x->request.request = id;
    set_next_request(x, ORLOP__HISTORY_METHOD__APP_ROLLBACK, &x->request.base, NULL);
}

Orlop__DryRunRequest rollback_make_dry_run(struct rollback_client *x, Orlop__RequestId *id) {
    Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
    rollback_make_write(x, id);
    dry.rollback = &x->request;
    dry.preflight = true;
    return dry;
}
