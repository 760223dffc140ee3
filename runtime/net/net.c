// SPDX-License-Identifier: Apache-2.0
/* A change   view -> state (checked) -> devices of new networks -> slots settled against what is
 *            loaded -> one transaction with the difference; stale slots a second later by
 *            net_dispatch.
 * A repair   watch says who changed what -> whole tables / devices again, at most every REPAIR_MS.
 *            Whole tables are also what the first apply and any refused difference end in.
 */
#include "net.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "conntrack.h"
#include "ct_flush.h"
#include "ct_quota.h"
#include "devices.h"
#include "egress_filter.h"
#include "fastpath.h"
#include "ifname.h"
#include "iproute.h"
#include "ipv6_forwarding.h"
#include "ipv6_routes.h"
#include "multicast.h"
#include "nft.h"
#include "overlay.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/value.h"
#include "rules.h"
#include "rules_encryption.h"
#include "state_int.h"
#include "subnet_check.h"
#include "watch.h"

enum {
    REPAIR_MS = 100, /* somebody who fights with us gets no more of our time than this */
    RETRY_MS = 2000, /* a repair that failed */
    REPORT_MAX = 4096,
    LINKS_MS = 20,   /* as long for links as for all else */
    FEW_LINKS = 4,   /* notifications that are handled however long it takes */
    REST_MS = 30000, /* idle time after which orlop-nft is stopped */
    HOLD_TRIES = 200,
    HOLD_RETRY_MS = 10,
};

struct net {
    struct net_config cfg;
    char *record, *ipv6_record, *key_path;
    struct nft *nft;
    struct devices devices;
    struct wireguard wireguard;
    struct watch watch;
    struct conntrack conntrack;
    struct fastpath fastpath;
    struct ct_flush forget;
    struct ct_quota excess;
    struct egress_filter egress;
    struct multicast multicast;
    struct net__state *loaded;         /* what the kernel holds, if nobody touched it */
    const struct net__state *applying; /* during net_apply: what replaces it */
    bool whole;                        /* the tables are not known to be ours: load all of it */
    bool not_admitted;                 /* no `dup`: told once */
    bool applied;              /* before the first view, what an earlier agent left is right */
    bool new_key;              /* peers that are known already have to be looked at again */
    struct watch_events dirty; /* to repair */
    char overlay_error[ERR_TEXT_MAX]; /* told already; "" = there was none */
    int64_t repair_after_mono_ms;
    int64_t links_after_mono_ms;
    int64_t rest_mono_ms; /* when orlop-nft is stopped; 0 = it is not running */
    struct buf text;
};

static void report(struct net *n, const char *text) {
    log_debug("net.repair", "what=\"%s\"", text);
    if (n->cfg.on_repair) n->cfg.on_repair(n->cfg.arg, text);
}

/* Run what is in n->text. */
static int commit(struct net *n, enum nft_mode mode, struct err *err) {
    int r = buf_error(&n->text);
    if (r < 0) return err_set(err, r, "cannot write nftables commands");
    if (n->text.len == 0) return 0;
    r = nft_run(n->nft, mode, buf_str(&n->text), err);
    if (r == 0) watch_own_commit(&n->watch);
    n->rest_mono_ms = clock_mono_ms() + REST_MS;
    /* Read at once what our own commit said, lest it fill the socket. */
    watch_drain(&n->watch, &n->dirty);
    return r;
}

/* "elements = { 0x4f1c2a35 timeout ..., 0x...": the parts of a share differ in the last digit. */
size_t net_over_quota(struct net *n, uint32_t ret[static NET_CROWDED_MAX]) {
    size_t found = 0;
    struct err err = {0};
    if (!n->loaded || !n->loaded->n_shares) return 0;
    if (nft_run(n->nft, NFT_UPDATE, "list set inet orlop crowded", &err) < 0) {
        log_warn("net.crowded", "err=\"%s\"", err.text);
        return 0;
    }
    n->rest_mono_ms = clock_mono_ms() + REST_MS;
    for (const char *p = nft_last_output(n->nft); found < NET_CROWDED_MAX && (p = strstr(p, "0x"));
         p++) {
        uint32_t owner = (uint32_t) strtoul(p, NULL, 16) & ~(NET__SHARE_PARTS - 1u);
        size_t i = 0;
        while (i < found && ret[i] != owner) i++;
        if (i == found) ret[found++] = owner;
    }
    return found;
}

