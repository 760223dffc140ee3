// SPDX-License-Identifier: Apache-2.0
#include "route_options.h"

#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "proto/base/cidr.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/text.h"
#include "route_regex.h"

#define ALPHANUMERIC "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

enum { NAME_LEN_MAX = 128, URL_LEN_MAX = 1024, SALT_LEN_MAX = 16, PERIOD_MAX_MS = 86400 * 1000 };
enum { CORS_NAMES_MAX = 2 << 10, REGEX_OVERHEAD = 64 };

static bool consists_of(const char *s, const char *allowed, size_t max) {
    size_t n = strspn(s, allowed);
    return n && n <= max && !s[n];
}

static bool is_name(const char *s) {
    return consists_of(s, ALPHANUMERIC "-_.", NAME_LEN_MAX);
}

static bool is_url_text(const char *s) {
    return consists_of(s, ALPHANUMERIC "-._~:/?#[]@!$&'()*+,;=%", URL_LEN_MAX);
}

static bool has_control_character(const char *s) {
    for (; *s; s++)
        if ((unsigned char) *s < ' ' || *s == 0x7f) return true;
    return false;
}

static int check_count(size_t n, const char *what, struct err *err) {
    if (n <= ROUTE_LIST_MAX) return 0;
    return err_say(err, -EINVAL, "%zu %s; the limit is %d", n, what, ROUTE_LIST_MAX);
}

int route_check_ip_ranges(const char *const *ranges, size_t n, struct err *err) {
    struct cidr range;
    for (size_t i = 0; i < n; i++)
        if (strlen(ranges[i]) >= ROUTE_RANGE_MAX || !cidr_parse(ranges[i], &range))
            return err_say(err, -EINVAL,
                           "invalid address \"%.60s\": use an IP address, or a range such as "
                           "192.0.2.0/24",
                           ranges[i]);
    return check_count(n, "address ranges", err);
}

/* --- headers --------------------------------------------------------------------------------- */

static int check_header_name(const char *name, struct err *err) {
    /* These delimit messages on connections that several routes share. */
    static const char *const reserved[] = {"content-length", "transfer-encoding", "connection",
                                           "upgrade"};
    if (!is_name(name)) return err_say(err, -EINVAL, "invalid header name \"%.80s\"", name);
    for (size_t i = 0; i < array_len(reserved); i++)
        if (strcasecmp(name, reserved[i]) == 0)
            return err_say(err, -EINVAL, "a route cannot change the header %s", name);
    return 0;
}

static int check_headers(Orlop__KeyValue *const *headers, size_t n, struct err *err) {
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        int e = check_header_name(headers[i]->key, err);
        if (e < 0) return e;
        if (has_control_character(headers[i]->value))
            return err_say(err, -EINVAL, "header %s contains a line break or control character",
                           headers[i]->key);
        bytes += strlen(headers[i]->key) + strlen(headers[i]->value);
    }
    if (bytes > ROUTE_HEADERS_MAX)
        return err_say(err, -EINVAL, "the headers exceed %d KiB", ROUTE_HEADERS_MAX >> 10);
    return check_count(n, "headers", err);
}

/* --- authentication -------------------------------------------------------------------------- */

int route_check_password_hash(const char *hash, struct err *err) {
    static const struct {
        const char *prefix;
        size_t digest_len;
    } formats[] = {{"$2y$", 53}, {"$2a$", 53}, {"$2b$", 53}, {"$apr1$", 22},
                   {"$1$", 22},  {"$5$", 43},  {"$6$", 86}};
    if (str_starts(hash, "{SHA}") && strlen(hash) == 33 &&
        consists_of(hash + 5, ALPHANUMERIC "+/=", 28))
        return 0;
    for (size_t i = 0; i < array_len(formats); i++) {
        if (!str_starts(hash, formats[i].prefix)) continue;
        const char *salt = hash + strlen(formats[i].prefix); /* for bcrypt, the cost */
        size_t n = strspn(salt, ALPHANUMERIC "./"), len = formats[i].digest_len;
        if (n > SALT_LEN_MAX || salt[n] != '$' || strlen(salt + n + 1) != len ||
            !consists_of(salt + n + 1, ALPHANUMERIC "./", len))
            break;
        if (hash[1] == '2' && (n != 2 || strncmp(salt, "04", 2) < 0 || strncmp(salt, "12", 2) > 0))
            return err_say(err, -EINVAL, "the bcrypt cost must be from 4 to 12");
        return 0;
    }
    return err_say(err, -EINVAL,
                   "unsupported password hash: create one with `htpasswd -nB NAME`, and write $ as "
                   "$$ in a Compose file");
}

static int check_user(const char *user, struct err *err) {
    size_t n = strcspn(user, ":");
    if (!n || n > NAME_LEN_MAX || !user[n] || has_control_character(user))
        return err_say(err, -EINVAL, "a user must have the form NAME:HASH");
    return route_check_password_hash(user + n + 1, err);
}

