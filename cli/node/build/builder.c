// SPDX-License-Identifier: Apache-2.0
#include "builder.h"

#include <fcntl.h>
#include <unistd.h>

#include "builder_channel.h"
#include "builder_images.h"
#include "builder_job.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "unprivileged.h"

enum { REQUEST_MAX = 8 << 20 };

static int fetch_image(void *agent, const char *name, struct arena *a,
                       const Orlop__ImageInfo **ret) {
    const char *digest = NULL;
    const int r = builder_images_resolve(name, a, &digest);
    return r ? r : builder_images_fetch(agent, name, digest, a, ret);
}

static int build_as_root(struct cli *cli) {
    static struct builder_job job = {.channel = BUILDER_CHANNEL,
                                     .request_objects = builder_channel_request_objects,
                                     .peer.fetch_image = fetch_image};
    struct client *agent = NULL;
    int r = builder_job_receive(&job, &cli->paths);
    if (!r) r = builder_images_connect(&cli->paths, &agent);
    job.peer.ctx = agent;
    if (!r) r = builder_job_run(&job, cli, agent);

    client_close(agent);
    builder_job_fini(&job);
    builder_channel_close(r, job.digest);
    return r;
}

static int build_without_root(const struct cli *cli, const Orlop__UnprivilegedBuild *request) {
    static struct unprivileged_build b;
    const int r = unprivileged_build_run(&b, &cli->paths, request);
    builder_channel_close(r, b.digest);
    unprivileged_build_close(&b); /* the client need not wait for this */
    return r;
}

static const Orlop__BuildNode *read_request(struct arena *a) {
    auto_free char *data = NULL;
    size_t len;
    if (fd_read_file(AT_FDCWD, "/proc/self/fd/0", REQUEST_MAX, &data, &len) < 0) return NULL;
    return arena_unpack(a, &orlop__build_node__descriptor, data, len);
}

int builder_main(struct cli *cli, const char *state_dir, const char *run_dir) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    cli->state_dir = state_dir;
    cli->run_dir = run_dir;
    const Orlop__BuildNode *request = read_request(&a);
    /* Without root, the builder keeps the app's cache only if it can unmount it. */
    if (!request || cli_paths(cli) || builder_channel_open(!request->unprivileged) < 0)
        return cli_fail(EXIT_FAILED, "cannot set up the builder");

    /* Build steps must not inherit the agent's protection from the OOM killer, nor its umask. */
    (void) fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "0");
    umask(022);
    return request->unprivileged ? build_without_root(cli, request->unprivileged)
                                 : build_as_root(cli);
}
