// SPDX-License-Identifier: Apache-2.0
#include "egress.h"

#include <errno.h>

#include "proto/base/str.h"

enum { RULE_TEXT_MAX = EGRESS_NAME_MAX + 32, LABEL_MAX = 63 };

/* The parse_* functions modify TEXT. They return NULL, or a description of the error. */

static const char *parse_ports(char *text, struct egress_rule *r) {
    char *protocol = strchr(text, '/');
    if (protocol) {
        *protocol++ = 0;
        r->tcp = str_eq(protocol, "tcp");
        r->udp = str_eq(protocol, "udp");
        if (!r->tcp && !r->udp) return "the protocol must be tcp or udp";
    }
    char *last = strchr(text, '-');
    if (last) *last++ = 0;
    if (str_to_u32(text, UINT16_MAX, &r->first_port) < 0 ||
        str_to_u32(last ? last : text, UINT16_MAX, &r->last_port) < 0 || !r->first_port ||
        r->first_port > r->last_port)
        return "expected a port from 1 to 65535, or a range such as 8000-8080";
    return NULL;
}

/* The last label must start with a letter, so that a mistyped address is not taken for a name. */
static bool is_dns_name_pattern(const char *text) {
    if (strlen(text) >= EGRESS_NAME_MAX || !strchr(text, '.')) return false;
    if (str_starts(text, "*.")) text += 2;
    for (;;) {
        size_t n = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-_");
        if (n == 0 || n > LABEL_MAX) return false;
        if (text[n] != '.') return !text[n] && *text >= 'a';
        text += n + 1;
    }
}

static const char *parse_destination(char *text, struct egress_rule *r) {
    bool brackets = *text == '[' && str_ends(text, "]");
    if (brackets) text[strlen(text) - 1] = 0;
    if (cidr_parse(brackets ? text + 1 : text, &r->cidr) && r->cidr.v6 == brackets) {
        r->kind = EGRESS_CIDR;
        return cidr_has_host_bits(&r->cidr) ? "the address has bits set beyond its prefix" : NULL;
    }
    if (str_eq(text, "public")) {
        r->kind = EGRESS_PUBLIC;
        return NULL;
    }
    if (str_eq(text, EGRESS_NONE)) return "`none` cannot be combined with ports or other rules";
    if (!is_dns_name_pattern(text))
        return "expected public, an address, a CIDR or a DNS name, as in public:443, 10.0.0.0/8 or "
               "*.example.org";
    r->kind = EGRESS_NAME;
    memcpy(r->name, text, strlen(text) + 1);
    return NULL;
}

static const char *read_rule(const char *from, size_t len, struct egress_rule *ret) {
    char text[RULE_TEXT_MAX] = "";
    if (len >= sizeof text) return "it is too long";
    for (size_t i = 0; i < len; i++)
        text[i] = (char) (from[i] >= 'A' && from[i] <= 'Z' ? from[i] - 'A' + 'a' : from[i]);
    *ret = (struct egress_rule){.tcp = true, .udp = true};
    char *bracket = strchr(text, ']'), *ports = strchr(bracket ? bracket : text, ':');
    if (ports) *ports++ = 0;
    if (ports && str_starts(ports, "//")) return "use HOST:PORT instead of a URL";
    if (ports && strchr(ports, ':')) return "IPv6 needs brackets, as in [2001:db8::/32]:443";
    const char *error = parse_destination(text, ret);
    return error || !ports ? error : parse_ports(ports, ret);
}

bool egress_next_rule(const char **at, struct egress_rule *ret) {
    while (**at) {
        const char *rule = *at;
        size_t len = strcspn(rule, ",");
        *at += rule[len] ? len + 1 : len;
        const bool denies = *rule == '!';
        if (read_rule(rule + denies, len - denies, ret)) continue;
        ret->denies = denies;
        return true;
    }
    return false;
}

/* The length of the rule at TEXT, shortened for a message. */
static int rule_len_for_message(const char *text) {
    size_t len = strcspn(text, ",");
    return len > 80 ? 80 : (int) len;
}

