// SPDX-License-Identifier: Apache-2.0
#include "snapshot_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/atomic_file.h"
#include "cli/core/fdio.h"
#include "cli/output/render.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/seal.h"
#include "proto/validate/snapshot_file.h"
#include "snapshot_api.pb-c.h"

static const struct usage export_usage = {
    .line = "snapshot export SNAPSHOT FILE",
    .summary = "Export a snapshot's data to FILE (- for stdout), unencrypted. The Compose file,\n"
               "images, secrets and memory are not included.",
    .min = 2,
    .max = 2};
static const struct usage import_usage = {
    .line = "snapshot import [OPTIONS] FILE",
    .summary = "Import a file written by 'export' or 'copy' (- for stdin), and print the\n"
               "snapshot's name. The app must exist; the snapshot is attached to its current\n"
               "revision.",
    .min = 1,
    .max = 1};
static const struct usage copy_usage = {
    .line = "snapshot copy SNAPSHOT NODE|s3:SECRET",
    .summary = "Copy a snapshot incrementally to another node, or upload it to the S3-compatible\n"
               "bucket that a secret describes. Uploads are encrypted and omit memory.",
    .examples = "orlop snapshot copy before-upgrade node2\n"
                "orlop snapshot copy before-upgrade s3:offsite",
    .min = 2,
    .max = 2};

static int transfer_exit_code(const struct client *c, int r, const struct err *err) {
    if (client_interrupted(c)) return EXIT_INTERRUPTED;
    if (r == -ECONNRESET)
        return cli_fail(
            cli_exit_of(r),
            "the connection to the leader or a node was lost (%s); run the command again",
            *err->text ? err->text : err_text(r));
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", *err->text ? err->text : err_text(r)) : 0;
}

/* ---- export ---- */

static int write_pack(void *ctx, const uint8_t *body, size_t len) {
    return fd_write_all(*(const int *) ctx, body, len);
}

static int write_snapshot(struct client *c, const char *name, int fd, struct arena *a,
                          struct err *err) {
    Orlop__SnapHeadRequest q = ORLOP__SNAP_HEAD_REQUEST__INIT;
    Orlop__SnapReadRequest part = ORLOP__SNAP_READ_REQUEST__INIT;
    const Orlop__SnapFileHead *head;
    size_t len;
    q.name = part.name = name;
    int r = client_try(c, ORLOP__PACK_METHOD__SNAPSHOT_HEAD, &q, a, &head, err);
    if (r < 0) return r;
    const uint8_t *first = snap_file_encode_header(a, head, &len);
    if (!first || !head->content || !head->content->snap)
        return err_say(err, -EBADMSG, "malformed response from the scheduler");
    r = fd_write_all(fd, first, len);
    if (r < 0) return err_set(err, r, "cannot write the snapshot");
    const Orlop__Snap *m = head->content->snap;
    for (size_t i = 0; i < m->n_left_out; i++)
        if (str_eq(m->left_out[i], SNAP_FILE_NO_MEMORY) ||
            str_eq(m->left_out[i], SNAP_FILE_PARTIAL))
            render_message("not included: %s", m->left_out[i]);
    for (size_t i = 0; r == 0 && i < m->n_parts; i++) {
        part.tree = m->parts[i]->tree;
        r = client_stream(c, ORLOP__PACK_METHOD__SNAPSHOT_READ, &part.base, write_pack, &fd, err);
    }
    return r;
}

