// SPDX-License-Identifier: Apache-2.0
#include "agent/network/ports.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/port_owner.h"
#include "agent/network/reserved_ports.h"
#include "agent/store/changes.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/tenant.h"
#include "proto/model/tenant_index.h"
#include "runtime/keeper/client.h"

enum { RECONNECT_MS = 200 };

struct port {
    uint32_t protocol, number;
    char host_ip[64];
    enum ports_answer answer;
    bool ours;     /* no program of this machine has it: what comes for it is sent to tasks */
    bool changed;  /* that, and the kernel is to hear of it */
    bool listens;  /* somebody, where it was refused or left out */
    bool left_out; /* a tenant's, and a moment ago a program's: the proxy is not asked for it */
    int error;
    char holder[PORTS_HOLDER_MAX], at[PORTS_AT_MAX];
};

struct conn {
    uv_poll_t poll;
    struct keeper_client *client;
    struct ports *ports; /* NULL: given up */
};

struct ports {
    struct core *core;
    void (*answered)(void *ctx);
    void *ctx;
    char *socket;
    struct conn *conn;
    struct timer timer; /* connect again, or ask again for refused ones */
    uint64_t next_id, sent_id;
    struct port list[LIMIT_PORTS]; /* by_port */
    size_t n;
    bool full;          /* there are more than the list has */
    struct arena arena; /* the message that is wanted */
    Orlop__ProxyWant *want;
    bool searching;
    bool unsettled;                 /* the proxy may still work by an older list */
    struct port found[LIMIT_PORTS]; /* in the pool: those refused or left out; for a survey, all */
    size_t n_found;
    struct port_owners seen; /* by a survey */
    int64_t survey_mono_ms;  /* of the next */
    struct reserved_ports kept;
    char file[PATHS_FULL_MAX]; /* has them, too: */
    char saved[RESERVED_PORTS_TEXT_MAX];
    bool unsaved;
};

static void send_list(struct ports *p);
static void on_timer(void *ctx);

static void again_in(struct ports *p, int64_t ms) {
    timer_start(&p->timer, p->core->loop, ms, on_timer, p);
}

static bool leads_somewhere(const struct ports *p, const Orlop__ViewService *s,
                            const Orlop__Port *port);

static bool is_port(const struct port *x, uint32_t protocol, const char *host_ip, uint32_t number) {
    return x->protocol == protocol && x->number == number && str_eq(x->host_ip, host_ip);
}

static int by_port(const void *a, const void *b) {
    const struct port *x = a, *y = b;
    if (x->number != y->number) return x->number < y->number ? -1 : 1;
    if (x->protocol != y->protocol) return x->protocol < y->protocol ? -1 : 1;
    return strcmp(x->host_ip, y->host_ip);
}

static struct port *find_in(const struct port *v, size_t n, const struct port *probe) {
    return n ? bsearch(probe, v, n, sizeof *v, by_port) : NULL;
}

static struct port make_port(uint32_t protocol, const char *host_ip, uint32_t number) {
    struct port x = {.protocol = protocol, .number = number, .answer = PORTS_UNKNOWN};
    snprintf(x.host_ip, sizeof x.host_ip, "%s", host_ip);
    return x;
}

static struct port *find(const struct ports *p, uint32_t protocol, const char *host_ip,
                         uint32_t number) {
    struct port probe = make_port(protocol, host_ip, number);
    return find_in(p->list, p->n, &probe);
}

static uint32_t ip_protocol(Orlop__Port__Protocol protocol) {
    return protocol == ORLOP__PORT__PROTOCOL__UDP ? IPPROTO_UDP : IPPROTO_TCP;
}

static struct port *find_port(const struct ports *p, const Orlop__Port *port) {
    return find(p, ip_protocol(port->protocol), port->host_ip, port->published);
}

/* ---- what is a program's ---- */

