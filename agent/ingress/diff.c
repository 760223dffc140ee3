// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/diff.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/identity/route_cert.h"

enum { STEPS_BYTES = 128 << 20, STEPS_WORDS = 8, SERVER_KEY_MAX = 64, VALUE_MAX = 16 };

const char *const route_diff_queries[ROUTE_DIFF_QUERIES] = {"show map routes",
                                                            "show servers state",
                                                            "show ssl cert",
                                                            "show ssl crt-list certificates",
                                                            "show map data",
                                                            "show map challenges",
                                                            "show map trusted_proxies",
                                                            "show map proxy_protocol"};

static const uint32_t pool_start[TABLE_BACKEND_KINDS + 1] = {
    0, ROUTE_DIFF_SMALL_ROUTES, ROUTE_DIFF_SMALL_ROUTES + 250, ROUTE_DIFF_SMALL_ROUTES + 500,
    ROUTE_DIFF_SMALL_BACKENDS};

unsigned route_diff_backend_kind(uint32_t backend) {
    unsigned kind = 0;
    if (backend >= ROUTE_DIFF_SMALL_BACKENDS && backend < ROUTE_DIFF_BACKENDS) return 0;
    while (kind < TABLE_BACKEND_KINDS && backend >= pool_start[kind + 1]) kind++;
    return kind;
}

/* HAProxy's current state. The map values point into its responses. */
struct planner {
    const struct route_table *t;
    struct route_diff *out;
    struct map entries; /* key -> value */
    /* "b7/<name>" -> admin state ("0": enabled). Wanted servers are removed from the map. */
    struct map servers;
    struct map weights;      /* by the same key */
    struct map used_options; /* the IDs in `entries` */
    struct map maps[TABLE_MAPS];
    struct map stored, listed; /* certificate names; "*<name>": uncommitted change */
    bool busy[ROUTE_DIFF_BACKENDS], wanted[ROUTE_DIFF_BACKENDS];
    bool full; /* no backend was free for some route */
    uint32_t n_backends, next_free[TABLE_BACKEND_KINDS];
    int error;
};

/* --- responses -------------------------------------------------------------------------------- */

/* Splits the next non-comment line. Returns the number of words, or -1 at the end. */
static int split_next_line(char **text, char *ret[static STEPS_WORDS]) {
    char *line;
    int n = 0;
    do line = strsep(text, "\n");
    while (line && *line == '#');
    if (!line) return -1;
    while (line && *line && n < STEPS_WORDS) ret[n++] = strsep(&line, " ");
    return n;
}

/* Parses the number in "b7", "b7:tls" or "b7/<server>". ROUTE_DIFF_BACKENDS if invalid. */
static uint32_t parse_backend_number(const char *text) {
    char digits[VALUE_MAX];
    uint32_t n = ROUTE_DIFF_BACKENDS;
    if (!text || *text != 'b') return n;
    snprintf(digits, sizeof digits, "%.*s", (int) strcspn(text + 1, ":/"), text + 1);
    return str_to_u32(digits, ROUTE_DIFF_BACKENDS - 1, &n) == 0 ? n : ROUTE_DIFF_BACKENDS;
}

static void set_backend_in_use(struct planner *p, const char *backend) {
    uint32_t n = parse_backend_number(backend);
    if (n < ROUTE_DIFF_BACKENDS) p->busy[n] = true;
}

static void store_parsed_value(struct planner *p, struct map *m, const char *key, char *value) {
    if (map_set(m, key, value) < 0) p->error = -ENOMEM;
}

static void parse_map_listing(struct planner *p, char *text, struct map *ret) {
    char *w[STEPS_WORDS];
    for (int n; (n = split_next_line(&text, w)) >= 0;)
        if (n == 3) store_parsed_value(p, ret, w[1], w[2]);
}

static void parse_servers(struct planner *p, char *text) {
    char *w[STEPS_WORDS], key[SERVER_KEY_MAX];
    for (int n; (n = split_next_line(&text, w)) >= 0;) {
        if (n < STEPS_WORDS) continue;
        snprintf(key, sizeof key, "%s/%s", w[1], w[3]);
        store_parsed_value(p, &p->servers, key, w[6]);
        store_parsed_value(p, &p->weights, key, w[7]);
        set_backend_in_use(p, w[1]);
    }
}

