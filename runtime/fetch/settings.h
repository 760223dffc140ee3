// SPDX-License-Identifier: Apache-2.0
/* Reads the node's registry settings from /etc/orlop/registries.json or $ORLOP_REGISTRIES. Call before starting
 * threads.
 * "registry-mirrors": ["https://..."]                  for docker.io, as in Docker's daemon.json
 * "insecure-registries": ["host:5000", "10.0.0.0/8"]   as in daemon.json
 * "mirrors": {"ghcr.io": ["https://..."]}              for any registry
 * "auths": {"mirror.lan": {"username": "...", "password": "..."}}   credentials for mirrors */
#ifndef ORLOP_FETCH_SETTINGS_H
#define ORLOP_FETCH_SETTINGS_H

#include "runtime/fetch/endpoint.h"

/* A missing file counts as empty. -EINVAL: the message names the file and the problem. */
must_use int fetch_settings_read(struct fetch_settings *ret, struct err *err);
/* *TEXT (mem_free, NUL-terminated) may be replaced. */
must_use int fetch_settings_parse(char **text, size_t n, const char *path,
                                  struct fetch_settings *ret, struct err *err);
void fetch_settings_fini(struct fetch_settings *s);

#endif