int route_parse_htpasswd(ProtobufCBinaryData file, void (*visit)(void *ctx, const char *user),
                         void *ctx, struct err *err) {
    char text[ROUTE_USERS_MAX + 1] = "", *rest = text;
    bool any = false;
    if (file.len > ROUTE_USERS_MAX)
        return err_say(err, -EINVAL, "the file exceeds %d KiB", ROUTE_USERS_MAX >> 10);
    if (file.len) memcpy(text, file.data, file.len);
    if (strlen(text) != file.len) return err_say(err, -EINVAL, "the file is not UTF-8 text");
    rest += text_skip_bom(rest) - rest;
    for (size_t number = 1; rest; number++) {
        char *line = strsep(&rest, "\n");
        line += strspn(line, " \t");
        for (size_t n = strlen(line); n && strchr(" \t\r", line[n - 1]); n--) line[n - 1] = 0;
        if (!*line || *line == '#') continue;
        if (check_user(line, err) < 0) return err_wrap(err, -EINVAL, "line %zu", number);
        if (visit) visit(ctx, line);
        any = true;
    }
    return any ? 0 : err_say(err, -EINVAL, "the file contains no user");
}

static int check_basic_auth(const Orlop__RouteBasicAuth *a, struct err *err) {
    if (!a->n_users && !*a->secret)
        return err_say(err, -EINVAL, "basic authentication needs `users` or `secret`");
    if (strlen(a->realm) > NAME_LEN_MAX || has_control_character(a->realm) ||
        strpbrk(a->realm, "\"\\"))
        return err_say(err, -EINVAL, "a realm has at most %d characters, without \" or \\",
                       NAME_LEN_MAX);
    int e = check_count(a->n_users, "users", err);
    for (size_t i = 0; !e && i < a->n_users; i++) e = check_user(a->users[i], err);
    return !e && *a->user_header ? check_header_name(a->user_header, err) : e;
}

static int check_forward_auth(const Orlop__RouteForwardAuth *a, struct err *err) {
    uint32_t address;
    if (!is_name(a->service) || str_to_ipv4(a->service, &address) == 0 || !a->port ||
        a->port > UINT16_MAX || *a->path != '/' || !is_url_text(a->path))
        return err_say(err, -EINVAL,
                       "forward authentication needs the URL of a service, such as "
                       "http://auth:9091/verify");
    int e = check_count(a->n_copy_headers, "headers", err);
    for (size_t i = 0; !e && i < a->n_copy_headers; i++)
        e = check_header_name(a->copy_headers[i], err);
    return e;
}

/* --- regular expressions and CORS ------------------------------------------------------------ */

/* The proxy receives the compiled expression, so that is added to *SIZE. */
static int check_regex(const char *regex, const char *replacement, size_t *size, struct err *err) {
    struct route_regex compiled;
    int e = route_regex_compile(regex, replacement, &compiled, err);
    if (e < 0) return e;
    *size += strlen(compiled.program) + REGEX_OVERHEAD;
    if (*size <= ROUTE_OPTIONS_MAX) return 0;
    return err_say(err, -EINVAL,
                   "the route's options and compiled regular expressions exceed %d KiB",
                   ROUTE_OPTIONS_MAX >> 10);
}

static int check_regexes(const char *const *regexes, size_t n, size_t *size, struct err *err) {
    int e = check_count(n, "regular expressions", err);
    for (size_t i = 0; !e && i < n; i++) e = check_regex(regexes[i], "", size, err);
    return e;
}

static int check_regex_rules(Orlop__RouteRegexRule *const *rules, size_t n, size_t *size,
                             struct err *err) {
    int e = check_count(n, "regular expressions", err);
    for (size_t i = 0; !e && i < n; i++)
        e = check_regex(rules[i]->regex, rules[i]->replacement, size, err);
    return e;
}

static int check_cors_names(const char *const *names, size_t n, struct err *err) {
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        if (!is_name(names[i]) && !str_eq(names[i], "*"))
            return err_say(err, -EINVAL, "invalid method or header name \"%.80s\"", names[i]);
        bytes += strlen(names[i]);
    }
    if (bytes > CORS_NAMES_MAX)
        return err_say(err, -EINVAL, "a list of CORS methods or headers exceeds %d KiB",
                       CORS_NAMES_MAX >> 10);
    return check_count(n, "CORS methods or headers", err);
}

static int check_cors(const Orlop__RouteCors *c, size_t *size, struct err *err) {
    int e = check_count(c->n_origins, "origins", err);
    for (size_t i = 0; !e && i < c->n_origins; i++)
        if (!is_url_text(c->origins[i]))
            e = err_say(err, -EINVAL, "invalid origin \"%.80s\"", c->origins[i]);
    if (!e) e = check_regexes(c->origin_regexes, c->n_origin_regexes, size, err);
    if (!e) e = check_cors_names(c->methods, c->n_methods, err);
    if (!e) e = check_cors_names(c->headers, c->n_headers, err);
    return e ? e : check_cors_names(c->expose_headers, c->n_expose_headers, err);
}

