// SPDX-License-Identifier: Apache-2.0
/* Plans a migration without I/O: its steps, notes and blocking problems. The steps are a JSON object, which becomes
 * the journal:
 * - Name, Stack
 * - Services to create; Start: those to start; Scale: service -> replicas
 * - Images: name -> Docker's ID; Pull: images that no local container uses, or that are named by digest
 * - Networks: missing external ones, name -> {Internal}; Configs: names
 * - Containers (project): [{Id, Service, Name, Running, Restart, Depth}]; Depth is that of depends_on
 * - Parked (stack): [{Id, Options}] for `docker service update`, to stop tasks and free ports
 * - Volumes: [{From, Path, To, Service, Slot, Target}]. To "": anonymous. Service "": created explicitly. Path "":
 * stored elsewhere, according to Options. */
#ifndef ORLOP_CLI_NODE_MIGRATE_PLAN_H
#define ORLOP_CLI_NODE_MIGRATE_PLAN_H

#include "inventory.h"

/* Labels a Swarm service whose last update was made by the migration. */
#define PLAN_PARKED "orlop.migrated"

struct migration_input {
    const json_t *found; /* the app in Docker (inventory.h) */
    const Orlop__App *app;
    /* What Orlop has: lists of names (Apps, Volumes, Networks, secret, config), and Cluster. */
    const json_t *ours;
    const struct strv *skipped; /* volumes that are not copied */
    bool (*is_empty)(const char *folder);
};

struct migration {
    json_t *steps;
    struct strv notes, obstacles; /* messages for the user */
};

/* Appends to RET's notes and obstacles. */
void migration_plan(const struct migration_input *in, struct migration *ret);
void migration_fini(struct migration *p);

/* plan_volumes.c */
void migration__plan_volumes(const struct migration_input *in, struct migration *p);

#endif
