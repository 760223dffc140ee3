// SPDX-License-Identifier: Apache-2.0
/* agent/cdi/file.h - one CDI file: read, checked, its edits decoded.
 *
 * Thread   [any]. Pure but for cdi_file_read.
 * Owns     cdi_file_load's document is the caller's (json_decref); edits live in the arena.
 * Errors   -EINVAL with the place in the file: "devices[0].containerEdits.mounts[2]: ...".
 */
#ifndef ORLOP_AGENT_CDI_FILE_H
#define ORLOP_AGENT_CDI_FILE_H

#include <jansson.h>

#include "agent/cdi/edits.h"
#include "proto/arena.h"

/* DATA as JSON or, when NAME ends so, as YAML. The version and the kind are known, devices have
 * names. */
must_use int cdi_file_load(const char *name, const char *data, size_t n, json_t **ret,
                           struct err *err);

/* The `containerEdits` of OBJ, a file or one of its devices, behind what RET has already. */
must_use int cdi_file_edits(json_t *obj, struct arena *a, struct cdi_edits *ret, struct err *err);

/* yaml.c: the part of YAML that JSON has, without aliases. */
must_use int cdi_yaml_load(const char *data, size_t n, json_t **ret, struct err *err);

#endif
