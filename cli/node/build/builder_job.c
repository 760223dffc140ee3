// SPDX-License-Identifier: Apache-2.0
#include "builder_job.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "builder_channel.h"
#include "cli/images/files.h"
#include "cli/operations/build/channel.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

/* ---- contexts ---- */

static char *move_to_arena(struct builder_job *b, char *text) {
    auto_free char *owned = need(text);
    return need(arena_strdup(&b->arena, owned));
}

static int read_chunk(void *ctx, ProtobufCBinaryData *ret) {
    struct builder_job *b = ctx;
    arena_fini(&b->chunk);
    arena_init(&b->chunk, BUILD_FRAME_MAX);
    const Orlop__BuildFrame *f =
        builder_channel_receive(b->channel, &b->chunk, ORLOP__BUILD_FRAME__WHAT_CHUNK);
    if (f) *ret = f->chunk;
    return f ? 0 : -EPROTO;
}

static int fetch_contexts(void *ctx) {
    struct builder_job *b = ctx;
    const struct mirror_source source = {b->request_objects, read_chunk, b};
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
static int lock_mirrors(struct builder_job *b, const struct paths *p, struct err *err) {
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

/* ---- the specification ---- */

static bool are_key_value_pairs(const char *const *v, size_t n) {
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

static char *bytes_to_string(struct builder_job *b, ProtobufCBinaryData d) {
    return need(arena_strndup(&b->arena, d.len ? (const char *) d.data : "", d.len));
}

static void convert_spec(struct builder_job *b) {
    const Orlop__BuildSpec *s = b->spec;
    struct arena *a = &b->arena;
    const char **contexts = need(arena_alloc(a, (s->n_contexts + s->n_trees) * sizeof *contexts));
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
static int add_secret(struct builder_job *b, const Orlop__BuildSecret *s, struct err *err) {
    int fd = sys_memfd_create("secret", MFD_CLOEXEC);
    int r = fd < 0 ? fd : fd_write_all(fd, s->value.data, s->value.len);
    if (r < 0) return err_set(err, r, "cannot store the secret %s", s->id);
    b->what.secrets[b->what.n_secrets++] = (struct compose_build_secret){
        .id = s->id, .file = move_to_arena(b, mem_printf("/proc/self/fd/%d", fd))};
    return 0;
}

int builder_job_receive(struct builder_job *b, const struct paths *p) {
    struct err err = {0};
    arena_init(&b->arena, CLIENT_ARENA_MAX);
    arena_init(&b->chunk, BUILD_FRAME_MAX);
    const Orlop__BuildFrame *f =
        builder_channel_receive(b->channel, &b->arena, ORLOP__BUILD_FRAME__WHAT_SPEC);
    if (!f || !is_valid_spec(f->spec))
        return cli_fail(
            EXIT_FAILED,
            "the node cannot read the build's options: one is not UTF-8, or needs a newer release");

    b->spec = f->spec;
    int r = lock_mirrors(b, p, &err);
    if (r == 0) convert_spec(b);
    for (size_t i = 0; r == 0 && i < b->spec->n_secrets; i++)
        r = add_secret(b, b->spec->secrets[i], &err);
    return r < 0 ? cli_fail(r == -EINVAL ? EXIT_MANIFEST : EXIT_FAILED, "%s", err.text) : 0;
}

int builder_job_run(struct builder_job *b, struct cli *cli, struct client *agent) {
    b->peer.fetch_contexts = fetch_contexts;
    b->peer.contexts_ctx = b;
    return build__build_image(cli, agent, &b->what, b->spec->quiet, &b->peer, b->digest);
}

void builder_job_fini(struct builder_job *b) {
    arena_fini(&b->chunk);
    arena_fini(&b->arena);
}
