// SPDX-License-Identifier: Apache-2.0
/* --dry-run: prints the changes that a command would make. */
#ifndef ORLOP_CLI_CLIENT_DRY_RUN_H
#define ORLOP_CLI_CLIENT_DRY_RUN_H

#include "client.h"

#define DRY_RUN_PREFIX " DRY-RUN MODE -  "

/* One line on stderr: " DRY-RUN MODE -  Image nginx  Pulled". */
void dry_run_print(const char *kind, const char *name, const char *fmt, ...) printf_like(3, 4);
/* Prints one line per container that Q would change, then the warnings. Returns an exit code. */
int dry_run_preview(struct client *c, const Orlop__DryRunRequest *q);
/* The same, if the images of the services in UNCERTAIN (may be NULL) can still change. */
int dry_run_preview_unknown_images(struct client *c, const Orlop__DryRunRequest *q,
                                   const struct strv *uncertain);

#endif
