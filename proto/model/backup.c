// SPDX-License-Identifier: Apache-2.0
#include "proto/model/backup.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/credentials_file.h"
#include "proto/model/zone.h"

static const struct backend {
    const char *prefix;
    size_t n_required;
    const char *credentials[4]; /* the required ones first */
} backends[] = {
    {"s3:", 2, {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_DEFAULT_REGION"}},
    {"b2:", 2, {"B2_ACCOUNT_ID", "B2_ACCOUNT_KEY"}},
    {.prefix = "sftp:"},
    {.prefix = "rest:"},
    {.prefix = "/"},
};

/* AWS's tools prefer AWS_REGION, but restic reads only AWS_DEFAULT_REGION. Files often set both. */
static void add_credential(Orlop__BackupRepository *r, Orlop__KeyValue *m) {
    static const char region[] = "AWS_DEFAULT_REGION";
    if (str_eq(m->key, "AWS_REGION")) m->key = region;
    for (size_t i = 0; str_eq(m->key, region) && i < r->n_credentials; i++)
        if (str_eq(r->credentials[i]->key, region) && str_eq(r->credentials[i]->value, m->value))
            return;
    r->credentials[r->n_credentials++] = m;
}

int backup_parse_credentials(struct arena *a, const char *text, Orlop__BackupRepository *ret,
                             struct err *err) {
    enum { CREDENTIALS_MAX = 16 };
    struct credentials_file file = {.rest = arena_strdup(a, text)};
    Orlop__KeyValue *pairs = arena_alloc(a, CREDENTIALS_MAX * sizeof *pairs);
    ret->credentials = arena_alloc(a, CREDENTIALS_MAX * sizeof(Orlop__KeyValue *));
    ret->n_credentials = 0;
    if (!file.rest || !pairs || !ret->credentials) return err_say(err, -ENOMEM, "out of memory");
    for (size_t i = 0; i < CREDENTIALS_MAX; i++) {
        orlop__key_value__init(&pairs[i]);
        int r = credentials_file_next(&file, &pairs[i].key, &pairs[i].value, err);
        if (r <= 0) return r ? err_wrap(err, r, "line %u", file.line) : 0;
        add_credential(ret, &pairs[i]);
    }
    return err_say(err, -EINVAL, "too many credentials");
}

static bool is_single_line(const char *text) {
    size_t n = 0;
    while ((unsigned char) text[n] >= ' ') n++;
    return n && !text[n] && n < BACKUP_URL_MAX && str_is_utf8(text, n);
}

/* Reports the credential's position, not its name, because a malformed line can have a secret in place of the name. */
static int unknown_credential(const struct backend *b, size_t number, struct err *err) {
    char names[ERR_TEXT_MAX] = "none";
    size_t len = 0;
    for (size_t k = 0; b->credentials[k]; k++)
        len += (size_t) snprintf(names + len, sizeof names - len, "%s%s", k ? ", " : "",
                                 b->credentials[k]);
    return err_say(err, -EINVAL,
                   "credential number %zu is unknown; this kind of repository accepts %s", number,
                   names);
}

static int check_credentials(const struct backend *b, const Orlop__BackupRepository *r,
                             struct err *err) {
    unsigned seen = 0;
    for (size_t i = 0; i < r->n_credentials; i++) {
        const Orlop__KeyValue *c = r->credentials[i];
        size_t k = 0;
        while (b->credentials[k] && !str_eq(b->credentials[k], c->key)) k++;
        if (!b->credentials[k]) return unknown_credential(b, i + 1, err);
        if (seen & 1U << k) return err_say(err, -EINVAL, "%s is set twice", c->key);
        if (!is_single_line(c->value) || strchr(c->value, '`'))
            return err_say(err, -EINVAL, "the value of %s is empty or invalid", c->key);
        seen |= 1U << k;
    }
    for (size_t k = 0; k < b->n_required; k++)
        if (!(seen & 1U << k))
            return err_say(err, -EINVAL, "the repository needs %s in --credentials-file",
                           b->credentials[k]);
    return 0;
}

int check_backup_passphrase(const char *passphrase, struct err *err) {
    if (!is_single_line(passphrase))
        return err_say(err, -EINVAL,
                       "the passphrase must be one line of at most %d bytes, without tabs",
                       BACKUP_URL_MAX - 1);
    /* restic would ignore the space, but an agent of 0.4.0 would not. */
    if (*passphrase == ' ' || str_ends(passphrase, " "))
        return err_say(err, -EINVAL, "the passphrase must not start or end with a space");
    return 0;
}

int check_backup_repository(const Orlop__BackupRepository *r, struct err *err) {
    if (check_backup_passphrase(r->passphrase, err) < 0) return -EINVAL;
    for (size_t i = 0; is_single_line(r->url) && i < array_len(backends); i++)
        if (str_starts(r->url, backends[i].prefix)) return check_credentials(&backends[i], r, err);
    return err_say(
        err, -EINVAL,
        "the repository must be an absolute path, or start with s3:, b2:, sftp: or rest:");
}

bool backup_is_cluster_id(const char *id) {
    enum { CLUSTER_ID_MAX = 48 };
    size_t n = strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return n && n <= CLUSTER_ID_MAX && !id[n];
}

const char *backup_redact_url(const char *url, char buf[static BACKUP_URL_MAX]) {
    const char *start = strstr(url, "://"), *end = strrchr(url, '@');
    if (!start || !end || end < start || str_starts(url, "sftp:")) return url;
    snprintf(buf, BACKUP_URL_MAX, "%.*s://***%s", (int) (start - url), url, end);
    return buf;
}

Orlop__BackupRetention backup_retention_default(void) {
    return (Orlop__BackupRetention){PROTOBUF_C_MESSAGE_INIT(&orlop__backup_retention__descriptor),
                                    .last = 3, .daily = 7, .weekly = 4, .monthly = 6};
}

static void keep_by_policy(const Orlop__BackupRetention *policy, Orlop__BackupInfo *const *backups,
                           size_t n, bool complete, bool *keep) {
    enum { RULES = 4 };
    uint32_t left[RULES] = {policy->last ? policy->last : 1, policy->daily, policy->weekly,
                            policy->monthly};
    int64_t previous[RULES] = {-1, -1, -1, -1};
    for (size_t i = n; i-- > 0;) {
        int64_t day = backups[i]->time_unix_ms / 1000 / ZONE_DAY_S;
        const struct zone_date date = zone_date(day);
        const int64_t period[RULES] = {(int64_t) i, day, (day + 3) / 7 /* from Monday */,
                                       (int64_t) date.year * 12 + date.month};
        for (size_t k = 0; (backups[i]->complete || !complete) && k < RULES; k++) {
            if (!left[k] || period[k] == previous[k]) continue;
            keep[i] = true;
            previous[k] = period[k];
            left[k]--;
        }
    }
}

void backup_retention_apply(const Orlop__BackupRetention *policy, Orlop__BackupInfo *const *backups,
                            size_t n, bool *keep) {
    memset(keep, 0, n * sizeof *keep);
    keep_by_policy(policy, backups, n, false, keep);
    keep_by_policy(policy, backups, n, true, keep);
}
