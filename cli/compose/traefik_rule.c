// SPDX-License-Identifier: Apache-2.0
#include "traefik_rule.h"

#include <strings.h>

#include "proto/base/mem.h"

enum { RULE_DEPTH = 8 };
enum matcher { MATCH_HOST, MATCH_HOST_REGEXP, MATCH_PATH, MATCH_PATH_PREFIX };

struct rule_reader {
    struct compose_project *c;
    const char *at;
    const char *error; /* the first error */
};

static void record_rule_error(struct rule_reader *r, const char *why) {
    if (!r->error) r->error = why;
}

static bool accept_token(struct rule_reader *r, const char *word) {
    r->at += strspn(r->at, " \t\r\n");
    if (r->error || strncasecmp(r->at, word, strlen(word)) != 0) return false;
    r->at += strlen(word);
    return true;
}

static void add_match(struct rule_reader *r, struct traefik_matches *to,
                      struct traefik_match match) {
    if (to->n == array_len(to->v)) {
        record_rule_error(r, "has too many hosts and paths");
        return;
    }
    to->v[to->n++] = match;
}

/* Converts an expression for any subdomain, such as ^.+\.example\.org$, to a wildcard host. */
static const char *regex_to_wildcard_host(struct rule_reader *r, const char *regex) {
    static const char *const any_label[] = {".+", ".*", "[^.]+", "[a-z0-9-]+", "[a-zA-Z0-9-]+"};
    const char *domain = "";
    regex += *regex == '^';
    for (size_t i = 0; i < array_len(any_label); i++)
        if (str_starts(regex, any_label[i])) domain = regex + strlen(any_label[i]);
    char *host = cf_printf(r->c, "*%s", domain), *to = host;
    for (const char *at = host; *at; at++)
        if (!str_starts(at, "\\.") && !str_eq(at, "$")) *to++ = *at;
    *to = 0;
    if (route_check_host_pattern(host, NULL) < 0)
        record_rule_error(r, "has a HostRegexp that is not of the form ^.+\\.example\\.org$");
    return host;
}

/* Reads what follows the matcher's "(". */
static void read_arguments(struct rule_reader *r, enum matcher kind, struct traefik_matches *ret) {
    do {
        const char *end =
            accept_token(r, "`") || accept_token(r, "\"") ? strchr(r->at, r->at[-1]) : NULL;
        if (!end) break;
        const char *text = cf_strndup(r->c, r->at, (size_t) (end - r->at));
        r->at = end + 1;
        struct traefik_match match = {.exact = kind == MATCH_PATH};
        if (kind == MATCH_HOST_REGEXP) text = regex_to_wildcard_host(r, text);
        *(kind == MATCH_HOST || kind == MATCH_HOST_REGEXP ? &match.host : &match.path) = text;
        add_match(r, ret, match);
        if (accept_token(r, ")")) return;
    } while (accept_token(r, ","));
    record_rule_error(r, "cannot be read");
}

static void read_alternatives(struct rule_reader *r, unsigned depth, struct traefik_matches *ret);

static void read_matcher(struct rule_reader *r, unsigned depth, struct traefik_matches *ret) {
    if (accept_token(r, "Host(")) {
        read_arguments(r, MATCH_HOST, ret);
    } else if (accept_token(r, "HostRegexp(")) {
        read_arguments(r, MATCH_HOST_REGEXP, ret);
    } else if (accept_token(r, "Path(")) {
        read_arguments(r, MATCH_PATH, ret);
    } else if (accept_token(r, "PathPrefix(")) {
        read_arguments(r, MATCH_PATH_PREFIX, ret);
    } else if (depth < RULE_DEPTH && accept_token(r, "(")) {
        read_alternatives(r, depth + 1, ret);
        if (!accept_token(r, ")")) record_rule_error(r, "cannot be read");
    } else {
        record_rule_error(r, "uses more than Host, HostRegexp, Path and PathPrefix");
    }
}

static void intersect_matches(struct rule_reader *r, struct traefik_matches *a,
                              const struct traefik_matches *b) {
    struct traefik_matches both = {0};
    for (size_t i = 0; i < a->n; i++)
        for (size_t k = 0; k < b->n; k++) {
            if ((a->v[i].host && b->v[k].host) || (a->v[i].path && b->v[k].path))
                record_rule_error(r, "requires two hosts or two paths at once");
            struct traefik_match match = a->v[i].path ? a->v[i] : b->v[k];
            match.host = a->v[i].host ? a->v[i].host : b->v[k].host;
            add_match(r, &both, match);
        }
    *a = both;
}

/* Parses the alternatives of a rule, and appends their matches to RET. */
static void read_alternatives(struct rule_reader *r, unsigned depth, struct traefik_matches *ret) {
    do {
        struct traefik_matches all = {0};
        read_matcher(r, depth, &all);
        while (accept_token(r, "&&")) {
            struct traefik_matches more = {0};
            read_matcher(r, depth, &more);
            intersect_matches(r, &all, &more);
        }
        for (size_t i = 0; i < all.n; i++) add_match(r, ret, all.v[i]);
    } while (accept_token(r, "||"));
}

const char *traefik_rule(struct compose_project *c, const char *rule, struct traefik_matches *ret) {
    struct rule_reader r = {c, rule, NULL};
    ret->n = 0;
    read_alternatives(&r, 0, ret);
    if (*r.at) record_rule_error(&r, "cannot be read");
    for (size_t i = 0; i < ret->n; i++)
        if (!ret->v[i].host) record_rule_error(&r, "needs a Host");
    return r.error;
}
