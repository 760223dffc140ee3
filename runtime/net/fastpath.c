// SPDX-License-Identifier: Apache-2.0
#include "fastpath.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <signal.h>

#include <bpf/bpf.h>

#include "devices.h"
#include "fastpath_attach.h"
#include "fastpath_load.h"
#include "fastpath_maps.h"
#include "ifname.h"
#include "overlay.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"

enum {
    LINKS_MAX = 65536,
    /* With tcx, the first attachment to a link waits for an RCU grace period: 10 ms or more. The agent registers with the
     * scheduler only after fastpath_apply, so that leaves the remaining links to the scan thread. */
    APPLY_ATTACHMENTS_MAX = 16,
};

static const struct net__state nothing;

/* --- links --- */

/* A new generation makes the BPF program repeat its cached route lookups. */
static void invalidate_routes(struct fastpath *f) {
    struct fastpath_settings set = {ifname_index(OVERLAY_DEVICE), ++f->generation};
    uint32_t first = 0;
    (void) bpf_map_update_elem(f->settings, &first, &set, BPF_ANY);
}

enum fastpath_link fastpath_classify_link(const struct netlink_link *l) {
    if (!l->up || l->group >> 16 != NET__GROUP_BASE >> 16) return 0;
    if (str_eq(l->name, OVERLAY_DEVICE)) return FASTPATH_OVERLAY;
    if (!ifname_is_task_link(l->name)) return 0;
    /* Redirecting straight to a veth's peer would bypass its rate limit, so a limited veth uses the
     * queue, like a tap. */
    if (str_eq(l->kind, "veth")) return l->limited ? FASTPATH_TAP : FASTPATH_VETH;
    return str_eq(l->kind, "tun") ? FASTPATH_TAP : 0;
}

static void attach_link(struct fastpath *f, struct netlink *rt, uint32_t index, uint32_t kind) {
    int r = fastpath__attach(rt, index, f->program);
    if (r == 0 && bpf_map_update_elem(f->links, &index, &kind, BPF_ANY) < 0) r = -errno;
    if (r == 0) return;
    /* Usually the link has just been deleted. */
    (void) bpf_map_delete_elem(f->links, &index);
    log_debug("net.fastpath", "link=%u err=\"%s\"", index, err_text(r));
}

static bool is_registered(const struct fastpath *f, uint32_t index, uint32_t kind) {
    uint32_t known;
    return bpf_map_lookup_elem(f->links, &index, &known) == 0 && known == kind;
}

void fastpath_routes_changed(struct fastpath *f) {
    if (f->open) invalidate_routes(f);
}

void fastpath_link(struct fastpath *f, struct netlink *rt, uint32_t index,
                   enum fastpath_link kind) {
    if (!f->open) return;
    if (!kind) {
        if (bpf_map_delete_elem(f->links, &index) == 0) invalidate_routes(f);
        return;
    }
    if (f->told && !is_registered(f, index, kind)) attach_link(f, rt, index, kind);
}

struct links {
    struct {
        uint32_t index;
        enum fastpath_link kind;
    } * v;
    size_t n, cap;
};

static int on_link(const struct nlmsghdr *h, void *arg) {
    struct links *s = arg;
    struct netlink_link l;
    if (netlink_parse_link(h, &l) < 0 || !fastpath_classify_link(&l)) return 0;
    if (s->n == LINKS_MAX || vec_reserve(s, 1) < 0) return -ENOMEM;
    s->v[s->n].index = l.index;
    s->v[s->n++].kind = fastpath_classify_link(&l);
    return 0;
}

static int list_links(struct netlink *rt, struct links *ret) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    return netlink_dump(rt, netlink_begin(buf, RTM_GETLINK, 0, sizeof *ifi, &ifi), on_link, ret);
}

/* Removes links whose deletion was not reported. */
static void prune_deleted_links(struct fastpath *f) {
    char name[IF_NAMESIZE];
    uint32_t index, next;
    int r = bpf_map_get_next_key(f->links, NULL, &index);
    while (r == 0) {
        r = bpf_map_get_next_key(f->links, &index, &next);
        if (!if_indextoname(index, name)) (void) bpf_map_delete_elem(f->links, &index);
        index = next;
    }
}

/* Attaches the program to at most LIMIT links that lack it. Returns false if more remain. */
static bool attach_missing(struct fastpath *f, struct netlink *rt, size_t limit) {
    struct links s = {0};
    int r = list_links(rt, &s);
    if (r < 0) log_debug("net.fastpath", "what=links err=\"%s\"", err_text(r));

    size_t i = 0;
    for (; i < s.n && !atomic_load(&f->cancel_scan); i++) {
        if (is_registered(f, s.v[i].index, s.v[i].kind)) continue;
        if (limit-- == 0) break;
        attach_link(f, rt, s.v[i].index, s.v[i].kind);
    }
    mem_free(s.v);
    prune_deleted_links(f);
    return i == s.n;
}

