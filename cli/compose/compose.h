// SPDX-License-Identifier: Apache-2.0
/* Loads Compose files and converts them to an app manifest. No key is ignored silently: unsupported ones are
 * reported with file, line and column. A project must not be shared between threads. See the Compose specification
 * and deploy/manual/reference/keys.md. */
#ifndef ORLOP_COMPOSE_H
#define ORLOP_COMPOSE_H

#include <stddef.h>
#include <stdio.h>

#include "api.pb-c.h"
#include "manifest.pb-c.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "sops.h"
#include "variables.pb-c.h"

/* The key of the network that takes the place of Docker's default bridge, for an app's services with
 * `network_mode: bridge` or `default`. As in Docker, it is separate from the app's default network. */
#define COMPOSE_BRIDGE "default-bridge"

#define COMPOSE_MORE "command line" /* file name in issues about options.more */

/* A file uploaded through the API. */
struct compose_upload {
    const char *path; /* relative */
    const char *text;
    bool executable;
};

struct compose_frozen;

/* Returns the variables that the cluster stores for APP, or NULL. They must stay valid until compose_load returns. */
typedef const Orlop__AppVariables *compose_stored_fn(void *ctx, const char *app);

/* How the values of an encrypted env file are read. */
enum compose_sops_values {
    COMPOSE_SOPS_DEFAULT, /* as the next, with a warning where the two readings differ */
    COMPOSE_SOPS_COMPOSE, /* as those of an unencrypted file */
    COMPOSE_SOPS_LITERAL, /* as `sops exec-env` and release 0.5 do, with the same warning */
};

struct compose_options {
    struct strv files; /* -f; empty: compose.yaml, compose.yml, docker-compose.y(a)ml here or above,
                          with their override */
    struct strv env_files;    /* --env-file; empty: .env in the project directory */
    struct strv profiles;     /* --profile, COMPOSE_PROFILES; "*" = all */
    struct strv services;     /* named by the user: their profiles are active */
    bool only;                /* ignore errors in other services; compose_select() will drop them */
    bool alone;               /* also ignore errors in dependencies */
    const char *project_name; /* -p, COMPOSE_PROJECT_NAME; NULL = from the file or the directory */
    const char *project_directory; /* NULL = of the first file */
    char *const *environ;          /* "K=V", NULL at the end */
    const char *more;              /* YAML overrides from the command line; may be NULL */
    bool no_files;                 /* load only `more`: no directory, no .env */
    /* Used instead of local files, unless NULL. Must outlive the project. */
    const struct compose_upload *sent;
    size_t n_sent;
    struct compose_frozen *held;          /* may be NULL; must outlive the project */
    unsigned time_ms;                     /* CPU time limit for loading and conversion; 0: none */
    sops_decrypt_fn *decrypt;             /* NULL: sops_decrypt */
    enum compose_sops_values sops_values; /* the default can be changed with ORLOP_SOPS_VALUES */
    compose_stored_fn *stored;            /* called at most once; may be NULL */
    void *stored_ctx;
    const char *commit; /* for ${ORLOP_COMMIT} and ${ORLOP_COMMIT_SHORT}; may be NULL */
    bool hide_host;     /* ignore `environ`, and let ${PWD} be "." */
    bool
        shell_overrides; /* a variable of the process replaces a stored one, instead of being an error */
    /* Set for a preview, which gets nothing from the shell, nor from env files for which this is false. */
    bool (*is_tracked)(const char *path);
    bool stay_in_directory; /* look for the Compose file only in the working directory */
    bool no_interpolate, no_path_resolution, no_env_resolution, no_consistency;
    bool
        survey; /* go on without missing variables, env files and secret files, to list all of them; the model is unusable */
    bool permissive; /* list refused keys as warnings and go on */
    bool variables;  /* only collect the referenced variables */
};

/* A referenced variable. Of several references, the first with a modifier is kept. */
struct compose_variable {
    const char *name;
    const char *fallback, *alternate; /* ${NAME:-fallback}, ${NAME:+alternate}; NULL: none */
    bool required;                    /* ${NAME:?} */
};

/* An error or warning. LINE 0 means the whole file. */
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

