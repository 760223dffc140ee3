// SPDX-License-Identifier: Apache-2.0
#include "settings.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

enum { DOMAIN_MAX = 63 };

bool settings_has_oom_score(const Orlop__Service *s) {
    return s->oom_score_adj || s->oom_score_adj_is_zero;
}

void settings_copy(const Orlop__Service *s, Orlop__SandboxSpec *to) {
#define COPY(kind, key, service, sandbox, ...) to->sandbox = s->service;
    SETTINGS(COPY)
}

void settings_copy_to_monitor(const Orlop__SandboxSpec *from, Orlop__SandboxSpec *to) {
#define KEEP(kind, key, service, sandbox, min, max, monitor, ...)                                  \
    if (monitor) to->sandbox = from->sandbox;
    SETTINGS(KEEP)
}

static int check_range(const char *key, int32_t v, int32_t min, int32_t max, struct err *err) {
    if (v >= min && v <= max) return 0;
    return err_say(err, -EINVAL, "%s %d is not between %d and %d", key, v, min, max);
}

static int check_domain(const char *s, struct err *err) {
    size_t n = 0;
    while (isalnum((unsigned char) s[n]) || (n > 0 && s[n] && strchr("_.-", s[n]))) n++;
    if (!s[n] && n <= DOMAIN_MAX) return 0;
    return err_say(err, -EINVAL, "domain name \"%.80s\" is not valid", s);
}

#define CHECK_FLAG(...) 0
#define CHECK_TRISTATE(...) 0
#define CHECK_SIZE(...) 0
#define CHECK_SCORE(key, v, min, max) check_range(key, v, min, max, err)
#define CHECK_DOMAIN(key, v, min, max) check_domain(v, err)
#define CHECK(kind, key, service, sandbox, min, max, ...)                                          \
    if (r == 0) r = CHECK_##kind(#key, s->sandbox, min, max);

int settings_check(const Orlop__SandboxSpec *s, struct err *err) {
    int r = 0;
    SETTINGS(CHECK)
    return r;
}
