// SPDX-License-Identifier: Apache-2.0
#include "remote.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "channel.h"
#include "cli/client/node_programs.h"
#include "cli/images/image_import.h"
#include "cli/images/image_pull.h"
#include "cli/output/render.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "spec.h"

enum { CHUNK_BYTES = 256 << 10 };

struct remote {
    struct client *client;
    const struct compose_build *what;
    bool quiet;
    const Orlop__BuildNode *node;
    struct file_tree files;
    struct build_channel channel;
    char *digest;              /* of the result */
    struct build_reuse *reuse; /* only for a Git source, as is the next */
    Orlop__SourceBuild *record;
    bool is_reused;
};

/* ---- the builder's requests; each function returns an exit code ---- */

/* A failed send is reported by the next receive, after the builder's own explanation. */
static bool send_chunk(struct remote *r, const uint8_t *data, size_t len) {
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    f.what_case = ORLOP__BUILD_FRAME__WHAT_CHUNK;
    f.chunk = (ProtobufCBinaryData){len, (uint8_t *) (uintptr_t) data};
    return build_channel_send(&r->channel, &f) == 0;
}

static int send_file(struct remote *r, const char *path) {
    static uint8_t block[CHUNK_BYTES];
    auto_fd int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    for (;;) {
        ssize_t n = fd < 0 ? -errno : fd_read_full(fd, block, sizeof block);
        if (n < 0) return cli_fail(EXIT_FAILED, "cannot read %s: %s", path, err_text((int) n));
        if (!send_chunk(r, block, (size_t) n) || !n) return 0;
    }
}

static void send_data(struct remote *r, const struct file_object *o) {
    for (size_t at = 0, n = 1; n; at += n) {
        n = o->len - at < CHUNK_BYTES ? o->len - at : CHUNK_BYTES;
        if (!send_chunk(r, o->data + at, n)) return;
    }
}

/* The builder requests hashes, never paths, so it can read only what the scan included. */
static int send_requested_objects(struct remote *r, const ProtobufCBinaryData *hashes) {
    int code = 0;
    for (size_t at = 0; !code && !r->channel.err.code && at + FILE_TREE_HASH <= hashes->len;
         at += FILE_TREE_HASH) {
        const struct file_object *o = file_tree_find(&r->files, hashes->data + at);
        if (!o)
            return cli_fail(EXIT_FAILED, "the builder requested a file outside the build context");
        if (o->path)
            code = send_file(r, o->path);
        else
            send_data(r, o);
    }
    return code;
}

static bool can_builder_use_image(const struct remote *r, const Orlop__ImageInfo *m) {
    if (m->origin != ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY)
        return true; /* a local image cannot be pulled */
    return r->node->scheduler && str_eq(m->arch, r->node->arch);
}

/* The client resolves and pulls base images, because it has the registry credentials. */
static int resolve_and_send_base_image(struct remote *r, const char *name, struct arena *a) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    struct err err = {0};
    const Orlop__ImageInfo *m = NULL;
    str_make_printable(str_writable(name), "");
    q.name = name;
    bool by_digest = image_name_is_digest(name); /* names no registry */
    int e = r->what->pull && !by_digest
                ? 0
                : client_try(r->client, ORLOP__METHOD__IMAGE_RESOLVE, &q, a, &m, &err);
    if (e < 0 && (e != -ENOENT || by_digest))
        return cli_fail(cli_exit_of(e), "image '%s': %s", name, err.text);
    if (!m || (!by_digest && !can_builder_use_image(r, m))) {
        const struct image_pull pull = {.name = name,
                                        .for_app = IMAGE_PULL_FOR_BUILD,
                                        .node = r->node->name,
                                        .quiet = r->quiet};
        bool fresh;
        int code = image_pull_run(r->client, &pull, a, &m, &fresh);
        if (code) return code;
    }
    if (!str_eq(m->arch, r->node->arch))
        return cli_fail(EXIT_FAILED, "the base image %s is for %s, but the build is for %s", name,
                        m->arch, r->node->arch);
    if (r->reuse) build_reuse_add_base_image(r->reuse, r->record, name, m->digest);
    f.what_case = ORLOP__BUILD_FRAME__WHAT_DIGEST;
    f.digest = m->digest;
    (void) build_channel_send(&r->channel, &f);
    return 0;
}

static int handle_build_result(struct remote *r, const Orlop__BuildResult *m) {
    char hex[IMAGE_HEX_MAX];
    if (m->exit_code && *m->error) cli_note_error(m->error);
    if (m->exit_code) return m->exit_code == EXIT_MANIFEST ? EXIT_MANIFEST : EXIT_FAILED;
    if (image_digest_parse(m->digest, hex, NULL) < 0)
        return cli_fail(EXIT_FAILED, "the builder returned no image");
    r->digest = need(arena_strdup(&r->files.arena, m->digest));
    return 0;
}