static int export_to(struct client *c, const char *name, const char *path) {
    struct err err = {0};
    struct atomic_file f = {.fd = STDOUT_FILENO};
    struct arena a;
    if (path && atomic_file_open(&f, path, 0600, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    client_catch_interrupt(c); /* so that Ctrl-C removes the partial file */
    arena_init(&a, CLIENT_ARENA_MAX);
    int r = write_snapshot(c, name, f.fd, &a, &err);
    arena_fini(&a);
    if (path) r = atomic_file_end(&f, r, &err);
    return transfer_exit_code(c, r, &err);
}

int snapshot_export(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &export_usage, (struct opt[]){{0}}, false, argc, argv, &args);
    if (r) return args_exit(r);
    const char *path = str_eq(args.operands[1], "-") ? NULL : args.operands[1];
    if (!path && isatty(STDOUT_FILENO))
        r = args_error(&export_usage, "the standard output is a terminal");
    if (!r) r = client_open(cli, &c);
    if (!r) r = export_to(c, args.operands[0], path);
    return r;
}

/* ---- import ---- */

struct packs_upload {
    struct bus_stream *stream; /* NULL: closed */
    struct inlet in;
    struct buf pending, answer;
    struct err err;
};

static void send_pending(void *ctx, struct bus_stream *s) {
    struct packs_upload *u = ctx;
    int r = u->pending.len ? bus_send(s, u->pending.data, u->pending.len) : 0;
    if (r < 0) {
        inlet_off(&u->in);
        if (r == -ENOMEM) bus_fail(s, r, "out of memory");
        return;
    }
    buf_reset(&u->pending);
    inlet_on(&u->in);
}

static void on_file_bytes(void *ctx, const char *data, ssize_t n) {
    struct packs_upload *u = ctx;
    if (!u->stream) return;
    if (n > 0 && buf_add(&u->pending, data, (size_t) n) == 0) {
        send_pending(u, u->stream);
        return;
    }
    inlet_off(&u->in);
    if (n == 0)
        bus_end(u->stream);
    else
        bus_fail(u->stream, EIO, "read the file: %s", err_text(n < 0 ? (int) n : ENOMEM));
}

static void on_import_answer(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    buf_add(&((struct packs_upload *) ctx)->answer, body, len);
}

static void on_import_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct packs_upload *u = ctx;
    u->stream = NULL;
    u->err = *err;
    inlet_off(&u->in);
}

static int report_imported(const struct buf *answer, struct arena *a, const Orlop__SnapInfo **ret,
                           struct err *err) {
    const Orlop__SnapInfo *m =
        arena_unpack(a, &orlop__snap_info__descriptor, buf_str(answer), answer->len);
    if (!m || !*m->name) return err_say(err, -EBADMSG, "malformed response from the scheduler");
    for (size_t i = 0; i < m->n_left_out; i++) render_message("not included: %s", m->left_out[i]);
    render_printable(m->name);
    *ret = m;
    return 0;
}

static int upload_packs(struct client *c, uint32_t method, const Orlop__SnapImportRequest *q,
                        int fd, struct arena *a, const Orlop__SnapInfo **ret) {
    static const struct bus_stream_ops ops = {
        .data = on_import_answer, .writable = send_pending, .closed = on_import_closed};
    struct packs_upload u = {0};
    buf_init(&u.pending, BUS_FRAME_MAX);
    buf_init(&u.answer, CLIENT_RESPONSE_MAX);
    int r = inlet_open(&u.in, client_loop(c), fd, on_file_bytes, &u);
    if (r < 0) return cli_fail(EXIT_FAILED, "read the file: %s", err_text(r));
    r = client_request(c, method, &q->base, &ops, &u, &u.stream);
    if (r == 0) inlet_on(&u.in);
    while (r == 0 && u.stream) client_run_once(c);
    inlet_close(&u.in);
    uv_run(client_loop(c), UV_RUN_NOWAIT);
    if (r == 0) r = u.err.code ? u.err.code : report_imported(&u.answer, a, ret, &u.err);
    buf_fini(&u.pending);
    buf_fini(&u.answer);
    return transfer_exit_code(c, r, &u.err);
}