static void load_kept(struct ports *p) {
    auto_free char *text = NULL;
    paths_state(&p->core->paths, "ports", p->file);
    if (fd_read_file(AT_FDCWD, p->file, RESERVED_PORTS_TEXT_MAX, &text, NULL) < 0) return;
    reserved_ports_parse(&p->kept, text, clock_mono_ms());
    reserved_ports_serialize(&p->kept, p->saved);
}

/* The next search writes them down. */
static void note_kept(struct ports *p) {
    static char text[RESERVED_PORTS_TEXT_MAX]; /* [loop] */
    reserved_ports_serialize(&p->kept, text);
    if (str_eq(text, p->saved)) return;
    memcpy(p->saved, text, strlen(text) + 1);
    p->unsaved = true;
}

static void save_kept(struct ports *p) {
    if (!p->unsaved) return;
    p->unsaved = false;
    int r = fd_replace_file(AT_FDCWD, p->file, p->saved, strlen(p->saved), 0600);
    if (r < 0)
        log_warn("port.kept", "err=\"%s\" next=\"reservations are lost on reboot\"", err_text(r));
}

/* An administrator who stops a program of the machine's and starts an app in its place waits for nothing. */
static void leave_out(struct ports *p) {
    int64_t now = clock_mono_ms();
    const char *key;
    void *value;
    for (size_t i = 0; i < p->n; i++) p->list[i].left_out = false;
    for (size_t i = 0; p->kept.n && map_next(astore_services(p->core->store), &i, &key, &value);) {
        const Orlop__ViewService *s = ((struct astore_object *) value)->message;
        for (size_t k = 0; tenant_of(s->app).set && k < s->n_ports; k++) {
            struct port *x = find_port(p, s->ports[k]);
            if (x && leads_somewhere(p, s, s->ports[k]))
                x->left_out =
                    reserved_ports_recently_used(&p->kept, x->protocol, x->number, x->host_ip, now);
        }
    }
}

/* The proxy's sockets are no program's. Where one has a wanted port, the search finds it. */
static void drop_wanted(struct ports *p, const struct port *v, size_t n) {
    for (size_t i = 0; i < n; i++)
        port_owners_drop(&p->seen, v[i].protocol, v[i].host_ip, v[i].number);
}

static void survey(void *ctx) {
    struct ports *p = ctx;
    port_owners_read(&p->seen);
    drop_wanted(p, p->found, p->n_found);
}

static void save(void *ctx) {
    save_kept(ctx);
}

static void saved(void *ctx) {
    struct ports *p = ctx;
    p->searching = false;
}

static void survey_done(void *ctx) {
    struct ports *p = ctx;
    drop_wanted(p, p->list, p->n); /* those that have come meanwhile */
    reserved_ports_record_host_sockets(&p->kept, &p->seen, clock_mono_ms());
    port_owners_fini(&p->seen);
    note_kept(p);
    core_queue_job(p->core, CORE_QUERIES, "(ports)", save, saved, ctx);
}

void ports_survey(struct ports *p, int64_t now_mono_ms) {
    if (p->searching || p->unsettled || p->core->stop != CORE_RUNS) return;
    if (now_mono_ms < p->survey_mono_ms) return;
    p->survey_mono_ms = now_mono_ms + PORTS_SURVEY_MS;
    p->n_found = p->n;
    memcpy(p->found, p->list, p->n * sizeof *p->list);
    p->searching = true;
    core_queue_job(p->core, CORE_QUERIES, "(ports)", survey, survey_done, p);
}

/* ---- the answer ---- */

static void search(void *ctx) {
    struct ports *p = ctx;
    struct port_owners all = {0};
    save_kept(p);
    for (size_t i = 0; i < p->n_found; i++)
        p->found[i].listens =
            port_owner_find(&all, p->found[i].protocol, p->found[i].host_ip, p->found[i].number,
                            p->found[i].holder, p->found[i].at);
    port_owners_fini(&all);
}

