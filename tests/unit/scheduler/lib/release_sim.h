// SPDX-License-Identifier: Apache-2.0
/* Runs the app of release_model.h on the real state machine and planner, with a simulated node. */
#ifndef ORLOP_TEST_RELEASE_SIM_H
#define ORLOP_TEST_RELEASE_SIM_H

#include "release_model.h"
#include "scenario_int.h"

extern const char *const sim_service_names[SERVICES];

/* What the test compares for each service. */
struct observation {
    struct model_definition accepted;
    /* Healthy containers, the last completed run of a migration, or the definition of the job. */
    struct model_version versions[4 * REPLICAS_MAX];
    int n_versions, completions, route;
    int starting_image;
};

struct sim {
    struct scenario scenario;
    struct buf script; /* the trace so far, in the format of a scenario file */
    const struct model_setup *setup;
    struct model_version completed[SERVICES];
    int completions[SERVICES];
};

struct sim *sim_new(const struct model_setup *setup);
void sim_free(struct sim *sim);

/* Runs a command of scenario.h. The app is named "a". */
__attribute__((format(printf, 2, 3))) void sim_command(struct sim *sim, const char *format, ...);
void sim_up(struct sim *sim, const struct model_release *file, int only);
/* Replaces the state with its own Raft snapshot. */
void sim_reload(struct sim *sim);
/* Runs until only slow containers and canaries are pending. False: that never happens. */
bool sim_settle(struct sim *sim);

void sim_observe(const struct sim *sim, int service, struct observation *ret);
bool sim_has_candidate(const struct sim *sim);

#endif
