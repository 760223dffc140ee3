// SPDX-License-Identifier: Apache-2.0
/* A container that mounts several volumes needs all of them on its node, so they form a group with the volumes that
 * other services mount together with them. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_VOLUME_GROUPS_H
#define ORLOP_SCHEDULER_STATE_DATA_VOLUME_GROUPS_H

#include "proto/model/template.h"
#include "scheduler/state/state.h"

/* The node that has, or is about to get, a volume of the group of DEF; NULL: none. PLANNED maps the names of the volumes
 * that are about to be created to their nodes. */
const struct node *volume_group_node(const struct state *s, const struct map *planned,
                                     const struct spec *spec, const struct spec_service *def);
/* Adds the new volumes of DEF to PLANNED. -ENOMEM. */
must_use int volume_group_plan_node(struct map *planned, const struct spec *spec,
                                    const struct spec_service *def, const struct node *n);
/* -ENOSPC if SLOT would get, on N, a new and empty copy of a volume that is on another node. SVC may be NULL. */
must_use int volume_group_check_node(const struct node *n, const struct service *svc,
                                     const struct spec *spec, const struct spec_service *def,
                                     uint32_t slot, struct err *why);
/* A volume of which T has such a copy, because an older release has placed it; NULL: none. */
const char *volume_group_find_second_copy(const struct task *t,
                                          char buf[static TEMPLATE_VOLUME_MAX]);

#endif
