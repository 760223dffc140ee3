// SPDX-License-Identifier: Apache-2.0
#include "pull_request_plan.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/str.h"
#include "proto/model/preview.h"

enum { NAME_BYTES = sizeof "pr-18446744073709551615" };

static int newest_first(const void *a, const void *b) {
    const uint64_t x = (*(Orlop__PullRequest *const *) a)->number,
                   y = (*(Orlop__PullRequest *const *) b)->number;
    return (x < y) - (x > y);
}

void pull_requests_normalize(Orlop__PullRequestResult *list) {
    size_t kept = 0;
    if (list->n_open) qsort(list->open, list->n_open, sizeof *list->open, newest_first);
    for (size_t i = 0; i < list->n_open; i++) {
        Orlop__PullRequest *m = list->open[i];
        const bool is_duplicate = kept && list->open[kept - 1]->number == m->number;
        if (m->number && !is_duplicate) list->open[kept++] = m;
    }
    list->n_open = kept;
}

static bool is_open(const Orlop__PullRequestResult *list, uint64_t number) {
    for (size_t i = 0; i < list->n_open; i++)
        if (list->open[i]->number == number) return true;
    return false;
}

static bool is_removing(const Orlop__Preview *p) {
    return str_eq(p->state, PREVIEW_REMOVING);
}

static const Orlop__Preview *find_preview(const struct pull_request_facts *facts,
                                          const char *name) {
    for (size_t i = 0; i < facts->n_previews; i++)
        if (str_eq(facts->previews[i]->name, name)) return facts->previews[i];
    return NULL;
}

static Orlop__PreviewRequest *add_request(Orlop__PreviewRequest *list, size_t *n, const char *app,
                                          const char *name) {
    Orlop__PreviewRequest *r = &list[(*n)++];
    orlop__preview_request__init(r);
    r->app = app;
    r->name = name;
    return r;
}

/* Returns how many previews will remain. */
static size_t plan_closing(const char *app, const struct pull_request_facts *facts,
                           struct pull_request_plan *plan) {
    size_t remaining = 0;
    for (size_t i = 0; i < facts->n_previews; i++) {
        const Orlop__Preview *p = facts->previews[i];
        if (is_removing(p)) continue;
        if (p->pull_request && !is_open(facts->list, p->pull_request))
            add_request(plan->close, &plan->n_close, app, p->name);
        else
            remaining++;
    }
    return remaining;
}

static int plan_opening(const char *app, const char *name, const Orlop__PullRequest *pull,
                        struct arena *a, struct pull_request_plan *plan) {
    char *copy = arena_strdup(a, name);
    if (!copy) return -ENOMEM;
    Orlop__PreviewRequest *r = add_request(plan->open, &plan->n_open, app, copy);
    r->pull_request = pull->number;
    r->title = pull->title;
    return 0;
}

/* Steps: close the previews of requests that are no longer open; update changed titles; open previews for the newest
 * requests, up to the limit. The places that this plan frees are filled by the next one, when the state admits that. */
int pull_requests_plan(const char *app, const struct pull_request_facts *facts, struct arena *a,
                       struct pull_request_plan *ret) {
    *ret = (struct pull_request_plan){
        .close = arena_alloc(a, (facts->n_previews + 1) * sizeof *ret->close),
        .open = arena_alloc(a, (facts->n_previews + facts->max_previews + 1) * sizeof *ret->open)};
    if (!ret->close || !ret->open) return -ENOMEM;

    size_t wanted = plan_closing(app, facts, ret), existing = wanted + ret->n_close, over_limit = 0;
    int r = 0;
    for (size_t i = 0; !r && i < facts->list->n_open; i++) {
        const Orlop__PullRequest *pull = facts->list->open[i];
        char name[NAME_BYTES];
        snprintf(name, sizeof name, "pr-%" PRIu64, pull->number);
        const Orlop__Preview *p = find_preview(facts, name);
        const bool has_preview = p && !is_removing(p);

        if (has_preview && !p->pull_request) {
            (void) err_say(&ret->blocked, -EEXIST,
                           "pull request %" PRIu64 " has no preview, because a user has opened "
                           "one with the name %s",
                           pull->number, name);
        } else if (has_preview) {
            if (!str_eq(p->title, pull->title)) r = plan_opening(app, name, pull, a, ret);
        } else if (++wanted > facts->max_previews) {
            over_limit++;
        } else if (!p && existing < facts->max_previews) {
            existing++;
            r = plan_opening(app, name, pull, a, ret);
        }
    }

    if (over_limit)
        (void) err_say(&ret->blocked, -ENOSPC,
                       "%zu open pull %s no preview, because the limit is %zu; raise it with the "
                       "option --max of `orlop preview enable`",
                       over_limit, over_limit == 1 ? "request has" : "requests have",
                       facts->max_previews);
    return r;
}
