// SPDX-License-Identifier: Apache-2.0
/* The migration steps on Orlop's side. STEPS is the journal. Each is idempotent, and returns 0 or an exit code after
 * printing the error. */
#ifndef ORLOP_CLI_NODE_MIGRATE_ORLOP_SIDE_H
#define ORLOP_CLI_NODE_MIGRATE_ORLOP_SIDE_H

#include "api.pb-c.h"
#include "engine.h"
#include "plan.h"

/* Lists the objects that already exist in Orlop, in the format of migration_input.ours. */
must_use int orlop_side_list_resources(struct cli *cli, json_t **ret);
/* Adds a note for each image name that refers to a different image in Orlop. */
must_use int orlop_side_compare_images(struct cli *cli, const json_t *found, struct migration *p);
/* Does a dry run of APP, and adds the problems to the plan. */
must_use int orlop_side_dry_run(struct cli *cli, Orlop__App *app, struct migration *p);
/* Creates images, external networks and configs, which do not affect Docker's containers. An undo keeps them. */
must_use int orlop_side_create_prerequisites(struct cli *cli, const struct engine *e,
                                             const json_t *found, const json_t *steps);
/* *RET: a container of the app runs here, or has. */
must_use int orlop_side_has_run(struct cli *cli, const json_t *steps, bool *ret);
/* The local directory of VOLUME, one of ALL; NULL if it is not on this node. */
const char *orlop_side_volume_dir(const struct paths *p, const Orlop__VolumeListAnswer *all,
                                  const char *volume);
/* Creates the app without starting it, and copies its volumes. */
must_use int orlop_side_create_and_copy_volumes(struct cli *cli, const json_t *steps);
must_use int orlop_side_start(struct cli *cli, const json_t *steps, uint32_t wait_s);
/* Removes the app. If it has Started, its volumes are kept and listed in KEPT. */
must_use int orlop_side_remove(struct cli *cli, const json_t *steps, json_t *kept);

#endif