static void parse_responses(struct planner *p, char *const answers[static ROUTE_DIFF_QUERIES]) {
    char *w[STEPS_WORDS], *at = answers[ROUTE_DIFF_MAP];
    for (int n; (n = split_next_line(&at, w)) >= 0;) {
        if (n != 3) continue;
        store_parsed_value(p, &p->entries, w[1], w[2]);
        if (*w[1] != '?') set_backend_in_use(p, w[2]);
        char *options = strrchr(w[2], ':');
        if (options) store_parsed_value(p, &p->used_options, options + 1, options);
    }
    parse_servers(p, answers[ROUTE_DIFF_SERVERS]);
    at = answers[ROUTE_DIFF_STORED];
    for (int n; (n = split_next_line(&at, w)) >= 0;)
        if (n == 1) store_parsed_value(p, &p->stored, w[0], w[0]);
    at = answers[ROUTE_DIFF_LISTED];
    for (int n; (n = split_next_line(&at, w)) >= 0;)
        if (n >= 2) store_parsed_value(p, &p->listed, w[0], w[n - 1]);
}

/* --- commands -------------------------------------------------------------------------------- */

#define TIDY(p, ...)                                                                               \
    (buf_printf(&(p)->out->commands, __VA_ARGS__), buf_putc(&(p)->out->commands, 0))
#define NEED(p, ...) ((p)->out->needed++, TIDY(p, __VA_ARGS__))

static void plan_route_map_entry(struct planner *p, const char *key, const char *value) {
    const char *now = map_get(&p->entries, key);
    if (!now || !str_eq(now, value))
        NEED(p, "%s map routes %s %s", now ? "set" : "add", key, value);
}

/* Values go in the payload, which error messages do not quote: options contain password hashes. */
static void plan_map_updates(struct planner *p, size_t map) {
    const char *key, *name = table_map_names[map];
    void *value;
    for (size_t i = 0; map_next(&p->t->maps[map], &i, &key, &value);) {
        const char *now = map_get(&p->maps[map], key);
        if (now && str_eq(now, value)) continue;
        if (now) NEED(p, "del map %s %s", name, key);
        NEED(p, "add map %s <<\n%s %s\n", name, key, (const char *) value);
    }
}

/* Without pool-max-conn, HAProxy 2.6 does not reuse connections to a dynamic server. */
static void plan_server_update(struct planner *p, uint32_t backend, const struct table_server *v) {
    char key[SERVER_KEY_MAX], ip[STR_IPV4_MAX], weight[VALUE_MAX];
    snprintf(weight, sizeof weight, "%u", v->weight);
    snprintf(key, sizeof key, "b%u/%s", backend, v->name);
    const char *state = map_del(&p->servers, key);
    if (!state)
        NEED(p, "add server %s %s:%u pool-max-conn 10000 pool-purge-delay 1s%s", key,
             str_from_ipv4(v->address, ip), v->port,
             v->tls   ? " ssl verify none sni var(txn.host)"
             : v->h2c ? " proto h2"
                      : "");
    if (!str_eq(state ? map_get(&p->weights, key) : "1", weight))
        NEED(p, "set weight %s %s", key, weight);
    if (!state || !str_eq(state, "0")) NEED(p, "enable server %s", key);
}

static uint32_t allocate_free_backend(struct planner *p, unsigned kind) {
    uint32_t *next = &p->next_free[kind];
    while (*next < p->n_backends && (p->busy[*next] || route_diff_backend_kind(*next) != kind))
        ++*next;
    return *next < p->n_backends ? (*next)++ : ROUTE_DIFF_BACKENDS;
}

/* A backend of the wrong kind is better than none. */
static uint32_t choose_backend(struct planner *p, uint32_t current, unsigned kind) {
    if (route_diff_backend_kind(current) == kind) return current;
    uint32_t chosen = allocate_free_backend(p, kind);
    if (chosen == ROUTE_DIFF_BACKENDS) chosen = current;
    for (unsigned other = 0; chosen == ROUTE_DIFF_BACKENDS && other < TABLE_BACKEND_KINDS; other++)
        chosen = allocate_free_backend(p, other);
    return chosen;
}

static void plan_route_update(struct planner *p, const char *key, const struct table_route *r) {
    char value[2 * VALUE_MAX + ROUTE_KEY_MAX + TABLE_ID_MAX];
    uint32_t backend =
        choose_backend(p, parse_backend_number(map_get(&p->entries, key)), r->backend_kind);
    if (backend == ROUTE_DIFF_BACKENDS) {
        p->full = true;
        (void) err_say(&p->out->fault, -ENOSPC,
                       "no free backend for %.100s: removed routes still have open connections",
                       key);
        plan_route_map_entry(p, key,
                             "none:plain:-:@"); /* 503, instead of a route with a shorter path */
        return;
    }
    p->wanted[backend] = true;
    if (map_set(&p->out->backends, key, (void *) (uintptr_t) (backend + 1)) < 0) p->error = -ENOMEM;
    for (size_t i = 0; i < r->n; i++) plan_server_update(p, backend, &r->servers[i]);
    snprintf(value, sizeof value, "b%u:%s:%s:%s", backend, r->http, key, r->options);
    plan_route_map_entry(p, key, value);
}

