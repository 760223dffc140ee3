// SPDX-License-Identifier: Apache-2.0
/* Validates the settings of a Git source. No valid text can be taken for an option of git or ssh. Pure. */
#ifndef ORLOP_PROTO_VALIDATE_SOURCE_SETTINGS_H
#define ORLOP_PROTO_VALIDATE_SOURCE_SETTINGS_H

#include "proto/base/err.h"
#include "source.pb-c.h"

#define SOURCE_HOOK_PATH "/hooks/" /* of the HTTP API, before the name of an app */
/* Parts of the error of a rejected commit. */
#define SOURCE_NEEDS_LOGIN "`orlop login "
#define SOURCE_NEEDS_APPROVAL "only an administrator"
/* The values of SourceSettings.sops_values. */
#define SOURCE_SOPS_COMPOSE "compose"
#define SOURCE_SOPS_LITERAL "literal"

enum {
    SOURCE_EVERY_DEFAULT_S = 60,
    SOURCE_EVERY_MAX_S = 24 * 3600,
    SOURCE_DEFAULT_BYTES = 512 << 20,
    SOURCE_CREDENTIAL_MAX = 32 << 10,
    SOURCE_LOG_MAX = 16 << 10,
    SOURCE_RESULT_MAX = 128 << 10,
    SOURCE_HOOK_MAX = 1 << 20,
    SOURCE_POLL_TIMEOUT_S = 60,
    SOURCE_DEPLOY_TIMEOUT_S = 3600,
};

/* Either may be NULL, which is invalid. Zero for a number means its default. -EINVAL. */
must_use int source_settings_check(const Orlop__SourceSettings *m,
                                   const Orlop__SourceCredentials *credentials, struct err *why);
must_use int source_check_app_name(const char *name, struct err *why);
bool source_url_is_http(const char *url);
/* Also true for a source that release 0.5 has stored. */
bool source_builds(const Orlop__SourceSettings *m); /* with or without root */
bool source_reads_sops_literally(const Orlop__SourceSettings *m);
/* 40 or 64 hexadecimal digits. */
bool source_is_commit_id(const char *text);

#endif
