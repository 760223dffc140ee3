// SPDX-License-Identifier: Apache-2.0
#include "traefik_rule.h"

#include <strings.h>

enum { RULE_DEPTH = 8 };

struct rule_reader {
    struct compose_project *c;
    const char *at;
    const char *wrong; /* the first thing that was */
};

static void rule_fails(struct rule_reader *r, const char *why) {
    if (!r->wrong) r->wrong = why;
}

static bool rule_takes(struct rule_reader *r, const char *word) {
    r->at += strspn(r->at, " \t\r\n");
    if (r->wrong || strncasecmp(r->at, word, strlen(word)) != 0) return false;
    r->at += strlen(word);
    return true;
}

static void add_place(struct rule_reader *r, struct traefik_matches *to, const char *host,
                      const char *path) {
    if (to->n == array_len(to->v)) {
        rule_fails(r, "has too many hosts and paths");
        return;
    }
    to->v[to->n].host = host;
    to->v[to->n++].path = path;
}

/* Behind "Host(" or "PathPrefix(". */
static void read_arguments(struct rule_reader *r, bool hosts, struct traefik_matches *ret) {
    do {
        const char *end =
            rule_takes(r, "`") || rule_takes(r, "\"") ? strchr(r->at, r->at[-1]) : NULL;
        if (!end) break;
        const char *text = cf_strndup(r->c, r->at, (size_t) (end - r->at));
        r->at = end + 1;
        add_place(r, ret, hosts ? text : NULL, hosts ? NULL : text);
        if (rule_takes(r, ")")) return;
    } while (rule_takes(r, ","));
    rule_fails(r, "cannot be read");
}

static void read_either(struct rule_reader *r, unsigned depth, struct traefik_matches *ret);

static void read_matcher(struct rule_reader *r, unsigned depth, struct traefik_matches *ret) {
    if (rule_takes(r, "Host(")) {
        read_arguments(r, true, ret);
    } else if (rule_takes(r, "PathPrefix(")) {
        read_arguments(r, false, ret);
    } else if (depth < RULE_DEPTH && rule_takes(r, "(")) {
        read_either(r, depth + 1, ret);
        if (!rule_takes(r, ")")) rule_fails(r, "cannot be read");
    } else {
        rule_fails(r, "has more than Host and PathPrefix");
    }
}

static void join_places(struct rule_reader *r, struct traefik_matches *a,
                        const struct traefik_matches *b) {
    struct traefik_matches both = {0};
    for (size_t i = 0; i < a->n; i++)
        for (size_t k = 0; k < b->n; k++) {
            if ((a->v[i].host && b->v[k].host) || (a->v[i].path && b->v[k].path))
                rule_fails(r, "wants two hosts, or two paths, at once");
            add_place(r, &both, a->v[i].host ? a->v[i].host : b->v[k].host,
                      a->v[i].path ? a->v[i].path : b->v[k].path);
        }
    *a = both;
}

/* Adds to RET. */
static void read_either(struct rule_reader *r, unsigned depth, struct traefik_matches *ret) {
    do {
        struct traefik_matches all = {0};
        read_matcher(r, depth, &all);
        while (rule_takes(r, "&&")) {
            struct traefik_matches more = {0};
            read_matcher(r, depth, &more);
            join_places(r, &all, &more);
        }
        for (size_t i = 0; i < all.n; i++) add_place(r, ret, all.v[i].host, all.v[i].path);
    } while (rule_takes(r, "||"));
}

const char *traefik_rule(struct compose_project *c, const char *rule, struct traefik_matches *ret) {
    struct rule_reader r = {c, rule, NULL};
    ret->n = 0;
    read_either(&r, 0, ret);
    if (*r.at) rule_fails(&r, "cannot be read");
    for (size_t i = 0; i < ret->n; i++)
        if (!ret->v[i].host) rule_fails(&r, "is for any host");
    return r.wrong;
}
