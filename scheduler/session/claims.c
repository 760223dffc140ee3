// SPDX-License-Identifier: Apache-2.0
#include "claims.h"

#include <strings.h>

#include "runtime/base/log.h"

/* As constraints compare it. */
static const struct node *other_called(const struct state *s, const struct node *but,
                                       const char *hostname) {
    void *value;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        if (n != but && (strcasecmp(n->inventory->hostname, hostname) == 0 ||
                         strcasecmp(n->name, hostname) == 0))
            return n;
    }
    return NULL;
}

static void check_hostname(const struct state *s, const struct node *n, struct arena *a,
                           Orlop__Inventory *said) {
    if (strcasecmp(n->inventory->hostname, said->hostname) == 0) return;
    const struct node *other = other_called(s, n, said->hostname);
    if (!other) return;
    log_warn(
        "session.claim",
        "node=\"%s\" what=\"it says that it has the host name of %s\" next=\"it keeps its own\"",
        n->name, other->name);
    char *own = arena_strdup(a, n->inventory->hostname);
    if (own)
        said->hostname = own;
    else
        *said->hostname = 0;
}

/* 0: as much as it says. */
static uint64_t believed(uint64_t says, uint64_t said_before, uint64_t believed_before) {
    uint64_t most = believed_before ? believed_before : said_before ? said_before : 1;
    return says == most ? 0 : most;
}

static void check_size(const struct node *n, Orlop__Inventory *said) {
    const Orlop__Inventory *was = n->inventory;
    uint64_t memory = believed(said->memory_bytes, was->memory_bytes, was->believed_memory_bytes),
             cpu = believed(said->cpu_millis, was->cpu_millis, was->believed_cpu_millis);
    said->believed_memory_bytes = memory;
    said->believed_cpu_millis = cpu;
    /* A little more memory is the kernel's doing, from one boot to the next. */
    if ((memory && said->memory_bytes / 9 * 8 > memory) || (cpu && said->cpu_millis > cpu))
        log_warn("session.claim",
                 "node=\"%s\" what=\"it says that it has grown\" next=\"containers are spread as "
                 "before, until it starts while it is cordoned\"",
                 n->name);
}

void claims_check(const struct state *s, const char *node, bool trusted, struct arena *a,
                  Orlop__Inventory *said) {
    const struct node *n = state_node(s, node);
    said->believed_memory_bytes = said->believed_cpu_millis = 0;
    if (!n || trusted) return;
    check_hostname(s, n, a, said);
    if (n->mode == ORLOP__NODE_MODE__NODE_ACTIVE) check_size(n, said);
}
