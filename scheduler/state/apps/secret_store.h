// SPDX-License-Identifier: Apache-2.0
/* The store of `external` secrets and configs. Event loop only.
 * Items are immutable, so a revision holds copies (secret_store_fill) and treats them like inline ones. The limits are
 * secret_store_max() and 64 KiB of labels per item. Tenants get shares of the former. */
#ifndef ORLOP_SCHEDULER_STATE_SECRET_STORE_H
#define ORLOP_SCHEDULER_STATE_SECRET_STORE_H

#include "scheduler/state/state.h"

struct stored_content {
    struct arena arena;
    Orlop__StoredContent *m;
};

/* Admission: checks capacity and metadata size, and strips unknown fields from R. */
must_use int secret_store_admit(const struct state *s, const Orlop__ContentCreateRequest *r,
                                struct err *why);
must_use int secret_store_may_remove(const struct state *s, const Orlop__ContentRemoveRequest *r,
                                     struct err *why);

/* Client writes. Return 0, -ENOMEM (fatal), or a rejection with a message in WHY. */
must_use int apply__content_create(struct state *s, const Orlop__ContentCreateRequest *r,
                                   struct err *why);
must_use int apply__content_remove(struct state *s, const Orlop__ContentRemoveRequest *r,
                                   struct err *why);

/* Fills in the external secrets and configs of APP, a shallow copy, allocating in A. -ENOENT: one is missing. */
must_use int secret_store_fill(const struct state *s, struct arena *a, Orlop__App *app,
                               struct err *why);

/* TENANT is "" for administrators. */
const struct stored_content *secret_store_find(const struct state *s, const char *tenant,
                                               bool config, const char *name);
bool secret_store_is_used(const struct app *a, const char *tenant, bool config, const char *name);
must_use int secret_store_restore(struct state *s, const Orlop__StoredContent *m, struct err *why);
void secret_store_free(struct stored_content *c);

enum { SECRET_STORE_ITEMS_MAX = 10000, SECRET_STORE_BYTES = 64 << 20 };

struct secret_store_size {
    size_t items, bytes;
};
struct secret_store_size secret_store_max(const struct state *s);
struct secret_store_size secret_store_size_of_tenants(const struct state *s);

/* Calls VISIT, possibly more than once, for each external secret and config that A needs. A nonzero result ends the
 * walk, and is returned. */
typedef int secret_store_visitor(void *ctx, bool config, const char *name);
int secret_store_visit_used(const struct app *a, secret_store_visitor *visit, void *ctx);

#endif
