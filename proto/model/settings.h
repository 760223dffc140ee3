// SPDX-License-Identifier: Apache-2.0
/* Table of settings that pass unchanged from a Compose key through Service to SandboxSpec.
 * Each row generates the schema entry, parsing, validation and the agent's copy. The fields stay directly in both
 * messages, for compatibility with stored specs and older releases. See "How to add a key" in cli/compose/README.md. */
#ifndef ORLOP_PROTO_MODEL_SETTINGS_H
#define ORLOP_PROTO_MODEL_SETTINGS_H

#include "keeper.pb-c.h"
#include "manifest.pb-c.h"
#include "proto/base/err.h"

/* ROW(kind, Compose key, Service field, SandboxSpec field, min and max of a SCORE, whether it also applies to a
 * micro-VM's monitor, the condition on service `s` that tenants are denied, its description in the error)
 * Kinds: FLAG; TRISTATE, a flag whose `false` stays in the Compose model; SCORE, an integer whose 0 also stays; SIZE; DOMAIN. */
/* clang-format off */
#define SETTINGS(ROW)                                                                              \
    ROW(DOMAIN,   domainname,    domainname,     domainname,    0,     0,    false, false, "")     \
    ROW(TRISTATE, init,          init,           init,          0,     0,    false, false, "")     \
    ROW(SCORE,    oom_score_adj, oom_score_adj,  oom_score_adj, -1000, 1000, true,                 \
        s->oom_score_adj < 0, "an oom_score_adj below 0")                                          \
    ROW(FLAG,     privileged,    privileged,     privileged,    0,     0,    false,                \
        s->privileged && !microvm_wanted(s), "privileged")                                         \
    ROW(FLAG,     read_only,     read_only,      read_only,     0,     0,    false, false, "")     \
    ROW(SIZE,     shm_size,      shm_size_bytes, shm_bytes,     0,     0,    false, false, "")     \
    ROW(FLAG,     stdin_open,    stdin_open,     stdin_open,    0,     0,    true,  false, "")     \
    ROW(FLAG,     tty,           tty,            tty,           0,     0,    true,  false, "")
/* clang-format on */

bool settings_has_oom_score(const Orlop__Service *s);

/* Strings are borrowed from S. */
void settings_copy(const Orlop__Service *s, Orlop__SandboxSpec *to);
/* Copies only the settings that also apply to a micro-VM's monitor. */
void settings_copy_to_monitor(const Orlop__SandboxSpec *from, Orlop__SandboxSpec *to);
/* Returns 0 or -EINVAL. Manifests are validated through their copy, so the container monitor accepts every valid
 * one. */
must_use int settings_check(const Orlop__SandboxSpec *s, struct err *err);

#endif
