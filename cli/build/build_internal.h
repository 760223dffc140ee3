// SPDX-License-Identifier: Apache-2.0
/* The state of one build, shared by the files in this directory. */
#ifndef ORLOP_CLI_BUILD_BUILD_INTERNAL_H
#define ORLOP_CLI_BUILD_BUILD_INTERNAL_H

#include "base.h"
#include "build.h"
#include "buildah.h"
#include "cli/images/image_import.h"
#include "dockerfile.h"
#include "proto/platform/program.h"

struct build {
    struct cli *cli;
    struct client *client;
    const struct compose_build *what; /* the `build` section */
    bool quiet;
    enum import_print says; /* what the final import prints */
    char program[PROGRAM_PATH_MAX];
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
    struct strv named;   /* an image can influence an ADD source */
    struct strv given;   /* names of the images that Buildah may use */
    struct strv digests; /* parallel to GIVEN */
    struct strv ignored; /* patterns of the context's .dockerignore */
    struct strv folders; /* named build contexts: "NAME=DIR" */
    struct strv known;   /* "STAGE=DIGEST" */
    char *seen;          /* path of the filtered context */
    bool open_source;    /* an image can influence an ADD source */
};

/* These two return an exit code, and print any error. */
must_use int build__add_image(struct build *b, const char *name); /* makes FROM NAME resolve */
must_use int build__make(struct build *b); /* builds the translated Dockerfile */

/* Rewrites the secret and SSH key paths in B->what to ones that Buildah accepts. */
must_use int build__add_secrets(struct build *b, struct err *err);

/* Writes the list of host paths that the next Buildah run can access. */
must_use int build__write_host_paths(const struct build *b, struct err *err);

/* Prepares filtered views of the build's context directories. */
must_use int build__open_views(struct build *b, const char *dockerfile, struct err *err);
/* Fills in the translator's callbacks. They return -ECANCELED if the error is already printed. */
void build__callbacks(struct build *b, struct dockerfile_ops *ret);

#endif
