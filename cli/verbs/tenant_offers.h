// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/tenant_offers.h - what the nodes can do to keep a new tenant apart, and what it means where they cannot.
 *
 * Role     `tenant create` asks them: a kernel for each container is the default where one of them has micro-VMs.
 *          Sentences are for people, on stderr.
 * Thread   [main]
 */
#ifndef ORLOP_CLI_TENANT_OFFERS_H
#define ORLOP_CLI_TENANT_OFFERS_H

#include "cli/link/client.h"

struct tenant_offers {
    bool microvms;         /* on some node, by KVM */
    char no_microvms[256]; /* why not, as one of them says; "": it is not known */
    char no_disk[256];     /* nodes that cannot limit what is written, or "" */
    char no_cpus[256];     /* nodes that lack processors of the cpuset, or "" */
};

void tenant_offers_look(struct client *c, const Orlop__Tenant *t, struct tenant_offers *ret);
/* CHOSEN: its isolation was said, and nothing is explained. */
void tenant_offers_say(const struct tenant_offers *o, const Orlop__Tenant *t, bool chosen);
/* Who will refuse its containers. */
void tenant_offers_say_refusals(const struct tenant_offers *o, const Orlop__Tenant *t);

#endif
