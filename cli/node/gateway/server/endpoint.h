// SPDX-License-Identifier: Apache-2.0
/* Parses Docker API URLs: the version prefix, path patterns and `filters`. Not thread-safe, because recent regular
 * expressions are cached. */
#ifndef ORLOP_CLI_GATEWAY_SERVER_ENDPOINT_H
#define ORLOP_CLI_GATEWAY_SERVER_ENDPOINT_H

#include <jansson.h>
#include <stdint.h>

#include "proto/base/err.h"

enum { ENDPOINT_NAME_MAX = 512, ENDPOINT_VERSION_MIN = 24, ENDPOINT_VERSION_MAX = 45 };
#define ENDPOINT_VERSION "1.45"
#define ENDPOINT_VERSION_OLDEST "1.24"

/* Skips the optional "/v1.NN" prefix. Returns NULL with ERR for an unsupported version. */
const char *endpoint_strip_api_version(const char *path, struct err *err);

/* Does PATH name a version before 1.MINOR? */
bool endpoint_api_version_below(const char *path, unsigned minor);

/* Matches PATH against PATTERN. "*" matches one or more characters, including slashes, and is copied to NAME. */
bool endpoint_matches(const char *pattern, const char *path, char name[static ENDPOINT_NAME_MAX]);

/* As Docker reads them: "", "0", "no", "false" and "none" are false, NULL is MISSING. */
bool endpoint_parse_bool(const char *text, bool missing);

/* `filters`: {"label": ["a=b"], ...}, or {"label": {"a=b": true}} of old clients; the latter becomes the former. NULL
 * and "" are {}. KNOWN: names with commas around each, ",label,name,". A new reference; NULL with ERR. */
json_t *endpoint_parse_filters(const char *text, const char *known, struct err *err);
/* True if the filter NAME is absent or includes VALUE. */
bool endpoint_filter_equals(const json_t *filters, const char *name, const char *value);
/* The same where the values are "true", "1", "false", ... */
bool endpoint_filter_matches_bool(const json_t *filters, const char *name, bool value);
const char *endpoint_first_filter_value(const json_t *filters,
                                        const char *name); /* its first value; NULL: none */
/* The same for `label`: each "KEY" or "KEY=VALUE" must be in LABELS, an object. */
bool endpoint_filter_matches_labels(const json_t *filters, const json_t *labels);
bool endpoint_has_labels(const json_t *values, const json_t *labels); /* for other label filters */
/* For `label!`: true unless LABELS has all of them. */
bool endpoint_passes_negated_labels(const json_t *filters, const json_t *labels);
/* For `name` and `id`: the values are unanchored regular expressions. */
bool endpoint_filter_matches_regex(const json_t *filters, const char *name, const char *value);
/* For Swarm's `name` and `id`: the values are prefixes. */
bool endpoint_filter_matches_prefix(const json_t *filters, const char *name, const char *value);
/* Matches IMAGE as written, without its tag or digest, or with an implicit "latest". */
bool endpoint_filter_matches_image(const json_t *filters, const char *name, const char *image);

#endif
