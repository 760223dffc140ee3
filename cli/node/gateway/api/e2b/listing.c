// SPDX-License-Identifier: Apache-2.0
/* Items are ordered by their creation time and ID. The token of the next page is that key of the last item, so it stays
 * valid while items come and go. */
#include "listing.h"

#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "cli/core/cli.h"
#include "cli/node/gateway/api/http_auth.h"
#include "convert.h"
#include "e2b.h"
#include "proto/base/timestamp.h"
#include "proto/http/http1.h"

enum { PAGE_MAX = 100, KEY_MAX = 48, FILTERS_MAX = 64 };

struct item {
    char key[KEY_MAX];
    const void *row;
};

struct page {
    struct item *items;
    size_t n;
    const char *domain;
    json_t *(*describe)(const struct page *p, const void *row);
};

static void add_item(struct page *p, int64_t created_ms, const char *id, const void *row) {
    snprintf(p->items[p->n].key, KEY_MAX, "%015jd-%.20s", (intmax_t) created_ms, id);
    p->items[p->n++].row = row;
}

static int compare_items(const void *a, const void *b) {
    return strcmp(((const struct item *) a)->key, ((const struct item *) b)->key);
}

static void respond_with_page(struct call *c, struct page *p, bool paginated) {
    const char *order = http_query(c->http, "order"), *after = http_query(c->http, "nextToken"),
               *limit_text = http_query(c->http, "limit"), *last = NULL;
    const bool ascending = order && str_eq(order, "asc");
    uint32_t limit = paginated ? PAGE_MAX : UINT32_MAX;
    if ((limit_text && (str_to_u32(limit_text, PAGE_MAX, &limit) < 0 || !limit)) ||
        (order && !ascending && !str_eq(order, "desc"))) {
        e2b_respond_error(c, 400, "`limit` must be between 1 and 100, and `order` asc or desc");
        return;
    }
    json_t *list = need(json_array());
    qsort(p->items, p->n, sizeof *p->items, compare_items);
    for (size_t i = 0; i < p->n; i++) {
        const struct item *item = &p->items[ascending ? i : p->n - 1 - i];
        if (!str_empty(after) &&
            (ascending ? strcmp(item->key, after) : strcmp(after, item->key)) <= 0)
            continue;
        if (json_array_size(list) == limit) {
            http_set_header(c->http, "X-Next-Token", last);
            break;
        }
        ensure(json_array_append_new(list, p->describe(p, item->row)) == 0);
        last = item->key;
    }
    call_respond(c, 200, list);
}

/* --- sandboxes --- */

struct filter {
    const char *states, *template;
    int64_t after_ms;
    struct {
        char *key, *value;
    } metadata[FILTERS_MAX];
    size_t n_metadata;
};

/* The SDK escapes each key and value, and then encodes them as a query of their own. */
static int read_metadata_filter(char *text, struct filter *f, struct err *err) {
    while (!str_empty(text)) {
        char *value = strsep(&text, "&"), *key = strsep(&value, "=");
        bool valid = value && f->n_metadata < FILTERS_MAX;
        for (int pass = 0; pass < 2; pass++)
            valid = valid && http1_unescape(key) && http1_unescape(value);
        if (!valid)
            return err_say(err, -EINVAL, "`metadata` must be at most %d pairs KEY=VALUE",
                           FILTERS_MAX);
        f->metadata[f->n_metadata].key = key;
        f->metadata[f->n_metadata++].value = value;
    }
    return 0;
}

static int read_time_filter(const char *text, int64_t *ret_ms, struct err *err) {
    struct timespec t;
    if (timestamp_parse(text, TIMESTAMP_COMPLETE, &t) < 0)
        return err_say(err, -EINVAL, "`startedAfter` must be a time as in RFC 3339");
    *ret_ms = (int64_t) t.tv_sec * 1000 + (t.tv_nsec + 500000) / 1000000;
    return 0;
}

static json_t *describe_sandbox(const struct page *p, const void *row) {
    return e2b_sandbox_json(row, p->domain);
}

static bool is_paginated(const struct call *c) {
    return str_starts(http_path(c->http), "/v2/");
}

