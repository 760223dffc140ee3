// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/etc.h"

#include <string.h>

#include "proto/base/str.h"
#include "proto/model/macvlan.h"

static void put_own(const char *address, const char *host, const char *domain, struct buf *b) {
    if (*domain) {
        buf_printf(b, "%s\t%s.%s %s\n", address, host, domain, host);
    } else if (strchr(host, '.')) {
        buf_printf(b, "%s\t%s %.*s\n", address, host, (int) strcspn(host, "."), host);
    } else {
        buf_printf(b, "%s\t%s\n", address, host);
    }
}

/* Who is in no network of ours is in the node's own, or alone. */
static void put_extra(const Orlop__Service *s, const struct prepare_network *n, struct buf *b) {
    char text[STR_IPV4_MAX] = "127.0.0.1";
    if (n) str_from_ipv4(n->gateway, text);
    for (size_t i = 0; i < s->n_extra_hosts; i++) {
        const Orlop__KeyValue *h = s->extra_hosts[i];
        buf_printf(b, "%s\t%s\n", str_eq(h->value, "host-gateway") ? text : h->value, h->key);
    }
}

/* Of a task that shares the network of another also that one's names. */
void etc_hosts(const struct prepare_input *in, const char *hostname, struct buf *b) {
    char text[CIDR_TEXT_MAX], other[SPEC_HOSTNAME_MAX];
    const Orlop__Service *s = in->task->spec;
    const struct prepare_network *n = prepare_primary_network(in->networks, in->n_networks);
    buf_puts(b, "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n"
                "fe00::0\tip6-localnet\nff00::0\tip6-mcastprefix\n"
                "ff02::1\tip6-allnodes\nff02::2\tip6-allrouters\n");
    for (size_t i = 0; i < in->n_networks; i++)
        if (!str_eq(in->networks[i].interface, MACVLAN_DNS_INTERFACE))
            put_own(str_from_ipv4(in->networks[i].address, text), hostname, s->domainname, b);
    for (size_t i = 0; i < in->n_networks; i++)
        if (in->networks[i].address6.v6)
            put_own(cidr_text(&in->networks[i].address6, text), hostname, s->domainname, b);
    if (in->n_networks == 0) put_own("127.0.1.1", hostname, s->domainname, b);
    for (size_t i = 0; in->network_of && i < in->n_networks; i++)
        put_own(str_from_ipv4(in->networks[i].address, text), spec_hostname(in->network_of, other),
                in->network_of->spec->domainname, b);
    put_extra(s, n, b);
    if (in->network_of) put_extra(in->network_of->spec, n, b);
}

static void put_words(const char *word, const char *const *list, size_t n, struct buf *b) {
    for (size_t i = 0; i < n; i++) buf_printf(b, "%s%s", i ? " " : word, list[i]);
    if (n) buf_puts(b, "\n");
}

static bool is_line_of(const char *line, const char *word) {
    size_t n = strlen(word);
    return strncmp(line, word, n) == 0 && (line[n] == ' ' || line[n] == '\t');
}

static void put_lines_of_node(const Orlop__Service *s, const char *line, struct buf *b) {
    while (*line) {
        size_t n = strcspn(line, "\n");
        bool mine = s->n_dns_search && (is_line_of(line, "search") || is_line_of(line, "domain"));
        mine = mine || (s->n_dns_options && is_line_of(line, "options"));
        mine = mine || (s->n_dns && is_line_of(line, "nameserver"));
        if (!mine) buf_printf(b, "%.*s\n", (int) n, line);
        line += n + (line[n] == '\n');
    }
}

/* The last line counts, as it does for the node's own resolver; "." is none. */
static void put_search_of_node(const char *text, struct buf *b) {
    const char *found = NULL;
    for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n')
        if (is_line_of(line, "search") || is_line_of(line, "domain"))
            found = line + strlen("search");
    if (!found) return;
    found += strspn(found, " \t");
    size_t n = strcspn(found, "\r\n");
    if (n > 0 && strspn(found, ". \t") < n) buf_printf(b, "search %.*s\n", (int) n, found);
}

/* Without it names are tried as they are first, or what we know would wait for the nameserver of a
 * search domain. */
static bool has_ndots(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_dns_options; i++)
        if (str_starts(s->dns_options[i], "ndots:")) return true;
    return false;
}

void etc_resolv_conf(const struct prepare_input *in, const char *of_node, struct buf *b) {
    char text[STR_IPV4_MAX];
    const Orlop__Service *s = in->task->spec;
    const struct prepare_network *n = prepare_primary_network(in->networks, in->n_networks);
    bool in_node_network = str_eq(s->network_mode, "host");
    if (in->network_of && !s->n_dns_search && !s->n_dns_options) s = in->network_of->spec;
    if (in_node_network) put_lines_of_node(s, of_node, b);
    if (n) buf_printf(b, "nameserver %s\n", str_from_ipv4(n->gateway, text));
    for (size_t i = 0; !n && i < s->n_dns; i++) buf_printf(b, "nameserver %s\n", s->dns[i]);
    put_words("search ", s->dns_search, s->n_dns_search, b);
    if (n && !s->n_dns_search) put_search_of_node(of_node, b);
    put_words("options ", s->dns_options, s->n_dns_options, b);
    if (!in_node_network && !has_ndots(s)) buf_puts(b, "options ndots:0\n");
}
