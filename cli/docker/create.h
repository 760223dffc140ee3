// SPDX-License-Identifier: Apache-2.0
/* Converts the body of POST /containers/create to a Compose file, and then to an app with one service. Each field is
 * validated as the equivalent Compose key. A field with no equivalent is rejected by name, unless it asks for the
 * default. No I/O. */
#ifndef ORLOP_CLI_DOCKER_CREATE_H
#define ORLOP_CLI_DOCKER_CREATE_H

#include <jansson.h>

#include "manifest.pb-c.h"
#include "proto/codec/arena.h"

struct docker_create_options {
    const char *container, *app; /* CONTAINER also names the service */
    json_t *image;               /* its `Config`, for labels, ports and volumes; NULL: not known */
    /* Each name from docker_referenced_containers -> that container's `inspect` output. */
    const json_t *others;
    int64_t now_ms;
    bool as_service; /* do not generate names for anonymous volumes */
};

/* Allocates *RET in A, and appends to the array WARNINGS for ignored fields. -EINVAL: ERR names the field. */
must_use int docker_create_request_to_app(const json_t *body,
                                          const struct docker_create_options *wish, struct arena *a,
                                          Orlop__App **ret, json_t *warnings, struct err *err);

/* Returns only the Compose file, without `container:` modes. A new reference, or NULL with ERR. */
json_t *docker_container_to_compose(const json_t *body, const struct docker_create_options *wish,
                                    struct err *err);

/* The other containers that the validated BODY refers to, as the keys of an object. */
json_t *docker_referenced_containers(const json_t *body);

/* A service label that marks a container as created through the Docker API. Its value is a comma-separated list of
 * the flags that the manifest has no field for. */
#define DOCKER_MADE "orlop.docker-api"
#define DOCKER_CREATED DOCKER_MADE ".created" /* a label: Unix time in ms */
/* True if the label contains WORD; with WORD NULL, if the label exists. */
bool docker_is_standalone(Orlop__KeyValue *const *labels, size_t n, const char *word);

/* HostConfig fields that the manifest normalizes. The annotation DOCKER_MADE keeps their original values. */
json_t *
docker_load_sent_host_config(const Orlop__Service *s); /* a new reference; NULL: S has none */
void docker_store_sent_host_config(Orlop__Service *s, const json_t *host, struct arena *a);

/* Formats the `Links` in SENT as Docker does for container NAME. A new reference. */
json_t *docker_render_links(const json_t *sent, const Orlop__Service *s, const char *name);

/* JSON annotations, used only by `inspect`. */
#define DOCKER_NOTE_LINKED DOCKER_MADE ".linked"   /* number of trailing link variables */
#define DOCKER_NOTE_UNSET DOCKER_MADE ".unset"     /* names in `Env` without a value */
#define DOCKER_NOTE_OPTIONS DOCKER_MADE ".options" /* a network -> `DriverOpts` */
json_t *docker_get_json_annotation(const Orlop__Service *s,
                                   const char *key); /* a new reference; NULL: none */
/* Sets the annotation KEY, and takes ownership of VALUE. */
void docker_set_json_annotation(Orlop__Service *s, const char *key, json_t *value, struct arena *a);
/* Stores the `DriverOpts` of ENDPOINT, which may be NULL, for `inspect`. */
void docker_store_driver_opts(Orlop__Service *s, const char *network, const json_t *endpoint,
                              struct arena *a);

/* An anonymous volume gets a 64-digit name and this label. */
#define DOCKER_ANONYMOUS "com.docker.volume.anonymous"
bool docker_volume_is_anonymous(const Orlop__Volume *v);

#endif
