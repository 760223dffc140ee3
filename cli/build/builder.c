// SPDX-License-Identifier: Apache-2.0
/* The main thread runs the build and reads all frames. A second thread forwards the output and watches for a hang-up. */
#include "builder.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build_internal.h"
#include "cli/images/files.h"
#include "cli/operations/build/channel.h"
#include "images.pb-c.h"
#include "mirror.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/platform/helper.h"
#include "proto/platform/sys.h"

enum { CHANNEL = HELPER_CONTROL, CONNECT_MS = 30000, POLL_INTERVAL_MS = 100 };

struct builder {
    struct client *agent;
    const Orlop__BuildSpec *spec;
    struct compose_build what;
    struct arena arena, chunk;
    char *mirrors; /* STATE/build/mirrors/KEY; context N is in N */
    char digest[IMPORT_DIGEST_MAX];
};

/* ---- the channel ---- */

static int send_frame(const Orlop__BuildFrame *f) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    size_t len;
    auto_free uint8_t *body = need(pb_pack(&f->base, &len));
    uint32_t header = htonl((uint32_t) len);
    pthread_mutex_lock(&lock);
    int r = fd_write_all(CHANNEL, &header, sizeof header);
    if (r == 0) r = fd_write_all(CHANNEL, body, len);
    pthread_mutex_unlock(&lock);
    return r;
}

/* Returns NULL if the next frame is missing, malformed or not of the EXPECTED kind. */
static const Orlop__BuildFrame *receive_frame(struct arena *a,
                                              Orlop__BuildFrame__WhatCase expected) {
    uint32_t header;
    if (fd_read_full(CHANNEL, &header, sizeof header) != sizeof header) return NULL;
    size_t len = ntohl(header);
    if (len > BUILD_FRAME_MAX) return NULL;
    auto_free uint8_t *body = need(mem_alloc(len + 1));
    if (fd_read_full(CHANNEL, body, len) != (ssize_t) len) return NULL;
    const Orlop__BuildFrame *f = arena_unpack(a, &orlop__build_frame__descriptor, body, len);
    return f && f->what_case == expected ? f : NULL;
}

static void *forward_output(void *pipe) {
    struct pollfd fds[] = {{.fd = *(int *) pipe, .events = POLLIN},
                           {.fd = CHANNEL, .events = POLLRDHUP}};
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    uint8_t block[8 << 10];
    f.what_case = ORLOP__BUILD_FRAME__WHAT_OUTPUT;
    for (;;) {
        if (poll(fds, array_len(fds), -1) < 0) continue;
        if (fds[1].revents) _exit(EXIT_INTERRUPTED); /* the next build cleans up */
        ssize_t n = read(fds[0].fd, block, sizeof block);
        if (n <= 0) return NULL;
        f.output = (ProtobufCBinaryData){(size_t) n, block};
        if (send_frame(&f) < 0) _exit(EXIT_INTERRUPTED);
    }
}

/* ---- contexts ---- */

static char *move_to_arena(struct builder *b, char *text) {
    auto_free char *owned = need(text);
    return need(arena_strdup(&b->arena, owned));
}

static int request_objects(void *ctx, const uint8_t *hashes, size_t n) {
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    (void) ctx;
    f.what_case = ORLOP__BUILD_FRAME__WHAT_WANT;
    f.want = (ProtobufCBinaryData){n * FILE_TREE_HASH, (uint8_t *) (uintptr_t) hashes};
    return send_frame(&f);
}

static int read_chunk(void *ctx, ProtobufCBinaryData *ret) {
    struct builder *b = ctx;
    arena_fini(&b->chunk);
    arena_init(&b->chunk, BUILD_FRAME_MAX);
    const Orlop__BuildFrame *f = receive_frame(&b->chunk, ORLOP__BUILD_FRAME__WHAT_CHUNK);
    if (f) *ret = f->chunk;
    return f ? 0 : -EPROTO;
}

static int fetch_contexts(void *ctx) {
    struct builder *b = ctx;
    const struct mirror_source source = {request_objects, read_chunk, b};
    struct err err = {0};
    int r = fd_mkdirs(AT_FDCWD, b->mirrors, 0700);
    if (r < 0) (void) err_set(&err, r, "cannot create %s", b->mirrors);
    for (size_t i = 0; r == 0 && i < b->spec->n_trees; i++)
        r = mirror_update(move_to_arena(b, mem_printf("%s/%zu", b->mirrors, i)),
                          b->spec->trees[i]->hash.data, &source, &err);
    return r < 0 ? cli_fail(EXIT_FAILED, "%s: %s", b->spec->image, err.text) : 0;
}

/* All tags of an image share its mirrors, and their builds take turns. The lock is held until this process exits. It
 * is a byte of one file, which outlives the removal of the cache. */
