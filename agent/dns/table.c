// SPDX-License-Identifier: Apache-2.0
#include "agent/dns/table.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/model/defaults.h"
#include "proto/model/ipv6_map.h"
#include "proto/model/limits.h"
#include "proto/model/template.h"
#include "proto/model/tenant.h"

enum { TTL = DEFAULT_DNS_TTL_S };

/* Everything below says first which service it comes from: that is how it goes again. */

/* One (network, name). Services that share a name have theirs side by side; names of one service share
 * their addresses. */
struct record {
    uint64_t service;
    uint32_t network;
    uint32_t n; /* 0 = the name is known and has no address */
    const uint32_t *addresses;
    const char *name;
};

/* One (network, address): backwards, and who an asker is. */
struct owner {
    uint64_t service;
    uint32_t network, address;
    const char *name;
    const char *app;
    const char *task; /* NULL = a VIP */
};

/* What the tasks of a service call somebody. */
struct link {
    uint64_t service;
    const char *alias, *name;
};

/* Owns what a service's items point to. */
struct text {
    uint64_t service;
    struct strv words;
    uint32_t *addresses; /* the VIP, those that serve, all */
};

/* An array of such items, sorted by what it is looked up by. */
struct items {
    void *v;
    size_t n, cap;
};

struct place {
    uint32_t id, subnet, mask, gateway;
    bool internal, macvlan;
    char name[64]; /* the network's; "" if it is longer than a label */
};

struct dns_table {
    struct place *places; /* by id */
    size_t n_places;
    struct ipv6_map *ipv6;
    struct items records; /* struct record, by network, name, service, address */
    struct items owners;  /* struct owner, by address, network */
    struct items tasks;   /* struct owner: those of tasks, by task */
    struct items links;   /* struct link, by service, alias */
    struct items texts;   /* struct text, by service */
};

static int order(uint32_t a, uint32_t b) {
    return a < b ? -1 : a > b;
}

static int by_service(const void *a, const void *b) {
    const uint64_t *x = a, *y = b; /* the first member of every item */
    return *x < *y ? -1 : *x > *y;
}

static int by_id(const void *a, const void *b) {
    return order(((const struct place *) a)->id, ((const struct place *) b)->id);
}

static int by_name(const void *a, const void *b) {
    const struct record *x = a, *y = b;
    int r = order(x->network, y->network);
    if (r == 0) r = strcmp(x->name, y->name);
    if (r == 0) r = by_service(x, y);
    return r ? r : order(x->n ? *x->addresses : 0, y->n ? *y->addresses : 0);
}

static int by_address(const void *a, const void *b) {
    const struct owner *x = a, *y = b;
    int r = order(x->address, y->address);
    return r ? r : order(x->network, y->network);
}

static int by_slot(const void *a, const void *b) {
    const uint32_t *x = a, *y = b;
    return order(*x, *y);
}

static int by_task(const void *a, const void *b) {
    const struct owner *x = a, *y = b;
    int r = strcmp(x->task, y->task);
    return r ? r : by_address(x, y);
}

static int by_alias(const void *a, const void *b) {
    int r = by_service(a, b);
    return r ? r : strcmp(((const struct link *) a)->alias, ((const struct link *) b)->alias);
}

static void text_fini(struct text *t) {
    strv_fini(&t->words);
    mem_free(t->addresses);
}

/* --- building --- */

static int reserve(struct items *a, size_t more, size_t size) {
    return vec__grow((void *) &a->v, &a->cap, a->n + more, size);
}

static int add(struct items *a, const void *item, size_t size) {
    if (reserve(a, 1, size) < 0) return -ENOMEM;
    memcpy((char *) a->v + a->n++ * size, item, size);
    return 0;
}

/* A service on its way into the table. */
struct builder {
    struct dns_table *table;
    const Orlop__ViewService *service;
    struct text *text;
    const char *app;
    const char *hostname; /* the alias that has {{.Task.Slot}}, or NULL */
    uint32_t *slots;      /* of those that serve, sorted */
    size_t n_serving;
};

/* TEXT (may be NULL: out of memory) now belongs to the service; lower case. */
static const char *keep(struct builder *b, char *text) {
    if (!text) return NULL;
    for (char *p = text; *p; p++)
        if (*p >= 'A' && *p <= 'Z') *p = (char) (*p + ('a' - 'A'));
    if (strv_take(&b->text->words, text) == 0) return text;
    mem_free(text);
    return NULL;
}

