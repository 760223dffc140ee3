// SPDX-License-Identifier: Apache-2.0
/* LOGS with `history`. The scheduler has deleted the tasks whose logs are retained, so the nodes select and name them.
 * Only nodes that have run the app are asked, so no other node can add lines to its logs. */
#include <errno.h>
#include <stdio.h>
#include <time.h>

#include "logs_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/logging.h"
#include "proto/model/state_version.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rules.h"

enum { TIME_TEXT_MAX = 32, NOTES_MAX = 3 };

static bool node_may_have_retained_logs(const struct node *n, const struct app *a) {
    if (app_history_has_logs_on(a, n)) return true;
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (t->service->app == a && rule_forgotten(t)) return true;
    }
    return false;
}

/* NAME is "", a service of the request's app, or a container of any app. */
static const struct app *app_of_service_or_container(const struct logs *l, const char *name) {
    const struct state *s = &l->sched->state;
    if (l->in_app || state_service(s, l->req->app, name)) return state_app(s, l->req->app);
    const struct task *t = names_find_task(s, l->req->app, name);
    return t ? t->service->app : NULL;
}

int logs__select_retained(struct logs *l, const struct node *n, bool connected, struct arena *a,
                          Orlop__LogsRequest *r) {
    if (!l->searching || l->sched->state.rules < RULES_HISTORY) return 0;
    size_t count = r->n_services ? r->n_services : 1;
    Orlop__AppInstance *v = arena_alloc(a, count * sizeof *v);
    r->retained = arena_alloc(a, count * sizeof(void *));
    if (!v || !r->retained) return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        orlop__app_instance__init(&v[i]);
        if (r->n_services) v[i].only = r->services[i];
        const struct app *app = app_of_service_or_container(l, v[i].only);
        if (!app || !node_may_have_retained_logs(n, app)) continue;
        v[i].app = app->name;
        v[i].instance = app->instance;
        r->retained[r->n_retained++] = &v[i];
    }
    if (!r->n_retained || (connected && n->inventory->rules >= RULES_HISTORY)) return 0;
    r->n_retained = 0;
    if (!l->gaps.n_nodes++) snprintf(l->gaps.node, sizeof l->gaps.node, "%s", n->name);
    return 0;
}

/* Only a task's first line carries its name and revision. */
struct known *logs__find_or_add_retained(struct source *src, const Orlop__LogLine *line) {
    struct known *k = map_get(&src->retained, line->task);
    if (k || !src->reads_history) return k;
    const struct task *t = state_task(&src->logs->sched->state, line->task);
    if ((t && !rule_forgotten(t)) || !*line->name || strlen(line->task) >= STATE_TASK_ID_MAX ||
        map_len(&src->retained) == LOGGING_SEARCH_MAX)
        return NULL;
    k = mem_zalloc(sizeof *k);
    if (!k || map_set(&src->retained, line->task, k) < 0) {
        mem_free(k);
        (void) err_say(&src->logs->failed, -ENOMEM, "out of memory");
        return NULL;
    }
    snprintf(k->name, sizeof k->name, "%s", line->name);
    str_make_printable(k->name, "");
    k->revision = line->revision;
    k->replaced = true;
    k->source = src;
    return k;
}

void logs__record_gaps(struct logs *l, const Orlop__LogBatch *from_node) {
    struct log_gaps *g = &l->gaps;
    if (from_node->expired_unix_ns > g->expired_ns) g->expired_ns = from_node->expired_unix_ns;
    if (from_node->skipped_unix_ns > g->skipped_ns) g->skipped_ns = from_node->skipped_unix_ns;
}

/* Rounds up to a second. */
static const char *time_text(int64_t unix_ns, char buf[static TIME_TEXT_MAX]) {
    time_t seconds = unix_ns / 1000000000 + 1;
    struct tm tm;
    if (!gmtime_r(&seconds, &tm) || !strftime(buf, TIME_TEXT_MAX, "%FT%TZ", &tm))
        return "an unknown time";
    return buf;
}

/* Expired logs are only reported if the request has a time range or a revision. */
int logs__report_gaps(struct logs *l) {
    const Orlop__LogsRequest *q = l->req;
    const struct log_gaps *g = &l->gaps;
    char texts[NOTES_MAX][2 * ERR_TEXT_MAX], *notes[] = {texts[0], texts[1], texts[2]},
                                             when[TIME_TEXT_MAX];
    Orlop__LogBatch m = ORLOP__LOG_BATCH__INIT;
    if (!q->history) return 0;
    m.notes = notes;
    if (g->expired_ns && (q->since_unix_ns || q->until_unix_ns || q->revision))
        snprintf(texts[m.n_notes++], sizeof *texts, "some logs from before %s have expired",
                 time_text(g->expired_ns, when));
    if (g->skipped_ns)
        snprintf(texts[m.n_notes++], sizeof *texts,
                 "too many containers match, so some logs from before %s were skipped; select a "
                 "service, a revision or a shorter period",
                 time_text(g->skipped_ns, when));
    if (g->n_nodes)
        snprintf(
            texts[m.n_notes++], sizeof *texts,
            "logs of replaced containers may be missing: node %s%s disconnected or not upgraded",
            g->node, g->n_nodes > 1 ? " and others are" : " is");
    int r = m.n_notes ? bus_send_pb(l->client, &m.base) : 0;
    if (r == 0) l->gaps = (struct log_gaps){0};
    return r;
}
