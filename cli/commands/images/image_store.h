// SPDX-License-Identifier: Apache-2.0
/* `orlop image load|save|tag|history|prune`: Docker-compatible commands for stored images. */
#ifndef ORLOP_CLI_COMMANDS_IMAGES_IMAGE_STORE_H
#define ORLOP_CLI_COMMANDS_IMAGES_IMAGE_STORE_H

#include "cli/core/cli.h"

int cmd_image_load(struct cli *cli, int argc, char **argv);
int cmd_image_save(struct cli *cli, int argc, char **argv);
int cmd_image_tag(struct cli *cli, int argc, char **argv);
int cmd_image_history(struct cli *cli, int argc, char **argv);
int cmd_image_prune(struct cli *cli, int argc, char **argv);

/* Silently removes unused images whose tag has moved to a newer image. Returns an exit code. */
int image_prune_replaced(struct cli *cli);

#endif
