// SPDX-License-Identifier: Apache-2.0
#include "builds.h"

#include <errno.h>

#include "build.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/rules.h"

static int target_arch(const struct build_candidate *v, size_t n, const char **ret,
                       struct err *why) {
    for (size_t i = 0; i < n; i++) {
        if (!v[i].eligible) continue;
        if (*ret && !str_eq(*ret, v[i].arch))
            return err_say(why, -EINVAL,
                           "the image could run on both %.16s and %.16s nodes; choose one with the "
                           "service's `platform`, or with --platform",
                           *ret, v[i].arch);
        *ret = v[i].arch;
    }
    return 0;
}

static bool is_better_build_node(const struct build_candidate *a, const struct build_candidate *b) {
    if (a->designated != b->designated) return a->designated;
    return a->active != b->active ? a->active : strcmp(a->name, b->name) < 0;
}

int builds_pick_candidate(const struct build_candidate *v, size_t n, struct err *why) {
    const char *arch = NULL;
    const struct build_candidate *best = NULL;
    bool has_scheduler = false;
    int r = target_arch(v, n, &arch, why);
    if (r < 0) return r;
    if (!arch)
        return err_say(why, -ENODEV, "no node matches the platform and the placement constraints");
    for (size_t i = 0; i < n; i++) has_scheduler |= v[i].scheduler && str_eq(v[i].arch, arch);

    bool has_supported = false;
    for (size_t i = 0; i < n; i++) {
        const bool is_trusted = v[i].designated || (has_scheduler ? v[i].scheduler : v[i].eligible);
        if (!is_trusted || !str_eq(v[i].arch, arch) || v[i].unsupported) continue;
        has_supported = true;
        if (v[i].connected && (!best || is_better_build_node(&v[i], best))) best = &v[i];
    }
    if (!has_supported)
        return err_say(why, -ENOTSUP,
                       "no node that builds for %.16s can do that without root: it needs this "
                       "release, and user namespaces",
                       arch);
    return best ? (int) (best - v)
                : err_say(why, -EAGAIN, "no node that can build for %.16s is connected", arch);
}

static bool can_build_without_root(const struct node *n) {
    return n->inventory->user_namespaces;
}

void builds_choose_node(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__BuildNodeRequest *q = (const void *) req;
    auto_free struct build_candidate *v = mem_array(map_len(&s->state.nodes) + 1, sizeof *v);
    struct err why = {0};
    size_t n = 0;
    void *value;
    if (!v) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    for (size_t i = 0; map_next(&s->state.nodes, &i, NULL, &value); n++) {
        const struct node *node = value;
        v[n] = (struct build_candidate){.name = node->name,
                                        .arch = node->inventory->arch,
                                        .eligible = true,
                                        .scheduler = forward_is_scheduler_node(s, node->name),
                                        .connected = node->up && agents_conn(s->agents, node->name),
                                        .active = node->mode == ORLOP__NODE_MODE__NODE_ACTIVE};
        if (q->unprivileged) {
            v[n].designated = v[n].active && rule_meets(node, "node.labels.orlop.builder == true");
            v[n].unsupported = !can_build_without_root(node);
        }
        for (size_t k = 0; k < q->n_constraints; k++)
            v[n].eligible &= rule_meets(node, q->constraints[k]);
    }
    int chosen = builds_pick_candidate(v, n, &why);
    if (chosen < 0) {
        bus_fail(stream, chosen, "%s", why.text);
        return;
    }
    Orlop__BuildNode m = ORLOP__BUILD_NODE__INIT;
    m.name = v[chosen].name;
    m.arch = v[chosen].arch;
    m.scheduler = v[chosen].scheduler;
    bus_respond_pb(stream, &m.base);
}

void builds_forward_to_node(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    const Orlop__BuildNode *q = (const void *) req;
    const struct node *n = state_node(&s->state, q->name);
    if (q->unprivileged && (!n || !can_build_without_root(n))) {
        bus_fail(stream, -ENOTSUP, "node %.64s cannot build without root", q->name);
        return;
    }
    forward_to_node(s, stream, q->name, ORLOP__BUILD_METHOD__BUILD_RUN, req);
}