static void take_refusals(struct ports *p, const Orlop__ProxyReply *r) {
    p->n_found = 0;
    for (size_t i = 0; i < r->n_refused && p->n_found < LIMIT_PORTS; i++) {
        const Orlop__ProxyRefusal *f = r->refused[i];
        struct port *x = find(p, f->protocol, f->host_ip, f->port);
        if (!x) continue;
        p->found[p->n_found] = *x;
        p->found[p->n_found++].error = f->error;
    }
    for (size_t i = 0; i < p->n && p->n_found < LIMIT_PORTS; i++) {
        if (!p->list[i].left_out) continue;
        p->found[p->n_found] = p->list[i];
        p->found[p->n_found++].error = EADDRINUSE;
    }
}

static const struct port *refusal_of(const struct ports *p, const struct port *x) {
    for (size_t i = 0; i < p->n_found; i++)
        if (is_port(&p->found[i], x->protocol, x->host_ip, x->number)) return &p->found[i];
    return NULL;
}

/* The services whose ports this node forwards from now on, or not any more. */
static void note_changed(struct ports *p) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(astore_services(p->core->store), &i, &key, &value);) {
        const Orlop__ViewService *s = ((struct astore_object *) value)->message;
        for (size_t k = 0; k < s->n_ports; k++) {
            const struct port *x = find_port(p, s->ports[k]);
            if (!x || !x->changed) continue;
            store_changes_service(astore_changes(p->core->store), s);
            break;
        }
    }
    for (size_t i = 0; i < p->n; i++) p->list[i].changed = false;
}

static bool settle(struct port *x, bool ours) {
    x->changed = ours != x->ours;
    x->ours = ours;
    return x->changed;
}

/* What is refused is somebody's if he listens there: it may be an address that this machine does not have yet, or
 * the port that a program's own connection leaves by. Until that is found out it is as it was. */
static void take_answer(struct ports *p) {
    bool changed = false;
    int64_t now = clock_mono_ms();
    for (size_t i = 0; i < p->n; i++) {
        struct port *x = &p->list[i];
        if (refusal_of(p, x)) continue;
        x->answer = PORTS_HELD;
        changed |= settle(x, true);
        reserved_ports_drop_expired(&p->kept, x->protocol, x->number, x->host_ip, now);
    }
    note_kept(p);
    if (changed) note_changed(p);
}

/* One that was left out is nobody's until the proxy has been asked for it. */
static bool take_found(struct ports *p, const struct port *found) {
    struct port *x = find(p, found->protocol, found->host_ip, found->number);
    if (!x) return false;
    bool told = x->answer == PORTS_REFUSED;
    x->answer = PORTS_REFUSED;
    x->error = found->error;
    x->listens = found->listens;
    if (x->listens || !found->left_out) memcpy(x->holder, found->holder, sizeof x->holder);
    if (!told)
        log_warn("port.refused", "port=%u host_ip=\"%s\" err=\"%s\" holder=\"%s\"", x->number,
                 x->host_ip, err_text(x->error), x->holder);
    return settle(x, !x->listens && !x->left_out && !found->left_out);
}

static void search_done(void *ctx) {
    struct ports *p = ctx;
    bool changed = false;
    int64_t now = clock_mono_ms();
    p->searching = false;
    for (size_t i = 0; i < p->n_found; i++) {
        const struct port *x = &p->found[i];
        if (x->listens) reserved_ports_record_use(&p->kept, x->protocol, x->number, x->at, now);
    }
    note_kept(p);
    leave_out(p);
    for (size_t i = 0; i < p->n_found; i++) changed |= take_found(p, &p->found[i]);
    if (changed) note_changed(p);
    p->answered(p->ctx);
}

