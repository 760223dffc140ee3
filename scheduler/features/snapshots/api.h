// SPDX-License-Identifier: Apache-2.0
/* API handlers of the snapshots feature. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_API_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_API_H

#include "scheduler/core/method.h"

method_handler api__snapshot_create;
method_handler api__snapshot_list;
method_handler api__snapshot_remove;
method_handler api__snapshot_rollback;
method_handler api__snapshot_rollback_plan;
method_handler api__app_clone;
method_handler api__service_move;
method_handler api__swap_status;
method_handler api__snapshot_head;
method_handler api__snapshot_read;
method_handler api__snapshot_import;
method_handler api__snapshot_adopt;
method_handler api__snapshot_copy;

/* Random and nonzero. The client must not choose it, because nodes identify a swap's files by this ID alone. */
uint64_t snapshots_new_swap_id(void);
/* Whether the state has the response to the request ID, so that a retry must not be planned again. */
bool snapshots_has_stored_response(const struct state *s, const Orlop__RequestId *id);

#endif