/* Loads that share one as options.held can all read the same pipe. NULL: out of memory. */
struct compose_frozen *compose_frozen_new(void);
void compose_frozen_free(struct compose_frozen *h); /* NULL allowed */
/* Freezes in o->held the files that the app's containers can write through a mount. Later loads use their current
 * contents, and reject new files there. Only the first call has an effect. */
void compose_freeze_writable_files(const struct compose_options *o);
size_t compose_issues(const struct compose_project *p, const struct compose_issue **ret);
/* Whether a variable or a file was missing that the cluster could store, so that the errors may be due to that. */
bool compose_lacks_variables(const struct compose_project *p);
/* Whether the files have read the variable NAME, other than by passing a whole env file on. */
bool compose_uses_variable(const struct compose_project *p, const char *name);
/* Whether a Compose file of P has TEXT. Env files and secrets do not count. */
bool compose_files_contain(const struct compose_project *p, const char *text);
/* List the unset variables that have no default, and after a survey the env and secret files that do not exist. -ENOMEM. */
must_use int compose_missing_variables(const struct compose_project *p, struct strv *ret);
must_use int compose_missing_files(const struct compose_project *p, struct strv *ret);
/* "file:line:col: path: text", then the source line and a caret, like a compiler: each issue that
 * has not been printed before. */
void compose_print_issues(struct compose_project *p, FILE *out);

/* The canonical form: sorted keys, 2-space indent. */
must_use int compose_print_json(const struct compose_project *p, FILE *out);
/* Print an equivalent Compose file. */
must_use int compose_print_json_file(const struct compose_project *p, FILE *out);
must_use int compose_print_yaml(const struct compose_project *p, FILE *out);
/* After a failed load: prints the first error as {"error": {...}}. */
void compose_print_error(const struct compose_project *p, FILE *out);
/* Sets the image of SERVICE. -ENOENT, -ENOMEM. */
must_use int compose_pin_image(struct compose_project *p, const char *service, const char *image);
/* Reduces the model to service images, for an override file. */
must_use int compose_reduce_to_images(struct compose_project *p);
/* Every profile that a service of the files has, active or not, sorted. */
must_use int compose_profiles(const struct compose_project *p, struct strv *ret);
/* The services of the model. */
must_use int compose_services(const struct compose_project *p, struct strv *ret);
/* Lists the services excluded by profiles or by selection. */
must_use int compose_inactive(const struct compose_project *p, struct strv *ret);
/* Sets TO->origins for the services of TO->app, which is P's manifest, with memory from A. */
must_use int compose_origins(struct compose_project *p, struct arena *a,
                             Orlop__AppApplyRequest *to);
/* Lists the services with network priorities, whose network order is significant. -ENOMEM. */
must_use int compose_ranked(const struct compose_project *p, struct strv *ret);
bool compose_has_volume(const struct compose_project *p, const char *key);
/* Item I of SERVICE's `volumes_from`, such as "db:ro"; NULL after the last. */
const char *compose_volumes_from(const struct compose_project *p, const char *service, size_t i);
/* After compose_to_manifest: the source of SERVICE's bind mount at TARGET, if the file gives it relative to the project
 * or to the home directory; otherwise NULL. */
const char *compose_relative_bind(const struct compose_project *p, const char *service,
                                  const char *target);
/* `attach`: whether SERVICE's logs belong to those that `up --follow` shows. */
bool compose_is_attached(const struct compose_project *p, const char *service);
/* A service's `build` section. Lists are NULL-terminated, or NULL if empty. Paths are absolute. */
struct compose_build_secret {
    const char *id, *file, *value; /* one of the last two */
};
struct compose_build {
    const char *service, *image; /* image: the resulting name */
    const char *context;         /* a directory or a Git URL */
    const char *arch;            /* NULL: that of the nodes that meet the constraints */
    const char **constraints;
    const char *dockerfile,
        *dockerfile_inline;       /* one of them; the first may be relative to the context */
    const char *target, *network; /* NULL: not given */
    uint64_t shm_bytes;           /* 0: not given */
    bool no_cache, pull, privileged;
    const char **args, **labels, **contexts, **ssh; /* "NAME=VALUE" */
    const char **ulimits;                           /* "nofile=SOFT:HARD" */
    const char **hosts;                             /* "NAME=ADDRESS" */
    const char **tags;                              /* in addition to `image` */
    const char **services;                          /* dependencies, built first */
    struct compose_build_secret *secrets;
    size_t n_secrets;
};
const char *compose_host_arch(void);
/* "amd64" or "arm64" for a PLATFORM such as "linux/arm64/v8" or "x86_64"; NULL for any other. */
const char *compose_arch_of(const char *platform);
bool compose_is_git_url(const char *context);
/* The project owns *ret. -ENOENT: SERVICE has no `build`; -EINVAL: see the issues. */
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
    const char *source, *target; /* source: NULL unless a host path */
};
struct compose_watch {
    enum compose_watch_action action;
    const char *path, *target; /* absolute; in the container, "" = none */
    const char **ignore, **include;
    bool initial_sync; /* start by syncing all files, not only those newer than the image */
    const char **exec, **exec_env; /* a command; "NAME=VALUE" */
    bool exec_privileged;
    const char *exec_user, *exec_directory;   /* NULL: as the container's */
    const struct compose_watch_mount *mounts; /* of its service */
    size_t n_mounts;
};
/* The project owns *ret. -ENOMEM. */
must_use int compose_get_watch_rules(struct compose_project *p, const char *service,
                                     const struct compose_watch **ret, size_t *ret_n);