/* NAME (NULL: out of memory) has these addresses; without any it is known all the same. */
static int add_name(struct builder *b, const char *name, const uint32_t *addresses, size_t n) {
    if (!name) return -ENOMEM;
    struct record r = {b->service->id, b->service->network, (uint32_t) n, addresses, name};
    return add(&b->table->records, &r, sizeof r);
}

static int add_owner(struct builder *b, uint32_t address, const char *name, const char *task) {
    struct owner o = {b->service->id, b->service->network, address, name, b->app, task};
    int r = add(&b->table->owners, &o, sizeof o);
    return r == 0 && task ? add(&b->table->tasks, &o, sizeof o) : r;
}

/* Skips a host name that has placeholders of the node or the task, or that duplicates TASK_NAME. */
static int add_hostname(struct builder *b, uint32_t slot, const char *task_name,
                        const uint32_t *address) {
    char number[16], name[DNS_NAME_MAX];
    snprintf(number, sizeof number, "%u", slot);
    struct template_values values = {
        {[TEMPLATE_SERVICE_NAME] = b->service->service, [TEMPLATE_TASK_SLOT] = number}};
    if (template_expand(b->hostname, &values, name, sizeof name) >= sizeof name ||
        strstr(name, "{{") || strcasecmp(name, task_name) == 0)
        return 0;
    return add_name(b, keep(b, mem_strdup(name)), address, 1);
}

/* The tasks of V, each by its own name. While a slot's old and new task overlap, the serving one
 * has it. */
static int add_tasks(struct builder *b) {
    const Orlop__ViewService *v = b->service;
    const uint32_t *all = b->text->addresses + 1 + b->n_serving;
    for (size_t i = 0; i < v->n_endpoints; i++) {
        const Orlop__Endpoint *e = v->endpoints[i];
        const char *name =
            keep(b, mem_printf("%s-%s-%u", tenant_bare(v->app), v->service, e->slot));
        const char *task = keep(b, mem_strdup(e->task));
        if (!name || !task) return -ENOMEM;
        bool shadowed =
            !e->serving && bsearch(&e->slot, b->slots, b->n_serving, sizeof *b->slots, by_slot);
        int r = shadowed ? 0 : add_name(b, name, &all[i], 1);
        if (r == 0 && !shadowed && !str_empty(v->cloned_from))
            r = add_name(b, keep(b, mem_printf("%s-%s-%u", v->cloned_from, v->service, e->slot)),
                         &all[i], 1);
        if (r == 0 && !shadowed && b->hostname) r = add_hostname(b, e->slot, name, &all[i]);
        if (r == 0) r = add_owner(b, e->address, name, task);
        if (r < 0) return r;
    }
    return 0;
}

static int add_links(struct builder *b) {
    for (size_t i = 0; i < b->service->n_links; i++) {
        const Orlop__KeyValue *kv = b->service->links[i];
        struct link l = {b->service->id, keep(b, mem_strdup(kv->key)),
                         keep(b, mem_strdup(kv->value))};
        int r = l.alias && l.name ? add(&b->table->links, &l, sizeof l) : -ENOMEM;
        if (r < 0) return r;
    }
    return 0;
}

static int collect_addresses(struct builder *b) {
    const Orlop__ViewService *v = b->service;
    uint32_t *to = mem_array(2 * v->n_endpoints + 1, sizeof *to);
    b->slots = mem_array(v->n_endpoints + 1, sizeof *b->slots);
    b->text->addresses = to;
    if (!to || !b->slots) return -ENOMEM;
    *to++ = v->vip;
    for (size_t i = 0; i < v->n_endpoints; i++) {
        if (!v->endpoints[i]->serving) continue;
        b->slots[b->n_serving++] = v->endpoints[i]->slot;
        *to++ = v->endpoints[i]->address;
    }
    for (size_t i = 0; i < v->n_endpoints; i++) *to++ = v->endpoints[i]->address;
    qsort(b->slots, b->n_serving, sizeof *b->slots, by_slot);
    return 0;
}