bool route_options_need_v9(const Orlop__RouteOptions *o) {
    return o && (o->cors || o->n_redirect_rules || o->redirects_only || o->n_strip_regexes ||
                 o->n_rewrite_rules);
}

const char *route_options_disabled_reason(const Orlop__RouteOptions *o) {
    return o && *o->closed && !route_options_need_v9(o) ? o->closed : NULL;
}

void route_options_disable_on_old_nodes(Orlop__RouteOptions *o) {
    static const char reason[] = "CORS and regular expressions need Orlop 0.5.0 on all schedulers: "
                                 "upgrade them, and deploy again";
    if (route_options_need_v9(o)) o->closed = reason;
}

static int check_v9_options(const Orlop__RouteOptions *o, size_t size, struct err *err) {
    if (!*o->closed)
        return err_say(
            err, -EINVAL,
            "a route with CORS or regular expressions must set `closed` for older releases");
    int e = o->cors ? check_cors(o->cors, &size, err) : 0;
    if (!e) e = check_regex_rules(o->redirect_rules, o->n_redirect_rules, &size, err);
    if (!e) e = check_regexes(o->strip_regexes, o->n_strip_regexes, &size, err);
    return e ? e : check_regex_rules(o->rewrite_rules, o->n_rewrite_rules, &size, err);
}

/* --- other options --------------------------------------------------------------------------- */

static int check_rate_limit(const Orlop__RouteRateLimit *l, struct err *err) {
    if (l->requests && l->burst && l->period_ms && l->period_ms <= PERIOD_MAX_MS) return 0;
    return err_say(err, -EINVAL,
                   "a rate limit needs at least 1 request, a burst of at least 1, and a period "
                   "from 1ms to 24h");
}

static int check_redirect(const Orlop__RouteRedirect *r, struct err *err) {
    bool absolute = str_starts(r->to, "https://") || str_starts(r->to, "http://");
    if (!is_url_text(r->to) || (absolute ? !strcspn(strchr(r->to, '/') + 2, "/?#") : *r->to != '/'))
        return err_say(err, -EINVAL,
                       "invalid redirect target \"%.80s\": use https://HOST[/PATH] or /PATH",
                       r->to);
    if (r->keep_path && strpbrk(r->to, "?#"))
        return err_say(err, -EINVAL, "a redirect target with ? or # needs `keep_path: false`");
    return 0;
}

static int check_prefix(const char *prefix, struct err *err) {
    if (*prefix == '/' && is_url_text(prefix) && !strpbrk(prefix, "?#")) return 0;
    return err_say(err, -EINVAL, "invalid prefix \"%.80s\": use a path such as /api", prefix);
}

static int check_rewrites(const Orlop__RouteOptions *o, struct err *err) {
    int e = check_count(o->n_strip_prefixes, "prefixes", err);
    for (size_t i = 0; !e && i < o->n_strip_prefixes; i++)
        e = check_prefix(o->strip_prefixes[i], err);
    if (!e && *o->add_prefix) e = check_prefix(o->add_prefix, err);
    if (!e) e = check_headers(o->request_headers, o->n_request_headers, err);
    return e ? e : check_headers(o->response_headers, o->n_response_headers, err);
}

static int check_sticky(const Orlop__RouteSticky *s, struct err *err) {
    static const char *const same_site[] = {"", "Lax", "Strict", "None"};
    if (!is_name(s->cookie))
        return err_say(err, -EINVAL, "invalid cookie name \"%.80s\"", s->cookie);
    for (size_t i = 0; i < array_len(same_site); i++)
        if (str_eq(s->same_site, same_site[i])) return 0;
    return err_say(err, -EINVAL, "a cookie's SameSite must be Lax, Strict or None");
}

int route_options_check(const Orlop__RouteOptions *o, struct err *err) {
    size_t size = protobuf_c_message_get_packed_size(&o->base);
    if (size > ROUTE_OPTIONS_MAX)
        return err_say(err, -EINVAL, "the route's options and maintenance page exceed %d KiB",
                       ROUTE_OPTIONS_MAX >> 10);
    int e = route_check_ip_ranges(o->allow, o->n_allow, err);
    if (!e && o->maintenance)
        e = route_check_ip_ranges(o->maintenance->allow, o->maintenance->n_allow, err);
    if (!e && o->rate_limit) e = check_rate_limit(o->rate_limit, err);
    if (!e && o->redirect) e = check_redirect(o->redirect, err);
    if (!e && o->basic_auth) e = check_basic_auth(o->basic_auth, err);
    if (!e && o->forward_auth) e = check_forward_auth(o->forward_auth, err);
    if (!e && o->sticky) e = check_sticky(o->sticky, err);
    if (!e && route_options_need_v9(o)) e = check_v9_options(o, size, err);
    return e ? e : check_rewrites(o, err);
}
