// SPDX-License-Identifier: Apache-2.0
/* Plans changes of sandboxes. They are allocated in A, and borrow from the state. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_RUN_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_RUN_H

#include "state/table.h"

enum {
    SANDBOX_DEFAULT_TIMEOUT_MS = 300000,
    SANDBOX_START_MS = 600000, /* includes the transfer of the image or the snapshot */
};

struct sandbox_plan {
    const struct state *state;
    struct arena *arena;
    int64_t now_ms;
    Orlop__SandboxChange change;
    Orlop__Sandbox sandbox; /* what CHANGE points to */
    Orlop__SandboxTemplate template;
};

void plan_init_sandbox(struct sandbox_plan *p, const struct state *s, struct arena *a,
                       int64_t now_ms);
/* These make the change replace a row with a shallow copy, which the caller edits. */
Orlop__Sandbox *plan_edit_sandbox(struct sandbox_plan *p, const Orlop__Sandbox *m);
Orlop__SandboxTemplate *plan_edit_template(struct sandbox_plan *p, const Orlop__SandboxTemplate *t);
/* A copy of TEXT, or "" if the arena is exhausted. */
const char *plan_strdup(struct sandbox_plan *p, const char *text);

/* Where a run gets its files. */
struct run_origin {
    const char *snapshot; /* "": the image */
    bool with_memory;
    const struct node *node;                /* preferred; NULL: the least busy one */
    const Orlop__SandboxTemplate *template; /* may be NULL; its warm memory replaces SNAPSHOT */
};

/* Starts a run of the edited sandbox. If its tenant has no network yet, the change creates that instead, and the caller
 * plans again afterwards. */
must_use int run_plan_start(struct sandbox_plan *p, struct run_origin from, struct err *why);
/* The same for the paused sandbox M. */
must_use int run_plan_resume(struct sandbox_plan *p, const Orlop__Sandbox *m, uint64_t timeout_ms,
                             bool with_memory, struct err *why);
void run_plan_removal(struct sandbox_plan *p, const Orlop__Sandbox *m);
void run_plan_pause(struct sandbox_plan *p, const Orlop__Sandbox *m, bool with_memory);

/* Makes P plan a new sandbox with the program of T, and returns it. */
Orlop__Sandbox *run_plan_sandbox_of(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                    const char *id);

/* Writes SANDBOX_ID_LEN random hexadecimal digits, or those that REQUEST (may be NULL) determines. */
void run_make_id(const Orlop__RequestId *request, char ret[static SANDBOX_ID_LEN + 1]);

#endif