/* Our owned table beside whatever an earlier agent left; the first apply replaces that. */
static int take_hold(struct net *n, struct err *err) {
    static const struct net_own alone;
    buf_reset(&n->text);
    net__rules_write_fallback_table(&n->text, &n->cfg,
                                    net_link_exists(OVERLAY_DEVICE) ? NULL : &alone);
    struct err said = {0};
    int r = commit(n, NFT_REPLACE, &said);
    /* The orlop-nft of an agent that was just killed may still be exiting. */
    for (int i = 0; r == -EPERM && i < HOLD_TRIES; i++) {
        (void) poll(NULL, 0, HOLD_RETRY_MS);
        said = (struct err){0};
        r = commit(n, NFT_REPLACE, &said);
    }
    if (r == -EPERM)
        return err_say(err, -EBUSY,
                       "another Orlop runs in this network namespace: it owns the nftables table "
                       "orlop_hold");
    if (r < 0) {
        if (err) *err = said;
        return err_wrap(err, r, "cannot load the network rules");
    }
    return 0;
}

int net_public_key(struct net *n, uint8_t ret[static NET_KEY_BYTES], struct err *err) {
    int r = wireguard_ensure_key_pair(&n->wireguard, &n->devices.rt, err);
    if (r < 0) return r;
    memcpy(ret, n->wireguard.public_key, NET_KEY_BYTES);
    if (!n->cfg.wireguard) n->new_key = true;
    n->cfg.wireguard = n->key_path;
    return 0;
}

/* An earlier agent had one: its peers go on sending by it. */
static void take_key(struct net *n) {
    uint8_t key[NET_KEY_BYTES];
    struct err err = {0};
    if (!n->key_path || access(n->key_path, F_OK) < 0) return;
    if (net_public_key(n, key, &err) < 0) log_warn("net.wireguard", "err=\"%s\"", err.text);
}

/* Which routes of the host lead to where addresses of ours are? */
static bool concerns(const void *arg, uint32_t subnet, uint32_t prefix_len) {
    const struct net *n = arg;
    const struct net_config *c = &n->cfg;
    if (prefix_len < IPROUTE_WIDEST) return false;
    bool meet = value_subnets_overlap(subnet, prefix_len, c->task_pool, c->task_pool_prefix) ||
                value_subnets_overlap(subnet, prefix_len, c->vip_pool, c->vip_pool_prefix);
    for (size_t i = 0; !meet && i < n->loaded->n_networks; i++)
        meet = value_subnets_overlap(subnet, prefix_len, n->loaded->networks[i].subnet,
                                     n->loaded->networks[i].prefix_len);
    return meet;
}

static bool has_gateway(const void *arg, uint32_t network) {
    const struct net *n = arg;
    const struct net__network *w =
        net__state_network(n->applying ? n->applying : n->loaded, network);
    return w && !w->refused;
}

