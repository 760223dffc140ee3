// SPDX-License-Identifier: Apache-2.0
/* Scans the host's addresses and IP routes in the thread pool, because the kernel's lock can block for seconds. Hello
 * uses the last result, and a change triggers a new Hello. */
#include "agent/cdi/cdi.h"
#include "agent/network/dual_stack.h"
#include "agent/session/internal.h"
#include "proto/base/log.h"
#include "proto/model/node_files.h"

static void scan_host_network(struct inventory_net *ret) {
    struct err err = {0};
    if (host_subnets_scan(&ret->reaches, &err) < 0)
        log_warn("session.routes", "err=\"%s\"", err.text);
    inventory_addresses(&ret->addresses);
}

static uint64_t hash_host_network(const struct inventory_net *n) {
    return str_hash(n->reaches.v, n->reaches.n * sizeof *n->reaches.v) ^
           str_hash(n->addresses.v, n->addresses.n * sizeof *n->addresses.v) ^
           (str_hash(n->addresses.v6, n->addresses.n6 * sizeof *n->addresses.v6) +
            n->addresses.ipv6_enabled);
}

static void run_network_scan(void *ctx) {
    struct asession *s = ctx;
    scan_host_network(&s->survey.found);
}

static void restart_session(struct asession *s, const char *event, const char *what) {
    log_info(event, "what=\"this node's %s changed\" next=\"a new session\"", what);
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++)
        if (s->links[i].stream) bus_cancel(s->links[i].stream);
}

static void on_network_scan_done(void *ctx) {
    struct asession *s = ctx;
    struct survey *v = &s->survey;
    /* Temporary IPv6 addresses change daily, and a new session interrupts exec and logs. The gateway address of the first
     * dual-stack network causes another scan. */
    if (!s->closing && !dual_stack_in_use(s->core->store)) {
        memcpy(v->found.addresses.v6, v->known.addresses.v6, sizeof v->found.addresses.v6);
        v->found.addresses.n6 = v->known.addresses.n6;
    }
    bool again = v->state == SURVEY_OUTDATED,
         changed = hash_host_network(&v->found) != hash_host_network(&v->known);
    v->state = SURVEY_NONE;
    v->known = v->found;
    if (changed && !s->closing) restart_session(s, "session.routes", "addresses or IP routes");
    if (again) asession_rescan_host_network(s);
    session__unref(s);
}

void asession_rescan_host_network(struct asession *s) {
    if (!s || s->closing) return;
    if (s->survey.state != SURVEY_NONE) {
        s->survey.state = SURVEY_OUTDATED;
        return;
    }
    s->survey.state = SURVEY_RUNS;
    s->refs++;
    core_queue_job(s->core, CORE_QUERIES, "", run_network_scan, on_network_scan_done, s);
}

static uint64_t fingerprint_cdi_files(void) {
    struct cdi_dirs dirs;
    cdi_dirs_init(&dirs);
    return cdi_fingerprint(&dirs);
}

static struct node_nat load_public_endpoint(const struct asession *s) {
    char dir[PATHS_FULL_MAX];
    return node_endpoint_load(paths_state(&s->core->paths, "cluster", dir));
}

/* Polled, because the CDI directories often do not exist until a driver creates them. */
void host_scan_poll_cdi_and_endpoint(struct asession *s) {
    uint64_t now = fingerprint_cdi_files();
    if (now != s->survey.devices) restart_session(s, "session.devices", "CDI files");
    s->survey.devices = now;
    if (!host_is_known(&s->core->address)) return;
    struct node_nat endpoint = load_public_endpoint(s);
    if (memcmp(&endpoint, &s->survey.endpoint, sizeof endpoint) == 0) return;
    s->survey.endpoint = endpoint;
    restart_session(s, "session.endpoint", "public endpoint");
}

void host_scan_initial_network_and_devices(struct asession *s) {
    s->survey.devices = fingerprint_cdi_files();
    s->survey.endpoint = load_public_endpoint(s);
    scan_host_network(&s->survey.known);
}
