// SPDX-License-Identifier: Apache-2.0
/* Looks up sandboxes, templates and the objects that they own. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_TABLE_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_TABLE_H

#include "proto/model/microvm.h"
#include "proto/model/sandbox.h"
#include "scheduler/state/state.h"

#define SANDBOX_NETWORK "orlop-sandboxes"

enum {
    SANDBOXES_MAX =
        4096, /* including paused ones; tenants get shares (shares.h), as of templates */
    SANDBOX_TEMPLATES_MAX = 2048,
    SANDBOX_SETTINGS_BYTES = 16 << 10,
    SANDBOX_SNAPSHOT_NAME_MAX = 64,
};

#define SANDBOX_STARTING ORLOP__SANDBOX__PHASE__STARTING
#define SANDBOX_RUNNING ORLOP__SANDBOX__PHASE__RUNNING
#define SANDBOX_PAUSING ORLOP__SANDBOX__PHASE__PAUSING
#define SANDBOX_PAUSED ORLOP__SANDBOX__PHASE__PAUSED
#define SANDBOX_REMOVING ORLOP__SANDBOX__PHASE__REMOVING

/* A sandbox of TENANT that is not being removed; NULL with -ENOENT in WHY. */
const Orlop__Sandbox *sandbox_lookup(const struct state *s, const char *tenant, const char *id,
                                     struct err *why);
/* The same for a complete template, by name or ID. */
const Orlop__SandboxTemplate *sandbox_template_lookup(const struct state *s, const char *tenant,
                                                      const char *name, struct err *why);
/* The sandbox whose current run SVC is, or NULL. */
const Orlop__Sandbox *sandbox_of_service(const struct service *svc);

/* The app of M's current or last run, its newest task and its unfinished swap. Each may be NULL. */
const char *sandbox_app_key(const Orlop__Sandbox *m, char buf[static TENANT_FULL_MAX]);
struct app *sandbox_app(const struct state *s, const Orlop__Sandbox *m);
struct task *sandbox_task(const struct state *s, const Orlop__Sandbox *m);
const Orlop__Swap *sandbox_active_swap(const struct state *s, const Orlop__Sandbox *m);
/* Whether nothing is left of M's last run. */
bool sandbox_app_is_gone(const struct state *s, const Orlop__Sandbox *m);

/* -ENOSPC unless DEF fits on N, beside the sandboxes whose saved disks are on their way to N. */
must_use int sandbox_check_node_capacity(const struct node *n, const Orlop__Service *def,
                                         struct err *why);

/* A snapshot's name contains the ID of its OWNER, a sandbox or a template. */
const char *sandbox_snapshot_name(const struct state *s, const char *owner,
                                  char buf[static SANDBOX_SNAPSHOT_NAME_MAX]);
const Orlop__Snap *sandbox_find_snapshot(const struct state *s, const char *tenant,
                                         const char *name);
/* -EHOSTDOWN or -ENODATA unless a node that is up has the disk in the snapshot NAME. */
must_use int sandbox_check_saved_disk(const struct state *s, const char *tenant, const char *name,
                                      struct err *why);
/* The same for the snapshot of T, if it has one. */
must_use int sandbox_check_template(const struct state *s, const Orlop__SandboxTemplate *t,
                                    struct err *why);
bool sandbox_snapshot_is_owned(const struct state *s, const Orlop__Snap *m);

/* Checks that TENANT may add a row to TABLE, which is state.sandboxes or state.sandbox_templates. */
must_use int sandbox_check_count(const struct state *s, const struct map *table, const char *tenant,
                                 struct err *why);
/* The ID of one of TENANT's rows in such a table, or NULL. */
const char *sandbox_first_id_of_tenant(const struct map *table, const char *tenant);

#endif
