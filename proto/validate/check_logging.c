// SPDX-License-Identifier: Apache-2.0
/* Validates logging options. */
#include <errno.h>

#include "check.h"
#include "check_service.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/logging.h"

/* Nobody else limits them, where its tenant has no quota of disk. */
int check__tenant_logging(const char *tenant, const Orlop__Logging *l, struct err *err) {
    uint64_t each = l && l->max_size_bytes ? l->max_size_bytes : DEFAULT_LOG_BYTES;
    uint64_t files = l && l->max_files ? l->max_files : DEFAULT_LOG_FILES;
    if (!*tenant || !l || each <= LIMIT_TENANT_LOG_BYTES / files) return 0;
    return err_say(
        err, -EINVAL,
        "logging: tenant %s is limited to %llu MiB per container (max-size times max-file)", tenant,
        (unsigned long long) (LIMIT_TENANT_LOG_BYTES >> 20));
}

int check__logging(const Orlop__Logging *l, struct err *err) {
    if (!l) return 0;
    bool sends = logging_sends(l->driver), syslog = str_eq(l->driver, "syslog");
    if (!sends && !str_eq(l->driver, "") && !str_eq(l->driver, "json-file") &&
        !str_eq(l->driver, "local") && !str_eq(l->driver, "none"))
        return err_say(err, -EINVAL, "logging driver \"%.40s\" is not known", l->driver);
    if (l->max_files > LIMIT_LOG_FILES)
        return err_say(err, -EINVAL, "logging: %u files; at most %d", l->max_files,
                       LIMIT_LOG_FILES);
    if (l->retention_ms > (uint64_t) LOGGING_RETENTION_DAYS_MAX * LOGGING_DAY_MS)
        return err_say(err, -EINVAL, "log_retention must be at most %d days",
                       LOGGING_RETENTION_DAYS_MAX);
    if (!syslog && (*l->address || *l->facility || *l->format))
        return err_say(err, -EINVAL, "logging: syslog options require the syslog driver");
    if (!sends && *l->tag)
        return err_say(err, -EINVAL, "logging: a tag requires the syslog or journald driver");
    int r = logging_is_address(l->address, err);
    if (!r) r = logging_is_facility(l->facility, err);
    if (!r) r = logging_is_format(l->format, err);
    if (!r) r = logging_is_tag(l->tag, err);
    return r < 0 ? err_wrap(err, r, "logging") : 0;
}
