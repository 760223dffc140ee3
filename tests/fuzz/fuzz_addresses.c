// SPDX-License-Identifier: Apache-2.0
/* Addresses that users write: CIDR ranges, egress policies, public endpoints, SSH URLs and repository URLs. */
#include <string.h>

#include "cli/client/ssh.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/backup.h"
#include "proto/model/egress.h"
#include "proto/model/ipv6.h"
#include "proto/model/node_files.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse_range(char *text) {
    Orlop__Ipv6Config config = ORLOP__IPV6_CONFIG__INIT;
    struct ipv6_network network;
    struct cidr range, again;
    char printed[CIDR_TEXT_MAX];
    if (!cidr_parse(text, &range)) return;
    ensure(cidr_parse(cidr_text(&range, printed), &again) && cidr_compare(&range, &again) == 0);
    const struct cidr subnet = cidr_subnet(&range, range.prefix_len);
    ensure(!cidr_has_host_bits(&subnet) && cidr_contains(&subnet, &range));
    config.subnet = text;
    if (ipv6_network_parse(&config, &network))
        ensure(range.v6 && cidr_contains(&subnet, &network.range));
}

static void parse_egress_policy(const char *text) {
    struct egress_rule rule;
    size_t n = 0;
    for (const char *at = text; egress_next_rule(&at, &rule); n++)
        ensure(rule.first_port <= rule.last_port && rule.last_port <= UINT16_MAX);
    if (egress_lists_name(text, "www.example.test")) ensure(egress_has_dns_name_rules(text));
    if (egress_check(text, NULL) < 0) return;
    ensure(n <= EGRESS_RULES_MAX && egress_check_within_tenant_policy(text, text, NULL) == 0);
    ensure(!n || egress_check_within_tenant_policy(EGRESS_NONE, text, NULL) < 0);
}

static void parse_ssh_url(const char *text) {
    struct ssh_target target;
    if (ssh_parse(text, &target, NULL) < 0) return;
    const char *parts[] = {target.user, target.host, target.port};
    ensure(*target.host);
    for (size_t i = 0; i < array_len(parts); i++)
        ensure(*parts[i] != '-' && !strpbrk(parts[i], " \t\n\"'`$\\;&|<>()%"));
}

/* TEXT is the end of a password and the rest of the URL. */
static void redact_repository_url(const char *text) {
    auto_free char *url = mem_printf("rest:https://user:sesame%s", text);
    char redacted[BACKUP_URL_MAX];
    ensure(url);
    const char *shown = backup_redact_url(url, redacted);
    if (strchr(text, '@') && !strstr(text, "sesame")) ensure(!strstr(shown, "sesame"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    auto_free char *text = mem_strndup((const char *) data, size);
    struct node_nat nat;
    ensure(text);
    parse_range(text);
    parse_egress_policy(text);
    parse_ssh_url(text);
    redact_repository_url(text);
    if (node_endpoint_parse(text, &nat) == 0) ensure(node_nat_is_valid(nat.address, nat.port));
    return 0;
}
