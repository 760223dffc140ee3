// SPDX-License-Identifier: Apache-2.0
#include "renewal_info.h"

#include "proto/base/mem.h"
#include "state/ingress_config.h"
#include "state/own_hosts.h"
#include "state/routes.h"

/* Intervals between checks. The limits are those of RFC 9773, 4.3.2. */
enum { CHECK_MIN_S = 60, CHECK_FAILED_S = 3600, CHECK_DEFAULT_S = 6 * 3600, CHECK_MAX_S = 86400 };

void renewal_info_reset(struct renewal_info *r) {
    void *value;
    for (size_t i = 0; map_next(&r->next_check, &i, NULL, &value);) mem_free(value);
    map_fini(&r->next_check);
    *r = (struct renewal_info){0};
}

struct check_search {
    const struct renewal_info *info;
    int64_t now_ms;
    const char *host;
};

static bool select_if_due(struct check_search *search, const struct state *s, const char *host) {
    const int64_t *next_ms = map_get(&search->info->next_check, host);
    if ((next_ms && *next_ms > search->now_ms) || !ingress_acme_certificate(s, host)) return false;
    search->host = host;
    return true;
}

static bool find_host_due_for_check(void *ctx, struct service *svc, const Orlop__Route *r) {
    return ingress_needs_certificate(svc, r) &&
           select_if_due(ctx, svc->app->state, ingress_certificate_host(svc, r));
}

const char *renewal_info_next_due_host(struct renewal_info *r, const struct state *s,
                                       int64_t now_ms) {
    struct check_search search = {.info = r, .now_ms = now_ms};
    /* The size limit drops the entries of removed routes. */
    if (r->ver != ingress_settings_version(s) || map_len(&r->next_check) > INGRESS_CERTIFICATES_MAX)
        renewal_info_reset(r);
    r->ver = ingress_settings_version(s);
    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++)
        if (select_if_due(&search, s, own_host(ingress_settings(s)->routing, kind)))
            return search.host;
    (void) routes_each(s, find_host_due_for_check, &search);
    return search.host;
}

/* A new certificate also waits for a whole interval. Otherwise a server that always suggests immediate renewal would
 * receive orders in a loop. */
void renewal_info_schedule(struct renewal_info *r, const char *host,
                           const struct acme_result *result, int64_t now_ms) {
    int64_t wait_s = *result->refusal ? CHECK_FAILED_S : CHECK_DEFAULT_S;
    if (result->retry_after_s && !*result->pem) wait_s = result->retry_after_s;
    wait_s = wait_s < CHECK_MIN_S ? CHECK_MIN_S : wait_s > CHECK_MAX_S ? CHECK_MAX_S : wait_s;
    int64_t *next_ms = mem_dup(&(int64_t){now_ms + wait_s * 1000}, sizeof *next_ms);
    mem_free(map_del(&r->next_check, host));
    if (next_ms && map_set(&r->next_check, host, next_ms) < 0) mem_free(next_ms);
}

int64_t renewal_info_pick_renewal_time(const Orlop__EntryCertificate *c,
                                       const struct acme_result *result) {
    int64_t start_s = result->window_start_s, end_s = result->window_end_s;
    /* Leaves time to retry, whatever the server suggests. */
    int64_t latest_s = c->until_unix_s - (c->until_unix_s - c->from_unix_s) / 10;
    if (end_s > latest_s) end_s = latest_s;
    if (start_s <= 0 || end_s <= start_s) return 0;
    if (c->renew_unix_s >= start_s && c->renew_unix_s < end_s) return 0;
    /* The time must be uniformly distributed, and the certificate's content is random. */
    return start_s + (int64_t) (str_hash(c->pem.data, c->pem.len) % (uint64_t) (end_s - start_s));
}
