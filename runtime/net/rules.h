// SPDX-License-Identifier: Apache-2.0
/* Pure functions that render network state as nft commands: a full reload, a delta, or the removal of stale slots.
 * Only numbers and validated names are interpolated. README.md describes the chains. */
#ifndef ORLOP_NET_RULES_H
#define ORLOP_NET_RULES_H

#include "proto/base/buf.h"
#include "state.h"

enum { NET__RULES_MAX = 64 * 1024 * 1024 };

/* Creates an empty `orlop_hold`, keeping an earlier agent's tables. If OWN is NULL, only `orlop` filters traffic
 * from other nodes. */
void net__rules_write_fallback_table(struct buf *out, const struct net_config *cfg,
                                     const struct net_own *own);

/* Everything of S but its stale slots. The chains that this makes are marked in S. */
void net__rules_whole(struct buf *out, const struct net_config *cfg, struct net__state *s);

/* The reinjection table (reinject.h). It is separate because a kernel without `dup` rejects it; the proxy then serves
 * the ports. */
void net__rules_write_reinject_table(struct buf *out, bool v6);

/* From LOADED to WANTED, which net__state_settle() has put in order. Empty text: nothing to do. */
void net__rules_delta(struct buf *out, const struct net__state *loaded, struct net__state *wanted);

/* Remove the stale slots that are due. */
void net__rules_trim(struct buf *out, const struct net__state *s, int64_t now_mono_ms);

void net__rules_remove(struct buf *out, bool dual_stack);

#endif
