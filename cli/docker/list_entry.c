// SPDX-License-Identifier: Apache-2.0
#include "list_entry.h"

#include "cli/output/render.h"
#include "id.h"
#include "inspect.h"
#include "labels.h"
#include "proto/base/mem.h"
#include "proto/model/ipv6.h"
#include "proto/model/shared_ns.h"

enum { STATUS_MAX = 64 << 10 };

const Orlop__TaskPlaces *docker_task_attachments(const Orlop__TaskInfo *t) {
    static const Orlop__TaskPlaces none = ORLOP__TASK_PLACES__INIT;
    return t->places ? t->places : &none;
}

bool docker_port_is_listed(const Orlop__TaskInfo *t, const Orlop__Port *p) {
    return (!p || !p->slot || p->slot == t->slot) && str_eq(render_container_state(t), "running");
}

/* BEFORE is raw JSON that ends inside a string. TEXT is escaped and appended to it. */
static inline void text(struct dump *d, const char *before, const char *text) {
    dump_raw(d, before);
    dump_escaped(d, text);
}

static inline void write_number(struct dump *d, const char *before, uint64_t n) {
    dump_raw(d, before);
    dump_number(d, n);
}

static void write_separator(struct dump *d, size_t *n) {
    if ((*n)++) dump_raw(d, ",");
}

static void write_ports(struct dump *d, const Orlop__TaskInfo *t) {
    const Orlop__TaskPlaces *at = docker_task_attachments(t);
    size_t n = 0;
    for (size_t i = 0; i < t->n_ports; i++) {
        const Orlop__Port *p = t->ports[i];
        if (!docker_port_is_listed(t, p)) continue;
        write_separator(d, &n);
        write_number(d, "{\"PrivatePort\":", p->target);
        if (p->published) write_number(d, ",\"PublicPort\":", p->published);
        text(d, ",\"Type\":\"", docker_protocol(p->protocol));
        if (p->published) text(d, "\",\"IP\":\"", *p->host_ip ? p->host_ip : "0.0.0.0");
        dump_raw(d, "\"}");
    }
    for (size_t i = 0; i < at->n_expose && docker_port_is_listed(t, NULL); i++) {
        write_separator(d, &n);
        write_number(d, "{\"PrivatePort\":", at->expose[i]->port);
        text(d, ",\"Type\":\"", docker_protocol(at->expose[i]->protocol));
        dump_raw(d, "\"}");
    }
}

static void write_label(struct dump *d, size_t *n, const char *key, const char *value) {
    write_separator(d, n);
    text(d, "\"", key);
    text(d, "\":\"", value);
    dump_raw(d, "\"");
}

static void write_labels(struct dump *d, const Orlop__TaskInfo *t) {
    struct docker_labels l;
    size_t n = 0;
    docker_labels_init(&l, t);
    for (size_t i = 0; i < t->n_labels; i++)
        if (!docker_labels_get_generated(&l, t->labels[i]->key))
            write_label(d, &n, t->labels[i]->key, t->labels[i]->value);
    for (size_t i = 0; i < l.n_added; i++) write_label(d, &n, l.added[i].key, l.added[i].value);
}

static void write_status(struct dump *d, const Orlop__TaskInfo *t) {
    struct buf status;
    buf_init(&status, STATUS_MAX);
    render_status(t, &status);
    dump_escaped(d, buf_str(&status));
    buf_fini(&status);
}

static void write_network_mode(struct dump *d, const Orlop__TaskInfo *t) {
    const Orlop__TaskPlaces *at = docker_task_attachments(t);
    if (*at->network_mode || !*at->network_of) {
        dump_escaped(d, *at->network_mode ? at->network_mode
                        : at->n_networks  ? at->networks[0]
                                          : "default");
        return;
    }
    text(d, SHARED_NS_CONTAINER, t->app);
    text(d, "-", at->network_of);
    write_number(d, "-", t->slot);
}

/* IN is NULL if the container has no address in this network. The MAC address stays empty, because the scheduler does not
 * send a custom one. */
