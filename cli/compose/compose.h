// SPDX-License-Identifier: Apache-2.0
/* cli/compose/compose.h - Compose files in, manifest out.
 *
 * Role     load, interpolate, merge, extend, include, normalise, validate, convert. Every key is
 *          either used or refused with file:line:column: nothing is ignored in silence.
 * Thread   one caller. Reads files and the environment given; nothing else.
 * See      compose-spec (spec.md); deploy/manual/reference/keys.md
 */
#ifndef ORLOP_COMPOSE_H
#define ORLOP_COMPOSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "manifest.pb-c.h"
#include "proto/arena.h"
#include "runtime/base/str.h"

/* The key of the network that takes the place of Docker's default bridge, for an app's services with
 * `network_mode: bridge` or `default`. As in Docker, it is separate from the app's default network. */
#define COMPOSE_BRIDGE "default-bridge"

#define COMPOSE_MORE "command line" /* the file of issues about options.more */

/* A file that has come by the network. */
struct compose_sent {
    const char *path; /* relative */
    const char *text;
};

struct compose_held;

struct compose_options {
    struct strv files; /* -f; empty: compose.yaml, compose.yml, docker-compose.y(a)ml here or above,
                          with their override */
    struct strv env_files; /* --env-file; empty: .env in the project directory */
    struct strv profiles;  /* --profile, COMPOSE_PROFILES; "*" = all */
    struct strv services;  /* named by the user: their profiles are active */
    bool only;  /* compose_select() will leave only these: what others lack does not matter */
    bool alone; /* nor does what they depend on */
    const char *project_name; /* -p, COMPOSE_PROJECT_NAME; NULL = from the file or the directory */
    const char *project_directory; /* NULL = of the first file */
    char *const *environ;          /* "K=V", NULL at the end */
    const char *more; /* YAML that goes over all files: what the command line says; NULL: nothing */
    bool no_files;    /* and it is all there is: no folder, no .env */
    /* These are all the files that there are; kept until the project is freed. NULL: the machine's are read. */
    const struct compose_sent *sent;
    size_t n_sent;
    struct compose_held *held; /* of compose_hold(); kept until the project is freed. NULL: none */
    unsigned time_ms; /* of the processor, for the load and its manifest together; 0: no limit */
    bool no_interpolate, no_path_resolution, no_env_resolution, no_consistency;
    bool permissive; /* list refused keys as warnings and go on */
    bool variables;  /* only read the files and note which variables they ask for */
};

/* One ${...} that the files ask for; of several about the same name the first that says more. */
struct compose_variable {
    const char *name;
    const char *fallback, *alternate; /* ${NAME:-fallback}, ${NAME:+alternate}; NULL: none */
    bool required;                    /* ${NAME:?} */
};

/* One finding. The text is a sentence; LINE 0 = the file as a whole. */
struct compose_issue {
    char *file;
    unsigned line, column;
    char *path; /* "services.web.ports[1]" */
    char *text;
    char *kind; /* README.md, "Issues", lists them */
    bool warning;
};

struct compose_project;

/* Load. Returns 0, or -EINVAL with at least one issue, or another errno with one issue (io). In
 * every case *ret is set and to be freed: it holds the issues; the model only after 0. */
must_use int compose_load(const struct compose_options *o, struct compose_project **ret);
void compose_project_free(struct compose_project *p);

/* For loads that nobody looks at: with options.held, a file that the app's containers can write by a mount stays what it
 * is now, and a new one there is refused. NULL: no memory. */
struct compose_held *compose_hold(const struct compose_options *o);
void compose_held_free(struct compose_held *h); /* NULL allowed */
size_t compose_issues(const struct compose_project *p, const struct compose_issue **ret);
/* "file:line:col: path: text", then the source line and a caret, like a compiler: each issue that
 * has not been printed before. */
void compose_print_issues(struct compose_project *p, FILE *out);

/* The canonical form: sorted keys, 2-space indent. */
must_use int compose_print_json(const struct compose_project *p, FILE *out);
/* A Compose file that means the same. */
must_use int compose_print_json_file(const struct compose_project *p, FILE *out);
must_use int compose_print_yaml(const struct compose_project *p, FILE *out);
/* Of a project that was not loaded: {"error": {...}} with the first error's kind, path, text and
 * place. */
void compose_print_error(const struct compose_project *p, FILE *out);
/* The model says IMAGE for SERVICE from now on. -ENOENT, -ENOMEM. */
must_use int compose_pin(struct compose_project *p, const char *service, const char *image);
/* Leave in the model the services with their images alone: an override file. */
must_use int compose_keep_images(struct compose_project *p);
/* Every profile that a service of the files has, active or not, sorted. */
must_use int compose_profiles(const struct compose_project *p, struct strv *ret);
/* The services of the model. */
must_use int compose_services(const struct compose_project *p, struct strv *ret);
/* The services that the files have and the model has not: of profiles that are not active, or not
 * selected. */