static void on_reply(struct ports *p, const Orlop__ProxyReply *r) {
    if (r->id == p->sent_id) p->unsettled = false;
    if (r->id != p->sent_id || p->searching) {
        if (p->searching) again_in(p, RECONNECT_MS);
        return;
    }
    take_refusals(p, r);
    take_answer(p);
    if (p->n_found || p->unsaved) {
        p->searching = true;
        /* Starts wait for it: by a name of its own it is not behind what viewers ask. */
        core_queue_job(p->core, CORE_QUERIES, "(ports)", search, search_done, p);
        again_in(p, PORTS_RETRY_MS);
    }
    p->answered(p->ctx);
}

/* ---- connection ---- */

static void on_conn_closed(uv_handle_t *h) {
    struct conn *c = h->data;
    keeper_client_free(c->client);
    mem_free(c);
}

static void conn_drop(struct ports *p) {
    struct conn *c = p->conn;
    p->conn = NULL;
    if (!c) return;
    c->ports = NULL;
    uv_poll_stop(&c->poll);
    uv_close((uv_handle_t *) &c->poll, on_conn_closed);
}

static void on_poll(uv_poll_t *h, int status, int events) {
    struct conn *c = h->data;
    (void) events;
    while (c->ports) {
        Orlop__ProxyReply *r = NULL;
        int e = status < 0 ? status : proxy_client_read(c->client, &r, NULL);
        if (e == -EAGAIN) return;
        if (e == 0) {
            on_reply(c->ports, r);
            proxy_reply_free(r);
            continue;
        }
        struct ports *p = c->ports; /* its next life gets the whole list again */
        conn_drop(p);
        again_in(p, RECONNECT_MS);
    }
}

static int connect_now(struct ports *p) {
    struct conn *c = mem_zalloc(sizeof *c);
    int r = c ? keeper_client_open(p->socket, &c->client, NULL) : -ENOMEM;
    if (r < 0) {
        mem_free(c);
        return r;
    }
    c->ports = p;
    c->poll.data = c;
    r = uv_poll_init(p->core->loop, &c->poll, keeper_client_fd(c->client));
    if (r < 0) {
        keeper_client_free(c->client);
        mem_free(c);
        return r;
    }
    p->conn = c;
    uv_poll_start(&c->poll, UV_READABLE, on_poll);
    return 0;
}

/* What is wanted, but for what is left out. */
static int send_wanted(struct ports *p) {
    static Orlop__ProxyPort *ports[LIMIT_PORTS]; /* [loop] */
    Orlop__ProxyWant w = *p->want;
    w.ports = ports;
    w.n_ports = 0;
    leave_out(p);
    for (size_t i = 0; i < p->want->n_ports; i++) {
        Orlop__ProxyPort *x = p->want->ports[i];
        if (!find(p, x->protocol, x->host_ip, x->port)->left_out) ports[w.n_ports++] = x;
    }
    w.id = p->sent_id = ++p->next_id;
    return proxy_client_send(p->conn->client, &w, NULL);
}

static void send_list(struct ports *p) {
    if (!p->want) return;
    int r = p->conn ? 0 : connect_now(p);
    if (r == 0) {
        r = send_wanted(p);
        if (r < 0 && r != -EAGAIN) conn_drop(p);
    }
    if (r < 0) again_in(p, RECONNECT_MS);
}

static void on_timer(void *ctx) {
    send_list(ctx);
}

/* ---- the list ---- */

/* It is one packet, and the proxy has a budget for what it reads. Its targets are for who asks from this
 * machine's loopback or by IPv6: of thousands of replicas these get some, not all. */
enum { PORT_BYTES = 16, LIST_BYTES = LIMIT_PORTS * 16 };

struct wanted_port {
    const Orlop__ViewService *service;
    const Orlop__Port *port;
    size_t place; /* among those of the service */
    size_t n_targets;
};

