// SPDX-License-Identifier: Apache-2.0
/* Interprets restic's standard error, because its exit code says too little. Pure. */
#ifndef ORLOP_RUNTIME_BACKUP_RESTIC_MESSAGES_H
#define ORLOP_RUNTIME_BACKUP_RESTIC_MESSAGES_H

#include "proto/base/err.h"

/* Starts zeroed. */
struct restic_messages {
    char line[8192]; /* the start of the unfinished line, which may quote a path */
    size_t line_len;
    struct err error;                              /* from the most specific line so far */
    unsigned rank;                                 /* of that line */
    char ssh[ERR_TEXT_MAX], retried[ERR_TEXT_MAX]; /* the last message of each kind */
    char first[ERR_TEXT_MAX];                      /* the first line of no known kind */
    unsigned open_retries;
    unsigned long label_errors, total_errors; /* of `restic restore` */
    bool skipped_snapshot;
    bool failed; /* whatever the exit code is; waiting for restic's retries is pointless */
};

void restic_messages_add(struct restic_messages *m, const char *data, size_t len);
/* Whether a restore failed only to set or remove extended attributes. Since version 0.17 restic removes those
 * that the snapshot lacks, and the kernel refuses that for the SELinux label of a new file. It also refuses a saved
 * label that this node's policy does not know. */
bool restic_messages_only_xattr_errors(const struct restic_messages *m);
/* Returns one of the errors of restic_run, or one after which the command is worth repeating.
 * -ENOTCONN: restic exited before it had relayed why ssh could not connect.
 * -EAGAIN: a backup has replaced data that the repository had lost, which restic counts as a failure. */
int restic_messages_to_error(const struct restic_messages *m, struct err *err);
/* The same for a complete text. */
int restic_output_to_error(const char *messages, struct err *err);

#endif
