// SPDX-License-Identifier: Apache-2.0
/* `orlop snapshot export`, `import` and `copy`. */
#ifndef ORLOP_CLI_COMMANDS_DATA_SNAPSHOT_FILES_H
#define ORLOP_CLI_COMMANDS_DATA_SNAPSHOT_FILES_H

#include "cli/client/client.h"
#include "snapshot_api.pb-c.h"

struct import_choice {
    const char *name, *keys; /* each may be NULL */
    bool foreign;
};

#define IMPORT_OPTIONS(o)                                                                          \
    {0,        "foreign",     NULL,                                                                \
     OPT_FLAG, &(o)->foreign, "accept another cluster's file, skipping signature verification"},   \
    {                                                                                              \
        0, "keys", "DIR", OPT_TEXT, &(o)->keys,                                                    \
            "a copy of the source cluster's /var/lib/orlop/cluster"                                \
    }

/* Imports PATH ("-": stdin). *RET is allocated in A. Prints its errors, and returns an exit code. */
must_use int snapshot_import_file(struct cli *cli, const char *path, const struct import_choice *o,
                                  struct arena *a, const Orlop__SnapInfo **ret);

int snapshot_export(struct cli *cli, int argc, char **argv);
int snapshot_import(struct cli *cli, int argc, char **argv);
int snapshot_copy(struct cli *cli, int argc, char **argv);

#endif
