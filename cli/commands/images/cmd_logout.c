// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/core/args.h"
#include "cli/images/registry_auth.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "logout [OPTIONS] [SERVER]",
    .summary = "Log out of a registry (default: Docker Hub). Deployed apps keep their\n"
               "credentials.",
    .max = 1};

int cmd_logout(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    const char *authfile = NULL;
    const struct opt opts[] = {
        {0, "authfile", "FILE", OPT_TEXT, &authfile, "remove the credentials from this file"}, {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    struct registry_auths auths = {0};
    struct err err = {0};
    auto_free char *key = registry_canonical_key(args.n ? args.operands[0] : "");
    if (authfile) (void) setenv("REGISTRY_AUTH_FILE", authfile, 1);
    r = registry_auths_open(&auths, &err);
    if (r == 0) r = registry_auths_erase(&auths, key, &err);
    if (r == 0) printf("Removing login credentials for %s\n", key);
    if (r == -ENOENT) printf("Not logged in to %s\n", key);
    if (r < 0 && r != -ENOENT) r = cli_fail(EXIT_FAILED, "%s", err.text);
    const char *other = r == 0 || r == -ENOENT ? registry_auths_source_path(&auths, key) : NULL;
    if (other) fprintf(stderr, "orlop: %s still has credentials for %s\n", other, key);
    registry_auths_close(&auths);
    return r == -ENOENT ? 0 : r;
}
