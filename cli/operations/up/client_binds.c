// SPDX-License-Identifier: Apache-2.0
#include "client_binds.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/context.h"
#include "cli/images/files.h"
#include "cli/images/image_import.h"
#include "cli/operations/build/file_tree.h"
#include "cli/output/render.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/model/bind_image.h"
#include "proto/model/checkout_mount.h"
#include "proto/model/standby.h"
#include "proto/platform/os.h"
#include "runtime/fs/tar.h"
#include "runtime/fs/tree.h"
#include "tar_digest.h"

static char subpath[] = CHECKOUT_MOUNT_IMAGE_PATH;

struct bind_digests {
    char layer[FILES_HEX];
    char files[FILES_HEX]; /* see tar_digest.h; images from 0.4.0 lack it */
};

static bool fails_over(const Orlop__App *app, const Orlop__Service *s) {
    struct standby_group g;
    for (size_t i = 0; i < app->n_services; i++)
        if (app->services[i]->standby && standby_group(app, app->services[i], &g) &&
            standby_service_uses_group_volume(&g, app, s))
            return true;
    return false;
}

/* The source as the file gives it; NULL if M is not a bind mount of the client's files. */
static const char *client_side_bind_source(const struct app_images *how, const Orlop__App *app,
                                           const Orlop__Service *s, const Orlop__Mount *m) {
    char context[CONTEXT_NAME_MAX];
    if (m->kind != ORLOP__MOUNT__KIND__BIND || (how->only->n && !strv_has(how->only, s->name)))
        return NULL;
    if (m->of_checkout) return m->source;

    const bool is_remote = context_current(how->cli, context) ||
                           client_acts_for_tenant(how->client) || how->cli->commit;
    const bool standby_needs_it = m->read_only && fails_over(app, s);
    return is_remote || standby_needs_it ? compose_relative_bind(how->project, s->name, m->target)
                                         : NULL;
}

static bool is_within(const char *path, const char *dir) {
    return str_starts(path, dir) && strchr("/", path[strlen(dir)]);
}

/* A copy would not show what another mount of the same files writes. */
static bool can_upload_as_copy(const Orlop__App *app, const Orlop__Mount *m) {
    struct stat st;
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_mounts; k++) {
            const Orlop__Mount *o = app->services[i]->mounts[k];
            if (o->kind == ORLOP__MOUNT__KIND__BIND && !o->read_only &&
                str_eq(m->source, o->source))
                return false;
        }
    return stat(m->source, &st) == 0 && (S_ISDIR(st.st_mode) || S_ISREG(st.st_mode));
}

bool client_binds_can_send(const struct app_images *how, const Orlop__App *app,
                           const Orlop__Service *s, const Orlop__Mount *m) {
    return client_side_bind_source(how, app, s, m) && can_upload_as_copy(app, m);
}

/* Whether the deployed app, from an older client or from one on a node, has SOURCE as an ordinary path on the node. */
static int is_deployed_as_node_path(struct client *c, const char *app, const char *source,
                                    bool *ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    struct err err = {0};
    Orlop__AppSpecAnswer *response;
    q.app = app;
    q.as_accepted = true;
    int r = client_try(c, ORLOP__METHOD__APP_SPEC, &q, &a, &response, &err);
    if (r < 0) return r == -ENOENT ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
    const Orlop__App *now = response->app;
    for (size_t i = 0; now && i < now->n_services; i++)
        for (size_t k = 0; k < now->services[i]->n_mounts; k++) {
            const Orlop__Mount *m = now->services[i]->mounts[k];
            *ret |= m->kind == ORLOP__MOUNT__KIND__BIND && m->create_host_path &&
                    str_eq(m->source, source);
        }
    return 0;
}

