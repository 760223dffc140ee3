// SPDX-License-Identifier: Apache-2.0
#include "egress_filter.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>

#include "egress_rules.h"
#include "nft_set.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "rules.h"

struct resolved {
    uint32_t name;
    struct cidr address;
    int64_t expires_mono_ms;
};

struct source {
    struct egress__chain chain; /* ID 0: not created yet */
    VEC(struct resolved) resolved;
    uint64_t counters[2]; /* the kernel's counts of denied IPv4 and IPv6 packets, as last read */
    uint64_t unreported;  /* denied packets */
    struct nft_element sample; /* the newest one */
    bool sample_is_v6;
    bool stale; /* the source is removed unless the view being applied lists it */
    char task[];
};

static struct source *find_source(const struct egress_filter *f, uint32_t address) {
    char key[STR_IPV4_MAX];
    return map_get(&f->sources, str_from_ipv4(address, key));
}

/* Reads one family's set from the kernel. */
struct reader {
    struct egress_filter *filter;
    bool v6;
};

static int list_nft_set_both_families(struct egress_filter *f, const char *name,
                                      nft_element_cb each) {
    char name6[32];
    snprintf(name6, sizeof name6, "%s6", name);
    int r = nft_set_list(f->netfilter, name, each, &(struct reader){f, false});
    return r < 0 || !map_len(&f->sources6)
               ? r
               : nft_set_list(f->netfilter, name6, each, &(struct reader){f, true});
}

/* Reads an address from an element's key, and advances *KEY. */
static struct cidr parse_key_address(const uint32_t **key, bool v6) {
    const uint32_t *at = *key;
    *key += v6 ? 4 : 1;
    return v6 ? cidr_of_ipv6(at) : cidr_of_ipv4(ntohl(*at));
}

static struct source *lookup_source_from_key(const struct reader *r, const uint32_t **key) {
    const struct cidr address = parse_key_address(key, r->v6);
    char text[CIDR_TEXT_MAX];
    return map_get(r->v6 ? &r->filter->sources6 : &r->filter->sources, cidr_text(&address, text));
}

/* --- policies --- */

static int acquire_policy(struct egress_filter *f, enum egress_level level, const char *text,
                          struct egress__policy **ret) {
    if (str_empty(text)) return 0;
    struct egress__policy *p = map_get(&f->policies[level], text);
    if (!p) {
        p = mem_zalloc(sizeof *p + strlen(text) + 1);
        if (!p || map_set(&f->policies[level], text, p) < 0) {
            mem_free(p);
            return -ENOMEM;
        }
        p->id = ++f->last_id;
        p->level = level;
        memcpy(p->text, text, strlen(text) + 1);
        egress__add_policy(&f->pending, f->cfg, p);
    }
    p->users++;
    *ret = p;
    return 0;
}

static void release_policies(struct egress_filter *f, const struct egress__chain *c) {
    for (size_t i = 0; i < EGRESS_LEVELS; i++) {
        struct egress__policy *p = c->policies[i];
        if (!p || --p->users) continue;
        egress__delete_policy(&f->pending, p);
        mem_free(map_del(&f->policies[i], p->text));
    }
}

/* --- resolved addresses --- */

static void remove_resolved_address(struct egress_filter *f, struct source *s, size_t i) {
    struct resolved *r = &s->resolved.v[i];
    egress__write_resolved_element(&f->pending, "delete", &s->chain, r->name, &r->address);
    *r = s->resolved.v[--s->resolved.n];
}

static int allow_resolved_address(struct egress_filter *f, struct source *s, uint32_t name,
                                  const struct cidr *address, uint32_t ttl_s) {
    if (ttl_s < EGRESS_TTL_MIN_S) ttl_s = EGRESS_TTL_MIN_S;
    if (ttl_s > EGRESS_TTL_MAX_S) ttl_s = EGRESS_TTL_MAX_S;
    int64_t expires = clock_mono_ms() + INT64_C(1000) * ttl_s;
    size_t first = 0;
    for (size_t i = 0; i < s->resolved.n; i++) {
        struct resolved *r = &s->resolved.v[i];
        if (r->name == name && cidr_compare(&r->address, address) == 0) {
            if (expires > r->expires_mono_ms) r->expires_mono_ms = expires;
            return 0;
        }
        if (r->expires_mono_ms < s->resolved.v[first].expires_mono_ms) first = i;
    }
    if (s->resolved.n == EGRESS_RESOLVED_MAX) remove_resolved_address(f, s, first);
    if (vec_push(&s->resolved, (struct resolved){name, *address, expires}) < 0) return -ENOMEM;
    egress__write_resolved_element(&f->pending, "add", &s->chain, name, address);
    return 0;
}