static int read_filter(struct call *c, struct filter *f, struct err *err) {
    const char *metadata = http_query(c->http, "metadata"),
               *after = http_query(c->http, "startedAfter");
    *f = (struct filter){.states = is_paginated(c) ? http_query(c->http, "state") : "running",
                         .template = http_query(c->http, "template")};
    const int r = metadata ? read_metadata_filter(call_strdup(c, metadata), f, err) : 0;
    return r == 0 && after ? read_time_filter(after, &f->after_ms, err) : r;
}

/* Scheduler requests must be UTF-8. */
static char *copy_valid_text(struct call *c, const char *text) {
    char *copy = call_strdup(c, text ? text : "");
    if (!str_is_utf8(copy, strlen(copy))) str_make_printable(copy, "");
    return copy;
}

static const char *only_state_of(const struct filter *f) {
    const bool running = http_auth_list_contains(f->states, "running");
    if (running == http_auth_list_contains(f->states, "paused")) return "";
    return running ? "running" : "paused";
}

int e2b_read_sandbox_page(struct call *c, Orlop__SandboxPage **ret, struct err *err) {
    const char *order = http_query(c->http, "order"), *limit = http_query(c->http, "limit");
    Orlop__SandboxPage *p = *ret = need(arena_alloc(&c->arena, sizeof *p));
    struct filter f;
    if (read_filter(c, &f, err) < 0) return -EINVAL;

    orlop__sandbox_page__init(p);
    if (!limit || str_to_u32(limit, PAGE_MAX, &p->limit) < 0)
        p->limit = is_paginated(c) ? PAGE_MAX : 0;
    p->newest_first = !order || !str_eq(order, "asc");
    p->after = copy_valid_text(c, http_query(c->http, "nextToken"));
    p->state = call_strdup(c, only_state_of(&f));
    p->template_ = copy_valid_text(c, f.template);
    p->created_after_unix_ms = f.after_ms;
    p->metadata = need(arena_alloc(&c->arena, (f.n_metadata + 1) * sizeof *p->metadata));
    for (; p->n_metadata < f.n_metadata; p->n_metadata++) {
        Orlop__KeyValue *pair = p->metadata[p->n_metadata] = need(pb_new(&c->arena, key_value));
        pair->key = copy_valid_text(c, f.metadata[p->n_metadata].key);
        pair->value = copy_valid_text(c, f.metadata[p->n_metadata].value);
    }
    return 0;
}

/* The leader has selected the page. Only a `state` filter that names no known state cannot be passed to it. */
void e2b_list_sandboxes(struct call *c, const Orlop__SandboxInfoList *all, const char *domain) {
    struct page p = {.domain = domain, .describe = describe_sandbox};
    struct filter f;
    struct err err = {0};
    if (read_filter(c, &f, &err) < 0) {
        call_fail(c, &err);
        return;
    }

    if (*all->next) http_set_header(c->http, "X-Next-Token", all->next);
    p.items = need(mem_array(all->n_sandboxes + 1, sizeof *p.items));
    for (size_t i = 0; i < all->n_sandboxes; i++) {
        const Orlop__SandboxInfo *m = all->sandboxes[i];
        if (str_empty(f.states) || http_auth_list_contains(f.states, e2b_state(m)))
            add_item(&p, m->created_unix_ms, m->id, m);
    }
    respond_with_page(c, &p, is_paginated(c));
    mem_free(p.items);
}

/* --- snapshots --- */

static json_t *describe_snapshot(const struct page *, const void *row) {
    return e2b_snapshot_json(row);
}

void e2b_list_snapshots(struct call *c, const Orlop__SandboxTemplateList *all) {
    const char *source = http_query(c->http, "sandboxID"), *name = http_query(c->http, "name");
    struct page p = {.items = need(mem_array(all->n_templates + 1, sizeof *p.items)),
                     .describe = describe_snapshot};
    for (size_t i = 0; i < all->n_templates; i++) {
        const Orlop__SandboxTemplateInfo *m = all->templates[i];
        if (*m->source && (!source || str_eq(source, m->source)) &&
            (!name || str_eq(name, m->name) || str_eq(name, m->id)))
            add_item(&p, m->created_unix_ms, m->id, m);
    }
    respond_with_page(c, &p, true);
    mem_free(p.items);
}