int net_open(const struct net_config *cfg, struct net **ret, struct err *err) {
    int r = subnet_check_pools(cfg, err);
    if (r < 0) return r;
    struct net *n = mem_zalloc(sizeof *n);
    if (!n) return err_set(err, -ENOMEM, "network");
    n->cfg = *cfg;
    n->whole = true;
    buf_init(&n->text, NET__RULES_MAX);
    egress_filter_init(&n->egress, &n->cfg, &n->watch.ask);
    n->loaded = net__state_new();
    if (cfg->record) n->record = mem_strdup(cfg->record);
    if (cfg->wireguard) n->key_path = mem_strdup(cfg->wireguard);
    n->cfg.record = n->record;
    n->cfg.ipv6_record = n->ipv6_record = cfg->ipv6_record ? mem_strdup(cfg->ipv6_record) : NULL;
    ipv6_forwarding_load_record(&n->cfg);
    n->cfg.wireguard = NULL; /* until there is a key */
    if (!n->loaded || (cfg->record && !n->record) || (cfg->ipv6_record && !n->ipv6_record) ||
        (cfg->wireguard && !n->key_path))
        r = err_set(err, -ENOMEM, "network");
    if (r == 0) nft_load_modules();
    if (r == 0) r = watch_open(&n->watch, err);
    if (r == 0) r = devices_open(&n->devices, &n->cfg, err);
    wireguard_init(&n->wireguard, n->key_path);
    if (r == 0) take_key(n);
    n->watch.concerns = concerns;
    n->watch.has_gateway = has_gateway;
    n->watch.arg = n;
    if (r == 0) n->watch.route_port = mnl_socket_get_portid(n->devices.rt.socket);
    n->conntrack.fastpath = &n->fastpath;
    if (r == 0) r = conntrack_open(&n->conntrack, err);
    if (r == 0) r = nft_open(&n->nft, err);
    if (r == 0) r = take_hold(n, err);
    if (r < 0) {
        net_free(n);
        return r;
    }
    *ret = n;
    return 0;
}

void net_free(struct net *n) {
    if (!n) return;
    nft_close(n->nft);
    conntrack_close(&n->conntrack);
    fastpath_close(&n->fastpath);
    wireguard_fini(&n->wireguard);
    devices_close(&n->devices);
    watch_close(&n->watch);
    net__state_free(n->loaded);
    ct_flush_fini(&n->forget);
    multicast_clear(&n->multicast);
    egress_filter_clear(&n->egress);
    buf_fini(&n->text);
    mem_free(n->record);
    mem_free(n->ipv6_record);
    mem_free(n->key_path);
    mem_free(n);
}

/* --- apply --- */

static int load_admit(struct net *n, struct err *err) {
    struct err cause = {0};
    buf_reset(&n->text);
    net__rules_write_reinject_table(&n->text, false);
    multicast_write_all(&n->multicast, &n->text);
    int r = commit(n, NFT_REPLACE, &cause);
    if (r < 0 && r != -EIO) return err_say(err, r, "%s", cause.text);
    if (r < 0 && !n->not_admitted)
        report(n, "this kernel lacks nft_dup_ipv4: connections to published ports appear to come "
                  "from the host, and containers have no multicast");
    n->not_admitted = r < 0;
    return 0;
}

/* Without nft_dup_ipv6, the proxy serves IPv6 clients. */
static int load_admit6(struct net *n, struct err *err) {
    struct err cause = {0};
    buf_reset(&n->text);
    net__rules_write_reinject_table(&n->text, true);
    int r = commit(n, NFT_REPLACE, &cause);
    if (r < 0 && r != -EIO) return err_say(err, r, "%s", cause.text);
    if (r < 0)
        log_warn("net.ipv6", "what=\"published ports hide IPv6 clients' addresses\" err=\"%s\"",
                 cause.text);
    return 0;
}

static int replace_tables(struct net *n, struct net__state *s, struct err *err) {
    buf_reset(&n->text);
    net__rules_whole(&n->text, &n->cfg, s);
    net__rules_update_no_cleartext(&n->text, NULL, s);
    egress_filter_write_all(&n->egress, &n->text);
    return commit(n, NFT_REPLACE, err);
}

static int load_whole(struct net *n, struct net__state *s, struct err *err) {
    n->whole = true;
    struct err said = {0};
    int r = replace_tables(n, s, &said);
    if (r == -EIO && !n->cfg.no_timeouts) {
        n->cfg.no_timeouts = true;
        r = replace_tables(n, s, err);
        n->cfg.no_timeouts = r == 0;
        if (r == 0)
            log_info("net.timeouts",
                     "what=\"unanswered SYNs are not retried on other replicas\" err=\"%s\"",
                     said.text);
    } else if (r < 0 && err) {
        *err = said;
    }
    if (r == 0) r = load_admit(n, err);
    if (r == 0 && n->cfg.ipv6) r = load_admit6(n, err);
    if (r == 0) r = ipv6_forwarding_enable(&n->cfg, err);
    if (r < 0) return err_wrap(err, r, "cannot load the network rules");
    net__state_trimmed(s, INT64_MAX);
    n->whole = false;
    static const struct net__state nothing;
    ct_flush_udp_without_dnat(&n->conntrack, &nothing, s);
    return 0;
}

