// SPDX-License-Identifier: Apache-2.0
#include "copy_status.h"

#include <stdio.h>

#include "leader.h"
#include "scheduler/problems/derive.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/spec.h"
#include "state/image_holders.h"

enum { STATUS_MAX_AGE_MS = 500 };

/* Whether the drain of N has to wait for IMAGE. It does not wait for a copy that has failed or that no node can store. */
static bool drain_waits_for(const struct tracked_image *image, const struct node *n) {
    const struct image_locations *all = &image->locations;
    const struct image_location *here = map_get(&all->by_node, n->name);
    const bool is_draining = n->mode == ORLOP__NODE_MODE__NODE_DRAINING && n->up &&
                             agents_conn(all->sched->agents, n->name);
    if (!is_draining || !here || here->state == COPY_ABSENT || image_locations_count_lasting(all))
        return false;

    const bool awaits_check = here->state != COPY_PRESENT;
    return awaits_check || (!image->failures && image_locations_choose_node(all, 0));
}

uint32_t copy_status_count_drain_copies(const struct sched *s, const struct node *n) {
    struct image_copies *c = &images_leader(s)->copies;
    uint32_t pending = 0;
    void *image;
    if (image_copies_scan(c, 0) < 0) return 1; /* the client asks again */
    for (size_t i = 0; map_next(&c->images, &i, NULL, &image);)
        pending += drain_waits_for(image, n);
    return pending;
}

int copy_status_list_only_on(const struct sched *s, const struct node *n, struct strv *list) {
    struct image_copies *c = &images_leader(s)->copies;
    char text[sizeof "image " + IMAGE_LABEL_MAX];
    int r = image_copies_scan(c, 0);
    map_each_while (!r, const struct tracked_image, image, &c->images) {
        const char *only = image_locations_only_node(&image->locations);
        if (!only || !str_eq(only, n->name) || drain_waits_for(image, n)) continue;
        snprintf(text, sizeof text, "image %s", image->label);
        r = strv_add(list, text);
    }
    return r;
}

struct missing_report {
    const struct image_copies *copies;
    const struct problem_sink *to;
};

static int report_if_missing(void *ctx, const struct image_holder *h) {
    const struct missing_report *report = ctx;
    const struct tracked_image *image = map_get(&report->copies->images, h->digest);
    char app[TENANT_FULL_MAX], label[IMAGE_LABEL_MAX];
    if (!image || !image_locations_is_missing(&image->locations) || h->app->verification) return 0;

    const struct finding f = {.kind = PROBLEM_IMAGE_MISSING,
                              .app = tenant_full(h->app->tenant, h->app->name, app),
                              .delay_ms = PROBLEM_STARTUP_MS};
    problem_report(report->to, f, "no node has image %s, which service %s needs",
                   image_copies_label(h->image, h->digest, label), h->service->name);
    return 0;
}

void copy_status_report_missing(struct sched *s, const struct problem_sink *to) {
    struct missing_report report = {&images_leader(s)->copies, to};
    bool any = false;
    void *value;
    for (size_t i = 0; !any && map_next(&report.copies->images, &i, NULL, &value);)
        any = image_locations_is_missing(&((const struct tracked_image *) value)->locations);
    if (any)
        ensure(image_holders_visit(&s->state, HOLDER_SERVICE, report_if_missing, &report) == 0);
}

/* Checks the tasks directly, because one may have started since the last scan. */
static bool runs_on_other_node(const struct service *svc, const char *digest, const char *node) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        const bool is_running = t->node && t->status.state == ORLOP__TASK_STATE__RUNNING;
        if (is_running && !str_eq(t->node->name, node) && str_eq(t->def->def->image_digest, digest))
            return true;
    }
    return false;
}

bool copy_status_warn(const struct sched *s, const struct service *svc, const char *digest,
                      char text[static ERR_TEXT_MAX]) {
    struct image_copies *c = &images_leader(s)->copies;
    if (map_len(&s->state.nodes) <= 1 || image_copies_scan(c, STATUS_MAX_AGE_MS) < 0) return false;
    const struct tracked_image *image = map_get(&c->images, digest);
    const char *only = image ? image_locations_only_node(&image->locations) : NULL;
    if (!only || runs_on_other_node(svc, digest, only)) return false;

    const struct node *source = state_node(&s->state, only);
    const struct node *target = image_locations_choose_node(&image->locations, image->failures);
    const int n =
        snprintf(text, ERR_TEXT_MAX, "its image is only on %s, and no registry has it: ", only);
    const size_t room = ERR_TEXT_MAX - (size_t) n;
    if (!source || !source->up)
        snprintf(text + n, room, "that node is down");
    else if (image->failures)
        snprintf(text + n, room, "%s", image->error.text);
    else if (target)
        snprintf(text + n, room, "a copy to %s is pending", target->name);
    else if (image_locations_count(&image->locations, COPY_EXPECTED))
        snprintf(text + n, room, "a copy is pending");
    else
        snprintf(text + n, room, "no other node can keep a copy");
    return true;
}
