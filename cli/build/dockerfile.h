// SPDX-License-Identifier: Apache-2.0
/* Rewrites a Dockerfile so that Buildah gives the same result as Docker. All I/O goes through `struct
 * dockerfile_asks`.
 * - COPY reads a view (view.h) named DOCKERFILE_CONTEXT, since Buildah drops setuid bits from the real context.
 * Names with brackets, --exclude and --parents get separate views, since Buildah treats names as patterns.
 * - RUN mounts get encoded targets (step.h), to support relative paths and secrets as variables. A bind mount's
 * target includes its content digest, since Buildah's cache compares only the text.
 * - A writable bind mount gets a separate view, to hide its writes from later steps.
 * - `RUN --network=none` becomes a marker mount (step.h).
 * - A COPY whose patterns match nothing is dropped.
 * - WORKDIR always creates its directory: an empty COPY provides the layer.
 * - VOLUME moves to the end of its stage, or RUN's writes below it would be lost (Buildah before 1.3x).
 * - A stage that ONBUILD copies from, or that is mounted (before 1.33), ends with an ARG to keep its last step.
 * - A RUN heredoc becomes the exec form; a COPY or ADD heredoc becomes a file (before 1.33).
 * - A stage based on another stage repeats that stage's ARGs.
 * - `HEALTHCHECK --start-interval`, unknown to Buildah 1.28, is passed as a label.
 * - CMD, ENTRYPOINT and HEALTHCHECK get the SHELL inlined.
 * - `${V%.*}`, `${V/a/b}` and variables in COPY heredocs are expanded from ARG and ENV (before 1.33).
 * - ADD sources are expanded from ARG and ENV, since Buildah prefers the image's variables (since 1.33).
 * - Variables in `--mount` and `--from` are expanded or rejected: a comma would let an image inject options.
 * - A step other than RUN that uses an ARG follows an ENV without effect, whose text has a hash of the values.
 * Buildah's cache compares the unexpanded text of such steps.
 * - `--link` is dropped: it affects how layers are stored, not their content.
 * - Stage names are lower-cased, since Docker ignores their case. */
#ifndef ORLOP_CLI_BUILD_DOCKERFILE_H
#define ORLOP_CLI_BUILD_DOCKERFILE_H

#include <stdbool.h>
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

/* A label, in nanoseconds, that result.h converts to the health check's StartInterval. */
#define DOCKERFILE_START_INTERVAL "dev.orlop.start-interval"

#define DOCKERFILE_MISSING "is not in the context, or is excluded by .dockerignore"

struct dockerfile {
    struct buf text;
    struct strv bases; /* images that FROM names without a variable; no stages, no "scratch" */
    struct strv names, contents; /* heredoc files: "0/app.conf" */
};

/* A subset of the context: ROOT, filtered by MORE (.dockerignore patterns relative to ROOT). */
struct dockerfile_part {
    const char *root;
    struct strv more;
};

struct dockerfile_ops {
    const char *name;         /* of the file, for messages */
    bool heredocs;            /* Buildah supports them */
    bool host_network;        /* steps use the host network */
    char *const *arguments;   /* "NAME=VALUE" of --build-arg; NULL: none */
    const char *architecture; /* host and target, e.g. "amd64"; may be NULL */
    char *const *contexts;    /* "NAME=VALUE": additional ones; NULL: none */
    bool *open_source;        /* set if an image can influence an ADD source; may be NULL */
    struct strv *named; /* receives the non-stage names in FROM, --from and from=; may be NULL */
    /* Computes a content digest of SOURCE in FROM: "" (the context), an additional context, an image, or a stage of
     * TEXT. TEXT is NULL except for a stage. -ENOENT: SOURCE is not in the context. */
    int (*digest)(void *ctx, const char *from, const char *text, const char *source,
                  char ret[static FILES_HEX], struct err *err);
    /* Adds IMAGE's ENV to RET. -ECANCELED: the error is already printed. May be NULL. */
    int (*environment)(void *ctx, const char *image, struct variables *ret);
    /* In the context: expand GLOB; test for a directory; name a view for `COPY --from` (mem_free). */
    int (*find)(void *ctx, const char *glob, struct strv *ret, struct err *err);
    bool (*is_dir)(void *ctx, const char *path);
    int (*show)(void *ctx, const struct dockerfile_part *part, char **ret_name, struct err *err);
    void *ctx;
};

/* Empties the stages that TARGET (NULL or "": the last) does not need, preserving line numbers. Free *RET with
 * mem_free. Can fail with -EINVAL. */
must_use int dockerfile_needed(const char *text, const char *target,
                               const struct dockerfile_ops *asks, char **ret, struct err *err);

/* True if PLATFORM, in Docker's syntax ("linux/amd64", "amd64", "linux/x86_64"), is exactly ARCHITECTURE. */
bool dockerfile_is_for(const char *platform, const char *architecture);

/* Fails with -EINVAL and a position in ERR ("Dockerfile:3:7: ..."), or with a callback's error. */
must_use int dockerfile_translate(const char *text, const struct dockerfile_ops *asks,
                                  struct dockerfile *ret, struct err *err);
void dockerfile_fini(struct dockerfile *d);

/* True if an ONBUILD trigger is safe: one instruction, with no options except --chown, --chmod, --link, and --from
 * with a name that is not an ID. Buildah runs triggers untranslated and creates host directories for their mounts. */
bool dockerfile_is_safe_trigger(const char *trigger);
bool dockerfile_is_add(const char *trigger); /* TRIGGER must be safe */

/* Removes the translator's additions from a LINE of Buildah's output. */
void dockerfile_clean_output(char *line);

#endif
