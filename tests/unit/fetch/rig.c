// SPDX-License-Identifier: Apache-2.0
#include "rig.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

void rig_start(struct rig *r, const struct reply *script) {
    memset(r, 0, sizeof *r);
    server_start(&r->server, script);
    (void) snprintf(r->image.registry, sizeof r->image.registry, "reg.example");
    (void) snprintf(r->image.repository, sizeof r->image.repository, "web/app");
    (void) snprintf(r->image.tag, sizeof r->image.tag, "1");
    (void) snprintf(r->image.platform, sizeof r->image.platform, "linux/amd64");
    r->registry.patience = (struct fetch_retry){.pause_ms = 1,
                                                .wait_ms = 60000,
                                                .tries = 3,
                                                .connect_ms = 60000,
                                                .small_ms = 60000,
                                                .stall_s = 1};
    r->registry.n = 1;
    struct fetch_endpoint *e = &r->registry.endpoints[0];
    (void) snprintf(e->url, sizeof e->url, "http://%s", r->server.host);
    (void) snprintf(e->host, sizeof e->host, "%s", r->server.host);
    registry_init(&r->registry, &r->image);
    assert_int_equal(registry_conn_init(&r->line, &r->registry), 0);
    r->fd = memfd_create("test", MFD_CLOEXEC);
}

void rig_end(struct rig *r) {
    registry_conn_fini(&r->line);
    server_stop(&r->server);
    registry_fini(&r->registry);
    server_free(&r->server);
    close(r->fd);
}
