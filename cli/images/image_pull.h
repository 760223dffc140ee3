// SPDX-License-Identifier: Apache-2.0
/* Pulls or pushes an image through a node, passing it the registry credentials. Shows progress on stderr like
 * `docker pull`: a live line per layer on a terminal, plain lines otherwise. */
#ifndef ORLOP_CLI_IMAGE_PULL_H
#define ORLOP_CLI_IMAGE_PULL_H

#include "cli/client/client.h"
#include "registry_auth.h"

/* The credentials for IMAGE's registry, in A, or NULL. A lookup error is only a warning, since the image may be
 * public. */
Orlop__RegistryLogin *image_find_registry_login(const struct registry_auths *auths,
                                                const char *image, struct arena *a);

/* As `for_app`, for the base image of a build. It is not a valid name, so all apps keep their images. */
#define IMAGE_PULL_FOR_BUILD "(build)"

struct image_pull {
    const char *name, *platform; /* "": the node's platform */
    const char *authfile;        /* preferred credentials file, or NULL */
    const char *node;            /* that pulls; NULL: the scheduler chooses */
    const char *for_app;         /* the app that is being deployed; NULL: an explicit pull */
    bool all_platforms;
    bool quiet;
    bool push; /* push instead of pull */
};

/* Sanitizes the printed fields of M, which comes from an untrusted node. */
void image_make_printable(const Orlop__ImageInfo *m);

/* Warns if only one platform of a multi-platform image was DONE (e.g. "pushed"). */
void image_warn_missing_platforms(const char *name, const Orlop__ImageInfo *m, const char *done);

/* Returns 0 with the image in A, or an exit code after printing the error. *RET_FRESH: the image is new here. */
must_use int image_pull_run(struct client *c, const struct image_pull *p, struct arena *a,
                            const Orlop__ImageInfo **ret, bool *ret_fresh);
/* Whether a pull of this process, also of a base image, has failed for a reason that may pass by itself. */
bool image_pull_has_met_outage(void);

#endif
