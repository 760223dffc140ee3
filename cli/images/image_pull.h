// SPDX-License-Identifier: Apache-2.0
/* cli/images/image_pull.h - an image of a registry into the store, or the other way, with what one sees meanwhile; logins on
 * their way to the nodes.
 *
 * Role     progress on stderr as `docker pull` shows it: a line a layer on a terminal, plain lines elsewhere.
 * Thread   one.
 */
#ifndef ORLOP_CLI_IMAGE_PULL_H
#define ORLOP_CLI_IMAGE_PULL_H

#include "cli/link/client.h"
#include "registry_auth.h"

/* The login that there is for the registry of IMAGE, in A; NULL: none, or none that can be had, which is said:
 * the image may be public. */
Orlop__RegistryLogin *image_login(const struct registry_auths *auths, const char *image,
                                  struct arena *a);

struct image_pull {
    const char *name, *platform; /* "": this machine's */
    const char *authfile;        /* whose logins go before others; NULL: none */
    bool all_platforms;          /* keep those for other machines, too */
    bool quiet;
    bool push; /* the other way */
};

/* What is printed of M, which a node has said, made harmless for a terminal. */
void image_make_printable(const Orlop__ImageInfo *m);

/* On stderr, when M is one of several that its registry has under a name: what was not DONE ("pushed") with NAME. */
void image_say_platforms(const char *name, const Orlop__ImageInfo *m, const char *done);

/* 0 with the image in A, or an exit code with the reason printed. *ret_fresh: it was not here. */
must_use int image_pull_run(struct client *c, const struct image_pull *p, struct arena *a,
                            const Orlop__ImageInfo **ret, bool *ret_fresh);

#endif
