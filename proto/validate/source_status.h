// SPDX-License-Identifier: Apache-2.0
/* The settings with which a Git source reports commit statuses, and the URL that they give. Pure. */
#ifndef ORLOP_PROTO_VALIDATE_SOURCE_STATUS_H
#define ORLOP_PROTO_VALIDATE_SOURCE_STATUS_H

#include "proto/base/err.h"
#include "source.pb-c.h"

enum { SOURCE_STATUS_TOKEN_MAX = 512, SOURCE_STATUS_URL_MAX = 2048 };

static inline bool source_reports_statuses(const Orlop__SourceSettings *m) {
    return *m->status_provider != '\0';
}

/* M and CREDENTIALS must have passed source_settings_check. A source without these settings is valid. -EINVAL. */
must_use int source_status_check(const Orlop__SourceSettings *m,
                                 const Orlop__SourceCredentials *credentials, struct err *why);
/* The repository's root in its provider's API. False: its URL does not name an owner and a repository. */
must_use bool source_api_url(const Orlop__SourceSettings *m,
                             char ret[static SOURCE_STATUS_URL_MAX]);
/* Where the status of COMMIT is posted. False: as above. */
must_use bool source_status_url(const Orlop__SourceSettings *m, const char *commit,
                                char ret[static SOURCE_STATUS_URL_MAX]);

#endif
