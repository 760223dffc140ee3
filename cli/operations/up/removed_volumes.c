// SPDX-License-Identifier: Apache-2.0
#include "removed_volumes.h"

#include <errno.h>

#include "cli/output/render.h"
#include "data.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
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

static bool has_volume_on_node(const Orlop__VolumeListAnswer *list, const char *node) {
    for (size_t i = 0; i < list->n_volumes; i++)
        if (str_eq(list->volumes[i]->node, node)) return true;
    return false;
}

int removed_volumes_check_unlisted(struct client *c, const char *app,
                                   const Orlop__VolumeListAnswer *list) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__DataListRequest q = ORLOP__DATA_LIST_REQUEST__INIT;
    const Orlop__DataList *data;
    struct err err = {0};
    q.app = need(arena_strdup(&a, app));
    q.sizes = *list->left_out != '\0'; /* reveals records whose volume does not exist */
    int r = client_try(c, ORLOP__DATA_METHOD__DATA_LIST, &q, &a, &data, &err);
    if (r == -EPERM) return EXIT_OK; /* the client may not list the inventory */
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    for (size_t i = 0; i < data->n_entries; i++) {
        const Orlop__DataInfo *e = data->entries[i];
        if (!str_eq(e->kind, "volume")) continue;
        if (str_eq(e->state, "standby"))
            r = cli_fail(EXIT_FAILED,
                         "a standby copy of volume %s remains on node %s. To delete it, run 'orlop "
                         "up -d', then 'orlop down -v'",
                         e->name, e->node);
        else if (*list->left_out && (str_eq(e->state, "node down") || str_eq(e->state, "unused")) &&
                 !has_volume_on_node(list, e->node))
            r = cli_fail(EXIT_FAILED,
                         "volume %s remains on node %s, which did not respond. Repeat this command "
                         "when the node is up",
                         e->name, e->node);
    }
    return r;
}
