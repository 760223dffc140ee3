// SPDX-License-Identifier: Apache-2.0
/* Decides what `orlop run` executes. The scheduler tells whether this checkout has deployed the app (AppCheckout):
 *
 *   checkout                                 the one-off comes from   its dependencies are
 *   deployed the app, or there is no app     the Compose files        deployed
 *   the same, but the release was rejected   the Compose files        only started
 *   any other, or none                       the accepted release     only started */
#ifndef ORLOP_CLI_OPERATIONS_RUN_ONEOFF_PREPARE_H
#define ORLOP_CLI_OPERATIONS_RUN_ONEOFF_PREPARE_H

#include "cli/operations/up/app_images.h"
#include "oneoff.h"

/* Provides the images and dependencies of O's service. *RET, in A, is a manifest that has it with O's options applied.
 * Opens images->client, which the caller always closes. Returns an exit code. */
must_use int oneoff_prepare(struct oneoff *o, struct app_images *images, struct arena *a,
                            Orlop__App **ret);

#endif