static int allow_address_if_name_matches(struct egress_filter *f, struct source *s,
                                         const char *name, const struct cidr *address,
                                         uint32_t ttl_s) {
    int r = 0;
    for (size_t i = 0; i < EGRESS_LEVELS; i++) {
        const struct egress__policy *p = s->chain.policies[i];
        if (!p) continue;
        const char *at = p->text;
        for (struct egress_rule rule; r == 0 && egress_next_rule(&at, &rule);)
            if (egress_rule_matches(&rule, name))
                r = allow_resolved_address(f, s, egress__hash_domain_name(p->level, rule.name),
                                           address, ttl_s);
    }
    return r;
}

int egress_filter_allow_dns_result(struct egress_filter *f, uint32_t source, const char *name,
                                   const struct cidr *address, uint32_t ttl_s) {
    struct source *s = find_source(f, source);
    void *value;
    int r = 0;
    /* The owner of a name could otherwise point it into the private network (DNS rebinding). */
    if (!s || !cidr_is_public(address)) return 0;
    if (!address->v6 || s->chain.address6.v6)
        return allow_address_if_name_matches(f, s, name, address, ttl_s);
    /* The query came through an IPv4-only network, so the task will connect through another one. */
    for (size_t at = 0; r == 0 && map_next(&f->sources6, &at, NULL, &value);)
        if (str_eq(((struct source *) value)->task, s->task))
            r = allow_address_if_name_matches(f, value, name, address, ttl_s);
    return r;
}

void egress_filter_expire_dns_results(struct egress_filter *f, int64_t now_mono_ms) {
    map_each (struct source, s, &f->sources) {
        for (size_t i = s->resolved.n; i > 0; i--)
            if (s->resolved.v[i - 1].expires_mono_ms <= now_mono_ms)
                remove_resolved_address(f, s, i - 1);
    }
}

static void restore_resolved_address(void *arg, const struct nft_element *e) {
    const struct reader *r = arg;
    const uint32_t *key = e->key;
    struct source *s = lookup_source_from_key(r, &key);
    uint32_t name = *key++;
    const struct cidr destination = parse_key_address(&key, r->v6);
    /* If allocation fails, the task must resolve the name again. */
    if (s) (void) allow_resolved_address(r->filter, s, name, &destination, EGRESS_TTL_MIN_S);
}

/* Running tasks still use the addresses that the previous agent resolved for them. */
static void restore_resolved_from_kernel(struct egress_filter *f) {
    f->adopted = true;
    if (egress_filter_is_empty(f)) return;
    int r = list_nft_set_both_families(f, EGRESS__RESOLVED, restore_resolved_address);
    if (r < 0 && r != -ENOENT) log_warn("egress.adopt", "err=\"%s\"", err_text(r));
}

/* --- sources --- */

static void free_source(struct egress_filter *f, struct source *s) {
    char key[CIDR_TEXT_MAX];
    while (s->resolved.n) remove_resolved_address(f, s, 0);
    egress__delete_counters(&f->pending, &s->chain);
    if (s->chain.address6.v6) map_del(&f->sources6, cidr_text(&s->chain.address6, key));
    egress__delete_task_chain(&f->pending, &s->chain);
    release_policies(f, &s->chain);
    mem_free(s->resolved.v);
    mem_free(s);
}

/* Returns the source of WANT's task. It replaces that of an earlier task with the same address. */
static struct source *ensure_source(struct egress_filter *f, const struct net_egress *want) {
    char key[STR_IPV4_MAX];
    struct source *old = find_source(f, want->address);
    if (old && str_eq(old->task, want->task)) return old;
    struct source *s = mem_zalloc(sizeof *s + strlen(want->task) + 1);
    if (!s || map_set(&f->sources, str_from_ipv4(want->address, key), s) < 0) {
        mem_free(s);
        return NULL;
    }
    memcpy(s->task, want->task, strlen(want->task) + 1);
    if (old) free_source(f, old);
    return s;
}