static int load(struct net *n, struct net__state *wanted, struct err *err) {
    bool other_chains = memcmp(&n->loaded->own, &wanted->own, sizeof wanted->own) != 0;
    if (n->whole || other_chains || net__state_ipv6_remapped(n->loaded, wanted))
        return load_whole(n, wanted, err);
    buf_reset(&n->text);
    net__rules_delta(&n->text, n->loaded, wanted);
    net__rules_update_no_cleartext(&n->text, n->loaded, wanted);
    if (!n->not_admitted) multicast_write_pending(&n->multicast, &n->text);
    egress_filter_write_pending(&n->egress, &n->text);
    struct err said = {0};
    int r = commit(n, NFT_UPDATE, &said);
    if (r == 0) {
        ct_flush_udp_without_dnat(&n->conntrack, n->loaded, wanted);
        return 0;
    }
    /* Somebody changed the tables and we have not heard of it yet, or a bug of ours: say which. */
    r = load_whole(n, wanted, err);
    if (r == 0) report(n, said.text);
    return r;
}

static bool same_reached(const struct net_reached *a, const struct net_reached *b) {
    return a->n == b->n && a->more == b->more &&
           (a->n == 0 || memcmp(a->parts, b->parts, a->n * sizeof *a->parts) == 0);
}

/* They are part of the tables. */
static int look_at_reached(struct net *n, struct err *err) {
    struct net_reached now;
    int r = iproute_find_reached(&n->devices.rt, &n->cfg, &now, err);
    if (r < 0 || same_reached(&now, &n->cfg.reached)) return r;
    if (now.more && !n->cfg.reached.more)
        report(n, "too many host IP routes overlap the network pool: containers cannot use all");
    n->cfg.reached = now;
    n->whole = true;
    return 0;
}

static bool same_networks(const struct net__state *a, const struct net__state *b) {
    return a->n_networks == b->n_networks &&
           (a->n_networks == 0 ||
            memcmp(a->networks, b->networks, a->n_networks * sizeof *a->networks) == 0);
}

static int plan_ipv6(struct net *n, const struct net_view *view, struct err *err) {
    int r = ipv6_forwarding_record_owner(&n->cfg, view, err);
    if (r > 0) n->whole = true;
    n->watch.dual_stack = n->conntrack.dual_stack = n->cfg.ipv6;
    if (r < 0) return r;
    return n->whole ? 0 : ipv6_forwarding_enable(&n->cfg, err);
}

static int ensure_devices(struct net *n, const struct net__state *want, struct buf *log,
                          struct err *err) {
    char before[sizeof n->devices.conflict];
    memcpy(before, n->devices.conflict, sizeof before);
    n->dirty.devices = false;
    int r = devices_ensure(&n->devices, want, log, err);
    if (r == 0) r = look_at_reached(n, err);
    if (r < 0) n->dirty.devices = true;
    if (n->devices.conflict[0] && !str_eq(before, n->devices.conflict))
        report(n, n->devices.conflict);
    return r;
}

/* What is wrong with the way to other machines stops nothing on this one: told once, tried again. */
static void settle_overlay(struct net *n, const struct net__state *want, struct buf *log) {
    struct err err = {0};
    bool same = memcmp(&n->loaded->own, &want->own, sizeof want->own) == 0;
    bool known = same && !n->whole && !n->dirty.overlay && !n->new_key;
    int r = known ? overlay_apply_difference(&n->devices.rt, &n->wireguard, n->loaded, want, &err)
                  : overlay_ensure(&n->devices.rt, &n->wireguard, want, log, &err);
    int r6 = want->dual_stack ? ipv6_routes_ensure(&n->devices.rt, want, overlay_encrypted_mtu6(),
                                                   r ? NULL : &err)
                              : 0;
    if (r == 0) r = r6;
    n->dirty.overlay = r < 0;
    if (r == 0) snprintf(err.text, sizeof err.text, "%s", want->unreachable);
    if (err.text[0] && !str_eq(n->overlay_error, err.text)) report(n, err.text);
    memcpy(n->overlay_error, err.text, sizeof err.text);
}

