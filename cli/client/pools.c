// SPDX-License-Identifier: Apache-2.0
#include "pools.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "open.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static const char *text(const char *s) {
    return s ? s : "";
}

int pools_check_options(const struct pools_options *w, const struct usage *u) {
    struct pools p = POOLS_FIXED;
    struct err err = {0};
    int r = pools_parse(text(w->networks), text(w->vips), &p, &err);
    return r < 0 ? args_error(u, "%s", err.text) : 0;
}

int pools_set(struct client *c, const struct pools_options *w) {
    if (!w->networks && !w->vips) return 0;
    Orlop__PoolsRequest q = ORLOP__POOLS_REQUEST__INIT;
    q.networks = text(w->networks);
    q.vips = text(w->vips);
    return client_write(c, ORLOP__METHOD__POOLS, &q);
}

int pools_connect_and_set(struct cli *cli, const struct pools_options *w) {
    auto_client struct client *c = NULL;
    if (!w->networks && !w->vips) return 0;
    int r = client_open(cli, &c);
    if (!r) r = pools_set(c, w);
    return r;
}

bool pools_read_saved(const struct paths *p, struct pools *ret) {
    char path[PATHS_FULL_MAX];
    auto_free char *text = NULL;
    if (fd_read_file(AT_FDCWD, paths_run(p, "pools", path), 256, &text, NULL) < 0) return false;
    char *vips = strchr(text, ' ');
    if (!vips) return false;
    *vips++ = 0;
    vips[strcspn(vips, "\n")] = 0;
    *ret = (struct pools){.chosen = true};
    return str_to_cidr4(text, &ret->networks, &ret->networks_len) == 0 &&
           str_to_cidr4(vips, &ret->vips, &ret->vips_len) == 0 && pools_check(ret, NULL) == 0;
}

void pools_warn_of_host_overlap(const struct pools *p) {
    struct host_subnets r;
    char sentence[POOLS_TEXT_MAX];
    if (host_subnets_scan(&r, NULL) < 0) return; /* the agent checks this too */
    for (size_t i = 0; i < r.n; i++)
        if (pools_describe_overlap(p, &r.v[i], sentence))
            fprintf(stderr, "orlop: this machine %s\n", sentence);
}