/* Sets the IPv6 address in C, the next chain of S. A static address passes from task to task, and can lead to only one
 * chain. */
static int claim_ipv6(struct egress_filter *f, struct source *s, const struct cidr *address,
                      struct egress__chain *c) {
    char key[CIDR_TEXT_MAX], key4[STR_IPV4_MAX];
    c->address6 = s->chain.address6;
    if (c->address6.v6 || !address->v6 || !f->cfg->ipv6) return 0;
    const struct source *holder = map_get(&f->sources6, cidr_text(address, key));
    if (holder && !holder->stale) return 0;
    if (holder) free_source(f, map_del(&f->sources, str_from_ipv4(holder->chain.address, key4)));
    if (map_set(&f->sources6, key, s) < 0) return -ENOMEM;
    c->address6 = *address;
    return 0;
}

static bool same_rules(const struct egress__chain *a, const struct egress__chain *b) {
    return a->send_bytes == b->send_bytes && a->address6.v6 == b->address6.v6 &&
           a->policies[EGRESS_TENANT] == b->policies[EGRESS_TENANT] &&
           a->policies[EGRESS_SERVICE] == b->policies[EGRESS_SERVICE];
}

static int update_source_chain(struct egress_filter *f, const struct net_egress *want) {
    struct egress__chain c = {.address = want->address, .send_bytes = want->send_bytes};
    int r = acquire_policy(f, EGRESS_TENANT, want->tenant, &c.policies[EGRESS_TENANT]);
    if (r == 0) r = acquire_policy(f, EGRESS_SERVICE, want->service, &c.policies[EGRESS_SERVICE]);
    struct source *s = r == 0 ? ensure_source(f, want) : NULL;
    if (s) s->stale = false;
    r = s ? claim_ipv6(f, s, &want->address6, &c) : -ENOMEM;
    if (!s || (s->chain.id && same_rules(&s->chain, &c))) {
        release_policies(f, &c);
        return r;
    }
    if (s->chain.id) egress__delete_task_chain(&f->pending, &s->chain);
    release_policies(f, &s->chain);
    c.id = ++f->last_id;
    s->chain = c;
    egress__add_task_chain(&f->pending, &c);
    return r;
}

static int update_sources_and_drop_stale(struct egress_filter *f, const struct net_egress *wanted,
                                         size_t n) {
    const char *key;
    void *value;
    int r = 0;
    if (n && !f->has_base) egress__add_shared_sets_and_chains(&f->pending, f->cfg);
    if (n && !f->has_hook) egress__add_hook(&f->pending, f->cfg);
    if (n) f->has_base = f->has_hook = true;
    for (size_t i = 0; r == 0 && i < n; i++) r = update_source_chain(f, &wanted[i]);
    for (size_t at = 0; map_next(&f->sources, &at, &key, &value);) {
        struct source *s = value;
        if (s->stale && r == 0)
            free_source(f, map_del(&f->sources, key));
        else
            s->stale = false;
    }
    if (f->has_hook && egress_filter_is_empty(f)) {
        egress__delete_hook(&f->pending);
        f->has_hook = false;
    }
    return r;
}

static void mark_all_stale(struct egress_filter *f) {
    void *value;
    for (size_t at = 0; map_next(&f->sources, &at, NULL, &value);)
        ((struct source *) value)->stale = true;
}

int egress_filter_apply(struct egress_filter *f, const struct net_view *view) {
    mark_all_stale(f);
    int r = update_sources_and_drop_stale(f, view->egress, view->n_egress);
    if (r == 0 && !f->adopted) restore_resolved_from_kernel(f);
    return r;
}

int egress_filter_change(struct egress_filter *f, const struct net_change *change) {
    for (size_t i = 0; i < change->n_addresses; i++) {
        struct source *s = find_source(f, change->addresses[i]);
        if (s) s->stale = true;
    }
    return update_sources_and_drop_stale(f, change->egress, change->n_egress);
}

/* --- output --- */

static void drop_pending(struct egress_filter *f) {
    buf_fini(&f->pending);
    buf_init(&f->pending, NET__RULES_MAX);
}