/* Sends the PEM as re-encoded by OpenSSL. An empty line in user input would end the payload, and
 * HAProxy would run the rest as commands. */
static void plan_certificate_install(struct planner *p, const char *host,
                                     const struct table_certificate *c) {
    struct site_times times;
    struct err why = {0};
    struct buf pem;
    if (map_get(&p->listed, c->name)) return;
    buf_init(&pem, ROUTE_PEM_MAX + (ROUTE_PEM_MAX >> 3));
    int r = route_cert_validate_and_normalize(c->pem.data, c->pem.len, host, &times, &pem, &why);
    if (r < 0) {
        (void) err_say(&p->out->fault, r, "the certificate of %.100s: %s", host, why.text);
    } else {
        if (!map_get(&p->stored, c->name)) NEED(p, "new ssl cert %s", c->name);
        NEED(p, "set ssl cert %s <<\n%s", c->name, pem.data);
        NEED(p, "commit ssl cert %s", c->name);
        NEED(p, "add ssl crt-list certificates <<\n%s %s\n", c->name, host);
    }
    if (pem.data) explicit_bzero(pem.data, pem.len);
    buf_fini(&pem);
}

/* --- removal ---------------------------------------------------------------------------------- */

/* Replaced options wait for a later round, because a request may just have matched the route that referred to them. */
static void plan_stale_entry_removal(struct planner *p, size_t map) {
    const char *key;
    for (size_t i = 0; map_next(&p->maps[map], &i, &key, NULL);) {
        if (map_get(&p->t->maps[map], key)) continue;
        if (map != TABLE_DATA)
            NEED(p, "del map %s %s", table_map_names[map], key);
        else if (!map_get(&p->used_options, key))
            TIDY(p, "del map data %s", key);
    }
}

/* KEY: "b7/10.80.0.2-8080-h1". */
static bool is_on_lost_node(const struct route_table *t, const char *key) {
    char ip[STR_IPV4_MAX];
    uint32_t address;
    const char *name = key + strcspn(key, "/");
    if (*name) name++;
    snprintf(ip, sizeof ip, "%.*s", (int) strcspn(name, "-"), name);
    for (size_t i = 0; i < t->n_lost && str_to_ipv4(ip, &address) == 0; i++) {
        uint32_t len = t->lost[i]->prefix_len;
        if (len && len <= 32 && (address ^ t->lost[i]->address) >> (32 - len) == 0) return true;
    }
    return false;
}

/* When backends run out, connections to removed routes are closed. Otherwise a tenant could hold
 * all backends by changing its routes and keeping a connection to each. */
static bool blocks_backend_reuse(const struct planner *p, const char *key) {
    uint32_t backend = parse_backend_number(key);
    return p->full && backend < ROUTE_DIFF_BACKENDS && !p->wanted[backend];
}

/* HAProxy does not delete a server that has connections, so later rounds retry. Connections to a
 * lost node are closed, because they take 15 minutes to time out. A tenant can pin tens of
 * thousands of servers and views wait for the round, so each round tries only a subset. */
static void plan_server_removal(struct planner *p) {
    size_t parts = (map_len(&p->servers) + ROUTE_DIFF_DELETIONS - 1) / ROUTE_DIFF_DELETIONS;
    const char *key;
    void *state;
    for (size_t i = 0, n = 0; parts && map_next(&p->servers, &i, &key, &state); n++) {
        bool cut = is_on_lost_node(p->t, key) || blocks_backend_reuse(p, key);
        bool due = n % parts == p->t->turn % parts;
        if (str_eq(state, "0")) NEED(p, "disable server %s", key);
        if (cut) TIDY(p, "shutdown sessions server %s", key);
        /* Delete a round after disabling: an HAProxy thread may just have selected the server. */
        if (!str_eq(state, "0") && (cut || due)) TIDY(p, "del server %s", key);
    }
}

/* An old certificate stays in use until its replacement appears in the crt-list. */
static void plan_certificate_removal(struct planner *p) {
    char host[TABLE_CERTIFICATE_MAX];
    const char *name;
    for (size_t i = 0; map_next(&p->stored, &i, &name, NULL);) {
        snprintf(host, sizeof host, "%.*s", (int) strcspn(name, "_"), name);
        if (*host == '+') *host = '*';
        const struct table_certificate *c = map_get(&p->t->certificates, host);
        if (*name == '*' || (c && (str_eq(c->name, name) || !map_get(&p->listed, c->name))))
            continue;
        if (map_get(&p->listed, name)) NEED(p, "del ssl crt-list certificates %s", name);
        TIDY(p, "del ssl cert %s", name);
    }
}

