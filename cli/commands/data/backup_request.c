// SPDX-License-Identifier: Apache-2.0
#include "backup_request.h"

#include <errno.h>

#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/model/backup.h"

enum { CREDENTIALS_FILE_MAX = 64 << 10 };

static int read_credentials(const char *file, struct arena *a, Orlop__BackupRepository *m) {
    struct err err = {0};
    char *text = NULL;
    int r = text_read(file, CREDENTIALS_FILE_MAX, TEXT_STRICT, &text, &err);
    r = r < 0 ? err_wrap(&err, r, "cannot read it") : backup_parse_credentials(a, text, m, &err);
    prompt_free_secret(text);
    return r < 0 ? cli_fail(EXIT_USAGE, "%s: %s", file, err.text) : 0;
}

int backup_read_passphrase(const char *file, bool is_new, struct arena *a, const char **ret) {
    auto_passphrase struct passphrase p = {0};
    int r = prompt_passphrase(file, is_new, &p);
    if (r) return r;
    if (is_new && p.more_lines)
        return cli_fail(EXIT_USAGE,
                        "the passphrase file has several lines, which restic would read "
                        "as one passphrase; keep only the passphrase in it");
    /* 0.4.0 encrypted catalogs with the raw form. The agent derives the other forms from it. */
    bool use_raw = !is_new && check_backup_passphrase(p.raw, NULL) == 0 &&
                   (p.defect || passphrase_eq(p.raw, p.text));
    if (p.defect && !use_raw) return cli_fail(EXIT_USAGE, "the passphrase %s", p.defect);
    if (p.defect) render_message("warning: the passphrase %s", p.defect);
    *ret = need(arena_strdup(a, use_raw ? p.raw : p.text));
    return 0;
}

int backup_read_repository_options(const struct usage *u, const struct repository_options *o,
                                   const char *url, struct arena *a,
                                   Orlop__BackupRepository **ret) {
    struct err err = {0};
    if (!url && (o->passphrase_file || o->credentials_file))
        return args_error(u, "--passphrase-file and --credentials-file need a REPOSITORY");
    if (!url) return 0;
    Orlop__BackupRepository *m = *ret = need(arena_alloc(a, sizeof *m));
    orlop__backup_repository__init(m);
    m->url = url;
    int r = o->credentials_file ? read_credentials(o->credentials_file, a, m) : 0;
    if (!r) r = backup_read_passphrase(o->passphrase_file, o->is_new, a, &m->passphrase);
    if (r) return r;
    return check_backup_repository(m, &err) < 0 ? cli_fail(EXIT_USAGE, "%s", err.text) : 0;
}

int backup_print_progress(void *ctx, const uint8_t *body, size_t len) {
    char **snapshot = ctx;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__BackupProgress *m =
        arena_unpack(&a, &orlop__backup_progress__descriptor, body, len);
    if (!m) return -EBADMSG;
    if (*m->text) render_message("%s", m->text);
    if (*m->snapshot && snapshot && !*snapshot) *snapshot = need(mem_strdup(m->snapshot));
    return 0;
}

int backup_request(struct client *c, uint32_t method, const ProtobufCMessage *request,
                   char **ret_snapshot) {
    struct err err = {0};
    int r = client_stream(c, method, request, backup_print_progress, ret_snapshot, &err);
    if (r == -ECONNRESET)
        return cli_fail(
            cli_exit_of(r),
            "the connection to the leader or a node was lost (%s); run the command again",
            err.text);
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
}

int backup_fetch(struct client *c, const Orlop__BackupFetchRequest *q) {
    return backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_FETCH, &q->base, NULL);
}