static int add_names(struct builder *b) {
    const Orlop__ViewService *v = b->service;
    const uint32_t *serving = b->text->addresses + 1, *to = v->vip ? b->text->addresses : serving;
    size_t n = b->n_serving, n_to = v->vip ? 1 : n;
    const char *app = tenant_bare(v->app); /* its networks have nobody else's apps */
    const char *full = keep(b, mem_printf("%s.%s", v->service, app));
    b->app = keep(b, mem_strdup(app));
    if (!b->app || !full) return -ENOMEM;
    int r = 0;
    bool by_service = !v->no_service_name;
    if (by_service) r = add_name(b, keep(b, mem_strdup(v->service)), to, n_to);
    if (r == 0 && by_service) r = add_name(b, full, to, n_to);
    for (size_t i = 0; r == 0 && i < v->n_aliases; i++) {
        if (template_has(v->aliases[i], TEMPLATE_TASK_SLOT))
            b->hostname = v->aliases[i];
        else
            r = add_name(b, keep(b, mem_strdup(v->aliases[i])), to, n_to);
    }
    if (r == 0) r = add_name(b, keep(b, mem_printf("tasks.%s", v->service)), serving, n);
    if (r == 0) r = add_name(b, keep(b, mem_printf("tasks.%s.%s", v->service, app)), serving, n);
    const char *original = str_empty(v->cloned_from) ? NULL : v->cloned_from;
    if (r == 0 && original && by_service)
        r = add_name(b, keep(b, mem_printf("%s.%s", v->service, original)), to, n_to);
    if (r == 0 && original)
        r = add_name(b, keep(b, mem_printf("tasks.%s.%s", v->service, original)), serving, n);
    if (r == 0 && v->vip) r = add_owner(b, v->vip, full, NULL);
    return r == 0 ? add_tasks(b) : r;
}

static int add_service(struct dns_table *t, const Orlop__ViewService *v) {
    struct text text = {.service = v->id};
    struct builder b = {.table = t, .service = v, .text = &text};
    int r = collect_addresses(&b);
    if (r == 0) r = add_names(&b);
    if (r == 0) r = add_links(&b);
    if (r == 0) r = add(&t->texts, &text, sizeof text);
    if (r < 0) text_fini(&text);
    mem_free(b.slots);
    return r;
}

static void add_place(struct dns_table *t, const Orlop__ViewNetwork *v) {
    uint32_t mask =
        v->prefix_len == 0 || v->prefix_len > 32 ? 0 : UINT32_MAX << (32 - v->prefix_len);
    t->places[t->n_places++] = (struct place){.id = v->id,
                                              .subnet = v->subnet & mask,
                                              .mask = mask,
                                              .gateway = v->gateway,
                                              .macvlan = v->macvlan != NULL,
                                              .internal = v->internal};
    if (strlen(v->name) < sizeof t->places->name)
        memcpy(t->places[t->n_places - 1].name, v->name, strlen(v->name));
}

static void sort(struct items *a, size_t size, int (*compare)(const void *, const void *)) {
    if (a->n > 1) qsort(a->v, a->n, size, compare);
}

static int build(struct dns_table *t, Orlop__ViewNetwork *const *networks, size_t n_networks,
                 Orlop__ViewService *const *services, size_t n_services) {
    t->places = mem_array(n_networks + 1, sizeof *t->places);
    if (!t->places || ipv6_map_new(networks, n_networks, &t->ipv6) < 0) return -ENOMEM;
    for (size_t i = 0; i < n_networks; i++) add_place(t, networks[i]);
    for (size_t i = 0; i < n_services; i++) {
        int r = add_service(t, services[i]);
        if (r < 0) return r;
    }
    qsort(t->places, t->n_places, sizeof *t->places, by_id);
    sort(&t->records, sizeof(struct record), by_name);
    sort(&t->owners, sizeof(struct owner), by_address);
    sort(&t->tasks, sizeof(struct owner), by_task);
    sort(&t->links, sizeof(struct link), by_alias);
    sort(&t->texts, sizeof(struct text), by_service);
    return 0;
}

int dns_table_new(Orlop__ViewNetwork *const *networks, size_t n_networks,
                  Orlop__ViewService *const *services, size_t n_services, struct dns_table **ret) {
    struct dns_table *t = mem_zalloc(sizeof *t);
    if (!t) return -ENOMEM;
    int r = build(t, networks, n_networks, services, n_services);
    if (r < 0) {
        dns_table_free(t);
        return r;
    }
    *ret = t;
    return 0;
}

void dns_table_free(struct dns_table *t) {
    if (!t) return;
    struct text *texts = t->texts.v;
    for (size_t i = 0; i < t->texts.n; i++) text_fini(&texts[i]);
    mem_free(t->places);
    ipv6_map_free(t->ipv6);
    mem_free(t->records.v);
    mem_free(t->owners.v);
    mem_free(t->tasks.v);
    mem_free(t->links.v);
    mem_free(t->texts.v);
    mem_free(t);
}

