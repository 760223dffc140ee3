// SPDX-License-Identifier: Apache-2.0
/* agent/images/blank.h - an image's config for who may only look.
 *
 * Role     `commit` writes a service's variables and command into it, a build its arguments. As with services
 *          (scheduler/api/blank.h) the names stay, and the values are empty.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_AGENT_IMAGES_BLANK_H
#define ORLOP_AGENT_IMAGES_BLANK_H

/* mem_free. NULL: it is no JSON, or there is no memory. */
char *blank_image_config(const char *config_json);

#endif