static int handle_builder_frame(struct remote *r) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__BuildFrame *f = build_channel_receive(&r->channel, &a);
    const struct err *err = &r->channel.err;
    if (!f && err->code == -EINTR) return EXIT_INTERRUPTED;
    if (!f)
        return cli_fail(cli_exit_of(err->code), "%s: build on %s: %s", r->what->image,
                        r->node->name, err->text);
    if (f->what_case == ORLOP__BUILD_FRAME__WHAT_WANT) return send_requested_objects(r, &f->want);
    if (f->what_case == ORLOP__BUILD_FRAME__WHAT_BASE_IMAGE)
        return resolve_and_send_base_image(r, f->base_image->name, &a);
    if (f->what_case == ORLOP__BUILD_FRAME__WHAT_RESULT) return handle_build_result(r, f->result);
    if (f->what_case != ORLOP__BUILD_FRAME__WHAT_OUTPUT)
        return cli_fail(EXIT_FAILED, "the builder sent an unknown request; upgrade this client");
    (void) fd_write_all(STDERR_FILENO, f->output.data, f->output.len);
    return 0;
}

/* ---- the build ---- */

static int choose_node(struct remote *r) {
    Orlop__BuildNodeRequest q = ORLOP__BUILD_NODE_REQUEST__INIT;
    auto_strv struct strv constraints = {0};
    struct err err = {0};
    Orlop__BuildNode *node = NULL;
    for (const char **c = r->what->constraints; c && *c; c++)
        ensure(strv_add(&constraints, *c) == 0);
    if (r->what->arch)
        ensure(strv_take(&constraints,
                         need(mem_printf("node.platform.arch == %s", r->what->arch))) == 0);
    q.constraints = constraints.v;
    q.n_constraints = constraints.n;
    int e =
        client_try(r->client, ORLOP__BUILD_METHOD__BUILD_NODE, &q, &r->files.arena, &node, &err);
    r->node = node;
    if (e == -EPERM)
        return cli_fail(
            EXIT_NOT_PERMITTED,
            "cannot build %s: %s. Push the image to a registry instead; see 'orlop help ci'",
            r->what->image, err.text);
    return e < 0 ? cli_fail(cli_exit_of(e), "cannot build %s: %s", r->what->image, err.text) : 0;
}

/* The builder tags the image only in its node's store; this records the tag in the cluster. */
static int tag_image_in_cluster(struct remote *r, const char *name) {
    Orlop__ImageTagRequest q = ORLOP__IMAGE_TAG_REQUEST__INIT;
    Orlop__ImageTagAnswer *response;
    q.name = r->digest;
    q.to = name;
    q.built = true;
    int code = client_call(r->client, ORLOP__METHOD__IMAGE_TAG, &q, &r->files.arena, &response);
    return code ? code : image_await_name(r->client, name, r->digest);
}

static int run_remote_build(struct remote *r) {
    Orlop__BuildSpec spec;
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    struct err err = {0};
    /* The scan can take long and does not run the event loop, so it precedes the first request. */
    if (build_spec_from_compose(r->what, &r->files, &spec, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s: %s", r->what->image, err.text);
    if (r->reuse) r->record = build_reuse_begin(r->reuse, r->what, &spec);
    r->is_reused = r->reuse && build_reuse_try(r->reuse, r->client, r->what, r->record);
    if (r->is_reused) return 0;

    int code = choose_node(r);
    if (code) return code;
    if (!r->quiet) render_message("%s: building on %s", spec.image, r->node->name);
    spec.quiet = r->quiet;
    f.what_case = ORLOP__BUILD_FRAME__WHAT_SPEC;
    f.spec = &spec;
    build_channel_open(&r->channel, r->client, r->node);
    (void) build_channel_send(&r->channel, &f);
    while (!code && !r->digest) code = handle_builder_frame(r);
    build_channel_close(&r->channel);
    if (code) node_programs_warn_missing(r->client, r->node->name, PROGRAMS_FOR_BUILDS);
    if (!code) code = tag_image_in_cluster(r, spec.image);
    for (size_t i = 0; !code && i < spec.n_tags; i++) code = tag_image_in_cluster(r, spec.tags[i]);
    if (!code && r->reuse) build_reuse_finish(r->reuse, r->record, r->digest);
    return code;
}

int build_remote(struct client *c, const struct compose_build *b, struct build_reuse *reuse,
                 bool quiet, bool print_digest) {
    struct remote r = {.client = c, .what = b, .quiet = quiet, .reuse = reuse};
    char size[RENDER_BYTES_MAX];
    file_tree_init(&r.files);
    int code = run_remote_build(&r);
    if (r.is_reused)
        fprintf(stderr, "%s: kept, because its inputs have not changed\n", b->image);
    else if (!code && !quiet)
        fprintf(stderr, "%s: built (%s sent)\n", b->image,
                render_bytes(r.channel.sent_bytes, size));
    if (!code && print_digest && r.digest) puts(r.digest);
    file_tree_fini(&r.files);
    return code;
}