/* Among other machines a port of mode host leads to tasks of this one alone. */
static bool leads_to(const struct ports *p, const Orlop__Port *port, const Orlop__Endpoint *e) {
    if (port->slot && e->slot != port->slot) return false;
    return !port->host || !astore_info(p->core->store)->number ||
           astore_task(p->core->store, e->task);
}

static bool leads_somewhere(const struct ports *p, const Orlop__ViewService *s,
                            const Orlop__Port *port) {
    if (!port->host || !astore_info(p->core->store)->number) return true;
    for (size_t i = 0; i < s->n_endpoints; i++)
        if (leads_to(p, port, s->endpoints[i])) return true;
    return false;
}

static bool is_target(const struct ports *p, const Orlop__ViewService *s, const Orlop__Port *port,
                      size_t endpoint) {
    return s->endpoints[endpoint]->serving && leads_to(p, port, s->endpoints[endpoint]);
}

/* MOST of them, from the whole of the list. */
static int add_targets(const struct ports *p, struct arena *a, Orlop__ProxyPort *out,
                       const struct wanted_port *x, size_t most) {
    size_t n = x->n_targets < most ? x->n_targets : most, seen = 0;
    out->targets = arena_alloc(a, (n + 1) * sizeof *out->targets);
    if (!out->targets) return -ENOMEM;
    for (size_t i = 0; i < x->service->n_endpoints && out->n_targets < n; i++) {
        if (!is_target(p, x->service, x->port, i)) continue;
        if (seen++ < out->n_targets * x->n_targets / n) continue;
        Orlop__ProxyTarget *t = arena_alloc(a, sizeof *t);
        if (!t) return -ENOMEM;
        orlop__proxy_target__init(t);
        t->address = x->service->endpoints[i]->address;
        t->port = x->port->target;
        out->targets[out->n_targets++] = t;
    }
    return 0;
}

static int add_port(const struct ports *p, struct arena *a, Orlop__ProxyWant *w,
                    const struct wanted_port *x, size_t most) {
    Orlop__ProxyPort *out = arena_alloc(a, sizeof *out);
    if (!out) return -ENOMEM;
    orlop__proxy_port__init(out);
    out->protocol = ip_protocol(x->port->protocol);
    out->port = x->port->published;
    out->tenant = tenant_index(x->service->app);
    out->host_ip = arena_strdup(a, x->port->host_ip);
    if (!out->host_ip) return -ENOMEM;
    w->ports[w->n_ports++] = out;
    return add_targets(p, a, out, x, most);
}

/* Ids of services grow: who was there first keeps its ports. */
static int by_age(const void *a, const void *b) {
    const struct wanted_port *x = a, *y = b;
    if (x->service->id != y->service->id) return x->service->id < y->service->id ? -1 : 1;
    return (x->place > y->place) - (x->place < y->place);
}

static size_t collect_wanted(const struct ports *p, struct wanted_port *ret) {
    const char *key;
    void *value;
    size_t n = 0;
    for (size_t i = 0; map_next(astore_services(p->core->store), &i, &key, &value);) {
        const Orlop__ViewService *s = ((struct astore_object *) value)->message;
        for (size_t k = 0; k < s->n_ports; k++) {
            const Orlop__Port *port = s->ports[k];
            if (port->published == 0 ||
                strlen(port->host_ip) >= sizeof((struct port *) 0)->host_ip ||
                !leads_somewhere(p, s, port))
                continue;
            if (ret) ret[n] = (struct wanted_port){.service = s, .port = port, .place = k};
            n++;
        }
    }
    return n;
}

/* As many as one packet has room for: how many. */
static size_t fit(const struct ports *p, struct wanted_port *v, size_t n) {
    size_t bytes = 0, fits = 0;
    while (fits < n && fits < LIMIT_PORTS) {
        struct wanted_port *x = &v[fits];
        bytes += PORT_BYTES + strlen(x->port->host_ip);
        if (bytes > LIMIT_PACKET_BYTES - LIST_BYTES) break;
        for (size_t i = 0; i < x->service->n_endpoints; i++)
            x->n_targets += is_target(p, x->service, x->port, i);
        fits++;
    }
    return fits;
}