static void copy_uplinks(struct net *n, struct net__state *s) {
    memcpy(s->uplinks, n->devices.uplinks, sizeof s->uplinks);
    s->n_uplinks = n->devices.n_uplinks;
}

static void forget_far_when_due(struct net *n) {
    int64_t due = ct_flush_deadline_ms(&n->forget);
    if (due >= 0 && due <= clock_mono_ms())
        ct_flush_stale_remote_flows(&n->forget, &n->conntrack, n->loaded);
}

static int replace(struct net *n, struct net__state *wanted, struct err *err) {
    copy_uplinks(n, wanted);
    int r = net__state_settle(wanted, n->loaded, clock_mono_ms());
    if (r < 0) return err_set(err, r, "cannot compare the network with what is loaded");
    r = load(n, wanted, err);
    if (r < 0) return r;
    fastpath_apply(&n->fastpath, &n->devices.rt, n->loaded, wanted);
    ct_flush_removed_networks(&n->conntrack, &n->cfg, n->loaded, wanted);
    ct_flush_record_remote_changes(&n->forget, n->loaded, n->loaded, wanted);
    net__state_free(n->loaded);
    n->loaded = wanted;
    n->conntrack.ipv6 = wanted->ipv6;
    n->applied = true;
    forget_far_when_due(n);
    return 0;
}

void net_set_pools(struct net *n, const struct pools *p) {
    struct net_config *c = &n->cfg;
    if (c->task_pool == p->networks && c->task_pool_prefix == p->networks_len &&
        c->vip_pool == p->vips && c->vip_pool_prefix == p->vips_len &&
        c->pool_is_chosen == p->chosen)
        return;
    c->task_pool = p->networks;
    c->task_pool_prefix = p->networks_len;
    c->vip_pool = p->vips;
    c->vip_pool_prefix = p->vips_len;
    c->pool_is_chosen = p->chosen;
    n->whole = true;
}

int net_apply(struct net *n, const struct net_view *want, struct err *err) {
    struct net__state *wanted = NULL;
    int r = plan_ipv6(n, want, err);
    if (r == 0) r = net__state_from_view(&n->cfg, want, &wanted, err);
    bool devices_intact = !n->whole && !n->dirty.devices;
    if (r == 0)
        r = subnet_mark_host_conflicts(&n->devices.rt, &n->cfg, devices_intact ? n->loaded : NULL,
                                       wanted, err);
    if (r < 0) {
        net__state_free(wanted);
        return r;
    }
    struct buf log;
    buf_init(&log, REPORT_MAX);
    n->applying = wanted;
    bool devices_done = devices_intact && (same_networks(n->loaded, wanted) ||
                                           devices_change(&n->devices, n->loaded, wanted, &log));
    if (!devices_done) r = ensure_devices(n, wanted, &log, err);
    if (r == 0) settle_overlay(n, wanted, &log);
    if (r == 0) n->new_key = false;
    buf_fini(&log);
    if (r == 0 && egress_filter_apply(&n->egress, want) < 0) r = err_set(err, -ENOMEM, "egress");
    if (r == 0 && multicast_apply(&n->multicast, want) < 0) r = err_set(err, -ENOMEM, "multicast");
    if (r == 0) r = replace(n, wanted, err);
    n->applying = NULL;
    if (r < 0 && n->loaded != wanted) {
        n->dirty.devices |= !same_networks(n->loaded, wanted);
        net__state_free(wanted);
    }
    return r;
}

/* The repair reports a failure. */
static void change_routes(struct net *n, const struct net__part *part) {
    if (overlay_apply_difference(&n->devices.rt, &n->wireguard, part->old, part->new, NULL) < 0)
        n->dirty.overlay = true;
    fastpath_routes_changed(&n->fastpath);
}

