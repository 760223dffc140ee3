// SPDX-License-Identifier: Apache-2.0
#include "builder_images.h"

#include <errno.h>
#include <string.h>

#include "base.h"
#include "builder_channel.h"
#include "images.pb-c.h"
#include "proto/base/mem.h"

enum { CONNECT_MS = 30000, POLL_INTERVAL_MS = 100 };

int builder_images_connect(const struct paths *p, struct client **ret) {
    char path[PATHS_FULL_MAX];
    struct err err = {0};
    auto_free char *url = need(mem_printf("ipc://%s", paths_run(p, "build.sock", path)));
    return client_dial(url, NULL, CONNECT_MS, ret, &err) < 0 ? cli_fail(EXIT_FAILED, "%s", err.text)
                                                             : 0;
}

int builder_images_resolve(const char *name, struct arena *a, const char **ret) {
    Orlop__BuildBase base = ORLOP__BUILD_BASE__INIT;
    Orlop__BuildFrame request = ORLOP__BUILD_FRAME__INIT;
    base.name = name;
    request.what_case = ORLOP__BUILD_FRAME__WHAT_BASE_IMAGE;
    request.base_image = &base;
    const Orlop__BuildFrame *f =
        builder_channel_send(&request) < 0
            ? NULL
            : builder_channel_receive(BUILDER_CHANNEL, a, ORLOP__BUILD_FRAME__WHAT_DIGEST);
    if (!f || !build_base_is_digest(f->digest))
        return cli_fail(EXIT_FAILED, "the client did not resolve the base image %s", name);
    *ret = f->digest;
    return 0;
}

static int wait_for_image_on_node(struct client *agent, const char *name, const char *digest,
                                  struct arena *a, const Orlop__ImageInfo **ret, struct err *err) {
    Orlop__ImageRef local = ORLOP__IMAGE_REF__INIT, wanted = ORLOP__IMAGE_REF__INIT;
    auto_free char *pinned = need(mem_printf("%.*s@%s", (int) strcspn(name, "@"), name, digest));
    local.name = digest;
    wanted.name = pinned;
    for (;;) {
        Orlop__Empty *none;
        int r = client_try(agent, ORLOP__METHOD__IMAGE_RESOLVE, &local, a, ret, err);
        if (r != -ENOENT) return r;
        r = client_try(agent, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &wanted, a, &none, err);
        if (r < 0 && r != -EINPROGRESS) return r;
        (void) client_wait(agent, POLL_INTERVAL_MS);
    }
}

int builder_images_fetch(struct client *agent, const char *name, const char *digest,
                         struct arena *a, const Orlop__ImageInfo **ret) {
    struct err err = {0};
    if (wait_for_image_on_node(agent, name, digest, a, ret, &err) == 0) return 0;
    return cli_fail(EXIT_FAILED, "cannot bring the base image %s to the build's node: %s", name,
                    err.text);
}