must_use int compose_inactive(const struct compose_project *p, struct strv *ret);
/* Services whose networks have priorities: the order of those in the manifest has a meaning. -ENOMEM. */
must_use int compose_ranked(const struct compose_project *p, struct strv *ret);
/* The model's `volumes` have KEY. */
bool compose_has_volume(const struct compose_project *p, const char *key);
/* `attach`: whether SERVICE's logs belong to those that `up --follow` shows. */
bool compose_is_attached(const struct compose_project *p, const char *service);
/* What `build` of a service says. Lists end with NULL, and are NULL when empty; paths are absolute. */
struct compose_build_secret {
    const char *id, *file, *value; /* one of the last two */
};
struct compose_build {
    const char *service, *image; /* the name that it gets */
    const char *context;
    const char *dockerfile,
        *dockerfile_inline;       /* one of them; the first may be relative to the context */
    const char *target, *network; /* NULL: not given */
    uint64_t shm_bytes;           /* 0: not given */
    bool no_cache, pull, privileged;
    char **args, **labels, **contexts, **ssh; /* "NAME=VALUE" */
    char **ulimits;                           /* "nofile=SOFT:HARD" */
    char **hosts;                             /* "NAME=ADDRESS" */
    char **tags;                              /* names beside `image` */
    char **services;                          /* whose images it takes: built before it */
    struct compose_build_secret *secrets;
    size_t n_secrets;
};
/* "linux/arm64/v8": can such an image be built here? *ret_own: this machine's part of it. */
bool compose_builds_for(const char *platform, const char **ret_own);
/* Until the project is freed. -ENOENT: SERVICE is not built; -EINVAL: issues say what of it is not supported. */
must_use int compose_build_of(struct compose_project *p, const char *service,
                              const struct compose_build **ret);

/* `develop.watch` of a service. Lists end with NULL. */
enum compose_watch_action {
    COMPOSE_WATCH_REBUILD,
    COMPOSE_WATCH_SYNC,
    COMPOSE_WATCH_RESTART,
    COMPOSE_WATCH_SYNC_RESTART,
    COMPOSE_WATCH_SYNC_EXEC,
};
struct compose_watch_mount {
    const char *source, *target; /* source: a host path; NULL: it is none */
};
struct compose_watch {
    enum compose_watch_action action;
    const char *path, *target; /* absolute; in the container, "" = none */
    const char **ignore, **include;
    bool initial_sync;             /* all of it at first, not only what is newer than the image */
    const char **exec, **exec_env; /* a command; "NAME=VALUE" */
    bool exec_privileged;
    const char *exec_user, *exec_directory;   /* NULL: as the container's */
    const struct compose_watch_mount *mounts; /* of its service */
    size_t n_mounts;
};
/* *ret is the project's. -ENOMEM. */
must_use int compose_watch_of(struct compose_project *p, const char *service,
                              const struct compose_watch **ret, size_t *ret_n);

/* `pull_policy`: when the registry is asked what an image's name means. */
enum compose_pull_when {
    COMPOSE_PULL_MISSING = 1, /* when it is not there */
    COMPOSE_PULL_NEVER,
    COMPOSE_PULL_ALWAYS,
    COMPOSE_PULL_STALE, /* when that is longer ago than stale_ms */
    COMPOSE_PULL_BUILD, /* it is built, also when it is there */
};
struct compose_pull {
    enum compose_pull_when when;
    uint64_t stale_ms;
    const char *platform; /* "linux/arm64"; "": any */
    bool built;           /* it has a `build` */
};
struct compose_pull compose_pull_of(const struct compose_project *p, const char *service);

/* Leave in the model the N services of NAMES, what they depend on and what all these use. -ENOENT
 * with *ret_missing: there is no such service. */
must_use int compose_select(struct compose_project *p, char *const *names, size_t n,
                            const char **ret_missing);
/* With options.variables: sorted by name. */
size_t compose_variables(const struct compose_project *p, const struct compose_variable **ret);
/* What ${...} is looked up in, "NAME=VALUE", sorted. */
must_use int compose_environment(const struct compose_project *p, struct strv *ret);
/* An env file, below the present folder, as "NAME=VALUE"; its ${...} are the project's. -EINVAL with issues. */
must_use int compose_read_env(struct compose_project *p, const char *path, struct strv *ret);
/* What would become of it: issues of the manifest are warnings here. How many of them would be
 * errors to compose_to_manifest(). */
size_t compose_foresee(struct compose_project *p);
/* Markdown tables of the keys that differ from the specification, and of Orlop's own. */
void compose_print_keys(FILE *out);
/* A JSON schema of what this version accepts. */
must_use int compose_print_schema(FILE *out);
const char *compose_name(const struct compose_project *p);
/* Its own files, absolute, with commas between them; "-": the standard input. In A; NULL: no memory. */
char *compose_files(const struct compose_project *p, struct arena *a);

/* The manifest, in A. Keys that the model knows and this version of Orlop cannot do yet are issues
 * (-EINVAL). Secrets' and configs' files are read here. Where service NAME's image stands in the
 * file is for messages about it. */
must_use int compose_to_manifest(struct compose_project *p, struct arena *a, Orlop__App **ret);
bool compose_locate(const struct compose_project *p, const char *path, const char **ret_file,
                    unsigned *ret_line, unsigned *ret_column);

#endif
