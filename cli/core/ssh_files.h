// SPDX-License-Identifier: Apache-2.0
/* Checks the SSH files that a user passes, and repairs what pasting has done to them. Pure. */
#ifndef ORLOP_CLI_CORE_SSH_FILES_H
#define ORLOP_CLI_CORE_SSH_FILES_H

#include "proto/base/buf.h"

/* These write the usable text to RET, and return NULL; or they return the defect, to follow the file's name in a message. */
const char *ssh_files_read_private_key(const char *text, struct buf *ret);
/* A bare public key stands for any host. */
const char *ssh_files_read_known_hosts(const char *text, struct buf *ret);

#endif
