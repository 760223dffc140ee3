// SPDX-License-Identifier: Apache-2.0
/* Evaluates a service's load-independent placement criteria for each node class (fit_nodes.h). Results are cached by
 * query text, so services with equal criteria share them. Event loop only. */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_QUERY_H
#define ORLOP_SCHEDULER_PLAN_FIT_QUERY_H

#include "fit_nodes.h"
#include "proto/base/buf.h"

enum fit_query_kind {
    FIT_ALLOWS, /* 1: its constraints hold */
    FIT_TIER,   /* lower is better: place__node_penalty(), then node affinity */
    FIT_ZONE,   /* one per spread; nodes without the label form a zone too */
    FIT_QUERIES = FIT_ZONE + SPREADS_MAX,
};

/* RET has NULL for criteria that the service does not use. -ENOMEM as in fit_nodes_add_query(). */
must_use int fit_query(struct fit_nodes *x, const struct place *p, const struct affinities *l,
                       const struct fit_results *ret[static FIT_QUERIES]);
/* Appends the text of the FIT_ALLOWS query, which includes the devices and generic_resources. */
void fit_query_write_requirements(const struct place *p, struct buf *b);

#endif