static int read_file_head(int fd, struct arena *a, Orlop__SnapFileHead **ret, struct err *err) {
    uint8_t prefix[SNAP_FILE_PREFIX_BYTES];
    ssize_t n = fd_read_full(fd, prefix, sizeof prefix);
    size_t len = n == sizeof prefix ? snap_file_head_len(prefix) : 0;
    uint8_t *data = need(arena_alloc(a, len + 1));
    if (len) n = fd_read_full(fd, data, len);
    if (n < 0) return err_set(err, (int) n, "cannot read the snapshot file");
    *ret = len && (size_t) n == len ? arena_unpack(a, &orlop__snap_file_head__descriptor, data, len)
                                    : NULL;
    return *ret ? 0 : err_say(err, -EBADMSG, "not a snapshot file");
}

/* Decrypts locally, so that the source cluster's keys are never sent to this cluster. */
static int decrypt_head_with_cluster_keys(const char *dir, Orlop__SnapFileHead *head,
                                          struct arena *a, struct err *err) {
    struct seal *seal = NULL;
    auto_free uint8_t *plain = NULL;
    size_t len = 0;
    int r = seal_new(dir, &seal, err);
    if (r == 0) r = seal_decrypt(seal, head->sealed.data, head->sealed.len, &plain, &len, err);
    seal_free(seal);
    if (r == -ENOKEY)
        return err_say(err, r, "%s does not have the key that encrypted this file", dir);
    if (r < 0) return r;
    head->content =
        plain ? arena_unpack(a, &orlop__snap_file_content__descriptor, plain, len) : NULL;
    return head->content ? 0 : err_say(err, -EBADMSG, "the file is damaged");
}

int snapshot_import_file(struct cli *cli, const char *path, const struct import_choice *o,
                         struct arena *a, const Orlop__SnapInfo **ret) {
    Orlop__SnapImportRequest q = ORLOP__SNAP_IMPORT_REQUEST__INIT;
    struct err err = {0};
    auto_client struct client *c = NULL;
    auto_fd int own = str_eq(path, "-") ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    int fd = str_eq(path, "-") ? STDIN_FILENO : own;
    if (fd < 0) return cli_fail(EXIT_FAILED, "%s: %s", path, err_text(errno));
    if (isatty(fd)) return args_error(&import_usage, "the standard input is a terminal");
    if (read_file_head(fd, a, &q.head, &err) < 0 ||
        (o->keys && decrypt_head_with_cluster_keys(o->keys, q.head, a, &err) < 0))
        return cli_fail(EXIT_FAILED, "%s: %s", path, err.text);
    if (o->name) q.name = need(arena_strdup(a, o->name));
    int r = client_open(cli, &c);
    if (!r)
        r = upload_packs(c,
                         o->foreign || o->keys ? ORLOP__PACK_METHOD__SNAPSHOT_ADOPT
                                               : ORLOP__PACK_METHOD__SNAPSHOT_IMPORT,
                         &q, fd, a, ret);
    return r;
}

int snapshot_import(struct cli *cli, int argc, char **argv) {
    struct import_choice o = {0};
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const struct opt opts[] = {
        {0, "name", "NAME", OPT_TEXT, &o.name, "snapshot name (default: its original name)"},
        IMPORT_OPTIONS(&o),
        {0}};
    int r = args_parse(cli, &import_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    const Orlop__SnapInfo *m = NULL;
    r = snapshot_import_file(cli, args.operands[0], &o, &a, &m);
    if (m) puts(m->name);
    return r;
}

/* ---- copy ---- */

int snapshot_copy(struct cli *cli, int argc, char **argv) {
    Orlop__SnapCopyRequest q = ORLOP__SNAP_COPY_REQUEST__INIT;
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    auto_client struct client *c = NULL;
    Orlop__SnapInfo *answer;
    int r = args_parse(cli, &copy_usage, (struct opt[]){{0}}, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.name = args.operands[0];
    q.to = args.operands[1];
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__PACK_METHOD__SNAPSHOT_COPY, &q, &a, &answer);
    if (!r && str_starts(q.to, "s3:") && answer->memory)
        fputs("not included: " SNAP_FILE_NO_MEMORY "\n", stderr);
    if (!r) printf("%s: copied to %s\n", q.name, q.to);
    return r;
}
