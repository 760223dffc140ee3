// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/ours.h - all that is asked of Orlop, and changed in it. STEPS: the journal. Each can be done again, however
 * far it came before. 0 or an exit code, with the reason printed. */
#ifndef ORLOP_CLI_MIGRATE_OURS_H
#define ORLOP_CLI_MIGRATE_OURS_H

#include "api.pb-c.h"
#include "engine.h"
#include "plan.h"

/* *RET: migration_input.ours. */
must_use int ours_read(struct cli *cli, json_t **ret);
/* Notes names of the plan's images that mean another one here. */
must_use int ours_compare_images(struct cli *cli, const json_t *found, struct migration *p);
/* What the scheduler would refuse of APP is added to the plan's sentences. */
must_use int ours_foresee(struct cli *cli, Orlop__App *app, struct migration *p);
/* Images, external networks and configs: what no container of Docker's minds. They stay after an undo. */
must_use int ours_provide(struct cli *cli, const struct engine *e, const json_t *found,
                          const json_t *steps);
/* *RET: a container of the app runs here, or has. */
must_use int ours_has_run(struct cli *cli, const json_t *steps, bool *ret);
/* Where the files of VOLUME, one of ALL, are on this machine; NULL: not here. */
const char *ours_folder_of(const struct paths *p, const Orlop__VolumeListAnswer *all,
                           const char *volume);
/* The app with its containers, none of which has run, and the files of its volumes. */
must_use int ours_copy(struct cli *cli, const json_t *steps);
must_use int ours_start(struct cli *cli, const json_t *steps, uint32_t wait_s);
/* The app goes. Where it has Started, what is in its volumes stays, and KEPT gets their names. */
must_use int ours_remove(struct cli *cli, const json_t *steps, json_t *kept);

#endif
