// SPDX-License-Identifier: Apache-2.0
/* Builds an image from a directory without a Compose file, like `docker build`. */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_BUILD_DIR_H
#define ORLOP_CLI_OPERATIONS_BUILD_BUILD_DIR_H

#include "build_service.h"

/* Options specific to `docker build`; NULL or empty if not given. */
struct build_dir_options {
    struct strv tags, labels, secrets, hosts, contexts;
    const char *target, *platform, *network;
};

enum build_dir_choice {
    BUILD_DIR_NO = 1, /* the operands are Compose services */
    BUILD_DIR_YES,
    BUILD_DIR_ASK,  /* the caller must supply the service names */
    BUILD_DIR_BOTH, /* both a service, which wins, and a directory with a Dockerfile */
};

/* Decides whether the operands of `orlop build` name a directory. SERVICES is NULL until the Compose file is loaded,
 * which is deferred because -f may name a Dockerfile and stdin can be read only once. */
enum build_dir_choice build_dir_classify_operands(const struct build_dir_options *o,
                                                  const char *const *operands, int n,
                                                  const struct strv *services);
void build_dir_options_fini(struct build_dir_options *o);

/* Builds DIR with DOCKERFILE ("-": stdin; NULL: DIR/Dockerfile). Returns an exit code. */
must_use int build_dir_run(struct cli *cli, struct client *c, const char *dir,
                           const char *dockerfile, const struct build_dir_options *f,
                           const struct build_options *o);

#endif
