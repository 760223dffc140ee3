// SPDX-License-Identifier: Apache-2.0
/* Restores the cluster state from a file of `orlop backup state`. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/consent.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/text.h"
#include "proto/identity/age.h"
#include "restore.h"

enum { CHUNK = 256 << 10, FILE_MAX = 513 << 20, KEYS_FILE_MAX = 64 << 10 };
enum { NODES_MS = 15000, POLL_MS = 200 };

struct upload {
    const char *data;
    size_t len, at;
    bool over;
    struct err err;
};

static void send_upload_chunks(void *ctx, struct bus_stream *s) {
    struct upload *u = ctx;
    while (u->at < u->len) {
        size_t n = u->len - u->at < CHUNK ? u->len - u->at : CHUNK;
        if (bus_send(s, u->data + u->at, n) < 0) return; /* resumes when writable, unless closed */
        u->at += n;
    }
    bus_end(s);
}

static void on_response(void *, struct bus_stream *, const uint8_t *body, size_t len) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__WriteAnswer *m = arena_unpack(&a, &orlop__write_answer__descriptor, body, len);
    if (m) consent_print_reports(m->consequences, m->n_consequences);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct upload *u = ctx;
    u->over = true;
    u->err = *err;
}

static const struct bus_stream_ops ops = {
    .data = on_response, .writable = send_upload_chunks, .closed = on_closed};

/* Counts the nodes that are up but have not reconnected. Returns 0 if the request fails. */
static size_t count_disconnected(struct client *c) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__NodeListAnswer *list;
    size_t n = 0;
    if (client_try(c, ORLOP__METHOD__NODE_LIST, &q, &a, &list, NULL) == 0) {
        for (size_t i = 0; i < list->n_nodes; i++)
            n += str_eq(list->nodes[i]->state, "up") && !list->nodes[i]->connected;
    }
    return n;
}

/* A restore ends all sessions. Waits until each node has reconnected or is marked down, so that the
 * next command sees a settled cluster. */
static void wait_for_nodes(struct client *c) {
    int64_t deadline = clock_mono_ms() + NODES_MS;
    size_t n;
    while ((n = count_disconnected(c)) && clock_mono_ms() < deadline)
        (void) client_wait(c, POLL_MS);
    if (n)
        fprintf(stderr, "orlop: %zu node%s not reconnected since the restore\n", n,
                n == 1 ? " has" : "s have");
}

static int upload(struct client *c, uint32_t method, struct upload u, bool force) {
    Orlop__RestoreRequest q = ORLOP__RESTORE_REQUEST__INIT;
    struct bus_stream *s;
    q.force = force;
    int r = client_request(c, method, &q.base, &ops, &u, &s);
    if (r < 0) return cli_fail(cli_exit_of(r), "send the backup: %s", err_text(r));

    send_upload_chunks(&u, s);
    while (!u.over) client_run_once(c);
    return u.err.code ? cli_fail(cli_exit_of(u.err.code), "%s", u.err.text) : 0;
}

/* --- decryption ------------------------------------------------------------------------------- */

struct choice {
    const char *passphrase_file, *identity;
};

/* Reads an `age-keygen` file: one private key per line, and comments. */
static int read_age_keys(const char *file, struct age_keys *ret) {
    struct err err = {0};
    char *text, *save = NULL;
    int r = text_read(file, KEYS_FILE_MAX, TEXT_STRICT, &text, &err);
    if (r < 0) return cli_fail(EXIT_USAGE, "read %s: %s", file, err.text);
    for (char *l = strtok_r(text, "\r\n", &save); l && !r; l = strtok_r(NULL, "\r\n", &save))
        if (*l != '#') r = age_add_private_key(ret, l, &err);
    prompt_free_secret(text);
    return r < 0 ? cli_fail(EXIT_USAGE, "%s: %s", file, err.text) : 0;
}