/* --- the whole plan --------------------------------------------------------------------------- */

static int by_precedence(const void *a, const void *b) {
    const char *x = *(const char *const *) a, *y = *(const char *const *) b;
    if ((*x == '*') != (*y == '*')) return *x == '*' ? 1 : -1;
    return strcmp(y, x); /* a key comes before its prefixes */
}

static const char **keys_by_precedence(const struct map *m) {
    const char **keys = mem_array(map_len(m) + 1, sizeof *keys);
    if (!keys) return NULL;
    for (size_t i = 0, n = 0; map_next(m, &i, &keys[n], NULL);) n++;
    qsort(keys, map_len(m), sizeof *keys, by_precedence);
    return keys;
}

/* A protected /admin is added before the open /, and removed after it, so that / never gets its requests. */
static void plan_routes(struct planner *p) {
    auto_free const char **wanted = keys_by_precedence(&p->t->routes);
    auto_free const char **present = keys_by_precedence(&p->entries);
    if (!wanted || !present) {
        p->error = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < map_len(&p->t->routes); i++)
        plan_route_update(p, wanted[i], map_get(&p->t->routes, wanted[i]));
    for (size_t i = map_len(&p->entries); i-- > 0;)
        if (!str_eq(present[i], ROUTE_DIFF_READY) && !map_get(&p->t->routes, present[i]))
            NEED(p, "del map routes %s", present[i]);
}

static void plan_all(struct planner *p) {
    const char *key;
    void *value;
    /* HAProxy allows one certificate transaction at a time. */
    for (size_t i = 0; map_next(&p->stored, &i, &key, NULL);)
        if (*key == '*') TIDY(p, "abort ssl cert %s", key + 1);
    for (size_t i = 0; i < TABLE_MAPS; i++) plan_map_updates(p, i);
    plan_routes(p);
    plan_server_removal(p);
    for (size_t i = 0; map_next(&p->t->certificates, &i, &key, &value);)
        plan_certificate_install(p, key, value);
    plan_certificate_removal(p);
    for (size_t i = 0; i < TABLE_MAPS; i++) plan_stale_entry_removal(p, i);
    plan_route_map_entry(p, ROUTE_DIFF_READY, "yes");
}

int route_diff_plan(const struct route_table *t, uint32_t n_backends,
                    char *const answers[static ROUTE_DIFF_QUERIES], struct route_diff *ret) {
    struct planner p = {.t = t, .out = ret, .n_backends = n_backends};
    memcpy(p.next_free, pool_start, sizeof p.next_free);
    *ret = (struct route_diff){0};
    buf_init(&ret->commands, STEPS_BYTES);
    parse_responses(&p, answers);
    for (size_t i = 0; i < TABLE_MAPS; i++)
        parse_map_listing(&p, answers[ROUTE_DIFF_OTHER_MAPS + i], &p.maps[i]);
    if (!p.error) plan_all(&p);
    for (size_t i = 0; i < TABLE_MAPS; i++) map_fini(&p.maps[i]);
    map_fini(&p.used_options);
    map_fini(&p.weights);
    map_fini(&p.entries);
    map_fini(&p.servers);
    map_fini(&p.stored);
    map_fini(&p.listed);
    return p.error ? p.error : buf_error(&ret->commands);
}

uint32_t route_diff_backend_of(const struct map *backends, const char *key) {
    uintptr_t value = (uintptr_t) map_get(backends, key);
    return value ? (uint32_t) value - 1 : ROUTE_DIFF_BACKENDS;
}

int route_diff_plan_servers(const struct route_table *t, const struct map *backends, char *servers,
                            struct route_diff *ret) {
    struct planner p = {.t = t, .out = ret};
    const char *key;
    void *value;
    *ret = (struct route_diff){0};
    buf_init(&ret->commands, STEPS_BYTES);
    parse_servers(&p, servers);

    for (size_t i = 0; !p.error && map_next(&t->routes, &i, &key, &value);) {
        const struct table_route *r = value;
        uint32_t backend = route_diff_backend_of(backends, key);
        ensure(backend < ROUTE_DIFF_BACKENDS);
        for (size_t k = 0; k < r->n; k++) plan_server_update(&p, backend, &r->servers[k]);
    }
    if (!p.error) plan_server_removal(&p);

    map_fini(&p.weights);
    map_fini(&p.servers);
    return p.error ? p.error : buf_error(&ret->commands);
}

void route_diff_fini(struct route_diff *s) {
    map_fini(&s->backends);
    if (s->commands.data) explicit_bzero(s->commands.data, s->commands.len);
    buf_fini(&s->commands);
}