int net_apply_change(struct net *n, const struct net_change *c, struct err *err) {
    if (n->whole || !n->applied || n->new_key) return -EAGAIN;
    if (c->rerouted && n->dirty.overlay) return -EAGAIN;
    if (egress_filter_change(&n->egress, c) < 0) return err_set(err, -ENOMEM, "egress");
    if (multicast_change(&n->multicast, c) < 0) return err_set(err, -ENOMEM, "multicast");
    struct net__part part;
    int r = net__state_part(&n->cfg, n->loaded, c, clock_mono_ms(), &part, err);
    if (r < 0) return r;
    if (c->rerouted) change_routes(n, &part);
    struct err said = {0};
    buf_reset(&n->text);
    net__rules_delta(&n->text, part.old, part.new);
    if (!n->not_admitted) multicast_write_pending(&n->multicast, &n->text);
    egress_filter_write_pending(&n->egress, &n->text);
    int refused = commit(n, NFT_UPDATE, &said);
    if (refused == 0) ct_flush_udp_without_dnat(&n->conntrack, part.old, part.new);
    fastpath_sync_vip_maps(&n->fastpath, part.old, part.new);
    ct_flush_record_remote_changes(&n->forget, n->loaded, part.old, part.new);
    r = net__state_merge(n->loaded, &part);
    net__part_fini(&part);
    if (r < 0) {
        n->whole = true;
        return err_set(err, r, "cannot record the network change");
    }
    if (!n->fastpath.told) fastpath_apply(&n->fastpath, &n->devices.rt, n->loaded, n->loaded);
    if (refused == 0) {
        forget_far_when_due(n);
        return 0;
    }
    r = load_whole(n, n->loaded, err);
    if (r == 0) report(n, said.text);
    return r;
}

void net_reconnect_peer(struct net *n, uint32_t number, bool alternate) {
    const struct net__peer *p = net__state_peer(n->loaded, number);
    if (p && (wireguard_reconnect(&n->wireguard, p, alternate) < 0 ||
              overlay_restore_peer(&n->devices.rt, n->loaded, p) < 0))
        n->dirty.overlay = true;
}

struct egress_filter *net_egress_filter(struct net *n) {
    return &n->egress;
}

int net_commit_egress(struct net *n, struct err *err) {
    buf_reset(&n->text);
    egress_filter_write_pending(&n->egress, &n->text);
    int r = commit(n, NFT_UPDATE, err);
    if (r < 0) n->whole = n->dirty.tables = true;
    return r;
}

bool net_refuses(const struct net *n, uint32_t network) {
    const struct net__network *w = net__state_network(n->loaded, network);
    return w && w->refused;
}

int net_check_refused(struct net *n, uint32_t network, struct err *err) {
    const struct net__network *w = net__state_network(n->loaded, network);
    if (!w || !w->refused) return 0;
    if (w->refused == NET__TAKEN)
        return subnet_check_free(&n->devices.rt, &n->cfg, n->loaded, w, err);
    return err_say(err, -EADDRINUSE, "%s", net__refusal_text(w->refused));
}

int net_check_service(const struct net *n, uint64_t service, struct err *err) {
    const char *why = net__state_service_rejection(n->loaded, service);
    return why ? err_say(err, -EADDRINUSE, "%s", why) : 0;
}

bool net_has_task(const struct net *n, uint32_t address) {
    struct net__self probe = {.source = address, .destination = address};
    return n->loaded->n_selfs && bsearch(&probe, n->loaded->selfs, n->loaded->n_selfs, sizeof probe,
                                         net__by_pair) != NULL;
}

/* --- step two, repairs --- */

static void trim(struct net *n) {
    int64_t now = clock_mono_ms(), due = net__state_trim_due(n->loaded);
    if (n->whole || due < 0 || due > now) return;
    struct err err = {0};
    buf_reset(&n->text);
    net__rules_trim(&n->text, n->loaded, now);
    int r = commit(n, NFT_UPDATE, &err);
    net__state_trimmed(n->loaded, now);
    if (r < 0) { /* not what we thought is in there */
        n->whole = true;
        n->dirty.tables = true;
    }
}