/* What each port may have of its targets, so that all together are not more than LIMIT_PORTS. */
static size_t share(const struct wanted_port *v, size_t n) {
    size_t low = 1, high = LIMIT_PORTS;
    while (low < high) {
        size_t middle = (low + high + 1) / 2, sum = 0;
        for (size_t i = 0; i < n; i++) sum += v[i].n_targets < middle ? v[i].n_targets : middle;
        if (sum <= LIMIT_PORTS)
            low = middle;
        else
            high = middle - 1;
    }
    return low;
}

static Orlop__ProxyWant *build(struct ports *p, struct arena *a) {
    size_t n = collect_wanted(p, NULL);
    auto_free struct wanted_port *wanted = mem_array(n + 1, sizeof *wanted);
    Orlop__ProxyWant *w = arena_alloc(a, sizeof *w);
    if (!w || !wanted) return NULL;
    orlop__proxy_want__init(w);
    (void) collect_wanted(p, wanted);
    if (n > 1) qsort(wanted, n, sizeof *wanted, by_age);
    size_t fits = fit(p, wanted, n), most = share(wanted, fits);
    p->full = fits < n;
    core_set_limit_usage(p->core, NODE_LIMIT_PORTS, n, LIMIT_PORTS);
    w->ports = arena_alloc(a, (fits + 1) * sizeof *w->ports);
    for (size_t i = 0; w->ports && i < fits; i++)
        if (add_port(p, a, w, &wanted[i], most) < 0) return NULL;
    return w->ports ? w : NULL;
}

static bool same(const Orlop__ProxyWant *a, const Orlop__ProxyWant *b) {
    size_t la, lb;
    auto_free uint8_t *pa = a ? pb_pack(&a->base, &la) : NULL;
    auto_free uint8_t *pb = b ? pb_pack(&b->base, &lb) : NULL;
    return pa && pb && la == lb && memcmp(pa, pb, la) == 0;
}

/* Keep what is known of the ports that stay. */
static void take_list(struct ports *p) {
    static struct port old[LIMIT_PORTS]; /* [loop] */
    size_t n_old = p->n, n = 0;
    memcpy(old, p->list, n_old * sizeof *old);
    p->n = p->want->n_ports;
    for (size_t i = 0; i < p->n; i++) {
        const Orlop__ProxyPort *w = p->want->ports[i];
        p->list[i] = make_port(w->protocol, w->host_ip, w->port);
        const struct port *before = find_in(old, n_old, &p->list[i]);
        if (before) p->list[i] = *before;
    }
    if (p->n > 1) qsort(p->list, p->n, sizeof *p->list, by_port);
    for (size_t i = 0; i < p->n; i++)
        if (n == 0 || by_port(&p->list[n - 1], &p->list[i]) != 0) p->list[n++] = p->list[i];
    p->n = n;
}

void ports_update(struct ports *p) {
    struct arena a;
    arena_init(&a, 32 << 20);
    Orlop__ProxyWant *w = build(p, &a);
    if (!w) core_fatal("cannot list the published ports", -ENOMEM);
    w->id = p->want ? p->want->id : 0;
    if (same(w, p->want) || (w->n_ports == 0 && !p->want)) {
        arena_fini(&a);
        return;
    }
    arena_fini(&p->arena);
    p->arena = a; /* the message is not unpacked into it any more: the allocator's self-pointer is
                     unused */
    p->want = w;
    p->unsettled = true;
    take_list(p);
    send_list(p);
}

bool ports_settled(const struct ports *p) {
    return !p->unsettled;
}

bool ports_pending(const struct ports *p) {
    return p->unsettled && p->conn;
}

bool ports_forwards(const struct ports *p, const Orlop__Port *port) {
    const struct port *x = find_port(p, port);
    return x && x->ours;
}

