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
    uint32_t name, address;
    int64_t expires_mono_ms;
};

struct source {
    struct egress__chain chain; /* ID 0: not created yet */
    VEC(struct resolved) resolved;
    uint64_t counter;          /* the kernel's count of denied packets, as last read */
    uint64_t unreported;       /* denied packets */
    struct nft_element sample; /* the newest one */
    bool stale;                /* is removed unless the view being applied has it */
    char task[];
};

static struct source *find_source(const struct egress_filter *f, uint32_t address) {
    char key[STR_IPV4_MAX];
    return map_get(&f->sources, str_from_ipv4(address, key));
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
        egress__add_policy(&f->pending, p);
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

static void drop_resolved(struct egress_filter *f, struct source *s, size_t i) {
    struct resolved *r = &s->resolved.v[i];
    egress__resolved(&f->pending, "delete", s->chain.address, r->name, r->address);
    *r = s->resolved.v[--s->resolved.n];
}

static int add_resolved(struct egress_filter *f, struct source *s, uint32_t name, uint32_t address,
                        uint32_t ttl_s) {
    if (ttl_s < EGRESS_TTL_MIN_S) ttl_s = EGRESS_TTL_MIN_S;
    if (ttl_s > EGRESS_TTL_MAX_S) ttl_s = EGRESS_TTL_MAX_S;
    int64_t expires = clock_mono_ms() + INT64_C(1000) * ttl_s;
    size_t first = 0;
    for (size_t i = 0; i < s->resolved.n; i++) {
        struct resolved *r = &s->resolved.v[i];
        if (r->name == name && r->address == address) {
            if (expires > r->expires_mono_ms) r->expires_mono_ms = expires;
            return 0;
        }
        if (r->expires_mono_ms < s->resolved.v[first].expires_mono_ms) first = i;
    }
    if (s->resolved.n == EGRESS_RESOLVED_MAX) drop_resolved(f, s, first);
    if (vec_push(&s->resolved, (struct resolved){name, address, expires}) < 0) return -ENOMEM;
    egress__resolved(&f->pending, "add", s->chain.address, name, address);
    return 0;
}

int egress_filter_resolved(struct egress_filter *f, uint32_t source, const char *name,
                           uint32_t address, uint32_t ttl_s) {
    struct source *s = find_source(f, source);
    const struct cidr destination = cidr_of_ipv4(address);
    int r = 0;
    /* The owner of a name could otherwise point it into the private network (DNS rebinding). */
    if (!s || !cidr_is_public(&destination)) return 0;
    for (size_t i = 0; i < EGRESS_LEVELS; i++) {
        const struct egress__policy *p = s->chain.policies[i];
        if (!p) continue;
        const char *at = p->text;
        for (struct egress_rule rule; r == 0 && egress_next(&at, &rule);)
            if (egress_rule_matches(&rule, name))
                r = add_resolved(f, s, egress__name_id(p->level, rule.name), address, ttl_s);
    }
    return r;
}

void egress_filter_expire(struct egress_filter *f, int64_t now_mono_ms) {
    void *value;
    for (size_t at = 0; map_next(&f->sources, &at, NULL, &value);) {
        struct source *s = value;
        for (size_t i = s->resolved.n; i > 0; i--)
            if (s->resolved.v[i - 1].expires_mono_ms <= now_mono_ms) drop_resolved(f, s, i - 1);
    }
}

static void adopt_resolved(void *arg, const struct nft_element *e) {
    struct source *s = find_source(arg, ntohl(e->key[0]));
    /* Without memory, the task must resolve the name again. */
    if (s) (void) add_resolved(arg, s, e->key[1], ntohl(e->key[2]), EGRESS_TTL_MIN_S);
}

/* Running tasks still use the addresses that the previous agent resolved for them. */
static void adopt(struct egress_filter *f) {
    f->adopted = true;
    if (egress_filter_is_empty(f)) return;
    int r = nft_set_list(f->netfilter, EGRESS__RESOLVED, adopt_resolved, f);
    if (r < 0 && r != -ENOENT) log_warn("egress.adopt", "err=\"%s\"", err_text(r));
}

/* --- sources --- */

static void free_source(struct egress_filter *f, struct source *s) {
    while (s->resolved.n) drop_resolved(f, s, 0);
    egress__delete_counter(&f->pending, s->chain.address);
    egress__delete_chain(&f->pending, &s->chain);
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

static bool same_rules(const struct egress__chain *a, const struct egress__chain *b) {
    return a->send_bytes == b->send_bytes &&
           a->policies[EGRESS_TENANT] == b->policies[EGRESS_TENANT] &&
           a->policies[EGRESS_SERVICE] == b->policies[EGRESS_SERVICE];
}

static int put_source(struct egress_filter *f, const struct net_egress *want) {
    struct egress__chain c = {.address = want->address, .send_bytes = want->send_bytes};
    int r = acquire_policy(f, EGRESS_TENANT, want->tenant, &c.policies[EGRESS_TENANT]);
    if (r == 0) r = acquire_policy(f, EGRESS_SERVICE, want->service, &c.policies[EGRESS_SERVICE]);
    struct source *s = r == 0 ? ensure_source(f, want) : NULL;
    if (s) s->stale = false;
    if (!s || (s->chain.id && same_rules(&s->chain, &c))) {
        release_policies(f, &c);
        return s ? 0 : -ENOMEM;
    }
    if (s->chain.id) egress__delete_chain(&f->pending, &s->chain);
    release_policies(f, &s->chain);
    c.id = ++f->last_id;
    s->chain = c;
    egress__add_chain(&f->pending, &c);
    return 0;
}

static int update(struct egress_filter *f, const struct net_egress *wanted, size_t n) {
    const char *key;
    void *value;
    int r = 0;
    if (n && !f->has_base) egress__add_base(&f->pending, f->cfg);
    if (n && !f->has_hook) egress__add_hook(&f->pending);
    if (n) f->has_base = f->has_hook = true;
    for (size_t i = 0; r == 0 && i < n; i++) r = put_source(f, &wanted[i]);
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
    int r = update(f, view->egress, view->n_egress);
    if (r == 0 && !f->adopted) adopt(f);
    return r;
}

int egress_filter_change(struct egress_filter *f, const struct net_change *change) {
    for (size_t i = 0; i < change->n_addresses; i++) {
        struct source *s = find_source(f, change->addresses[i]);
        if (s) s->stale = true;
    }
    return update(f, change->egress, change->n_egress);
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
    egress__add_base(out, f->cfg);
    egress__add_hook(out);
    for (size_t i = 0; i < EGRESS_LEVELS; i++)
        for (size_t at = 0; map_next(&f->policies[i], &at, NULL, &value);)
            egress__add_policy(out, value);
    for (size_t at = 0; map_next(&f->sources, &at, NULL, &value);) {
        struct source *s = value;
        s->counter = 0;
        egress__add_chain(out, &s->chain);
        for (size_t i = 0; i < s->resolved.n; i++)
            egress__resolved(out, "add", s->chain.address, s->resolved.v[i].name,
                             s->resolved.v[i].address);
    }
}

/* --- denials --- */

static void read_counter(void *arg, const struct nft_element *e) {
    struct source *s = find_source(arg, ntohl(e->key[0]));
    if (!s || e->packets <= s->counter) return;
    s->unreported += e->packets - s->counter;
    s->counter = e->packets;
    s->sample = (struct nft_element){0};
}

static void read_sample(void *arg, const struct nft_element *e) {
    struct source *s = find_source(arg, ntohl(e->key[0]));
    if (s && e->expires_ms > s->sample.expires_ms) s->sample = *e;
}

static const char *describe_sample(const struct nft_element *e,
                                   char buf[static EGRESS_DESTINATION_MAX]) {
    char ip[STR_IPV4_MAX];
    uint32_t protocol = ntohl(e->key[2]) >> 24, port = ntohl(e->key[3]) >> 16;
    if (!e->expires_ms) return "";
    if (protocol != IPPROTO_TCP && protocol != IPPROTO_UDP)
        return str_from_ipv4(ntohl(e->key[1]), buf);
    snprintf(buf, EGRESS_DESTINATION_MAX, "%s:%u/%s", str_from_ipv4(ntohl(e->key[1]), ip), port,
             protocol == IPPROTO_TCP ? "tcp" : "udp");
    return buf;
}

int egress_filter_denials(struct egress_filter *f, egress_denied_cb each, void *arg) {
    char destination[EGRESS_DESTINATION_MAX];
    void *value;
    if (egress_filter_is_empty(f)) return 0;
    int r = nft_set_list(f->netfilter, EGRESS__DENIED, read_counter, f);
    if (r == 0) r = nft_set_list(f->netfilter, EGRESS__SAMPLES, read_sample, f);
    for (size_t at = 0; r == 0 && map_next(&f->sources, &at, NULL, &value);) {
        struct source *s = value;
        if (s->unreported)
            each(arg, s->task, s->unreported, describe_sample(&s->sample, destination));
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
    for (size_t i = 0; i < EGRESS_LEVELS; i++) map_fini(&f->policies[i]);
    buf_fini(&f->pending);
    egress_filter_init(f, f->cfg, f->netfilter);
}
