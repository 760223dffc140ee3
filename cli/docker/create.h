// SPDX-License-Identifier: Apache-2.0
/* cli/docker/create.h - what Docker's API is asked to make, as an app of one service.
 *
 * Role     the body of POST /containers/create becomes a Compose file, and that a manifest: each field is read, checked
 *          and refused as the key that means the same. A field that has none is refused by its name, unless it says what
 *          is so anyway.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_DOCKER_CREATE_H
#define ORLOP_CLI_DOCKER_CREATE_H

#include <jansson.h>

#include "manifest.pb-c.h"
#include "proto/arena.h"

struct docker_wish {
    const char *container, *app; /* names; CONTAINER is the service's, too */
    json_t *image;               /* its `Config`, for labels, ports and volumes; NULL: not known */
    /* Containers that the body names (docker_others), by those words: as `inspect` has them. */
    const json_t *others;
    int64_t now_ms;
    bool as_service; /* volumes without a name stay without one */
};

/* *RET is in A. WARNINGS, a list: texts about what has no effect are added. -EINVAL with a sentence that names the field. */
must_use int docker_create(const json_t *body, const struct docker_wish *wish, struct arena *a,
                           Orlop__App **ret, json_t *warnings, struct err *err);

/* Only the Compose file, a new reference; NULL: ERR says why. What is joined by `container:` is left out. */
json_t *docker_container_file(const json_t *body, const struct docker_wish *wish, struct err *err);

/* The words by which BODY, as its shape has read it, names other containers: an object of nulls. */
json_t *docker_others(const json_t *body);

/* What the container's own fields have no place for: a label of the service, DOCKER_MADE = words with commas between them.
 * Without it the container is of a Compose file. */
#define DOCKER_MADE "orlop.docker-api"
#define DOCKER_CREATED DOCKER_MADE ".created" /* another one: milliseconds since 1970 */
/* Is WORD among them? NULL: is the label there? */
bool docker_made(Orlop__KeyValue *const *labels, size_t n, const char *word);
/* Each is a flag of the body; ends with NULL. */
extern const struct docker_word {
    const char *field, *word;
    bool of_host; /* of HostConfig */
} docker_words[];

/* Members of HostConfig that a manifest says in other words. An annotation DOCKER_MADE has them as they were sent. */
extern const char *const docker_sent_members[]; /* ends with NULL */
json_t *docker_sent(const Orlop__Service *s);   /* a new reference; NULL: S has none */
void docker_keep_sent(Orlop__Service *s, const json_t *host, struct arena *a);

/* `Links` as they were SENT, in Docker's words for the container NAME. A new reference. */
json_t *docker_shown_links(const json_t *sent, const Orlop__Service *s, const char *name);

/* Annotations for `inspect` alone, each JSON. */
#define DOCKER_NOTE_LINKED                                                                         \
    DOCKER_MADE ".linked"                      /* so many variables, the last ones, are of links */
#define DOCKER_NOTE_UNSET DOCKER_MADE ".unset" /* names in `Env` without a value */
#define DOCKER_NOTE_OPTIONS DOCKER_MADE ".options"             /* a network -> `DriverOpts` */
json_t *docker_note(const Orlop__Service *s, const char *key); /* a new reference; NULL: none */
/* VALUE is taken. */
void docker_set_note(Orlop__Service *s, const char *key, json_t *value, struct arena *a);
/* ENDPOINT NULL: it has none. */
void docker_keep_options(Orlop__Service *s, const char *network, const json_t *endpoint,
                         struct arena *a);

/* A volume that the body gives no name has one of 64 digits, and this label. */
#define DOCKER_ANONYMOUS "com.docker.volume.anonymous"
bool docker_is_anonymous(const Orlop__Volume *v);

#endif
