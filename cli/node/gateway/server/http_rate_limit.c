// SPDX-License-Identifier: Apache-2.0
#include "http_rate_limit.h"

#include <errno.h>
#include <stdio.h>

#include "cli/core/cli.h"
#include "proto/base/clock.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/ratelimit.h"
#include "proto/base/str.h"

enum { MS = 1000000 };

static struct map limits; /* group -> struct ratelimit, in ns */

static int64_t delay_ns(const char *group, int64_t now_ns) {
    const struct ratelimit *r = map_get(&limits, group);
    return r ? ratelimit_delay(r, (int64_t) HTTP_RATE_SAVED_MS * MS, now_ns) : 0;
}

bool http_rate_exceeded(const char *group, int64_t now_ns) {
    return delay_ns(group, now_ns) > 0;
}

int http_rate_admit(const char *group, int64_t now_ns, struct err *why) {
    bool viewers = str_eq(group, HTTP_RATE_VIEWERS);
    if (!http_rate_exceeded(group, now_ns)) return 0;
    return err_say(why, -EAGAIN, "rate limit exceeded for %s %s on this port; retry in %ld s",
                   viewers ? "large requests of" : "tenant", viewers ? "viewers" : group,
                   (long) (delay_ns(group, now_ns) / MS / 1000 + 1));
}

void http_rate_charge(const char *group, int64_t spent_ns, int64_t now_ns) {
    struct ratelimit *r = map_get(&limits, group);
    if (!*group) return;
    if (!r) {
        r = need(mem_zalloc(sizeof *r));
        ensure(map_set(&limits, group, r) == 0);
    }
    ratelimit_charge(r, spent_ns * HTTP_RATE_PARTS, now_ns);
}

void http_rate_start_cpu_timer(struct http_rate_work *w, const char *group) {
    snprintf(w->group, sizeof w->group, "%s", group);
    w->began_ns = *w->group ? clock__ns(CLOCK_THREAD_CPUTIME_ID) : 0;
}

void http_rate_charge_cpu_timer(const struct http_rate_work *w) {
    if (*w->group)
        http_rate_charge(w->group, clock__ns(CLOCK_THREAD_CPUTIME_ID) - w->began_ns,
                         clock_mono_ns());
}
