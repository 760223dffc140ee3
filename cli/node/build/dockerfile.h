// SPDX-License-Identifier: Apache-2.0
/* Evaluates a Dockerfile as BuildKit does. The result is the image's configuration, and a simpler Dockerfile from which Buildah makes
 * the layers. That has no variables, heredocs, triggers or volumes, which Buildah's versions all treat differently.
 * - RUN names a file with its command and environment (step.h). Its text is only a description.
 * - COPY reads a view (view.h) named DOCKERFILE_CONTEXT, since Buildah drops setuid bits from the real context.
 *   Names with brackets, --exclude and --parents get separate views, since Buildah treats names as patterns.
 * - RUN mounts get encoded targets (step.h), to support relative paths and secrets as variables. A bind mount's
 *   target includes its content digest, since Buildah's cache compares only the text.
 * - A writable bind mount of the context gets a separate view, to hide its writes from later steps.
 * - `--link` is dropped: it affects how layers are stored, not their content.
 * Base images are untrusted: their variables and triggers cannot choose another image, a Git repository or a mount option.
 * All I/O goes through `struct dockerfile_ops`. */
#ifndef ORLOP_CLI_BUILD_DOCKERFILE_H
#define ORLOP_CLI_BUILD_DOCKERFILE_H

#include <jansson.h>
#include <stddef.h>

#include "cli/images/files.h"
#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "variables.h"

enum { DOCKERFILE_MAX = 4 << 20 };

/* Named build contexts on Buildah's command line (buildah.h). */
#define DOCKERFILE_CONTEXT "orlop-context"
#define DOCKERFILE_WORKDIR "orlop-workdir" /* empty */
#define DOCKERFILE_INLINED "orlop-inlined" /* heredoc files */

#define DOCKERFILE_REMOTE "://" /* in `sources`: the source is a URL */

#define DOCKERFILE_EMPTY_STEP "COPY --from=" DOCKERFILE_WORKDIR " . /"

/* Below the build's directory. */
#define DOCKERFILE_INLINED_DIR "inlined"
#define DOCKERFILE_STEPS_DIR "steps"

#define DOCKERFILE_MISSING "is not in the context, or is excluded by .dockerignore"

struct dockerfile {
    struct buf text;
    struct strv warnings; /* each begins with its position */
    /* Of the target: "config", "author", "created" and "history". An entry of the last is [instruction, number of Buildah's steps]. */
    json_t *image;
};

/* A subset of the context: ROOT, filtered by MORE (.dockerignore patterns relative to ROOT). */
struct dockerfile_part {
    const char *root;
    struct strv more;
};

struct dockerfile_ops {
    const char *name;             /* of the file, for messages */
    const char *target;           /* NULL or "": the last stage */
    unsigned buildah;             /* its version: 128 for 1.28 */
    bool host_network;            /* steps use the host network */
    const char *const *arguments; /* "NAME=VALUE" of --build-arg; NULL: none */
    const char *architecture;     /* host and target, e.g. "amd64"; may be NULL */
    const char *const *contexts;  /* "NAME=VALUE": additional ones; NULL: none */
    bool *open_source;            /* set if an image can influence an ADD source; may be NULL */
    const char *const *labels;    /* "NAME=VALUE" of --label; NULL: none */
    struct strv
        *optional; /* receives the steps to skip if their patterns match nothing; may be NULL */
    /* Receives two strings for each source of COPY and ADD: its context, stage or image, and its pattern; may be NULL. */
    struct strv *sources;
    /* Receives an array for each stage, with each "step" and the "position" and "text" of its instruction; may be NULL. */
    json_t *origins;
    /* Computes a content digest of SOURCE in FROM: "" (the context), an additional context, an image, or a stage of
     * TEXT. TEXT is NULL except for a stage. -ENOENT: SOURCE is not in the context. */
    int (*digest)(void *ctx, const char *from, const char *text, const char *source,
                  char ret[static FILES_HEX], struct err *err);
    /* Makes the image NAME available to Buildah. *RET is a new reference to its configuration document, whose triggers are
     * safe. -ECANCELED: the error is already printed. */
    int (*image)(void *ctx, const char *name, json_t **ret);
    /* Writes PATH below the build's directory. */
    int (*put_file)(void *ctx, const char *path, const char *content, struct err *err);
    /* In the context: expand GLOB; test for a directory or an archive; name a view for `COPY --from` (mem_free). */
    int (*find)(void *ctx, const char *glob, struct strv *ret, struct err *err);
    bool (*is_dir)(void *ctx, const char *path);
    bool (*may_be_archive)(void *ctx, const char *path);
    int (*show)(void *ctx, const struct dockerfile_part *part, char **ret_name, struct err *err);
    /* Whether a stage may have a setgid directory above PATH (setgid.h); may be NULL. */
    bool (*may_inherit_setgid)(void *ctx, const char *path);
    void *ctx;
};

/* Empties the stages that the target does not need, preserving line numbers. Free *RET with
 * mem_free. Can fail with -EINVAL. */
must_use int dockerfile_blank_unused_stages(const char *text, const struct dockerfile_ops *asks,
                                            char **ret, struct err *err);

/* True if PLATFORM, in Docker's syntax ("linux/amd64", "amd64", "linux/x86_64"), is exactly ARCHITECTURE. */
bool dockerfile_platform_matches(const char *platform, const char *architecture);

/* Fails with -EINVAL and a position in ERR ("Dockerfile:3:7: ..."), or with a callback's error. */
must_use int dockerfile_translate(const char *text, const struct dockerfile_ops *asks,
                                  struct dockerfile *ret, struct err *err);
void dockerfile_fini(struct dockerfile *d);

/* True if an ONBUILD trigger is safe: one instruction, with no options except --chown, --chmod, --link, and --from
 * with a name that is not an ID. A mount would expose the build's secrets and other builds' caches. */
bool dockerfile_is_safe_trigger(const char *trigger);

/* Adds the proxy settings among ARGUMENTS to RET, in upper and lower case. They apply without an ARG. */
void dockerfile_proxy_variables(const char *const *arguments, struct strv *ret);

#endif