/* `pull_policy`: when to resolve an image name at the registry. */
enum compose_pull_when {
    COMPOSE_PULL_MISSING = 1,
    COMPOSE_PULL_NEVER,
    COMPOSE_PULL_ALWAYS,
    COMPOSE_PULL_STALE, /* if last resolved more than stale_ms ago */
    COMPOSE_PULL_BUILD, /* always build */
};
struct compose_pull {
    enum compose_pull_when when;
    uint64_t stale_ms;
    const char *platform; /* "linux/arm64"; "": any */
    bool built;           /* it has a `build` */
};
struct compose_pull compose_pull_of(const struct compose_project *p, const char *service);

/* Reduces the model to NAMES, their dependencies and the resources they use. An unknown service returns -ENOENT and
 * sets *ret_missing. */
must_use int compose_select(struct compose_project *p, const char *const *names, size_t n,
                            const char **ret_missing);
/* With options.variables: sorted by name. */
size_t compose_variables(const struct compose_project *p, const struct compose_variable **ret);
/* The interpolation environment, as sorted "NAME=VALUE". */
must_use int compose_environment(const struct compose_project *p, struct strv *ret);
/* Reads an env file relative to the working directory, interpolating the project's variables. -EINVAL with issues. */
must_use int compose_read_env(struct compose_project *p, const char *path, struct strv *ret);

struct compose_env_files {
    struct strv paths;  /* "-" is the standard input */
    const char *upload; /* or the content of one file, which is not decrypted */
    size_t upload_len;
    unsigned time_ms; /* as in compose_options */
};

/* Reads env files without a project into the list `set` of TO, with memory from A. Their ${...} can refer only to earlier lines,
 * and a value that would not arrive as written is an error. *RET_ISSUES is always set, and to be freed. -EINVAL with issues. */
must_use int compose_import_env(const struct compose_env_files *from, struct arena *a,
                                Orlop__VariableChangeRequest *to,
                                struct compose_project **ret_issues);

/* Tries compose_to_manifest(), and reports its errors as warnings. Returns their number. */
size_t compose_check_manifest(struct compose_project *p);
/* Markdown tables of the keys that differ from the specification, and of Orlop's own. */
void compose_print_keys(FILE *out);
/* A JSON schema of what this version accepts. */
must_use int compose_print_schema(FILE *out);
const char *compose_name(const struct compose_project *p);
/* After a failed load: whether compose_name() is the app's name nevertheless. */
bool compose_name_is_known(const struct compose_project *p);
/* The project directory, also after a failed load. NULL: the load ended before it found a Compose file. */
const char *compose_directory(const struct compose_project *p);
/* Comma-separated absolute paths of the Compose files ("-": stdin), in A. NULL if out of memory. */
char *compose_files(const struct compose_project *p, struct arena *a);

/* Builds the manifest in A, and reads secret and config files. Unsupported keys give -EINVAL. compose_locate() finds
 * the source position of a key path. */
must_use int compose_to_manifest(struct compose_project *p, struct arena *a, Orlop__App **ret);
bool compose_locate(const struct compose_project *p, const char *path, const char **ret_file,
                    unsigned *ret_line, unsigned *ret_column);

#endif
