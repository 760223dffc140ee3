// SPDX-License-Identifier: Apache-2.0
/* Compares and summarizes revisions of an app, for the scheduler and the client. Reports names, never values. No I/O. */
#ifndef ORLOP_PROTO_MODEL_REVISION_H
#define ORLOP_PROTO_MODEL_REVISION_H

#include "history.pb-c.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"

/* Without the memory to compare them, messages count as different. */
bool revisions_messages_equal(const ProtobufCMessage *a, const ProtobufCMessage *b);
/* Ignores their origins, which change nothing that runs. */
bool revisions_services_equal(const Orlop__Service *a, const Orlop__Service *b);
const Orlop__Service *revisions_find_service(const Orlop__App *app, const char *name); /* or NULL */
/* The secret that DEF mounts at PATH, or NULL. */
const Orlop__ContentUse *revisions_find_secret_at(const Orlop__Service *def, const char *path);
/* Whether the N SERVICES (none: the whole apps) differ in more than replica counts. */
bool revisions_differ(const Orlop__App *a, const Orlop__App *b, const char *const *services,
                      size_t n);
/* Whether both apps have the NOUN ("network", "volume", "secret" or "config") NAME, and it differs. */
bool revisions_resource_changed(const Orlop__App *a, const Orlop__App *b, const char *noun,
                                const char *name);
/* Whether the services A and B mount the same secrets and configs, even if their apps store them under other names
 * (Content.version_of). */
bool revisions_same_files(const Orlop__App *a_app, const Orlop__Service *a, const Orlop__App *b_app,
                          const Orlop__Service *b);
/* Whether the services ONLY of APP need that volume, secret or config. An empty list selects the whole app. */
bool revisions_services_need(const Orlop__App *app, const struct strv *only, const char *noun,
                             const char *name);
/* Whether DEF mounts a secret or config that changes if the services ONLY go from BEFORE to AFTER. */
bool revisions_mounted_values_changed(const Orlop__App *before, const Orlop__App *after,
                                      const struct strv *only, const Orlop__Service *def);
/* Describes APP's images, which it borrows, and its changes since BEFORE (NULL: unknown). NULL: out of memory. */
Orlop__RevisionInfo *revisions_summarize(const Orlop__App *before, const Orlop__App *app,
                                         uint64_t revision, struct arena *a);

#endif
