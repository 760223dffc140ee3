// SPDX-License-Identifier: Apache-2.0
/* The state of one build, shared by the files in this directory. */
#ifndef ORLOP_CLI_BUILD_BUILD_INTERNAL_H
#define ORLOP_CLI_BUILD_BUILD_INTERNAL_H

#include "base.h"
#include "buildah.h"
#include "cli/images/image_import.h"
#include "cli/operations/build/local.h"
#include "dockerfile.h"
#include "proto/platform/program.h"
#include "result_cache.h"
#include "step_history.h"
#include "view.h"

/* What a builder for a remote client (builder.h) supplies. The callbacks return an exit code, and print any error. */
struct build_peer {
    int (*fetch_contexts)(void *ctx); /* called while the build cache is locked against removal */
    void *contexts_ctx;
    /* Makes sure that the base image NAME is in this node's store. */
    int (*fetch_image)(void *ctx, const char *name, struct arena *a, const Orlop__ImageInfo **ret);
    /* Only for a build without root, which has no connection to the agent. */
    int (*list_images)(void *ctx, struct arena *a, Orlop__ImageListAnswer **ret);
    int (*import_image)(void *ctx, char *layout, char *ret_digest);
    void (*report_no_space)(void *ctx);
    void *ctx;
};

struct build_view {
    const char *name; /* in `COPY --from` */
    struct view view;
    const struct build_view *next;
};

struct build {
    struct cli *cli;
    struct client *client;            /* NULL without root */
    const struct compose_build *what; /* the `build` section */
    bool quiet;
    const struct build_peer *peer; /* NULL: the user is on this node */
    char *ret_digest;
    bool *ret_no_space; /* set if it fails because the disk is too full */
    char program[PROGRAM_PATH_MAX];
    char version[256];          /* output of `buildah --version` */
    char store[PATHS_FULL_MAX]; /* STATE/build */
    char dir[PATHS_FULL_MAX];   /* this build's directory */
    char cache[PATHS_FULL_MAX + 8], run[PATHS_FULL_MAX], own[PATHS_FULL_MAX + 8];
    char dockerfile[PATHS_FULL_MAX + 16], ignorefile[PATHS_FULL_MAX + 16], id[PATHS_FULL_MAX + 8],
        inlined[PATHS_FULL_MAX + 8], runtime[PATHS_FULL_MAX + 16], views[PATHS_FULL_MAX + 8];
    struct build_paths places; /* the paths that are passed to Buildah */
    int lock;
    int piped; /* memfd with the piped secrets (piped_secret.h) */
    struct arena arena;
    const Orlop__ImageListAnswer *images;
    struct build_base base;
    struct strv optional; /* see struct dockerfile_ops */
    struct strv sources;  /* likewise */
    json_t *origins;      /* likewise */
    struct strv given;    /* names of the images that Buildah may use */
    struct strv digests;  /* parallel to GIVEN */
    struct strv ignored;  /* patterns of the context's .dockerignore */
    struct strv folders;  /* named build contexts: "NAME=DIR" */
    struct strv known;    /* "STAGE=DIGEST" */
    char *seen;           /* path of the filtered context */
    bool open_source;     /* an image can influence an ADD source */

    const struct build_view *named_views; /* in the arena */
    char generated[FILES_HEX];            /* hash of the files that the translator wrote */
    struct result_cache results;
    struct step_history steps;
    struct mount_guard *guards;            /* in the arena */
    const char *context;                   /* without symlinks */
    struct strv setgid_paths, plain_paths; /* targets with and without the steps of setgid.h */
};

/* Returns an exit code, and prints any error. PEER may be NULL. CLI has its paths. */
must_use int build__build_image(struct cli *cli, struct client *c, const struct compose_build *what,
                                bool quiet, const struct build_peer *peer,
                                char ret_digest[static IMPORT_DIGEST_MAX]);

/* These two return an exit code, and print any error. */
must_use int build__add_base_image(struct build *b, const char *name); /* makes FROM NAME resolve */
must_use int build__run_dockerfile(struct build *b,
                                   const char *text); /* builds a translated Dockerfile */

/* Rewrites the secret and SSH key paths in B->what to ones that Buildah accepts. */
must_use int build__expose_secret_files(struct build *b, struct err *err);

/* Adds the programs, libraries and configuration of the host to the LIST of sandbox_root.h. */
void build__allow_system_paths(struct buf *list);
/* Writes the list of host paths that the next Buildah run can access. */
must_use int build__write_path_allowlist(const struct build *b, struct err *err);

/* Prepares filtered views of the build's context directories. */
must_use int build__prepare_context_views(struct build *b, const char *dockerfile, struct err *err);
/* Call after Buildah. True if its new layers require the steps of setgid.h for more paths. */
bool build__found_new_setgid_dirs(struct build *b);
/* Fills in the translator's callbacks. They return -ECANCELED if the error is already printed. */
void build__init_dockerfile_ops(struct build *b, struct dockerfile_ops *ret);

#endif
