// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/describe.h - what runs, as a Compose file; and whether a Compose file is what runs.
 * Thread   [any]. Pure. FOUND: found.h. */
#ifndef ORLOP_CLI_MIGRATE_DESCRIBE_H
#define ORLOP_CLI_MIGRATE_DESCRIBE_H

#include "found.h"

/* A new reference. A service that no file can say is left out, with a sentence in OBSTACLES. */
json_t *describe_app(const json_t *found, struct strv *obstacles);

/* A sentence for each way in which containers are not as APP says: image, command, user, environment, mounts, ports,
 * networks, and rights that they lack. Values of variables are never in them. */
void describe_differences(const json_t *found, const Orlop__App *app, struct strv *ret);
/* The same for secrets and configs that are files of this machine, or Orlop's own. MODEL: APP's files as `orlop config`
 * has them, with the paths. */
void describe_contents(const json_t *found, const Orlop__App *app, const json_t *model,
                       struct strv *ret);

#endif
