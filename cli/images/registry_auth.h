// SPDX-License-Identifier: Apache-2.0
/* cli/images/registry_auth.h - logins for registries, from wherever people have them.
 *
 * Role     asked in this order, and the first that has one counts:
 *            DOCKER_AUTH_CONFIG            a text, not a file
 *            REGISTRY_AUTH_FILE            which is also what `--authfile` sets
 *            config.json                   Docker's, in DOCKER_CONFIG or ~/.docker, with its credential helpers
 *            auth.json                     Podman's, in $XDG_RUNTIME_DIR/containers, then in ~/.config/containers
 *          A new login goes into REGISTRY_AUTH_FILE, else into Docker's; what else is there is left alone. Errors never
 *          hold what a secret may be in.
 * Thread   one.
 */
#ifndef ORLOP_CLI_REGISTRY_AUTH_H
#define ORLOP_CLI_REGISTRY_AUTH_H

#include <stdbool.h>

#include "registry_file.h"

struct registry_login {
    char *user, *secret;
    bool refresh; /* SECRET is no password but a refresh token */
};
void registry_login_fini(struct registry_login *l); /* wipes it */

enum registry_source {
    REGISTRY_ENVIRONMENT,
    REGISTRY_NAMED,
    REGISTRY_DOCKER,
    REGISTRY_PODMAN,
    REGISTRY_PODMAN_HOME,
    REGISTRY__COUNT,
};

struct registry_auths {
    struct registry_file files[REGISTRY__COUNT];
};

/* What cannot be read is said by whoever then misses a login. */
must_use int registry_auths_open(struct registry_auths *a, struct err *err);
void registry_auths_close(struct registry_auths *a);
/* Where a new login is kept. */
const struct registry_file *registry_auths_home(const struct registry_auths *a);

/* What the login of a registry is called in the file: SERVER as people write it, with or without scheme and path;
 * "" = Docker Hub. mem_free. */
char *registry_key(const char *server);

/* The login for REPOSITORY: a key, a host or a full image name ("docker.io/library/nginx"). -ENOENT: there is none. */
must_use int registry_auths_find(const struct registry_auths *a, const char *repository,
                                 struct registry_login *ret, struct err *err);
/* The path of the file that it is from; NULL: there is none. */
const char *registry_auths_where(const struct registry_auths *a, const char *repository);
/* Keep it for KEY, in the helper that the home names for it or in the home itself. *ret_plain: there, where whoever
 * reads it can read it. */
must_use int registry_auths_store(struct registry_auths *a, const char *key,
                                  const struct registry_login *l, bool *ret_plain, struct err *err);
/* -ENOENT: there was none. */
must_use int registry_auths_erase(struct registry_auths *a, const char *key, struct err *err);

#endif