static int lock_mirrors(struct builder *b, const struct paths *p, struct err *err) {
    char store[PATHS_FULL_MAX], key[FILES_HEX];
    auto_free char *name = NULL;
    int r = image_name_parse(b->spec->image, &name, NULL, err);
    if (r < 0) return r;
    files_sha256(name, (size_t) (strrchr(name, ':') - name), key);
    b->mirrors =
        move_to_arena(b, mem_printf("%s/mirrors/%.32s", paths_state(p, "build", store), key));
    r = fd_mkdirs(AT_FDCWD, store, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", store);
    struct flock byte = {
        .l_type = F_WRLCK, .l_start = (off_t) (str_hash(key, 32) >> 2), .l_len = 1};
    int fd = open(paths_state(p, "build/mirrors.lock", store), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return err_set(err, -errno, "cannot open %s", store);
    if (fcntl(fd, F_SETLK, &byte) == 0) return 0;
    if (!b->spec->quiet)
        fprintf(stderr, "%s: waiting for another build of this image\n", b->spec->image);
    return fcntl(fd, F_SETLKW, &byte) < 0 ? err_set(err, -errno, "cannot lock %s", store) : 0;
}

/* ---- base images ---- */

static int wait_for_image_on_node(struct builder *b, const char *name, char *digest,
                                  struct arena *a, Orlop__ImageInfo **ret, struct err *err) {
    Orlop__ImageRef local = ORLOP__IMAGE_REF__INIT, wanted = ORLOP__IMAGE_REF__INIT;
    local.name = digest;
    wanted.name = move_to_arena(b, mem_printf("%.*s@%s", (int) strcspn(name, "@"), name, digest));
    for (;;) {
        Orlop__Empty *none;
        int r = client_try(b->agent, ORLOP__METHOD__IMAGE_RESOLVE, &local, a, ret, err);
        if (r != -ENOENT) return r;
        r = client_try(b->agent, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &wanted, a, &none, err);
        if (r < 0 && r != -EINPROGRESS) return r;
        (void) client_wait(b->agent, POLL_INTERVAL_MS);
    }
}

static int fetch_image(void *ctx, const char *name, struct arena *a, const Orlop__ImageInfo **ret) {
    Orlop__BuildBase base = ORLOP__BUILD_BASE__INIT;
    Orlop__BuildFrame request = ORLOP__BUILD_FRAME__INIT;
    struct err err = {0};
    Orlop__ImageInfo *image = NULL;
    base.name = (char *) (uintptr_t) name;
    request.what_case = ORLOP__BUILD_FRAME__WHAT_BASE_IMAGE;
    request.base_image = &base;
    const Orlop__BuildFrame *f =
        send_frame(&request) < 0 ? NULL : receive_frame(a, ORLOP__BUILD_FRAME__WHAT_DIGEST);
    if (!f) return cli_fail(EXIT_FAILED, "the client did not resolve the base image %s", name);
    if (wait_for_image_on_node(ctx, name, f->digest, a, &image, &err) < 0)
        return cli_fail(EXIT_FAILED, "cannot bring the base image %s to the build's node: %s", name,
                        err.text);
    *ret = image;
    return 0;
}

/* ---- the specification ---- */

static bool are_key_value_pairs(char *const *v, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (!strchr(v[i], '=')) return false;
    return true;
}

/* Unknown fields are options of a newer client, which must not be ignored. */
static bool is_valid_spec(const Orlop__BuildSpec *s) {
    for (size_t i = 0; i < s->n_trees; i++)
        if (s->trees[i]->hash.len != FILE_TREE_HASH || strchr(s->trees[i]->name, '=')) return false;
    return !s->base.n_unknown_fields && s->n_trees && s->dockerfile.len <= DOCKERFILE_MAX &&
           are_key_value_pairs(s->args, s->n_args) && are_key_value_pairs(s->hosts, s->n_hosts) &&
           are_key_value_pairs(s->contexts, s->n_contexts);
}

static char *bytes_to_string(struct builder *b, ProtobufCBinaryData d) {
    return need(arena_strndup(&b->arena, d.len ? (const char *) d.data : "", d.len));
}

static void convert_spec(struct builder *b) {
    const Orlop__BuildSpec *s = b->spec;
    struct arena *a = &b->arena;
    char **contexts = need(arena_alloc(a, (s->n_contexts + s->n_trees) * sizeof *contexts));
    for (size_t i = 0; i < s->n_contexts; i++) contexts[i] = s->contexts[i];
    for (size_t i = 1; i < s->n_trees; i++)
        contexts[s->n_contexts + i - 1] =
            move_to_arena(b, mem_printf("%s=%s/%zu", s->trees[i]->name, b->mirrors, i));
    b->what = (struct compose_build){
        .image = s->image,
        .context = move_to_arena(b, mem_printf("%s/0", b->mirrors)),
        .contexts = contexts,
        .dockerfile = bytes_to_string(b, s->dockerfile_path),
        .dockerfile_inline = bytes_to_string(b, s->dockerfile),
        .target = *s->target ? s->target : NULL,
        .network = *s->network ? s->network : NULL,
        .shm_bytes = s->shm_bytes,
        .no_cache = s->no_cache,
        .pull = s->pull,
        .privileged = s->privileged,
        .tags = need(arena_copy_words(a, s->tags, s->n_tags)),
        .args = need(arena_copy_words(a, s->args, s->n_args)),
        .labels = need(arena_copy_words(a, s->labels, s->n_labels)),
        .ulimits = need(arena_copy_words(a, s->ulimits, s->n_ulimits)),
        .hosts = need(arena_copy_words(a, s->hosts, s->n_hosts)),
        .secrets = need(arena_alloc(a, (s->n_secrets + 1) * sizeof *b->what.secrets)),
    };
}

/* A memfd is treated like a pipe, so the secret never reaches the disk (piped_secret.h). */
static int add_secret(struct builder *b, const Orlop__BuildSecret *s, struct err *err) {
    int fd = sys_memfd_create("secret", MFD_CLOEXEC);
    int r = fd < 0 ? fd : fd_write_all(fd, s->value.data, s->value.len);
    if (r < 0) return err_set(err, r, "cannot store the secret %s", s->id);
    b->what.secrets[b->what.n_secrets++] = (struct compose_build_secret){
        .id = s->id, .file = move_to_arena(b, mem_printf("/proc/self/fd/%d", fd))};
    return 0;
}

/* ---- the process ---- */

static int receive_spec_and_build(struct cli *cli, struct builder *b) {
    static struct build_peer peer = {.fetch_contexts = fetch_contexts, .fetch_image = fetch_image};
    char path[PATHS_FULL_MAX];
    struct err err = {0};
    const Orlop__BuildFrame *f = receive_frame(&b->arena, ORLOP__BUILD_FRAME__WHAT_SPEC);
    if (!f || !is_valid_spec(f->spec))
        return cli_fail(
            EXIT_FAILED,
            "the node cannot read the build's options: one is not UTF-8, or needs a newer release");
    b->spec = f->spec;
    int r = lock_mirrors(b, &cli->paths, &err);
    if (r == 0) convert_spec(b);
    for (size_t i = 0; r == 0 && i < b->spec->n_secrets; i++)
        r = add_secret(b, b->spec->secrets[i], &err);
    const char *url =
        move_to_arena(b, mem_printf("ipc://%s", paths_run(&cli->paths, "build.sock", path)));
    if (r == 0) r = client_dial(url, NULL, CONNECT_MS, &b->agent, &err);
    if (r < 0) return cli_fail(r == -EINVAL ? EXIT_MANIFEST : EXIT_FAILED, "%s", err.text);
    peer.ctx = b;
    return build__build_image(cli, b->agent, &b->what, b->spec->quiet, &peer, b->digest);
}

static void redirect_output(int fd) {
    fflush(stdout);
    ensure(dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0);
    fd_close(&fd);
}

int builder_main(struct cli *cli, const char *state_dir, const char *run_dir) {
    static struct builder b;
    Orlop__BuildResult result = ORLOP__BUILD_RESULT__INIT;
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    pthread_t thread;
    int output[2], log;
    cli->state_dir = state_dir;
    cli->run_dir = run_dir;
    if (cli_paths(cli) || fcntl(CHANNEL, F_SETFD, FD_CLOEXEC) < 0 || pipe2(output, O_CLOEXEC) < 0 ||
        (log = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0)) < 0 ||
        pthread_create(&thread, NULL, forward_output, &output[0]) != 0)
        return cli_fail(EXIT_FAILED, "cannot set up the builder");
    /* Build steps must not inherit the agent's protection from the OOM killer, nor its umask. */
    (void) !fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "0");
    umask(022);
    redirect_output(output[1]);
    arena_init(&b.arena, CLIENT_ARENA_MAX);
    arena_init(&b.chunk, BUILD_FRAME_MAX);
    result.exit_code = (uint32_t) receive_spec_and_build(cli, &b);
    result.digest = b.digest;
    client_close(b.agent);
    arena_fini(&b.chunk);
    arena_fini(&b.arena);
    redirect_output(log); /* closes the pipe, which ends the thread */
    pthread_join(thread, NULL);
    f.what_case = ORLOP__BUILD_FRAME__WHAT_RESULT;
    f.result = &result;
    return send_frame(&f) < 0 ? EXIT_FAILED : (int) result.exit_code;
}
