// SPDX-License-Identifier: Apache-2.0
/* Waits for an app to reach its desired state, for up, scale, restart and down. */
#ifndef ORLOP_CLI_OPERATIONS_UP_DEPLOY_H
#define ORLOP_CLI_OPERATIONS_UP_DEPLOY_H

#include "cli/client/client.h"
#include "cli/client/wait.h"
#include "proto/base/str.h"

struct deploy {
    const char *app;
    const char *const *only; /* services; NULL or empty: all */
    size_t n_only;
    const uint32_t *replicas;     /* expected count for each of ONLY; NULL: any */
    uint32_t timeout_s;           /* 0: until it is ready or blocked */
    bool updates;                 /* treat a paused or rolled-back update as failure */
    bool starts;                  /* treat a stopped service as failure */
    struct strv may_stay_stopped; /* exceptions to STARTS; borrowed */
    bool brief;                   /* after a failure, omit the output of `why` */
    uint64_t revision;            /* fail if this revision is superseded; 0: none */
};

/* Long-polls an app's status. The first call returns immediately; later ones when it differs from SEEN, or after
 * HOLD_MS. Start with SEEN = {.revision}. *RET is in A. -EINTR after Ctrl-C. */
struct deploy_seen {
    uint64_t revision;  /* report whether this revision was superseded; 0: none */
    bool last_good;     /* also request the last revision that became ready */
    uint64_t mark, idx; /* that status's change marker and log index */
};
must_use int deploy_next_status(struct client *c, const char *app, struct deploy_seen *seen,
                                uint32_t hold_ms, struct arena *a,
                                const Orlop__AppStatusAnswer **ret, struct err *err);
/* Prints an error and returns an exit code if REVISION (0: none) was superseded in any of SERVICES (N = 0: all). */
must_use int deploy_check_replaced(const Orlop__AppStatusAnswer *now, uint64_t revision,
                                   const char *const *services, size_t n);
/* Its last update was paused or rolled back. */
bool deploy_update_failed(const Orlop__ServiceStatus *s);
/* Whether S or its update has failed, and not because another service did. */
bool deploy_caused_failure(const Orlop__ServiceStatus *s);
/* Waits with a progress display. Returns EXIT_OK once all services have been settled for half a second;
 * EXIT_DEPLOYMENT on failure, a blocker (wait.h) or timeout; EXIT_INTERRUPTED after Ctrl-C. Prints the reason. */
must_use int deploy_follow(struct client *c, const struct deploy *d);
/* NOW shows that D is not ready. 0: keep waiting; otherwise an exit code, and the reason was printed. */
must_use int deploy_check_wait(struct wait *w, const struct deploy *d,
                               const Orlop__AppStatusAnswer *now);
/* Wait until the app is gone, or its removal is blocked. */
must_use int deploy_follow_removal(struct client *c, const char *app, uint32_t timeout_s);
/* Prints the `orlop why` explanation of SERVICE to stderr, indented. */
void deploy_print_why(struct client *c, const char *app, const char *service);

#endif
