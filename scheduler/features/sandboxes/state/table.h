// SPDX-License-Identifier: Apache-2.0
/* Looks up sandboxes, templates and the objects that they own. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_TABLE_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_TABLE_H

#include "index.h"
#include "proto/model/microvm.h"
#include "proto/model/sandbox.h"
#include "scheduler/state/state.h"

#define SANDBOX_NETWORK "orlop-sandboxes"

enum {
    SANDBOX_SETTINGS_BYTES = 16 << 10,
    SANDBOX_SNAPSHOT_NAME_MAX = 64,
};

#define SANDBOX_STARTING ORLOP__SANDBOX__PHASE__STARTING
#define SANDBOX_RUNNING ORLOP__SANDBOX__PHASE__RUNNING
#define SANDBOX_PAUSING ORLOP__SANDBOX__PHASE__PAUSING
#define SANDBOX_PAUSED ORLOP__SANDBOX__PHASE__PAUSED
#define SANDBOX_REMOVING ORLOP__SANDBOX__PHASE__REMOVING
#define SANDBOX_BUILDER ORLOP__SANDBOX__HELPER__BUILDER
#define SANDBOX_WARMER ORLOP__SANDBOX__HELPER__WARMER
#define TEMPLATE_STAGE(name) ORLOP__SANDBOX_TEMPLATE__STAGE__##name

/* A sandbox of TENANT that is no helper, and is not being removed; NULL with -ENOENT in WHY. */
const Orlop__Sandbox *sandbox_lookup(const struct state *s, const char *tenant, const char *id,
                                     struct err *why);
/* The same for a complete template, by ID, NAME, NAME:TAG or NAME:ID. */
const Orlop__SandboxTemplate *sandbox_template_lookup(const struct state *s, const char *tenant,
                                                      const char *name, struct err *why);
/* T's tags, of which there is at least one. */
const char *const *sandbox_template_tags(const Orlop__SandboxTemplate *t, size_t *ret_n);
bool sandbox_template_has_tag(const Orlop__SandboxTemplate *t, const char *tag);
/* The sandbox whose current run SVC is, or NULL. */
const Orlop__Sandbox *sandbox_of_service(const struct service *svc);

/* The app of M's current or last run, its newest task and its unfinished swap. Each may be NULL. */
const char *sandbox_app_key(const Orlop__Sandbox *m, char buf[static TENANT_FULL_MAX]);
struct app *sandbox_app(const struct state *s, const Orlop__Sandbox *m);
struct task *sandbox_task(const struct state *s, const Orlop__Sandbox *m);
const Orlop__Swap *sandbox_active_swap(const struct state *s, const Orlop__Sandbox *m);
/* Whether nothing is left of M's last run. */
bool sandbox_app_is_gone(const struct state *s, const Orlop__Sandbox *m);

/* The node to which the saved disk of the starting sandbox M is on its way, if it has no task there yet; or NULL. */
const char *sandbox_destination(const struct state *s, const Orlop__Sandbox *m);
/* -ENOSPC unless DEF fits on N, beside the sandboxes whose saved disks are on their way to N. */
must_use int sandbox_check_node_capacity(const struct node *n, const Orlop__Service *def,
                                         struct err *why);

/* A snapshot's name contains the ID of its OWNER, a sandbox or a template. SUFFIX may be "". */
const char *sandbox_snapshot_name(const struct state *s, const char *owner, const char *suffix,
                                  char buf[static SANDBOX_SNAPSHOT_NAME_MAX]);
const char *sandbox_snapshot_owner(const char *name, char buf[static SANDBOX_ID_LEN + 1]);
/* That of its owner, or NULL. */
const Orlop__SandboxProgram *sandbox_program_of_snapshot(const struct state *s, const char *name);
const Orlop__Snap *sandbox_find_snapshot(const struct state *s, const char *tenant,
                                         const char *name);
/* -EHOSTDOWN or -ENODATA unless a node that is up has the disk in the snapshot NAME. */
must_use int sandbox_check_saved_disk(const struct state *s, const char *tenant, const char *name,
                                      struct err *why);
/* The same for the snapshot of T, if it has one. */
must_use int sandbox_check_template(const struct state *s, const Orlop__SandboxTemplate *t,
                                    struct err *why);
bool sandbox_snapshot_is_owned(const struct state *s, const Orlop__Snap *m);
/* The template that owns the snapshot NAME, or whose helper does; or NULL. */
const Orlop__SandboxTemplate *sandbox_template_of_snapshot(const struct state *s, const char *name);
/* The snapshot with M's files as of its last pause; "": none. */
const char *sandbox_saved_files(const Orlop__Sandbox *m);

/* Whether the files of TENANT's ("": none) paused sandboxes get a second copy, and are kept while they run. */
bool sandbox_tenant_keeps_files(const struct state *s, const char *tenant);
/* Whether M has the saved files of a sandbox or the disk of a template. Backups include those. */
bool sandbox_snapshot_is_kept(const struct state *s, const Orlop__Snap *m);
/* The same, and M should also be on a second node. */
bool sandbox_snapshot_needs_copy(const struct state *s, const Orlop__Snap *m);
/* The kept snapshot of OWNER, a sandbox or a template; or NULL. */
const Orlop__Snap *sandbox_kept_snapshot(const struct state *s, const char *owner);
/* How many nodes have the disk in M, which may be NULL. */
uint32_t sandbox_count_copies(const struct state *s, const Orlop__Snap *m);
/* When the paused sandbox M is deleted; 0: never. */
int64_t sandbox_expiry_unix_ms(const struct state *s, const Orlop__Sandbox *m);
/* The name under which backups have the disks of TENANT's sandboxes. */
const char *sandbox_backup_name(const char *tenant, char buf[static TENANT_FULL_MAX]);

/* The ID of one of TENANT's templates, or NULL. */
const char *sandbox_first_template_of_tenant(const struct state *s, const char *tenant);

#endif
