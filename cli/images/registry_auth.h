// SPDX-License-Identifier: Apache-2.0
/* Looks up registry credentials. The first source with a match wins:
 * 1. DOCKER_AUTH_CONFIG, which holds JSON text
 * 2. REGISTRY_AUTH_FILE, also set by `--authfile`
 * 3. Docker's config.json in DOCKER_CONFIG or ~/.docker, with its credential helpers
 * 4. Podman's auth.json in $XDG_RUNTIME_DIR/containers, then ~/.config/containers
 * New credentials go to REGISTRY_AUTH_FILE, or else Docker's file; other content is preserved. Errors never quote
 * text that may contain a secret. Single-threaded. */
#ifndef ORLOP_CLI_REGISTRY_AUTH_H
#define ORLOP_CLI_REGISTRY_AUTH_H

#include "registry_file.h"

struct registry_login {
    char *user, *secret;
    bool refresh; /* SECRET is a refresh token, not a password */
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

/* An unreadable file is reported later, when a lookup finds no credentials. */
must_use int registry_auths_open(struct registry_auths *a, struct err *err);
void registry_auths_close(struct registry_auths *a);
/* The file that receives new credentials. */
const struct registry_file *registry_auths_writable_file(const struct registry_auths *a);

/* The file's key for SERVER, which may have a scheme and path; "" is Docker Hub. Free with mem_free. */
char *registry_canonical_key(const char *server);

/* REPOSITORY is a key, a host or a full image name ("docker.io/library/nginx"). -ENOENT: no credentials. */
must_use int registry_auths_find(const struct registry_auths *a, const char *repository,
                                 struct registry_login *ret, struct err *err);
/* The path of the file that supplies the credentials, or NULL. */
const char *registry_auths_source_path(const struct registry_auths *a, const char *repository);
/* Stores L in the credential helper configured for KEY, or else in the file. *RET_PLAIN: stored unencrypted in the
 * file. */
must_use int registry_auths_store(struct registry_auths *a, const char *key,
                                  const struct registry_login *l, bool *ret_plain, struct err *err);
/* -ENOENT: there was none. */
must_use int registry_auths_erase(struct registry_auths *a, const char *key, struct err *err);

#endif