void egress_filter_write_pending(struct egress_filter *f, struct buf *out) {
    if (f->pending.len) buf_add(out, f->pending.data, f->pending.len);
    if (buf_error(&f->pending)) out->error = buf_error(&f->pending);
    drop_pending(f);
}

void egress_filter_write_all(struct egress_filter *f, struct buf *out) {
    void *value;
    drop_pending(f);
    f->has_base = f->has_hook = !egress_filter_is_empty(f);
    if (!f->has_base) return;
    egress__add_shared_sets_and_chains(out, f->cfg);
    egress__add_hook(out, f->cfg);
    for (size_t i = 0; i < EGRESS_LEVELS; i++)
        for (size_t at = 0; map_next(&f->policies[i], &at, NULL, &value);)
            egress__add_policy(out, f->cfg, value);
    map_each (struct source, s, &f->sources) {
        memset(s->counters, 0, sizeof s->counters);
        egress__add_task_chain(out, &s->chain);
        for (size_t i = 0; i < s->resolved.n; i++)
            egress__write_resolved_element(out, "add", &s->chain, s->resolved.v[i].name,
                                           &s->resolved.v[i].address);
    }
}

/* --- denials --- */

static void read_denied_counter(void *arg, const struct nft_element *e) {
    const struct reader *r = arg;
    const uint32_t *key = e->key;
    struct source *s = lookup_source_from_key(r, &key);
    if (!s || e->packets <= s->counters[r->v6]) return;
    s->unreported += e->packets - s->counters[r->v6];
    s->counters[r->v6] = e->packets;
    s->sample = (struct nft_element){0};
}

static void read_denied_sample(void *arg, const struct nft_element *e) {
    const struct reader *r = arg;
    const uint32_t *key = e->key;
    struct source *s = lookup_source_from_key(r, &key);
    if (!s || e->expires_ms <= s->sample.expires_ms) return;
    s->sample = *e;
    s->sample_is_v6 = r->v6;
}

static const char *format_denied_destination(const struct source *s,
                                             char buf[static EGRESS_DESTINATION_MAX]) {
    const uint32_t *key = s->sample.key;
    char ip[CIDR_TEXT_MAX];
    bool v6 = s->sample_is_v6;
    if (!s->sample.expires_ms) return "";
    (void) parse_key_address(&key, v6); /* the source */
    const struct cidr destination = parse_key_address(&key, v6);
    uint32_t protocol = ntohl(key[0]) >> 24, port = ntohl(key[1]) >> 16;
    if (protocol != IPPROTO_TCP && protocol != IPPROTO_UDP) return cidr_text(&destination, buf);
    snprintf(buf, EGRESS_DESTINATION_MAX, v6 ? "[%s]:%u/%s" : "%s:%u/%s",
             cidr_text(&destination, ip), port, protocol == IPPROTO_TCP ? "tcp" : "udp");
    return buf;
}

int egress_filter_report_denials(struct egress_filter *f, egress_denied_cb each, void *arg) {
    char destination[EGRESS_DESTINATION_MAX];
    if (egress_filter_is_empty(f)) return 0;
    int r = list_nft_set_both_families(f, EGRESS__DENIED, read_denied_counter);
    if (r == 0) r = list_nft_set_both_families(f, EGRESS__SAMPLES, read_denied_sample);
    map_each_while (r == 0, struct source, s, &f->sources) {
        if (s->unreported)
            each(arg, s->task, s->unreported, format_denied_destination(s, destination));
        s->unreported = 0;
    }
    return r;
}

/* --- lifetime --- */

void egress_filter_init(struct egress_filter *f, const struct net_config *cfg,
                        struct netlink *netfilter) {
    *f = (struct egress_filter){.cfg = cfg, .netfilter = netfilter};
    buf_init(&f->pending, NET__RULES_MAX);
}

void egress_filter_clear(struct egress_filter *f) {
    void *value;
    for (size_t at = 0; map_next(&f->sources, &at, NULL, &value);) free_source(f, value);
    map_fini(&f->sources);
    map_fini(&f->sources6);
    for (size_t i = 0; i < EGRESS_LEVELS; i++) map_fini(&f->policies[i]);
    buf_fini(&f->pending);
    egress_filter_init(f, f->cfg, f->netfilter);
}
