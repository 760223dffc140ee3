// SPDX-License-Identifier: Apache-2.0
/* Redacts an image config for viewers, since `commit` and builds store variables, commands and arguments in it. As
 * in scheduler/api/redact.h, names stay and values are emptied. Any thread. */
#ifndef ORLOP_AGENT_IMAGES_REDACT_H
#define ORLOP_AGENT_IMAGES_REDACT_H

/* Free the result with mem_free. Returns NULL for invalid JSON or when out of memory. */
char *redact_image_config(const char *config_json);

#endif
