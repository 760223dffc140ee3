// SPDX-License-Identifier: Apache-2.0
/* Handlers of the methods that list sandboxes and templates. */
#include <stdio.h>
#include <stdlib.h>

#include "info.h"
#include "proto/base/str.h"
#include "scheduler/api/redact.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/rows.h"

enum { PAGE_BYTES = 2 << 20, UNPAGED_BYTES = BUS_FRAME_MAX - (64 << 10) };

static void respond_with_list(struct bus_stream *stream, const struct arena *a,
                              const ProtobufCMessage *list, const struct err *why) {
    if (why->code)
        bus_fail(stream, why->code, "%s", why->text);
    else if (a->exhausted)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, list);
}

/* The full ID is a credential: it gives access to the sandbox's public ports. */
static void redact_sandbox(struct arena *a, Orlop__SandboxInfo *m) {
    char *reason = arena_strdup(a, m->reason), *id = reason ? strstr(reason, m->id) : NULL;
    if (id) memset(id + SANDBOX_SHORT_ID_LEN, '.', SANDBOX_ID_LEN - SANDBOX_SHORT_ID_LEN);
    m->reason = reason;
    m->id = arena_strndup(a, m->id, SANDBOX_SHORT_ID_LEN);
    m->settings->n_metadata = 0;
}

/* --- pages of sandboxes --- */

static bool has_metadata(const Orlop__SandboxSettings *s, const Orlop__KeyValue *wanted) {
    for (size_t i = 0; i < s->n_metadata; i++)
        if (str_eq(s->metadata[i]->key, wanted->key))
            return str_eq(s->metadata[i]->value, wanted->value);
    return false;
}

static bool is_selected(const Orlop__SandboxRequest *q, const Orlop__SandboxPage *page,
                        const Orlop__Sandbox *m) {
    const bool is_paused = m->phase == SANDBOX_PAUSED && !m->moving;
    if (m->phase == SANDBOX_REMOVING || m->helper) return false;
    if (*page->state && !str_eq(page->state, is_paused ? "paused" : "running")) return false;
    for (size_t i = 0; i < page->n_metadata; i++)
        if (q->without_values || !has_metadata(m->settings, page->metadata[i])) return false;
    return (!*page->template_ || str_eq(page->template_, m->template_)) &&
           m->created_unix_ms >= page->created_after_unix_ms;
}

/* Read-only users see it too, so it has only the beginning of the ID. */
static char *page_key_of(struct arena *a, const Orlop__SandboxInfo *m) {
    char key[48];
    snprintf(key, sizeof key, "%015jd-%.*s", (intmax_t) m->created_unix_ms, SANDBOX_SHORT_ID_LEN,
             m->id);
    return arena_strdup(a, key);
}

/* How many sandboxes precede the page, in its order. */
static size_t count_before_page(const struct tenant_sandboxes *of, const Orlop__SandboxPage *page) {
    char id[SANDBOX_ID_LEN + 2], *rest;
    if (!*page->after) return 0;
    const int64_t created_unix_ms = strtoll(page->after, &rest, 10);

    /* With the suffix, the key sorts behind every ID that begins like it. */
    snprintf(id, sizeof id, "%.*s%s", SANDBOX_ID_LEN, rest + (*rest == '-'),
             page->newest_first ? "" : "z");
    const size_t at = sandbox_index_position(of, created_unix_ms, id);
    return page->newest_first ? of->ordered.n - at : at;
}

static void add_page(struct arena *a, const struct state *s, const Orlop__SandboxRequest *q,
                     Orlop__SandboxInfoList *list) {
    static const Orlop__SandboxPage all = ORLOP__SANDBOX_PAGE__INIT;
    const struct tenant_sandboxes *of = sandbox_index_of_tenant(s, q->tenant);
    const Orlop__SandboxPage *page = q->page ? q->page : &all;
    size_t bytes = 0;
    for (size_t i = count_before_page(of, page); i < of->ordered.n; i++) {
        const Orlop__Sandbox *m = of->ordered.v[page->newest_first ? of->ordered.n - 1 - i : i];
        if (!is_selected(q, page, m)) continue;
        if (bytes > (q->page ? PAGE_BYTES : UNPAGED_BYTES) ||
            (page->limit && list->n_sandboxes == page->limit)) {
            list->next = page_key_of(a, list->sandboxes[list->n_sandboxes - 1]);
            return;
        }

        Orlop__SandboxInfo *info = sandbox_info(a, s, m);
        PB_LIST_ADD(a, list, sandboxes, info);
        if (a->exhausted) return;
        bytes += protobuf_c_message_get_packed_size(&info->base) + sizeof(uint32_t);
    }
}

void api__sandbox_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SandboxRequest *q = (const void *) req;
    Orlop__SandboxInfoList list = ORLOP__SANDBOX_INFO_LIST__INIT;
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__Sandbox *m = *q->id ? sandbox_lookup(&s->state, q->tenant, q->id, &why) : NULL;
    if (m) PB_LIST_ADD(&a, &list, sandboxes, sandbox_info(&a, &s->state, m));
    if (!*q->id) add_page(&a, &s->state, q, &list);
    if (!q->page && !str_empty(list.next))
        (void) err_say(&why, -E2BIG, "the sandboxes do not fit into one response; ask for pages");

    for (size_t i = 0; q->without_values && !a.exhausted && i < list.n_sandboxes; i++)
        redact_sandbox(&a, list.sandboxes[i]);
    respond_with_list(stream, &a, &list.base, &why);
}

/* --- templates --- */

void api__sandbox_template_list(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req) {
    const Orlop__SandboxTemplateRequest *q = (const void *) req;
    Orlop__SandboxTemplateList list = ORLOP__SANDBOX_TEMPLATE_LIST__INIT;
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__SandboxTemplate *t =
        *q->name ? sandbox_template_lookup(&s->state, q->tenant, q->name, &why) : NULL;
    if (t) PB_LIST_ADD(&a, &list, templates, sandbox_template_info(&a, &s->state, t));
    for (size_t i = 0; !*q->name && (t = map_next_value(&s->state.sandbox_templates, &i));)
        if (str_eq(t->tenant, q->tenant) && !t->capturing && !t->expires_unix_ms)
            PB_LIST_ADD(&a, &list, templates, sandbox_template_info(&a, &s->state, t));
    for (size_t i = 0; q->without_values && !a.exhausted && i < list.n_templates; i++) {
        Orlop__SandboxTemplateInfo *m = list.templates[i];
        m->source = arena_strndup(&a, m->source, strnlen(m->source, SANDBOX_SHORT_ID_LEN));
        m->start = redact_command(&a, m->start);
        m->ready = redact_command(&a, m->ready);
        m->warm_error = arena_strdup(&a, *m->warm_error ? "the attempt has failed" : "");
    }
    respond_with_list(stream, &a, &list.base, &why);
}