static void *scan_thread(void *arg) {
    struct fastpath *f = arg;
    struct netlink rt;
    struct err err;
    if (netlink_open(&rt, NETLINK_ROUTE, &err) == 0) {
        (void) attach_missing(f, &rt, LINKS_MAX);
        netlink_close(&rt);
    } else {
        log_debug("net.fastpath", "what=links err=\"%s\"", err.text);
    }
    atomic_store(&f->looked, true);
    return NULL;
}

void fastpath_start_link_scan(struct fastpath *f) {
    if (!f->open || !f->told || fastpath_link_scan_is_running(f)) return;
    sigset_t all, before; /* signals are for other threads */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    atomic_store(&f->looked, false);
    /* On failure, the next scan retries. */
    f->looking = pthread_create(&f->thread, NULL, scan_thread, f) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

bool fastpath_link_scan_is_running(struct fastpath *f) {
    if (f->looking && atomic_load(&f->looked)) fastpath__join_scan_thread(f);
    return f->looking;
}

void fastpath__join_scan_thread(struct fastpath *f) {
    atomic_store(&f->cancel_scan, true);
    if (f->looking) (void) pthread_join(f->thread, NULL);
    atomic_store(&f->cancel_scan, false);
    f->looking = false;
}

/* Registers all links that run the previous agent's program before replacing it on any. The
 * programs share the flow table, and replies between them would otherwise be lost meanwhile. */
static void replace_previous_program(struct fastpath *f, struct netlink *rt) {
    struct links s = {0};
    (void) list_links(rt, &s); /* a later scan adds missing links */
    for (size_t i = 0; i < s.n; i++) {
        uint32_t kind = s.v[i].kind;
        if (fastpath__attached_program_id(rt, s.v[i].index))
            (void) bpf_map_update_elem(f->links, &s.v[i].index, &kind, BPF_ANY);
    }
    for (size_t i = 0; i < s.n; i++)
        if (is_registered(f, s.v[i].index, s.v[i].kind))
            attach_link(f, rt, s.v[i].index, s.v[i].kind);
    mem_free(s.v);
}

static int find_previous_flow_map(struct netlink *rt) {
    struct links s = {0};
    int table = -1;
    (void) list_links(rt, &s);
    for (size_t i = 0; table < 0 && i < s.n; i++) {
        uint32_t program = fastpath__attached_program_id(rt, s.v[i].index);
        if (program) table = fastpath__open_flow_map(program);
    }
    mem_free(s.v);
    return table;
}

/* --- applying state changes --- */

/* Returns true if it reuses the flow table of a previous agent. */
static bool load_program(struct fastpath *f, struct netlink *rt) {
    auto_fd int table = find_previous_flow_map(rt);
    int r = fastpath__load(f, table);
    bool adopted = r == 0 && table >= 0;
    if (r < 0 && table >= 0) r = fastpath__load(f, -1);
    f->useless = r < 0;
    if (r < 0)
        log_info("net.fastpath", "what=\"fast path unavailable, using nftables\" err=\"%s\"",
                 err_text(r));
    f->sweep_mono_ms = clock_mono_ms();
    f->generation = (uint32_t) f->sweep_mono_ms; /* differs from that of adopted flows */
    return adopted;
}

/* The fast path is active only while this node has tasks. Without any, it accepts no new flows. */
void fastpath_apply(struct fastpath *f, struct netlink *rt, const struct net__state *old,
                    const struct net__state *want) {
    bool wanted = want->n_selfs > 0, told = f->told, adopted = false;
    if (wanted && !f->open && !f->useless) adopted = load_program(f, rt);
    if (!f->open || (!wanted && !told)) return;
    if (!wanted) want = &nothing;
    if (!told) old = &nothing;
    f->told = true;
    fastpath__sync_maps(f, old, want);
    f->told = wanted;
    if (adopted) {
        invalidate_routes(f);
        replace_previous_program(f, rt);
    }
    if (!told && !attach_missing(f, rt, APPLY_ATTACHMENTS_MAX)) fastpath_start_link_scan(f);
    uint32_t overlay = want->own.number ? ifname_index(OVERLAY_DEVICE) : 0;
    if (overlay) fastpath_link(f, rt, overlay, FASTPATH_OVERLAY);
    invalidate_routes(f);
}
