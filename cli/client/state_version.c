// SPDX-License-Identifier: Apache-2.0
#include "state_version.h"

#include "proto/model/state_version.h"

int client_state_version(struct client *c, uint32_t *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    void *answer;
    int r = client_call(c, ORLOP__METHOD__VERSION, &q.base, &orlop__version_answer__descriptor, &a,
                        &answer);
    if (!r) *ret = ((const Orlop__VersionAnswer *) answer)->state_version;
    return r;
}

int client_require_state_version(struct client *c, uint32_t version, const char *setting) {
    uint32_t current = 0;
    int r = client_state_version(c, &current);
    if (r || current >= version) return r;
    return cli_fail(EXIT_FAILED, "not every scheduler supports %s yet: upgrade them all first",
                    setting);
}

int client_check_app_supported(struct client *c, const Orlop__App *app) {
    _Static_assert(RULES_STANDBY >= RULES_EGRESS && RULES_EGRESS >= RULES_CANARY &&
                       RULES_CANARY >= RULES_MACVLAN && RULES_MACVLAN >= RULES_IPV6,
                   "only the first match is checked, so the newest feature must come first");
    for (size_t i = 0; i < app->n_services; i++)
        if (app->services[i]->standby)
            return client_require_state_version(c, RULES_STANDBY, "`x-orlop.standby`");
    for (size_t i = 0; i < app->n_services; i++)
        if (*app->services[i]->egress)
            return client_require_state_version(c, RULES_EGRESS, "`x-orlop.egress`");
    for (size_t i = 0; i < app->n_services; i++)
        if (app->services[i]->canary)
            return client_require_state_version(c, RULES_CANARY, "`x-orlop.canary`");
    for (size_t i = 0; i < app->n_networks; i++)
        if (app->networks[i]->macvlan)
            return client_require_state_version(c, RULES_MACVLAN, "macvlan");
    for (size_t i = 0; i < app->n_networks; i++)
        if (app->networks[i]->ipv6) return client_require_state_version(c, RULES_IPV6, "IPv6");
    return 0;
}
