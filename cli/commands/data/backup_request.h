// SPDX-License-Identifier: Apache-2.0
/* What the commands that use a backup repository share. The functions print their errors, and return
 * an exit code. */
#ifndef ORLOP_CLI_COMMANDS_DATA_BACKUP_REQUEST_H
#define ORLOP_CLI_COMMANDS_DATA_BACKUP_REQUEST_H

#include "backup.pb-c.h"
#include "cli/client/client.h"
#include "cli/core/args.h"

struct repository_options {
    const char *passphrase_file, *credentials_file;
    bool is_new; /* the passphrase will encrypt new backups */
};

#define REPOSITORY_OPTIONS(o)                                                                      \
    {0,                                                                                            \
     "passphrase-file",                                                                            \
     "FILE",                                                                                       \
     OPT_TEXT,                                                                                     \
     &(o)->passphrase_file,                                                                        \
     "read the passphrase from FILE (- for stdin) instead of prompting"},                          \
    {                                                                                              \
        0, "credentials-file", "FILE", OPT_TEXT, &(o)->credentials_file,                           \
            "read the storage credentials from FILE, as NAME=VALUE lines"                          \
    }

/* As prompt_passphrase, for a restic repository. */
must_use int backup_read_passphrase(const char *file, bool is_new, struct arena *a,
                                    const char **ret);
/* URL may be NULL, for the cluster's repository; *RET is then unchanged. */
must_use int backup_read_repository_options(const struct usage *u,
                                            const struct repository_options *o, const char *url,
                                            struct arena *a, Orlop__BackupRepository **ret);
/* For client_stream. CTX is the RET_SNAPSHOT of backup_request. */
must_use int backup_print_progress(void *ctx, const uint8_t *body, size_t len);
/* Sends a request, and prints its progress on stderr. RET_SNAPSHOT (mem_free) may be NULL. */
must_use int backup_request(struct client *c, uint32_t method, const ProtobufCMessage *request,
                            char **ret_snapshot);
/* Downloads an app's data into a snapshot. */
must_use int backup_fetch(struct client *c, const Orlop__BackupFetchRequest *q);

#endif