size_t ports_taken(const struct ports *p, Orlop__TakenPort ret[static PORTS_REPORTED_MAX]) {
    size_t n = 0;
    for (size_t i = 0; i < p->n && n < PORTS_REPORTED_MAX; i++) {
        const struct port *x = &p->list[i];
        if (x->answer != PORTS_REFUSED || x->ours) continue;
        orlop__taken_port__init(&ret[n]);
        ret[n].protocol = x->protocol;
        ret[n++].port = x->number;
    }
    return n;
}

static void say_refused(const struct port *x, size_t n, char text[static ERR_TEXT_MAX]) {
    char why[ERR_TEXT_MAX];
    if (x->left_out && !x->listens)
        snprintf(
            why, sizeof why,
            "was recently used by %s: tenants can publish it once it has been free for %d minutes",
            *x->holder ? x->holder : "a host process", RESERVED_PORTS_MINUTES);
    else if (x->error == ENOSPC)
        snprintf(why, sizeof why, "cannot be published: this node already publishes %zu ports", n);
    else if (x->error != EADDRINUSE)
        snprintf(why, sizeof why, "cannot be published: %s", err_text(x->error));
    else
        snprintf(why, sizeof why, "is taken%s%s", *x->holder ? " by " : "", x->holder);
    snprintf(text, ERR_TEXT_MAX, "port %s%s%u/%s %.160s", x->host_ip, *x->host_ip ? ":" : "",
             x->number, x->protocol == IPPROTO_TCP ? "tcp" : "udp", why);
}

/* What is known of PORT of S. It may be one that there was no room for in the list. */
static struct port look_up(const struct ports *p, const Orlop__ViewService *s,
                           const Orlop__Port *port) {
    struct port x = make_port(ip_protocol(port->protocol), port->host_ip, port->published);
    const struct port *found = find_in(p->list, p->n, &x);
    if (found) return *found;
    bool wanted = port->published && leads_somewhere(p, s, port);
    x.answer = wanted && p->full ? PORTS_REFUSED : PORTS_HELD;
    x.error = ENOSPC;
    return x;
}

enum ports_answer ports_task_status(const struct ports *p, const Orlop__TaskSpec *task,
                                    char text[static ERR_TEXT_MAX]) {
    enum ports_answer worst = PORTS_HELD;
    const char *key;
    void *value;
    for (size_t i = 0; map_next(astore_services(p->core->store), &i, &key, &value);) {
        const Orlop__ViewService *s = ((struct astore_object *) value)->message;
        if (!str_eq(s->app, task->app) || !str_eq(s->service, task->service)) continue;
        for (size_t k = 0; k < s->n_ports; k++) {
            if (s->ports[k]->slot && s->ports[k]->slot != task->slot) continue;
            struct port x = look_up(p, s, s->ports[k]);
            if (x.answer <= worst) continue;
            worst = x.answer;
            if (tenant_of(task->app).set)
                *x.holder = 0; /* what runs here is none of its business */
            if (worst == PORTS_REFUSED) say_refused(&x, p->n, text);
        }
    }
    return worst;
}

int ports_new(struct core *core, const char *socket, void (*answered)(void *ctx), void *ctx,
              struct ports **ret) {
    struct ports *p = mem_zalloc(sizeof *p);
    if (!p) return -ENOMEM;
    p->core = core;
    p->answered = answered;
    p->ctx = ctx;
    p->socket = mem_strdup(socket);
    if (!p->socket) {
        mem_free(p);
        return -ENOMEM;
    }
    arena_init(&p->arena, 0);
    load_kept(p);
    *ret = p;
    return 0;
}

void ports_close(struct ports *p) {
    if (!p) return;
    conn_drop(p);
    timer_stop(&p->timer);
    arena_fini(&p->arena);
    mem_free(p->socket);
    mem_free(p);
}