static void write_network(struct dump *d, size_t *n, const char *task, const char *name,
                          const struct docker_subnet *in, const Orlop__TaskAddress *a) {
    struct ipv6_network v6;
    bool dual = in && ipv6_network_parse(in->network->ipv6, &v6);
    char id[DOCKER_ID_MAX], quad[STR_IPV4_MAX];
    write_separator(d, n);
    text(d, "\"", name);
    dump_raw(d, "\":{\"NetworkID\":\"");
    dump_raw(d, docker_id_from_hash(name, id));
    dump_raw(d, "\",\"EndpointID\":\"");
    if (in) dump_raw(d, docker_endpoint_id(task, name, id));
    text(d, "\",\"IPAddress\":\"", in ? str_from_ipv4(a->address, quad) : "");
    text(d, "\",\"Gateway\":\"", in ? in->network->gateway : "");
    write_number(d, "\",\"IPPrefixLen\":", in ? in->bits : 0);
    text(d, ",\"MacAddress\":\"\",\"IPv6Gateway\":\"", dual ? in->network->ipv6->gateway : "");
    text(d, "\",\"GlobalIPv6Address\":\"", dual ? a->address6 : "");
    write_number(d, "\",\"GlobalIPv6PrefixLen\":", dual ? v6.subnet.prefix_len : 0);
    dump_raw(d, ",\"Aliases\":null,\"DNSNames\":null,\"DriverOpts\":null,"
                "\"IPAMConfig\":null,\"Links\":null}");
}

static void write_networks(struct dump *d, const Orlop__TaskInfo *t, const struct docker_index *x) {
    const Orlop__TaskPlaces *at = docker_task_attachments(t);
    size_t n = 0;
    for (size_t i = 0; i < t->n_addresses; i++) {
        const struct docker_subnet *in = docker_index_subnet(x, t->addresses[i]->address);
        if (in) write_network(d, &n, t->task, in->network->name, in, t->addresses[i]);
    }
    for (size_t i = 0; !t->n_addresses && i < at->n_networks; i++)
        write_network(d, &n, t->task, at->networks[i], NULL, NULL);
    if (*at->network_mode && !shared_ns_container(at->network_mode))
        write_network(d, &n, t->task, at->network_mode, NULL, NULL);
}

static void write_mounts(struct dump *d, const Orlop__TaskInfo *t, const struct docker_index *x) {
    const Orlop__TaskPlaces *at = docker_task_attachments(t);
    for (size_t n = 0; n < at->n_mounts;) {
        const Orlop__Mount *m = at->mounts[n];
        bool volume = m->kind == ORLOP__MOUNT__KIND__VOLUME;
        const Orlop__VolumeInfo *v = volume ? docker_index_volume(x, t->node, m->source) : NULL;
        write_separator(d, &n);
        text(d, "{\"Type\":\"", docker_mount_type(m));
        if (volume && *m->source) text(d, "\",\"Name\":\"", m->source);
        if (volume) dump_raw(d, "\",\"Driver\":\"local");
        text(d, "\",\"Source\":\"", v ? v->path : volume ? "" : m->source);
        text(d, "\",\"Destination\":\"", m->target);
        text(d, "\",\"Mode\":\"", m->read_only ? "ro" : "");
        text(d, "\",\"Propagation\":\"", m->propagation);
        dump_raw(d, m->read_only ? "\",\"RW\":false}" : "\",\"RW\":true}");
    }
}

void docker_write_container_list_entry(struct dump *d, const Orlop__TaskInfo *t,
                                       const struct docker_index *x) {
    text(d, "\"Id\":\"", t->container);
    text(d, "\",\"Names\":[\"/", t->name);
    text(d, "\"],\"Image\":\"", t->image);
    text(d, "\",\"ImageID\":\"", t->image_digest);
    text(d, "\",\"Command\":\"", t->command);
    write_number(d, "\",\"Created\":", (uint64_t) docker_created_ms(t) / 1000);
    dump_raw(d, ",\"Ports\":[");
    write_ports(d, t);
    dump_raw(d, "],\"Labels\":{");
    write_labels(d, t);
    text(d, "},\"State\":\"", render_container_state(t));
    dump_raw(d, "\",\"Status\":\"");
    write_status(d, t);
    dump_raw(d, "\",\"HostConfig\":{\"NetworkMode\":\"");
    write_network_mode(d, t);
    dump_raw(d, "\"},\"NetworkSettings\":{\"Networks\":{");
    write_networks(d, t, x);
    dump_raw(d, "}},\"Mounts\":[");
    write_mounts(d, t, x);
    dump_raw(d, "]");
}