int egress_check(const char *policy, struct err *err) {
    struct egress_rule rule;
    if (!*policy || str_eq(policy, EGRESS_NONE)) return 0;
    if (strlen(policy) >= EGRESS_POLICY_MAX)
        return err_say(err, -EINVAL, "an egress policy has at most %d characters",
                       EGRESS_POLICY_MAX - 1);
    for (unsigned n = 0; n < EGRESS_RULES_MAX; n++) {
        size_t len = strcspn(policy, ",");
        const char *error = read_rule(policy, len, &rule);
        if (error)
            return err_say(err, -EINVAL, "invalid egress rule \"%.*s\": %s",
                           rule_len_for_message(policy), policy, error);
        if (!policy[len]) return 0;
        policy += len + 1;
    }
    return err_say(err, -EINVAL, "an egress policy has at most %d rules", EGRESS_RULES_MAX);
}

int egress_check_service(const Orlop__Service *s, struct err *err) {
    if (!*s->egress) return 0;
    if (str_eq(s->network_mode, "host"))
        return err_say(err, -EINVAL, "`egress` cannot be enforced with `network_mode: host`");
    if (*s->network_of || (*s->network_mode && !str_eq(s->network_mode, "none")))
        return err_say(err, -EINVAL,
                       "`egress` must be set on the service that `network_mode` refers to");
    return egress_check(s->egress, err);
}

/* --- what a policy allows --- */

bool egress_rule_matches(const struct egress_rule *rule, const char *name) {
    if (rule->kind != EGRESS_NAME) return false;
    return *rule->name == '*' ? str_ends(name, rule->name + 1) : str_eq(name, rule->name);
}

static bool covers_internet(const struct egress_rule *r) {
    return r->kind == EGRESS_PUBLIC ||
           (r->kind == EGRESS_CIDR && !r->cidr.v6 && r->cidr.prefix_len == 0);
}

static bool covers_destination(const struct egress_rule *outer, const struct egress_rule *inner) {
    if (inner->kind != EGRESS_CIDR)
        return covers_internet(outer) || egress_rule_matches(outer, inner->name);
    if (outer->kind == EGRESS_PUBLIC) return cidr_is_public(&inner->cidr);
    return outer->kind == EGRESS_CIDR && cidr_contains(&outer->cidr, &inner->cidr);
}

static bool covers_ports(const struct egress_rule *outer, const struct egress_rule *inner) {
    return !outer->first_port ||
           (inner->first_port >= outer->first_port && inner->last_port <= outer->last_port &&
            (outer->tcp || !inner->tcp) && (outer->udp || !inner->udp));
}

static bool policy_covers_rule(const char *policy, const struct egress_rule *inner) {
    if (!*policy) return true;
    for (struct egress_rule r; egress_next_rule(&policy, &r);)
        if (covers_ports(&r, inner) && covers_destination(&r, inner)) return !r.denies;
    return false;
}

int egress_check_within_tenant_policy(const char *tenant, const char *service, struct err *err) {
    struct egress_rule r;
    for (const char *text = service; egress_next_rule(&service, &r); text = service)
        if (!policy_covers_rule(tenant, &r))
            return err_say(err, -EPERM,
                           "egress rule \"%.*s\" allows more than the tenant's policy: %s",
                           rule_len_for_message(text), text, tenant);
    return 0;
}

bool egress_has_dns_name_rules(const char *policy) {
    for (struct egress_rule r; egress_next_rule(&policy, &r);)
        if (r.kind == EGRESS_NAME) return true;
    return false;
}

bool egress_lists_name(const char *policy, const char *name) {
    for (struct egress_rule r; egress_next_rule(&policy, &r);)
        if (egress_rule_matches(&r, name)) return true;
    return false;
}

bool egress_allows_query(const char *policy, const char *name) {
    if (!*policy) return true;
    for (struct egress_rule r; egress_next_rule(&policy, &r);)
        if (covers_internet(&r) || egress_rule_matches(&r, name)) return !r.denies;
    return false;
}

bool egress_allows_address(const char *policy, const struct cidr *address, uint16_t port) {
    const struct egress_rule wanted = {.kind = EGRESS_CIDR,
                                       .cidr = *address,
                                       .first_port = port,
                                       .last_port = port,
                                       .tcp = true,
                                       .udp = true};
    return policy_covers_rule(policy, &wanted);
}
