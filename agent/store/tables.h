// SPDX-License-Identifier: Apache-2.0
/* The store's in-memory tables; internal to store.h. Every change, at load or run time, goes through
 * store_tables_apply. Event loop only. */
#ifndef ORLOP_AGENT_STORE_TABLES_H
#define ORLOP_AGENT_STORE_TABLES_H

#include "agent/store/changes.h"
#include "agent/store/entries.h"
#include "agent/store/task_journal.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"

struct store_tables {
    struct astore_info info;
    struct map tasks, networks, services, peers, facts;
    struct map own_routes;        /* ViewRouteName by host */
    struct astore_object *syslog; /* SyslogServer; NULL: none */
    struct strv volumes_gone;
    struct store_changes changes;
    struct task_journal task_journal;
};

void store_tables_fini(struct store_tables *t);

/* Applies one StoreBatch. -EBADMSG: malformed; -ENOMEM: the tables are no longer usable. */
must_use int store_tables_apply(struct store_tables *t, const uint8_t *data, size_t len);

/* Serializes the tables as framed records. */
must_use int store_tables_dump(const struct store_tables *t, struct buf *ret);
must_use int store_tables_dump_attempts(const struct store_tables *t, struct buf *ret);
must_use uint8_t *store_tables_pack_attempt(const struct astore_task *t, size_t *ret_len);

#endif