/* An absolute source under the working directory usually comes from $PWD in the Compose file. */
static void warn_if_source_is_under_pwd(const struct app_images *how, const Orlop__Service *s,
                                        const Orlop__Mount *m) {
    char context[CONTEXT_NAME_MAX];
    const char *pwd = getenv("PWD");
    if (m->kind != ORLOP__MOUNT__KIND__BIND || str_empty(pwd) || !is_within(m->source, pwd)) return;
    if (context_current(how->cli, context) &&
        !compose_relative_bind(how->project, s->name, m->target))
        render_message("orlop: warning: service %s: %s is a path on the node, not on this machine; "
                       "to send it, use a relative path with ':ro'",
                       s->name, m->source);
}

static int write_tar_member(int tar, const char *name, const char *text) {
    uint8_t blocks[2 * TAR_BLOCK] = {0};
    tar_file_header(blocks, name, strlen(text));
    snprintf((char *) blocks + TAR_BLOCK, TAR_BLOCK, "%s", text);
    return fd_write_all(tar, blocks, sizeof blocks);
}

/* Completes TAR, which has a layer after its first block, to a `docker save` archive. The config names no architecture,
 * so that every node accepts the image. */
static int finish_archive(int tar, struct bind_digests *ret) {
    uint8_t header[TAR_BLOCK], end[2 * TAR_BLOCK] = {0};
    uint8_t hash[FILE_TREE_HASH] = {0};
    off_t size = lseek(tar, 0, SEEK_END);
    int r = size < 0 || lseek(tar, TAR_BLOCK, SEEK_SET) < 0 ? -errno : file_tree_hash_fd(tar, hash);
    if (r >= 0) r = tar_digest(tar, TAR_BLOCK, (size_t) size, ret->files);
    if (r < 0) return r;
    auto_free char *config =
        need(mem_printf("{\"config\":{\"Labels\":{\"orlop.files\":\"%s\"}},"
                        "\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"sha256:%s\"]}}",
                        ret->files, hex_encode(hash, FILE_TREE_HASH, ret->layer)));
    tar_file_header(header, "layer.tar", (uint64_t) size - TAR_BLOCK);
    r = fd_pwrite_all(tar, header, sizeof header, 0);
    if (r == 0) r = write_tar_member(tar, "config.json", config);
    if (r == 0)
        r = write_tar_member(tar, "manifest.json",
                             "[{\"Config\":\"config.json\",\"Layers\":[\"layer.tar\"]}]");
    if (r == 0) r = fd_write_all(tar, end, sizeof end);
    return r == 0 && lseek(tar, 0, SEEK_SET) < 0 ? -errno : r;
}

/* Returns an image archive in an unnamed file, positioned at its start. */
static int pack_path_as_image_archive(const char *path, struct bind_digests *ret, struct err *err) {
    const char *tmp = getenv("TMPDIR");
    size_t skipped = 0;
    auto_fd int top = open(path, OS_OPEN_HANDLE | O_CLOEXEC);
    if (top < 0) return err_set(err, -errno, "cannot open it");
    auto_fd int tar = os_open_temporary(str_empty(tmp) ? "/tmp" : tmp);
    if (tar < 0) return err_set(err, tar, "cannot create a temporary file");
    if (lseek(tar, TAR_BLOCK, SEEK_SET) < 0)
        return err_set(err, -errno, "cannot write a temporary file");
    int r = tree_pack(&(struct tree_pack){.top = top, .name = subpath, .out = tar}, &skipped, err);
    if (r < 0) return r;
    tree_warn_skipped(skipped, STDERR_FILENO);
    r = finish_archive(tar, ret);
    return r < 0 ? err_set(err, r, "cannot write a temporary file") : steal_fd(&tar);
}

/* Sets M's digest if its image already has the same files. */
static int reuse_uploaded_image(struct client *c, Orlop__Mount *m,
                                const struct bind_digests *digests, struct arena *a,
                                struct err *err) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const Orlop__ImageInfo *image;
    q.name = m->source;
    int r = client_try(c, ORLOP__METHOD__IMAGE_INSPECT, &q, a, &image, err);
    if (r == -EPERM) /* a tenant */
        r = client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, a, &image, err);
    if (r < 0) return r == -ENOENT ? 0 : r;
    bool same = strstr(image->config_json, digests->layer);
    for (size_t i = 0; i < image->n_labels; i++) same |= !!strstr(image->labels[i], digests->files);
    if (same) m->image_digest = image->digest;
    return 0;
}

