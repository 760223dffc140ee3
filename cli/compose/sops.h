// SPDX-License-Identifier: Apache-2.0
/* Files that are encrypted with SOPS. The `sops` program decrypts them, with whatever keys it finds. */
#ifndef ORLOP_CLI_COMPOSE_SOPS_H
#define ORLOP_CLI_COMPOSE_SOPS_H

#include <errno.h>
#include <stddef.h>

#include "proto/base/err.h"

#define SOPS_ARGUMENTS(input_type, output_type)                                                    \
    {                                                                                              \
        "sops", "--decrypt", "--input-type", input_type, "--output-type", output_type,             \
            "/dev/stdin", NULL                                                                     \
    }

/* Whether DATA has an encrypted value. */
bool sops_is_encrypted(const char *data, size_t len);
/* The format that sops calls DATA's: dotenv, ini, json, yaml or binary. NAME is that of its file. */
const char *sops_detect_format(const char *name, const char *data);

/* An error of sops_decrypt_fn: an env file that may be absent is skipped. */
enum { SOPS_COUNTS_AS_MISSING = -ENOMSG };

/* *RET has a NUL after its *RET_LEN bytes; free it with mem_free. */
typedef int sops_decrypt_fn(const char *data, size_t len, const char *input_type,
                            const char *output_type, char **ret, size_t *ret_len, struct err *err);
/* Runs the user's sops, which prints its own errors. */
sops_decrypt_fn sops_decrypt;

#endif
