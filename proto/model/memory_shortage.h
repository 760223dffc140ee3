// SPDX-License-Identifier: Apache-2.0
/* A node's report that it is short of memory (MemoryShortage). Pure. */
#ifndef ORLOP_PROTO_MODEL_MEMORY_SHORTAGE_H
#define ORLOP_PROTO_MODEL_MEMORY_SHORTAGE_H

#include "agent.pb-c.h"

/* In the reason of a task that was killed for it. After a restart, that text is all that a status keeps of the exit. */
#define MEMORY_SHORTAGE_REASON "the node ran out of memory"

enum { MEMORY_USERS_MAX = 3, MEMORY_USER_NAME_MAX = 100, MEMORY_SHORTAGE_TEXT_MAX = 640 };

/* Writes what follows "node NAME ", or "" if M is NULL. M is untrusted. */
void memory_shortage_describe(const Orlop__MemoryShortage *m,
                              char ret[static MEMORY_SHORTAGE_TEXT_MAX]);

#endif
