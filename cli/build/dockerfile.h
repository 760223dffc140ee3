// SPDX-License-Identifier: Apache-2.0
/* cli/build/dockerfile.h - a Dockerfile as Buildah has to have it, so that it does what Docker does.
 *
 * - COPY takes from a view of the context (view.h), named DOCKERFILE_CONTEXT: of the context itself it would drop setuid
 *   bits. Names with brackets, --exclude and --parents get views of their own: Buildah takes names for patterns.
 * - Mounts of RUN have targets of their own kind (step.h): relative ones, and secrets as variables; what a bind mount
 *   brings has its digest there, as Buildah's cache looks at the text alone.
 * - A bind mount that may be written to gets a view of its own, so that later steps do not see it; `RUN --network=none` is
 *   a mount of step.h's, too.
 * - A COPY of patterns that mean nothing goes.
 * - WORKDIR makes its folder, whoever needs it: a COPY of nothing gives that a layer.
 * - VOLUME goes to the end of its stage: what RUN writes below a volume would be lost (Buildah before 1.3x).
 * - A stage that ONBUILD copies from, or that is mounted (before 1.33), ends with an ARG: it would lack its last step.
 * - A heredoc of RUN becomes its exec form, one of COPY and ADD a file beside the Dockerfile (before 1.33).
 * - A stage that begins with another one says that one's ARG again.
 * - `HEALTHCHECK --start-interval`, which Buildah 1.28 does not know, goes by a label.
 * - CMD, ENTRYPOINT and HEALTHCHECK have the shell of SHELL in them.
 * - `${V%.*}`, `${V/a/b}` and variables in a heredoc of COPY are replaced by what ARG and ENV say (before 1.33).
 * - Sources of ADD have what ARG and ENV say written out: to Buildah the image's variables come first (since 1.33).
 * - Variables in `--mount` and `--from` are written out, or refused: by a comma in one, an image would add options.
 * - `--link` goes: it says how layers are stored, not what is in them.
 * - Names of stages are small: to Docker they are the same in any case.
 *
 * Thread   one. Pure but for what it asks by `struct dockerfile_asks`.
 */
#ifndef ORLOP_CLI_BUILD_DOCKERFILE_H
#define ORLOP_CLI_BUILD_DOCKERFILE_H

#include <stdbool.h>
#include <stddef.h>

#include "files.h"
#include "runtime/base/buf.h"
#include "runtime/base/str.h"
#include "variables.h"

enum { DOCKERFILE_MAX = 4 << 20 };

/* Folders that the call of Buildah names (call.h). */
#define DOCKERFILE_CONTEXT "orlop-context"
#define DOCKERFILE_WORKDIR "orlop-workdir" /* empty */
#define DOCKERFILE_INLINED "orlop-inlined" /* `names` */

/* A label, in nanoseconds, that result.h makes the health check's StartInterval of. */
#define DOCKERFILE_START_INTERVAL "dev.orlop.start-interval"

#define DOCKERFILE_MISSING "is not in the context, or is excluded by .dockerignore"

struct dockerfile {
    struct buf text;
    struct strv bases; /* images that FROM names without a variable; no stages, no "scratch" */
    struct strv names, contents; /* of the files: "0/app.conf" */
};

/* A part of the context: ROOT, and what MORE (patterns of .dockerignore, relative to it) leaves of it. */
struct dockerfile_part {
    const char *root;
    struct strv more;
};

struct dockerfile_asks {
    const char *name;       /* of the file, for messages */
    bool heredocs;          /* Buildah knows them */
    bool host_network;      /* the steps have the machine's */
    char *const *arguments; /* "NAME=VALUE" of --build-arg; NULL: none */
    const char
        *architecture;     /* "amd64", that it is built on and for; NULL: nothing is said of it */
    char *const *contexts; /* "NAME=VALUE": additional ones; NULL: none */
    bool *open_source;  /* is set where an image has a say in a source of ADD; NULL: nobody asks */
    struct strv *named; /* gets what FROM, --from and from= name, but for stages; NULL: the same */
    /* What changes with what is at SOURCE of FROM: "" is the context; else an additional one, an image, or a stage of
     * TEXT, which is NULL otherwise. -ENOENT: the context has no SOURCE. */
    int (*digest)(void *ctx, const char *from, const char *text, const char *source,
                  char ret[static FILES_HEX], struct err *err);
    /* What ENV of IMAGE says goes to RET. -ECANCELED: the reason is printed. NULL: images say nothing. */
    int (*environment)(void *ctx, const char *image, struct variables *ret);
    /* Of the context: what GLOB means; whether that is a folder; a name for `COPY --from` (mem_free). */
    int (*find)(void *ctx, const char *glob, struct strv *ret, struct err *err);
    bool (*is_dir)(void *ctx, const char *path);
    int (*show)(void *ctx, const struct dockerfile_part *part, char **ret_name, struct err *err);
    void *ctx;
};

/* TEXT with nothing in the stages that TARGET (NULL or "": the last one) does not need, line by line where it was: mem_free.
 * -EINVAL. */
must_use int dockerfile_needed(const char *text, const char *target,
                               const struct dockerfile_asks *asks, char **ret, struct err *err);

/* Whether PLATFORM, as Docker takes it ("linux/amd64", "amd64", "linux/x86_64"), means ARCHITECTURE alone. */
bool dockerfile_is_for(const char *platform, const char *architecture);

/* -EINVAL: ERR says what and where, "Dockerfile:3:7: ..."; or what ASKS has answered. */
must_use int dockerfile_translate(const char *text, const struct dockerfile_asks *asks,
                                  struct dockerfile *ret, struct err *err);
void dockerfile_fini(struct dockerfile *d);

/* Buildah runs what ONBUILD of an image says as it stands, and makes folders of this machine for its mounts. True: it is one
 * instruction, without options but --chown, --chmod, --link, and --from with a name that is no id. */
bool dockerfile_is_plain_trigger(const char *trigger);
bool dockerfile_is_add(const char *trigger); /* of a plain one */

/* A LINE of Buildah's about such a text, as the file has it: without what is said for Buildah alone. */
void dockerfile_plain(char *line);

#endif