/* Each bind source of an app has a fixed image name, so an upload leaves the old image to the garbage collector. */
static void convert_bind_to_image_mount(const Orlop__App *app, Orlop__Mount *m, const char *source,
                                        struct arena *a) {
    auto_free char *key = need(mem_printf("%s/%s", app->name, source));
    char hex[FILES_HEX];
    const char *target = m->target;
    const bool of_checkout = m->of_checkout;
    files_sha256(key, strlen(key), hex);
    auto_free char *name = need(mem_printf(BIND_IMAGE_PREFIX "%.16s", hex));
    orlop__mount__init(m);
    m->kind = ORLOP__MOUNT__KIND__IMAGE;
    m->source = need(arena_strdup(a, name));
    m->target = target;
    m->subpath = subpath;
    m->read_only = true;
    m->of_checkout = of_checkout;
}

static int upload_bind_as_image(const struct app_images *how, const Orlop__App *app,
                                Orlop__Mount *m, const char *source, struct arena *a) {
    struct bind_digests digests = {0};
    struct err err = {0};
    auto_fd int tar = pack_path_as_image_archive(m->source, &digests, &err);
    convert_bind_to_image_mount(app, m, source, a);
    int r = tar < 0 ? tar : reuse_uploaded_image(how->client, m, &digests, a, &err);
    if (r < 0)
        return cli_fail(tar < 0 ? EXIT_FAILED : cli_exit_of(r), "cannot send the bind mount %s: %s",
                        source, err.text);
    if (*m->image_digest || how->dry_run) return 0;
    if (!how->quiet && !m->of_checkout) render_message("%s: sending a read-only copy", source);
    (void) lseek(tar, 0, SEEK_SET); /* cannot fail for a regular file */
    auto_free char *path = need(mem_printf(OS_FD_PATH, tar));
    m->image_digest = need(arena_alloc(a, IMPORT_DIGEST_MAX));
    return image_import_built_result(how->client, path, m->source, str_writable(m->image_digest),
                                     NULL);
}

static int upload_or_keep_node_path(const struct app_images *how, const Orlop__App *app,
                                    const Orlop__Service *s, Orlop__Mount *m, const char *source,
                                    struct arena *a) {
    bool deployed = false;
    int r = fails_over(app, s)
                ? 0
                : is_deployed_as_node_path(how->client, app->name, m->source, &deployed);
    if (r) return r;
    if (!deployed && can_upload_as_copy(app, m))
        return upload_bind_as_image(how, app, m, source, a);
    if (how->cli->commit)
        return cli_fail(EXIT_MANIFEST,
                        "the bind mount %s is outside the repository; use a path in it, an "
                        "absolute path or a named volume",
                        source);
    if (!deployed) m->create_host_path = false;
    if (!how->quiet)
        render_message("orlop: warning: the bind mount %s is not sent from this machine: %s %s",
                       source, m->source,
                       deployed ? "stays a path on the node, as in the current revision"
                                : "must exist on the node. Only existing files with ':ro' are "
                                  "sent; use a named volume for data");
    return 0;
}

int client_binds_upload_as_images(const struct app_images *how, Orlop__App *app, struct arena *a) {
    int r = 0;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        for (size_t k = 0; !r && k < s->n_mounts; k++) {
            const char *source = client_side_bind_source(how, app, s, s->mounts[k]);
            if (source)
                r = upload_or_keep_node_path(how, app, s, s->mounts[k], source, a);
            else if (!how->quiet)
                warn_if_source_is_under_pwd(how, s, s->mounts[k]);
        }
    }
    return r;
}