/* --- changing --- */

/* The services that are made anew or gone, sorted. */
struct touched {
    uint64_t *ids;
    size_t n;
};

static bool is_touched(const struct touched *t, const void *item) {
    uint64_t id;
    memcpy(&id, item, sizeof id);
    if (t->n == 1) return t->ids[0] == id;
    return bsearch(&id, t->ids, t->n, sizeof id, by_service) != NULL;
}

static int touch(struct touched *t, Orlop__ViewService *const *services, size_t n,
                 const uint64_t *gone, size_t n_gone) {
    t->ids = mem_array(n + n_gone + 1, sizeof *t->ids);
    if (!t->ids) return -ENOMEM;
    for (size_t i = 0; i < n; i++) t->ids[t->n++] = services[i]->id;
    for (size_t i = 0; i < n_gone; i++) t->ids[t->n++] = gone[i];
    qsort(t->ids, t->n, sizeof *t->ids, by_service);
    return 0;
}

/* Throw out what is touched; what lies between moves up in one piece. */
static void drop_touched(struct items *all, size_t size, const struct touched *t) {
    char *v = all->v;
    size_t kept = 0, run = 0;
    for (size_t i = 0; i <= all->n; i++) {
        if (i < all->n && !is_touched(t, v + i * size)) continue;
        if (kept != run && i > run) memmove(v + kept * size, v + run * size, (i - run) * size);
        kept += i - run;
        run = i + 1;
    }
    all->n = kept;
}

