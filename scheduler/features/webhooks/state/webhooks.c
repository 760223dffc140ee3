// SPDX-License-Identifier: Apache-2.0
#include "webhooks.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/rows.h"

enum { WEBHOOK_BUDGET = 1 << 20, WEBHOOK_KIND_LEN = 64 };

const Orlop__StoredWebhook *webhooks_find(const struct state *s, const char *name) {
    return map_get(&s->webhooks, name);
}

bool webhooks_kind_matches(const char *pattern, const char *kind) {
    size_t n = strlen(pattern);
    return n && pattern[n - 1] == '*' ? strncmp(pattern, kind, n - 1) == 0 : str_eq(pattern, kind);
}

bool webhooks_wants_kind(const Orlop__StoredWebhook *m, const char *kind) {
    for (size_t i = 0; i < m->n_kinds; i++)
        if (webhooks_kind_matches(m->kinds[i], kind)) return true;
    return !m->n_kinds;
}

bool webhooks_wants(const Orlop__StoredWebhook *m, const char *kind, const char *app) {
    return (!*m->app || names_app(m->app, app)) && webhooks_wants_kind(m, kind);
}

/* Errors never quote the URL, because its path often contains a secret. */
static int check_url(const char *url, struct err *why) {
    size_t scheme = str_starts(url, "https://") ? 8 : str_starts(url, "http://") ? 7 : 0;
    if (!scheme || !strcspn(url + scheme, "/?#:"))
        return err_say(why, -EINVAL, "a webhook URL must begin with https://HOST or http://HOST");
    if (strlen(url) >= WEBHOOK_URL_MAX)
        return err_say(why, -EINVAL, "a webhook URL must have fewer than %d characters",
                       WEBHOOK_URL_MAX);
    for (const unsigned char *c = (const unsigned char *) url; *c; c++)
        if (*c <= ' ' || *c > '~' || *c == '\\')
            return err_say(
                why, -EINVAL,
                "the webhook URL contains a space, or a character that must be encoded as %%XX");
    return 0;
}

static int check_webhook(const struct state *s, const Orlop__StoredWebhook *m, struct err *why) {
    if (!check_is_name(m->name, CHECK_NAME_MAX))
        return err_say(why, -EINVAL, "invalid webhook name \"%.64s\"", m->name);
    if (m->secret.len < WEBHOOK_SECRET_MIN || m->secret.len > WEBHOOK_SECRET_MAX)
        return err_say(why, -EINVAL, "a webhook's secret has %d to %d bytes", WEBHOOK_SECRET_MIN,
                       WEBHOOK_SECRET_MAX);
    if (strlen(m->app) >= TENANT_FULL_MAX) return err_say(why, -EINVAL, "the app name is too long");
    if (m->n_kinds > WEBHOOK_KINDS_MAX)
        return err_say(why, -EINVAL, "a webhook names at most %d kinds of events",
                       WEBHOOK_KINDS_MAX);
    for (size_t i = 0; i < m->n_kinds; i++)
        if (strlen(m->kinds[i]) > WEBHOOK_KIND_LEN)
            return err_say(why, -EINVAL, "the event kind is too long");
    if (webhooks_find(s, m->name))
        return err_say(why, -EEXIST, "webhook %s already exists: remove it, or choose another name",
                       m->name);
    if (map_len(&s->webhooks) >= WEBHOOKS_MAX)
        return err_say(why, -ENOSPC, "a cluster has at most %d webhooks", WEBHOOKS_MAX);
    return check_url(m->url, why);
}

static void free_webhook(void *row) {
    Orlop__StoredWebhook *m = row;
    explicit_bzero(m->secret.data, m->secret.len);
    row_free(m);
}

int webhooks_check_and_insert(struct state *s, const Orlop__StoredWebhook *m, struct err *why) {
    void *row;
    int r = check_webhook(s, m, why);
    if (!r) r = row_new(&m->base, WEBHOOK_BUDGET, "webhook", &row, why);
    if (r < 0) return r;
    r = map_set(&s->webhooks, m->name, row);
    if (r < 0) free_webhook(row);
    return r;
}

static int check_add_request(const Orlop__WebhookAddRequest *r, struct err *why) {
    return r->webhook ? 0 : err_say(why, -EINVAL, "the request has no webhook");
}

int webhooks_admit(const struct state *s, const Orlop__WebhookAddRequest *r, struct err *why) {
    int e = check_add_request(r, why);
    if (e < 0) return e;
    pb_forget_unknown(&r->webhook->base);
    const char *format = r->webhook->format;
    if (*format && !str_eq(format, "slack") && !str_eq(format, "discord"))
        return err_say(why, -EINVAL, "unknown webhook format \"%.32s\"", format);
    return check_webhook(s, r->webhook, why);
}

int apply__webhook_add(struct state *s, const Orlop__WebhookAddRequest *r, struct err *why) {
    int e = check_add_request(r, why);
    if (e < 0) return e;
    Orlop__StoredWebhook m = *r->webhook;
    m.created_unix_ms = s->now_ms;
    m.created_idx = s->applied_idx;
    return webhooks_check_and_insert(s, &m, why);
}

int apply__webhook_remove(struct state *s, const Orlop__WebhookRemoveRequest *r, struct err *why) {
    Orlop__StoredWebhook *w = map_del(&s->webhooks, r->name);
    if (!w) return err_say(why, -ENOENT, "there is no webhook %.64s", r->name);
    free_webhook(w);
    return 0;
}

int webhooks_save_to_snapshot(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    out->webhooks = rows_list(a, &s->webhooks, &out->n_webhooks);
    return out->webhooks ? 0 : -ENOMEM;
}

void webhooks_fini(struct state *s) {
    rows_fini(&s->webhooks, free_webhook);
}