static int repair_devices(struct net *n, struct err *err) {
    struct buf log;
    buf_init(&log, REPORT_MAX);
    size_t before = n->devices.n_uplinks;
    int r = n->dirty.devices ? ensure_devices(n, n->loaded, &log, err) : 0;
    if (r == 0) r = plan_ipv6(n, NULL, err);
    if (r == 0 && (n->dirty.overlay || n->cfg.ipv6)) {
        settle_overlay(n, n->loaded, &log);
        fastpath_apply(&n->fastpath, &n->devices.rt, n->loaded, n->loaded);
    }
    if (r == 0 && log.len > 0) {
        char text[ERR_TEXT_MAX];
        snprintf(text, sizeof text, "another program changed the network; restored: %s",
                 buf_str(&log));
        report(n, text);
    }
    buf_fini(&log);
    /* The set of uplinks is part of the tables. */
    if (r == 0 &&
        (n->whole || before != n->devices.n_uplinks ||
         memcmp(n->loaded->uplinks, n->devices.uplinks, sizeof n->loaded->uplinks) != 0)) {
        copy_uplinks(n, n->loaded);
        r = load_whole(n, n->loaded, err);
    }
    return r;
}

static int repair_tables(struct net *n, struct err *err) {
    char who[sizeof n->dirty.who];
    memcpy(who, n->dirty.who, sizeof who);
    n->dirty.tables = false;
    n->dirty.who[0] = 0;
    int r = load_whole(n, n->loaded, err);
    if (r < 0) {
        n->dirty.tables = true;
        return r;
    }
    char text[ERR_TEXT_MAX];
    snprintf(text, sizeof text, "the nftables table orlop was changed by %s; it is restored",
             who[0] ? who : "another program");
    report(n, text);
    return 0;
}

static bool wants_repair(const struct net *n) {
    return n->applied && (n->dirty.tables || n->dirty.devices || n->dirty.overlay);
}

static void repair(struct net *n) {
    int64_t now = clock_mono_ms();
    if (!wants_repair(n) || now < n->repair_after_mono_ms) return;
    struct err err = {0};
    int r = n->dirty.tables ? repair_tables(n, &err) : 0;
    if (r == 0 && (n->dirty.devices || n->dirty.overlay)) r = repair_devices(n, &err);
    n->repair_after_mono_ms = clock_mono_ms() + (r < 0 || n->dirty.overlay ? RETRY_MS : REPAIR_MS);
    if (r < 0) {
        err_wrap(&err, r, "the network could not be restored, trying again");
        report(n, err.text);
    }
}

/* The kernel lets nobody at a link while another one comes or goes. Where a thousand tasks start, that is a
 * wait for each, and every change of the view would come behind them: as soon as it takes long a
 * thread looks at all of them. Links whose turn has not come yet talk by nftables. */
static void settle_links(struct net *n) {
    size_t noted = n->dirty.n_new_links, done = 0;
    int64_t now = clock_mono_ms();
    if (!noted || now < n->links_after_mono_ms) return;
    n->links_after_mono_ms = now + LINKS_MS;
    if (fastpath_link_scan_is_running(&n->fastpath)) return;
    for (; noted <= WATCH_LINKS && done < noted; done++) {
        if (noted > FEW_LINKS && clock_mono_ms() - now > LINKS_MS) break;
        fastpath_link(&n->fastpath, &n->devices.rt, n->dirty.new_links[done].index,
                      n->dirty.new_links[done].kind);
    }
    if (done < noted) fastpath_start_link_scan(&n->fastpath);
    n->dirty.n_new_links = 0;
    n->links_after_mono_ms = 0;
}

int net_fds(const struct net *n, int fds[static NET_FDS_MAX]) {
    fds[0] = mnl_socket_get_fd(n->watch.nft);
    fds[1] = mnl_socket_get_fd(n->watch.rt);
    return 2;
}

