// SPDX-License-Identifier: Apache-2.0
#include "removed_volumes.h"

#include <errno.h>

#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/str.h"

enum {
    FIRST_POLL_MS = 5,
    LAST_POLL_MS = 500,
    STALLED_S = 60, /* a volume may be queued behind the deletion of a large one */
};

/* Returns the number of APP's volumes that are being removed, and one of them. */
static size_t count_pending(const Orlop__VolumeListAnswer *list, const char *app,
                            const Orlop__VolumeInfo **ret) {
    size_t n = 0;
    for (size_t i = 0; i < list->n_volumes; i++)
        if (list->volumes[i]->removing && str_eq(list->volumes[i]->app, app) && !n++)
            *ret = list->volumes[i];
    return n;
}

static int report_interrupt(const char *app) {
    render_message("orlop: no longer waiting; the removal of the volumes of %s continues", app);
    return EXIT_INTERRUPTED;
}

/* Tenants may not list nodes, and get no warning. */
static void warn_about_down_nodes(struct client *c, const char *app, struct arena *a) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__NodeListAnswer *list;
    if (client_try(c, ORLOP__METHOD__NODE_LIST, &q, a, &list, NULL) < 0) return;
    for (size_t i = 0; i < list->n_nodes; i++)
        if (str_eq(list->nodes[i]->state, "down"))
            render_message("orlop: node %s is down: it keeps any volumes of %s until it returns",
                           list->nodes[i]->name, app);
}

int removed_volumes_wait(struct client *c, const char *app, struct wait w) {
    size_t before = SIZE_MAX;
    w.blocked_limit_s = STALLED_S;
    for (unsigned poll_ms = FIRST_POLL_MS;; poll_ms *= poll_ms < LAST_POLL_MS ? 2 : 1) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
        const Orlop__VolumeListAnswer *list;
        const Orlop__VolumeInfo *v = NULL;
        struct err err = {0};
        int r = client_try(c, ORLOP__METHOD__VOLUME_LIST, &q, &a, &list, &err);
        if (r == -EINTR) return report_interrupt(app);
        size_t pending = r < 0 ? 0 : count_pending(list, app, &v);
        /* Not a failure: the removal is stored, and a node that is down applies it when it returns. */
        if (!pending && (r < 0 || *list->left_out))
            render_message("orlop: cannot confirm that the volumes of %s are removed: %s", app,
                           r < 0 ? err.text : list->left_out);
        else if (!pending)
            warn_about_down_nodes(c, app, &a);
        if (!pending) return EXIT_OK;
        if (wait_check(&w, pending >= before, clock_mono_ms()) != WAIT_CONTINUE)
            return cli_fail(EXIT_FAILED,
                            "volume %s%s%s is not removed yet; the removal continues. 'orlop "
                            "volume ls' lists the remaining volumes (%zu)",
                            v->name, *v->node ? " on node " : "", v->node, pending);
        before = pending;
        if (client_wait(c, poll_ms) < 0) return report_interrupt(app);
    }
}
