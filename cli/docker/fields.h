// SPDX-License-Identifier: Apache-2.0
/* The table of fields.def, which drives validation, create, update and inspect. */
#ifndef ORLOP_CLI_DOCKER_FIELDS_H
#define ORLOP_CLI_DOCKER_FIELDS_H

#include "inspect.h"
#include "schema.h"

enum {
    F_CONFIG = 1 << 0, /* a member of Config */
    F_HOST = 1 << 1,   /* a member of HostConfig */
    F_UPDATE = 1 << 2, /* accepted by `docker update` */
    F_LIMIT = 1 << 3,  /* rendered from the service's resources */
    F_SENT = 1 << 4, /* the original value is stored for `inspect` (docker_load_sent_host_config) */
    F_ZERO = 1 << 5, /* 0, or an empty converted value, differs from unset */
    F_WARN = 1 << 6, /* has no effect, and causes a warning */
};

enum container_field_id {
#define FIELD(name, ...) FIELD_##name,
#include "fields.def"
};

extern const struct container_field {
    const char *name;
    const char *swarm; /* the path in a Swarm service spec, or NULL */
    unsigned flags;
    enum schema_type type;
    const char *key;                         /* the equivalent Compose key, or NULL */
    json_t *(*convert)(const json_t *value); /* to the value of KEY; NULL: copy it */
    const char *implied; /* a value that equals unset; without KEY, the only one accepted */
    const char *word;    /* stores a flag in the DOCKER_MADE label */
    const char *unset;   /* the API's response in place of an omitted value; JSON unless TEXT */
} container_fields[];    /* ends with {0} */

#define SWARM_CONTAINER "TaskTemplate.ContainerSpec."

/* Renders the fields that have any flag of MASK as a new object. T and AROUND may be NULL if MASK is F_LIMIT. */
json_t *docker_render_config_fields(unsigned mask, const Orlop__TaskInfo *t,
                                    const Orlop__Service *s, const struct docker_related *around);

#endif
