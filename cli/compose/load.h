// SPDX-License-Identifier: Apache-2.0
/* The stages of loading a Compose project: parse, interpolate, include, extends, merge, check, canonicalize,
 * normalize, apply profiles, validate, read env files. */
#ifndef ORLOP_CLI_COMPOSE_LOAD_H
#define ORLOP_CLI_COMPOSE_LOAD_H

#include "schema.h"

/* The files of the main project or of an included one. */
struct cf_source {
    const struct cf_node *paths; /* strings, relative to the project directory */
    const struct cf_node *files; /* the documents of each when they have been read, or NULL */
    const char *base;            /* its own project directory, relative to the project's */
    const struct cf_env *env;
    const struct cf_node *at;   /* the include entry */
    const char *open;           /* which of the paths is being read */
    const struct cf_source *up; /* the including source */
    unsigned depth;
};

/* load.c: the merged raw model, or NULL after issues. */
struct cf_node *cf_load_source(struct compose_project *c, struct cf_source *s);
/* Interpolates DOCUMENT with its file's environment. */
void cf_interpolate_document(struct compose_project *c, struct cf_node *document);
void cf_list_variables(struct compose_project *c);
/* Read one file: its documents. NULL after an issue. */
struct cf_node *cf_load_documents(struct compose_project *c, const char *path, const char *base,
                                  const struct cf_env *env, const struct cf_node *at);
/* PATH below the project directory, absolute. */
const char *cf_full_path(struct compose_project *c, const char *path);

/* find.c: environment, files, directory, name. False after an issue. */
bool cf_find_files(struct compose_project *c, struct cf_node **ret_paths);
/* FILES: the documents of each. */
bool cf_find_name(struct compose_project *c, const struct cf_node *files);
/* Whether a preview must do without the existing env file at PATH. That is an error if it is REQUIRED, or else a warning. */
bool cf_withholds_env_file(struct compose_project *c, const char *path, bool required,
                           const struct cf_node *at);
/* Reads env files into a new mapping; ENV takes precedence. A missing file is an error unless OPTIONAL. */
struct cf_node *cf_read_env_files(struct compose_project *c, const struct cf_node *paths,
                                  const struct cf_env *env, bool optional,
                                  const struct cf_node *at);

/* include.c, extends.c: on one document, in this order */
void cf_apply_extends(struct compose_project *c, struct cf_node *document);
void cf_apply_include(struct compose_project *c, struct cf_node *document,
                      const struct cf_source *s);

/* normalize.c, profiles.c, validate.c, resolve.c: on the canonical model */
void cf_normalize(struct compose_project *c, struct cf_node *model);
void cf_apply_profiles(struct compose_project *c, struct cf_node *model);
const char *cf_inactive_profiles(struct compose_project *c);                    /* "a, b" */
void cf_validate_parts(struct compose_project *c, const struct cf_node *model); /* always */
void cf_validate(struct compose_project *c, const struct cf_node *model); /* of complete projects */
void cf_resolve_env(struct compose_project *c, struct cf_node *model);
void cf_resolve_paths(struct compose_project *c, struct cf_node *model);
/* A volume's `device`, or NULL. A host directory is made absolute, relative to its project. */
const char *cf_volume_device(struct compose_project *c, const struct cf_node *volume);

/* select.c: does a service use KEY of SECTION (networks, volumes, secrets, configs)? */
bool cf_is_used(const struct cf_node *model, const char *section, const char *key);
/* Finds the service whose container_name or first replica is named CONTAINER, or returns NULL. */
const char *cf_service_of_container(struct compose_project *c, const struct cf_node *services,
                                    const char *container);
/* Returns the named services, followed by their dependencies unless ALONE. */
struct cf_node *cf_choose_services(struct compose_project *c, const struct cf_node *services,
                                   const char *const *names, size_t n, bool alone);

#endif
