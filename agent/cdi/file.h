// SPDX-License-Identifier: Apache-2.0
/* Parses and validates one CDI spec file. Any thread; no I/O.
 * The caller releases the document with json_decref; edits are allocated in the arena. Errors are -EINVAL with a
 * location, such as "devices[0].containerEdits.mounts[2]: ...". */
#ifndef ORLOP_AGENT_CDI_FILE_H
#define ORLOP_AGENT_CDI_FILE_H

#include <jansson.h>

#include "agent/cdi/edits.h"
#include "proto/codec/arena.h"

/* Parses DATA as JSON or YAML, by NAME's extension. Validates version, kind and device names. */
must_use int cdi_file_load(const char *name, const char *data, size_t n, json_t **ret,
                           struct err *err);

/* Appends the `containerEdits` of OBJ (a spec or one of its devices) to RET. */
must_use int cdi_file_edits(json_t *obj, struct arena *a, struct cdi_edits *ret, struct err *err);

/* Parses the JSON-compatible subset of YAML, without aliases. */
must_use int cdi_yaml_load(const char *data, size_t n, json_t **ret, struct err *err);

#endif