void net_dispatch(struct net *n) {
    watch_drain(&n->watch, &n->dirty);
    if (n->dirty.host_links && overlay_mtu_is_stale(n->loaded)) n->dirty.overlay = true;
    n->dirty.host_links = false;
    if (!n->loaded->own.number) n->dirty.overlay = false;
    repair(n);
    trim(n);
    settle_links(n);
    forget_far_when_due(n);
    ct_quota_evict_if_table_fills(&n->excess, &n->conntrack, n->loaded);
    int64_t sweep = fastpath_next_sweep_ms(&n->fastpath), now = clock_mono_ms();
    if (sweep >= 0 && sweep <= now)
        fastpath_delete_expired_flows(&n->fastpath, fastpath_current_tick());
    if (n->rest_mono_ms && n->rest_mono_ms <= now) {
        nft_stop_helper(n->nft);
        n->rest_mono_ms = 0;
    }
    if (n->dirty.links && n->cfg.on_links) n->cfg.on_links(n->cfg.arg, &n->dirty.lost);
    if (n->dirty.others && n->cfg.on_others) n->cfg.on_others(n->cfg.arg);
    if (n->dirty.routes && n->cfg.on_routes) n->cfg.on_routes(n->cfg.arg);
    n->dirty.links = n->dirty.others = n->dirty.routes = false;
    n->dirty.lost = (struct net_lost_links){0};
}

int net_timeout_ms(const struct net *n, int64_t now_mono_ms) {
    int64_t due = net__state_trim_due(n->loaded);
    if (wants_repair(n) && (due < 0 || n->repair_after_mono_ms < due))
        due = n->repair_after_mono_ms;
    int64_t forget = ct_flush_deadline_ms(&n->forget);
    if (forget >= 0 && (due < 0 || forget < due)) due = forget;
    int64_t excess = ct_quota_deadline_ms(&n->excess, n->loaded);
    if (excess >= 0 && (due < 0 || excess < due)) due = excess;
    int64_t sweep = fastpath_next_sweep_ms(&n->fastpath);
    if (sweep >= 0 && (due < 0 || sweep < due)) due = sweep;
    if (n->rest_mono_ms && (due < 0 || n->rest_mono_ms < due)) due = n->rest_mono_ms;
    if (sweep >= 0 && n->dirty.n_new_links && (due < 0 || n->links_after_mono_ms < due))
        due = n->links_after_mono_ms;
    if (n->dirty.links || n->dirty.others || n->dirty.routes || n->dirty.host_links) return 0;
    if (due < 0) return -1;
    return due <= now_mono_ms ? 0 : (int) (due - now_mono_ms);
}

/* --- connections, the end --- */

int net_connections(struct net *n, struct net_connections *v, size_t n_v, struct err *err) {
    return conntrack_scan(&n->conntrack, v, n_v, err);
}

int net_forget(struct net *n, struct net_connections *v, size_t n_v, struct err *err) {
    return conntrack_drop(&n->conntrack, v, n_v, err);
}

int net_teardown(struct net *n, struct err *err) {
    bool dual_stack = n->cfg.ipv6;
    int r = ipv6_forwarding_restore(&n->cfg, err);
    if (r < 0) return r;
    buf_reset(&n->text);
    net__rules_remove(&n->text, dual_stack);
    r = commit(n, NFT_REPLACE, err);
    if (r < 0) return err_wrap(err, r, "cannot remove the network rules");
    egress_filter_clear(&n->egress);
    r = overlay_remove(&n->devices.rt, err);
    if (r == 0) r = devices_remove(&n->devices, err);
    struct net__state *nothing = net__state_new();
    if (!nothing) return err_set(err, -ENOMEM, "network");
    fastpath_apply(&n->fastpath, &n->devices.rt, n->loaded, nothing);
    if (r == 0 && dual_stack) r = ipv6_routes_ensure(&n->devices.rt, nothing, 0, err);
    if (r == 0) r = ct_flush_all(&n->conntrack, &n->cfg, n->loaded, err);
    net__state_free(n->loaded);
    n->loaded = nothing;
    n->conntrack.ipv6 = NULL;
    watch_drain(&n->watch, &n->dirty); /* our own doing */
    n->dirty = (struct watch_events){0};
    n->whole = true;
    n->applied = false;
    return r;
}
