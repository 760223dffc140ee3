// SPDX-License-Identifier: Apache-2.0
/* Docker Swarm templates such as "replica-{{.Task.Slot}}". The functions are pure.
 * Unknown placeholders are left unchanged in hostnames and the environment. They are rejected in volume names
 * (value.h), and in secrets and configs with `template_driver: golang`.
 * See https://docs.docker.com/reference/cli/docker/service/create/ and https://pkg.go.dev/text/template */
#ifndef ORLOP_PROTO_MODEL_TEMPLATE_H
#define ORLOP_PROTO_MODEL_TEMPLATE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

enum template_key {
    TEMPLATE_SERVICE_NAME,
    TEMPLATE_NODE_ID,
    TEMPLATE_NODE_HOSTNAME,
    TEMPLATE_TASK_ID,
    TEMPLATE_TASK_NAME,
    TEMPLATE_TASK_SLOT,
    TEMPLATE__COUNT,
};

struct template_values {
    const char *of[TEMPLATE__COUNT]; /* NULL: leave the placeholder unchanged */
};

/* TEXT with its placeholders replaced, cut to SIZE with a 0 at its end; OUT may be NULL when SIZE
 * is 0. Returns the whole length, as snprintf does. */
size_t template_expand(const char *text, const struct template_values *v, char *out, size_t size);

/* Buffer size for an expanded volume name such as "data-{{.Task.Slot}}". */
enum { TEMPLATE_VOLUME_MAX = 512 };
/* Expands the volume NAME for replica SLOT of SERVICE. */
const char *template_volume(const char *name, const char *service, uint32_t slot,
                            char buf[static TEMPLATE_VOLUME_MAX]);
/* True if NAME expands to VOLUME for some replica of SERVICE. */
bool template_gives_volume(const char *name, const char *service, const char *volume);
bool template_has(const char *text, enum template_key key);

/* A template token: literal text or one action. */
enum template_kind {
    TEMPLATE_TEXT,   /* literal S; also {{"text"}}, which escapes braces */
    TEMPLATE_VALUE,  /* {{.Task.Slot}}: KEY */
    TEMPLATE_ENV,    /* {{env "S"}} */
    TEMPLATE_SECRET, /* {{secret "S"}}: by the name of its file in the task */
    TEMPLATE_CONFIG, /* {{config "S"}} */
};
struct template_part {
    enum template_kind kind;
    enum template_key key;
    const char *s; /* LEN bytes within the template */
    size_t len;
};

/* Reads the token at *at and advances. Returns 1, 0 at the end, or -EINVAL. The error gives the position and the
 * unsupported construct, but never quotes TEXT, which may be a secret. */
must_use int template_next(const char *text, size_t len, size_t *at, struct template_part *ret,
                           struct err *err);
/* Returns 0 if the whole template is supported, otherwise -EINVAL. */
must_use int template_check(const char *text, size_t len, struct err *err);

#endif