static int decrypt_with_identity(const char *file, const char *identity, const uint8_t *data,
                                 size_t *len, uint8_t **ret) {
    struct age_keys keys = {0};
    struct err err = {0};
    if (!identity)
        return cli_fail(EXIT_USAGE, "%s is encrypted to a key: pass the key file with --identity",
                        file);
    int r = read_age_keys(identity, &keys);
    if (!r && age_decrypt(data, *len, &keys, ret, len, &err) < 0)
        r = cli_fail(EXIT_FAILED, "%s: %s", file, err.text);
    explicit_bzero(&keys, sizeof keys);
    return r;
}

static int decrypt_with_passphrase(const char *file, const char *passphrase_file,
                                   const uint8_t *data, size_t *len, uint8_t **ret) {
    auto_passphrase struct passphrase passphrase = {0};
    struct err err = {0};
    int r = prompt_passphrase(passphrase_file, false, &passphrase);
    if (r) return r;
    r = passphrase_decrypt(&passphrase, data, *len, ret, len, &err);
    if (r == PASSPHRASE_TRUNCATED)
        render_message("warning: %s was encrypted with only the start of a UTF-16 passphrase, so "
                       "anyone who had the file could read or replace it",
                       file);
    if (r >= 0) return 0;
    if (r == -EACCES && passphrase.defect)
        return cli_fail(EXIT_FAILED, "%s: %s: it %s", file, err.text, passphrase.defect);
    int code = cli_fail(EXIT_FAILED, "%s: %s", file, err.text);
    if (r == -EACCES)
        render_message("if Orlop 0.4.0 or older read the passphrase from a UTF-16 file, pipe it "
                       "through `iconv -t UTF-16` to --passphrase-file -");
    return code;
}

/* Decrypts U's data for the schedulers. With a passphrase, an unencrypted file is refused: anyone could have written it. */
static int decrypt(const char *file, const struct choice *choice, struct upload *u, char **data) {
    enum age_lock lock = age_detect_encryption((const uint8_t *) *data, u->len);
    uint8_t *plain = NULL;
    if (lock == AGE_OPEN && !choice->passphrase_file && !choice->identity) return 0;
    if (lock == AGE_OPEN)
        return cli_fail(EXIT_FAILED,
                        "%s is not encrypted, so it cannot be verified; to restore it anyway, omit "
                        "--passphrase-file and --identity",
                        file);
    const uint8_t *encrypted = (const uint8_t *) *data;
    int r =
        lock == AGE_KEY
            ? decrypt_with_identity(file, choice->identity, encrypted, &u->len, &plain)
            : decrypt_with_passphrase(file, choice->passphrase_file, encrypted, &u->len, &plain);
    if (r) return r;
    mem_free(*data);
    *data = (char *) plain;
    return 0;
}

int restore_state(struct cli *cli, const char *file, const struct restore_cluster *how,
                  bool show_plan) {
    const struct choice choice = {how->repository.passphrase_file, how->identity};
    auto_free char *data = NULL;
    struct upload u = {0};
    auto_client struct client *c = NULL;
    int r = fd_read_file(AT_FDCWD, file, FILE_MAX, &data, &u.len);
    if (r < 0) return cli_fail(EXIT_USAGE, "read %s: %s", file, err_text(r));
    r = decrypt(file, &choice, &u, &data);
    if (r) return r;
    u.data = data;
    if (show_plan)
        printf("Plan for %s, which the scheduler validates before any change:\n"
               "  replace the cluster state: apps return to their saved revisions\n"
               "  remove newer apps and snapshots\n"
               "  leave the data in named volumes and bind mounts unchanged\n",
               file);
    fflush(stdout);
    r = client_open(cli, &c);
    if (r) return r;
    if (cli->dry_run || !how->yes) r = upload(c, ORLOP__METHOD__RESTORE_PLAN, u, how->force);
    if (r || cli->dry_run) return r;
    if (!how->yes) r = prompt_confirm(NULL, NULL, 0);
    if (!r) r = upload(c, ORLOP__METHOD__RESTORE, u, how->force);
    if (r) return r;

    wait_for_nodes(c);
    puts("restored: containers start as capacity allows; 'orlop ps' shows them");
    restore_report_paused_sources(c);
    return EXIT_OK;
}
