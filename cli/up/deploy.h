// SPDX-License-Identifier: Apache-2.0
/* cli/up/deploy.h - follow an app until it is as wanted: for up, scale, restart, down.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_DEPLOY_H
#define ORLOP_CLI_DEPLOY_H

#include "cli/link/client.h"
#include "cli/link/wait.h"

struct deploy {
    const char *app;
    char *const *only; /* services; NULL or empty: all */
    size_t n_only;
    const uint32_t *replicas; /* of each of ONLY, that are asked for; NULL: as many as it has */
    uint32_t timeout_s;       /* 0: until it is ready or blocked */
    bool updates;             /* a new revision: one that was paused or rolled back has failed */
    bool starts;              /* also what was stopped: who is, has been stopped meanwhile */
    uint64_t revision;        /* 0: not a new one. When another one replaces it, that has failed */
};

/* How an app is, at once the first time; from then on when it is different from what was SEEN, or
 * after HOLD_MS. The scheduler holds its answer so long: nobody asks again and again.
 * -EINTR after ^C. Begin with SEEN = {.revision}; *RET is in the arena. */
struct deploy_seen {
    uint64_t revision; /* ServiceStatus.replaced_by is about it; 0: none */
    bool last_good;    /* AppStatusRequest.last_good */
    bool any;
    uint64_t mark, idx;
};
must_use int deploy_next_status(struct client *c, const char *app, struct deploy_seen *seen,
                                uint32_t hold_ms, struct arena *a,
                                const Orlop__AppStatusAnswer **ret, struct err *err);
/* Somebody else's revision has taken the place of the one of number REVISION (0: none) in one of SERVICES (N = 0:
 * all): that is said. 0 or an exit code. */
must_use int deploy_check_replaced(const Orlop__AppStatusAnswer *now, uint64_t revision,
                                   char *const *services, size_t n);
/* Its last update was paused or rolled back. */
bool deploy_update_failed(const Orlop__ServiceStatus *s);
/* Wait, with progress. EXIT_OK when every service is settled and half a second later has not failed, EXIT_DEPLOYMENT when one failed (said
 * why), is blocked (wait.h) or the time is over, EXIT_INTERRUPTED after ^C (said that the app goes on). */
must_use int deploy_follow(struct client *c, const struct deploy *d);
/* NOW shows that D is not ready. 0: keep waiting; otherwise an exit code, and the reason was printed. */
must_use int deploy_check_wait(struct wait *w, const struct deploy *d,
                               const Orlop__AppStatusAnswer *now);
/* Wait until the app is gone, or its removal is blocked. */
must_use int deploy_follow_removal(struct client *c, const char *app, uint32_t timeout_s);
/* Print WHY of a service, indented, on stderr. */
void deploy_print_why(struct client *c, const char *app, const char *service);

#endif
