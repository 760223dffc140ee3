// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/image_store.h - `orlop image load|save|tag|history|prune`: verbs as Docker has them, for images that are here.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_IMAGE_STORE_H
#define ORLOP_CLI_IMAGE_STORE_H

#include "cli/cli.h"

int cmd_image_load(struct cli *cli, int argc, char **argv);
int cmd_image_save(struct cli *cli, int argc, char **argv);
int cmd_image_tag(struct cli *cli, int argc, char **argv);
int cmd_image_history(struct cli *cli, int argc, char **argv);
int cmd_image_prune(struct cli *cli, int argc, char **argv);

/* Remove images that have lost their name to a newer one and that nothing uses, without a word. An exit code. */
int image_prune_replaced(struct cli *cli);

#endif