/* How many of ALL come before ITEM. */
static size_t place_of(const struct items *all, size_t n, const void *item, size_t size,
                       int (*compare)(const void *, const void *)) {
    size_t low = 0, high = n;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (compare((const char *) all->v + mid * size, item) < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

/* ALL has room for NEW. From the end: each piece moves once. */
static void replace(struct items *all, const struct items *new, size_t size,
                    const struct touched *t, int (*compare)(const void *, const void *)) {
    drop_touched(all, size, t);
    char *v = all->v;
    size_t end = all->n;
    all->n += new->n;
    for (size_t i = new->n; i-- > 0;) {
        const char *item = (const char *) new->v + i *size;
        size_t at = place_of(all, end, item, size, compare);
        if (end > at) memmove(v + (at + i + 1) * size, v + at * size, (end - at) * size);
        memcpy(v + (at + i) * size, item, size);
        end = at;
    }
}

static int reserve_all(struct dns_table *t, const struct dns_table *new) {
    int r = reserve(&t->records, new->records.n, sizeof(struct record));
    if (r == 0) r = reserve(&t->owners, new->owners.n, sizeof(struct owner));
    if (r == 0) r = reserve(&t->tasks, new->tasks.n, sizeof(struct owner));
    if (r == 0) r = reserve(&t->links, new->links.n, sizeof(struct link));
    if (r == 0) r = reserve(&t->texts, new->texts.n, sizeof(struct text));
    return r;
}

static void replace_all(struct dns_table *t, struct dns_table *new, const struct touched *ids) {
    struct text *texts = t->texts.v;
    for (size_t i = 0; i < t->texts.n; i++)
        if (is_touched(ids, &texts[i])) text_fini(&texts[i]);
    replace(&t->records, &new->records, sizeof(struct record), ids, by_name);
    replace(&t->owners, &new->owners, sizeof(struct owner), ids, by_address);
    replace(&t->tasks, &new->tasks, sizeof(struct owner), ids, by_task);
    replace(&t->links, &new->links, sizeof(struct link), ids, by_alias);
    replace(&t->texts, &new->texts, sizeof(struct text), ids, by_service);
    new->texts.n = 0; /* the words are T's now */
}

int dns_table_change(struct dns_table *t, Orlop__ViewService *const *services, size_t n_services,
                     const uint64_t *gone, size_t n_gone) {
    struct touched ids = {0};
    struct dns_table *new = NULL;
    int r = touch(&ids, services, n_services, gone, n_gone);
    if (r == 0) r = dns_table_new(NULL, 0, services, n_services, &new);
    if (r == 0) r = reserve_all(t, new);
    if (r == 0) replace_all(t, new, &ids);
    dns_table_free(new);
    mem_free(ids.ids);
    return r;
}

/* --- looking up --- */

/* The networks that an asker sees, the asked one first, and its app. */
struct sight {
    const struct place *places[LIMIT_NETWORKS];
    size_t n;
    const char *app; /* NULL = not known */
    uint64_t service;
};

static const struct place *find_place(const struct dns_table *t, uint32_t id) {
    return bsearch(&(struct place){.id = id}, t->places, t->n_places, sizeof *t->places, by_id);
}

static const struct owner *find_owner(const struct dns_table *t, uint32_t network,
                                      uint32_t address) {
    if (t->owners.n == 0) return NULL;
    return bsearch(&(struct owner){.network = network, .address = address}, t->owners.v,
                   t->owners.n, sizeof(struct owner), by_address);
}

/* Networks of the task TASK beside the first one in S. */
static void add_networks_of_task(const struct dns_table *t, const char *task, struct sight *s) {
    const struct owner *tasks = t->tasks.v;
    size_t low = 0, high = t->tasks.n;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (strcmp(tasks[mid].task, task) < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    for (; low < t->tasks.n && str_eq(tasks[low].task, task); low++) {
        const struct place *p = find_place(t, tasks[low].network);
        if (p && p != s->places[0] && s->n < LIMIT_NETWORKS) s->places[s->n++] = p;
    }
}

static bool look(const struct dns_table *t, uint32_t network, uint32_t asker, struct sight *s) {
    const struct place *p = find_place(t, network);
    if (!p || (asker & p->mask) != p->subnet) return false;
    *s = (struct sight){.places = {p}, .n = 1};
    const struct owner *o = find_owner(t, network, asker);
    if (!o || !o->task) return true;
    s->app = o->app;
    s->service = o->service;
    add_networks_of_task(t, o->task, s);
    if (p->internal && s->n > 1 &&
        s->places[1]->macvlan) { /* prefer LAN addresses to those of the DNS network */
        s->places[0] = s->places[1];
        s->places[1] = p;
    }
    return true;
}

/* The records of NAME in NETWORK: how many, from *ret on. PROBE comes before all of them. */
static size_t find_records(const struct dns_table *t, uint32_t network, const char *name,
                           const struct record **ret) {
    struct record probe = {.network = network, .name = name};
    const struct record *records = t->records.v;
    size_t low = 0, high = t->records.n, n = 0;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (by_name(&records[mid], &probe) < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    *ret = records ? records + low : NULL;
    while (low + n < t->records.n && records[low + n].network == network &&
           str_eq(records[low + n].name, name))
        n++;
    return n;
}

/* NAME.NETWORK selects one of the client's networks. */
static size_t find_qualified(const struct dns_table *t, const struct sight *s, const char *name,
                             const struct record **ret) {
    const char *dot = strrchr(name, '.');
    char bare[DNS_NAME_MAX];
    for (size_t i = 0; dot && i < s->n; i++) {
        if (strcasecmp(dot + 1, s->places[i]->name) != 0) continue;
        snprintf(bare, sizeof bare, "%.*s", (int) (dot - name), name);
        return find_records(t, s->places[i]->id, bare, ret);
    }
    return 0;
}

static size_t find_visible(const struct dns_table *t, const struct sight *s, const char *name,
                           const struct record **ret) {
    char own[2 * DNS_NAME_MAX];
    for (int pass = 0; pass < 2; pass++) {
        if (pass == 0 && !s->app) continue;
        if (pass == 0) snprintf(own, sizeof own, "%s.%s", name, s->app);
        for (size_t i = 0; i < s->n; i++) {
            size_t n = find_records(t, s->places[i]->id, pass == 0 ? own : name, ret);
            if (n > 0) return n;
        }
    }
    return find_qualified(t, s, name, ret);
}

/* Its own name for somebody means that one, whoever else has the name. */
static const char *linked(const struct dns_table *t, const struct sight *s, const char *name) {
    if (!s->app || t->links.n == 0) return name;
    const struct link *l = bsearch(&(struct link){.service = s->service, .alias = name}, t->links.v,
                                   t->links.n, sizeof *l, by_alias);
    return l ? l->name : name;
}

/* Gets the IPv6 address of a task or VIP in NETWORK. False if the network has no IPv6. */
static bool ipv6_of(const struct dns_table *t, uint32_t network, uint32_t address,
                    struct cidr *ret) {
    const struct place *p = find_place(t, network);
    if (!p || !ipv6_map_network(t->ipv6, p->subnet)) return false;
    if (!ipv6_map_to_ipv6(t->ipv6, address, ret)) *ret = ipv6_vip(network, address);
    return true;
}

/* False if no further address can be added. */
static bool answer_address(const struct dns_table *t, uint32_t network, uint32_t address,
                           struct dns_reply *reply) {
    struct cidr v6;
    if (reply->query->type != DNS_AAAA) return dns_reply_a(reply, TTL, address);
    return ipv6_of(t, network, address, &v6) && dns_reply_aaaa(reply, TTL, &v6);
}

/* Another one first each time. */
static void answer_addresses(const struct dns_table *t, const struct record *records, size_t n,
                             const struct dns_query *q, struct dns_reply *reply) {
    size_t all = 0;
    if (q->type != DNS_A && q->type != DNS_AAAA && q->type != DNS_ANY) return;
    for (size_t i = 0; i < n; i++) all += records[i].n;
    size_t skip = all ? q->id % all : 0;
    for (size_t i = 0; all > 0; i = (i + 1) % n) {
        for (size_t k = skip; k < records[i].n && all > 0; k++, all--)
            if (!answer_address(t, records[i].network, records[i].addresses[k], reply)) return;
        skip = skip > records[i].n ? skip - records[i].n : 0;
    }
}

/* NULL and *ret_ours: an address of ours that the asker has no business with. */
static const struct owner *find_backwards(const struct dns_table *t, const struct sight *s,
                                          uint32_t address, bool *ret_ours) {
    *ret_ours = false;
    for (size_t i = 0; i < t->n_places; i++) {
        const struct place *p = &t->places[i];
        const struct owner *o = find_owner(t, p->id, address);
        *ret_ours = *ret_ours || o || (!p->macvlan && (address & p->mask) == p->subnet);
        for (size_t k = 0; o && k < s->n; k++)
            if (s->places[k] == p) return o;
    }
    return NULL;
}

/* Like find_backwards, for a reverse NAME of either family. */
static const struct owner *find_reverse(const struct dns_table *t, const struct sight *s,
                                        const char *name, bool *ret_ours) {
    struct cidr asked, actual;
    uint32_t address;
    if (dns_reverse(name, &address)) return find_backwards(t, s, address, ret_ours);
    if (!dns_reverse6(name, &asked)) return NULL;
    const struct owner *o = find_backwards(t, s, ipv6_map_to_ipv4(t->ipv6, &asked), ret_ours);
    *ret_ours = ipv6_overlaps_pool(&asked) || ipv6_map_network6(t->ipv6, &asked);
    return o && ipv6_of(t, o->network, o->address, &actual) && cidr_compare(&asked, &actual) == 0
               ? o
               : NULL;
}

static bool may_forward(const struct sight *s) {
    for (size_t i = 0; i < s->n; i++)
        if (!s->places[i]->internal) return true;
    return false;
}

enum dns_verdict dns_table_answer(const struct dns_table *t, uint32_t network, uint32_t asker,
                                  const struct dns_query *q, struct dns_reply *reply, uint8_t *buf,
                                  size_t cap) {
    struct sight s;
    const struct record *records;
    bool ours = false;
    if (!look(t, network, asker, &s)) return DNS_DROP;
    size_t n = q->plain ? find_visible(t, &s, linked(t, &s, q->name), &records) : 0;
    if (n > 0) {
        dns_reply_begin(reply, q, DNS_NOERROR, buf, cap);
        answer_addresses(t, records, n, q, reply);
        return DNS_ANSWER;
    }
    const struct owner *o = find_reverse(t, &s, q->name, &ours);
    if (o) {
        dns_reply_begin(reply, q, DNS_NOERROR, buf, cap);
        if (q->type == DNS_PTR || q->type == DNS_ANY) (void) dns_reply_ptr(reply, TTL, o->name);
        return DNS_ANSWER;
    }
    /* What no service has is a name of the world, also behind an app's: "go.dev" for the app "dev". */
    if (!ours && q->labels != 1 && may_forward(&s)) return DNS_FORWARD;
    dns_reply_begin(reply, q, DNS_NXDOMAIN, buf, cap);
    return DNS_ANSWER;
}

bool dns_table_is_gateway(const struct dns_table *t, uint32_t address) {
    for (size_t i = 0; i < t->n_places; i++)
        if (!t->places[i].macvlan && t->places[i].gateway == address) return true;
    return false;
}
