// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/plan.h - what is to be done, what will differ, and what stands in the way.
 *
 * The plan is a JSON object, and becomes the journal:
 *   Name, Stack
 *   Services, Start   those that are made, and those of them that are started; Scale: service -> containers
 *   Images            name -> Docker's id; Pull: those that no container here has, or that are named by a digest
 *   Networks          external ones that Orlop lacks: name -> {Internal}; Configs: their names
 *   Containers        of a project: [{Id, Service, Name, Running, Restart, Depth}]; Depth: how long its chain of depends_on is
 *   Parked            of a stack: [{Id, Options}], by which `docker service update` ends its tasks and frees its ports
 *   Volumes           [{From, Path, To, Service, Slot, Target}]. To "": anonymous. Service "": it is made by hand.
 *                     Path "": its files lie elsewhere, as Options say.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_MIGRATE_PLAN_H
#define ORLOP_CLI_MIGRATE_PLAN_H

#include "found.h"

/* The label of a service of Swarm's whose last update was ours. */
#define PLAN_PARKED "orlop.migrated"

struct migration_input {
    const json_t *found;
    const Orlop__App *app;
    /* What Orlop has: lists of names (Apps, Volumes, Networks, secret, config), and Cluster. */
    const json_t *ours;
    const struct strv *skipped; /* volumes that are not copied */
    bool (*is_empty)(const char *folder);
};

struct migration {
    json_t *steps;
    struct strv notes, obstacles; /* sentences */
};

/* Adds to RET's sentences. */
void migration_plan(const struct migration_input *in, struct migration *ret);
void migration_fini(struct migration *p);

/* plan_volumes.c */
void migration__volumes(const struct migration_input *in, struct migration *p);

#endif
