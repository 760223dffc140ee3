// SPDX-License-Identifier: Apache-2.0
/* The pure parts of backups: credentials, timing, retention, tags and restic's messages. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "agent/backup/ownership.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"
#include "runtime/backup/restic.h"
#include "scheduler/features/backups/state/backups.h"
#include "scheduler/features/backups/state/data_snapshots.h"

constexpr int64_t DAY_MS = 86400000;
#define KEYS "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=hidden\n"

static int check(struct arena *a, const char *url, const char *credentials,
                 Orlop__BackupRepository *m, struct err *err) {
    orlop__backup_repository__init(m);
    m->url = arena_strdup(a, url);
    m->passphrase = arena_strdup(a, "a passphrase");
    int r = backup_parse_credentials(a, credentials, m, err);
    return r < 0 ? r : check_backup_repository(m, err);
}

static void test_repository_errors_quote_no_secret(void **) {
    static const char *const cases[][3] = {
        {"s3:host/b", "", "the repository needs AWS_ACCESS_KEY_ID"},
        {"s3:host/b", "AWS_ACCESS_KEY_ID=hidden", "the repository needs AWS_SECRET"},
        {"s3:host/b", "AWS_ACCESS_KEY_ID=", "the value of"},
        {"s3:host/b", "AWS_ACCESS_KEY_ID=hidden`", "the value of"},
        {"s3:host/b", KEYS KEYS, "AWS_ACCESS_KEY_ID is set twice"},
        {"s3:host/b", KEYS "LD_PRELOAD=hidden", "credential number 3"},
        {"s3:host/b", "hidden==", "credential number 1"},
        {"s3:host/b", "\nhidden", "line 2: expected NAME=VALUE"},
        {"s3:host/b", "\r\n[hidden]\r\n", "line 2: INI files"},
        {"s3:host/b", "AWS_ACCESS_KEY_ID='hidden", "line 1: the value does not end"},
        {"s3:host/b", "AWS_ACCESS_KEY_ID=hidden\xef\xbf\xbd", "line 1: invalid text"},
        {"s3:host/b", KEYS "AWS_REGION=a\nAWS_DEFAULT_REGION=b", "AWS_DEFAULT_REGION is set twice"},
        {"b2:b", KEYS,
         "credential number 1 is unknown; this kind of repository accepts B2_ACCOUNT_ID, B2_"},
        {"/mnt", KEYS, "credential number 1"},
        {"relative", "", "the repository must be"},
        {"rclone:x", "", "the repository must be"},
        {"/a\nb", "", "the repository must be"},
    };
    Orlop__BackupRepository m;
    struct err err;
    char url[BACKUP_URL_MAX];
    SCOPED_ARENA(a, 1 << 20);
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(check(&a, cases[i][0], cases[i][1], &m, &err), -EINVAL);
        assert_true(str_starts(err.text, cases[i][2]));
        assert_null(strstr(err.text, "hidden"));
    }
    assert_int_equal(
        check(&a, "s3:host/b",
              "# keys\r\nexport AWS_ACCESS_KEY_ID = \"a=b\" \r\n\r\nAWS_SECRET_ACCESS_KEY='$x#'",
              &m, &err),
        0);
    assert_string_equal(m.credentials[0]->value, "a=b");
    assert_string_equal(m.credentials[1]->value, "$x#");
    assert_string_equal(backup_redact_url("rest:https://me:p@ss@host/x", url),
                        "rest:https://***@host/x");
}

static void test_credentials_have_the_syntax_of_env_files(void **) {
    static const char *const cases[][2] = {
        {KEYS "AWS_REGION=eu  # it's near", "eu"},
        {KEYS "AWS_REGION=e#u", "e#u"},
        {KEYS "AWS_REGION=#eu", "#eu"},
        {KEYS "AWS_REGION=\"e #u\"\t# \"near\"", "e #u"},
        {KEYS "# comment\rexport\tAWS_REGION=eu\rAWS_DEFAULT_REGION=eu\r", "eu"},
    };
    Orlop__BackupRepository m;
    SCOPED_ARENA(a, 1 << 20);
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(check(&a, "s3:host/b", cases[i][0], &m, NULL), 0);
        assert_int_equal(m.n_credentials, 3);
        assert_string_equal(m.credentials[2]->key, "AWS_DEFAULT_REGION");
        assert_string_equal(m.credentials[2]->value, cases[i][1]);
    }
}

static void test_random_credentials_are_rejected_or_single_lines(void **) {
    static const char *const words[] = {"\nB2_ACCOUNT_ID=",
                                        "\nB2_ACCOUNT_KEY=",
                                        "x",
                                        "y",
                                        "=",
                                        "'",
                                        "\"",
                                        " ",
                                        "\r",
                                        "\n",
                                        "#",
                                        "export ",
                                        "\xff"};
    unsigned seed = 1, accepted = 0;
    for (int round = 0; round < 50000; round++) {
        Orlop__BackupRepository m;
        struct buf text;
        SCOPED_ARENA(a, 1 << 20);
        buf_init(&text, 1024);
        for (int n = rand_r(&seed) % 9; n > 0; n--)
            buf_puts(&text, words[(size_t) rand_r(&seed) % array_len(words)]);
        int r = check(&a, "b2:b", buf_str(&text), &m, NULL);
        buf_fini(&text);
        assert_true(r == -EINVAL || (r == 0 && m.n_credentials == 2));
        for (size_t i = 0; r == 0 && i < 2; i++)
            assert_null(strpbrk(m.credentials[i]->value, "\r\n\xff"));
        accepted += r == 0;
    }
    assert_true(accepted > 0);
}

static void test_retention_keeps_the_last_complete_backup(void **) {
    enum { N = 40 };
    Orlop__BackupInfo infos[N], *list[N];
    bool keep[N];
    unsigned seed = 2;
    for (int round = 0; round < 2000; round++) {
        const Orlop__BackupRetention policy = {.last = (uint32_t) round % 3,
                                               .daily = (uint32_t) round % 4};
        size_t last_complete = N - 1, kept = 0;
        for (size_t i = 0; i < N; i++) {
            infos[i] = (Orlop__BackupInfo){.complete = rand_r(&seed) % 9 == 0};
            infos[i].time_unix_ms = rand_r(&seed) % 99999 * DAY_MS; /* a clock that jumps */
            list[i] = &infos[i];
            if (infos[i].complete) last_complete = i;
        }
        backup_retention_apply(&policy, list, N, keep);
        for (size_t i = 0; i < N; i++) kept += keep[i];
        assert_true(keep[last_complete] && keep[N - 1] && kept <= 10);
    }
    /* One a day from Thursday, 1 January 1970. */
    for (int64_t i = 0; i < N; i++)
        infos[i] = (Orlop__BackupInfo){.complete = true, .time_unix_ms = i * DAY_MS};
    backup_retention_apply(
        &(Orlop__BackupRetention){.last = 1, .daily = 3, .weekly = 4, .monthly = 2}, list, N, keep);
    for (size_t i = 0; i < N; i++)
        assert_int_equal(keep[i], i >= 37 || i == 31 || i == 30 || i == 24);
}

static void test_expiry_keeps_used_and_foreign_snapshots(void **) {
    static const char *const tags[] = {"'orlop','backup=1','app=a'",
                                       "'orlop','backup=1','catalog'", /* only the data is used */
                                       "'orlop','backup=2','app=a'",   /* interrupted */
                                       "'orlop','backup=3','catalog'",
                                       "'orlop','backup=3','app=a'", /* the last complete one */
                                       "'orlop','backup=4','catalog','incomplete','uses=1'",
                                       "'backup=2'",
                                       "'orlop','backup=x',7",
                                       "'orlop','backup=5','app=a'"};
    const Orlop__BackupRetention policy = {.last = 1};
    auto_strv struct strv catalogs = {0}, data = {0};
    struct backup_index index;
    struct buf json;
    SCOPED_ARENA(a, 1 << 20);
    buf_init(&json, 1 << 16);
    buf_puts(&json, "[null,{'id':'--prune','tags':['orlop','backup=2']}");
    for (size_t i = array_len(tags); i-- > 0;)
        buf_printf(&json, ",{'id':'%064zu','tags':[%s]}", i, tags[i]);
    for (char *c = json.data; (c = strchr(c, '\''));) *c = '"';
    assert_int_equal(backup_index_parse(&a, json.data, &index, NULL), -EBADMSG);
    buf_putc(&json, ']');
    assert_int_equal(backup_index_parse(&a, json.data, &index, NULL), 0);
    assert_int_equal(backup_index_expired(&index, &policy, 3, &catalogs, &data, NULL), -ESTALE);
    assert_int_equal(backup_index_expired(&index, &policy, 4, &catalogs, &data, NULL), 0);
    assert_true(catalogs.n == 1 && str_ends(catalogs.v[0], "1"));
    assert_true(data.n == 1 && str_ends(data.v[0], "2"));
    buf_fini(&json);
}

static struct backup_index index_of(struct arena *a, const char *const *tags, size_t n) {
    struct backup_index index;
    struct buf json;
    buf_init(&json, 1 << 16);
    for (size_t i = 0; i < n; i++)
        buf_printf(&json, "%c{'id':'%064zu','tags':['orlop',%s]}", i ? ',' : '[', i, tags[i]);
    buf_putc(&json, ']');
    for (char *c = json.data; (c = strchr(c, '\''));) *c = '"';
    assert_int_equal(backup_index_parse(a, json.data, &index, NULL), 0);
    buf_fini(&json);
    return index;
}

static void test_untagged_backups_stay_with_their_cluster(void **) {
    static const char *const history[] = {"'catalog','backup=1'", /* a, before its upgrade */
                                          "'claim=1','owner=b'", "'catalog','backup=2','owner=b'",
                                          "'claim=2','owner=a','adopts-untagged'",
                                          "'catalog','backup=3','owner=a'"};
    const Orlop__NodeBackupRequest from_a = {.cluster_id = "a", .adopt_untagged = true},
                                   from_b = {.cluster_id = "b", .adopt_untagged = true};
    const Orlop__BackupRetention policy = {.last = 1};
    const Orlop__BackupInfo *other;
    auto_strv struct strv catalogs = {0}, data = {0};
    struct backup_claim claim;
    SCOPED_ARENA(a, 1 << 20);
    struct backup_index index = index_of(&a, history, 1);
    assert_int_equal(backup_check_owner(&index, &from_a, 1, NULL), 0);
    assert_int_equal(backup_check_owner(&index, &from_a, 0, NULL), -ESTALE);

    index = index_of(&a, history, 3);
    assert_int_equal(backup_check_owner(&index, &from_a, 9, NULL), -ESTALE);
    assert_int_equal(backup_index_expired(&index, &policy, 2, &catalogs, &data, NULL), 0);
    assert_int_equal(catalogs.n, 0);
    const Orlop__NodeBackupRequest refused = {.cluster_id = "a", .last_attempt = 1};
    assert_int_equal(backup_select_latest(&index, &refused, &other)->number, 1);
    assert_false(backup_next_ownership_claim(&index, &from_b, &claim));
    assert_true(backup_next_ownership_claim(&index, &from_a, &claim) && claim.generation == 2 &&
                claim.adopts_untagged);

    index = index_of(&a, history, 5);
    assert_int_equal(backup_index_expired(&index, &policy, 3, &catalogs, &data, NULL), 0);
    assert_true(catalogs.n == 1 && str_ends(catalogs.v[0], "0"));
    assert_true(backup_next_ownership_claim(&index, &from_b, &claim) && !claim.adopts_untagged);
    assert_int_equal(backup_select_latest(&index, &from_b, &other)->number, 2);
    assert_int_equal(other->number, 3);
    const Orlop__NodeBackupRequest restored = {.cluster_id = "b", .restored = 3};
    assert_int_equal(backup_select_latest(&index, &restored, &other)->number, 3);
}

static void test_simultaneous_claims_have_one_winner(void **) {
    static const char *const claims[] = {"'claim=1','owner=a'", "'claim=1','owner=b'",
                                         "'claim=1','owner=a'"};
    SCOPED_ARENA(a, 1 << 20);
    for (size_t i = 0; i < 2; i++)
        assert_string_equal(index_of(&a, claims + i, 2).claims[1].owner, "b");
}

static void test_repaired_catalogs_count_once(void **) {
    static const char *const tags[] = {
        "'catalog','backup=1','time=1','repaired'", "'catalog','backup=1','time=1'",
        "'catalog','backup=2','time=2'", "'catalog','backup=2','time=2','repaired'"};
    const Orlop__BackupRetention policy = {.last = 1};
    auto_strv struct strv catalogs = {0}, data = {0};
    SCOPED_ARENA(a, 1 << 20);
    const struct backup_index index = index_of(&a, tags, array_len(tags));
    assert_int_equal(index.n_catalogs, 2);
    assert_true(str_ends(index.catalogs[0]->restic_id, "1"));
    assert_true(str_ends(index.catalogs[1]->restic_id, "2"));
    assert_int_equal(backup_index_expired(&index, &policy, 2, &catalogs, &data, NULL), 0);
    assert_true(catalogs.n == 2 && str_ends(catalogs.v[0], "1") && str_ends(catalogs.v[1], "0"));
}

static void test_backup_without_its_data_displaces_no_complete_one(void **) {
    static const char *const tags[] = {"'backup=1','app=a'", "'catalog','backup=1','has=a'",
                                       "'catalog','backup=2','has=a'"};
    const Orlop__BackupRetention policy = {.last = 1};
    auto_strv struct strv expired = {0};
    SCOPED_ARENA(a, 1 << 20);
    const struct backup_index index = index_of(&a, tags, array_len(tags));
    assert_true(index.catalogs[0]->complete && !index.catalogs[1]->complete);
    assert_int_equal(backup_index_expired(&index, &policy, 2, &expired, &expired, NULL), 0);
    assert_int_equal(expired.n, 0);
}

static void test_uploads_are_found_after_their_id_has_changed(void **) {
    /* ID, original ID, node, time, and whether it was rewritten. The catalog has the ID "aa". */
    static const struct {
        const char *expected, *listed[3][5];
    } cases[] = {
        {"aa1", {{"aa1", "", "n", "1"}, {"bb", "aa1", "n", "1", "yes"}, {"cc", "", "n", "2"}}},
        {"bb", {{"bb", "aa1", "renamed", "1"}, {"cc", "xx", "n", "2"}}},
        {"cc", {{"bb", "xx", "n", "1"}, {"cc", "yy", "n", "2", "yes"}, {"dd", "zz", "other", "3"}}},
        {"bb", {{"bb", "xx", "n", "1"}, {"cc", "bb", "n", "1", "yes"}}},
        {"bb", {{"cc", "bb", "n", "1", "yes"}, {"bb", "xx", "n", "1"}}},
        {"none", {{"bb", "xx", "other", "1"}}},
    };
    SCOPED_ARENA(a, 1 << 20);
    Orlop__BackupAppStatus status = {.app = arena_strdup(&a, "app")};
    const Orlop__BackupApp app = {.status = &status, .backup = 7};
    const Orlop__BackupUpload upload = {.node = arena_strdup(&a, "n"),
                                        .restic_id = arena_strdup(&a, "aa")};
    for (size_t i = 0; i < array_len(cases); i++) {
        Orlop__BackupDataSnapshot snapshots[3], *list[3];
        Orlop__BackupDataSnapshots listed = {.snapshots = list};
        for (size_t k = 0; k < 3 && cases[i].listed[k][0]; k++) {
            const char *const *row = cases[i].listed[k];
            snapshots[k] = (Orlop__BackupDataSnapshot){.restic_id = arena_strdup(&a, row[0]),
                                                       .original_id = arena_strdup(&a, row[1]),
                                                       .node = arena_strdup(&a, row[2]),
                                                       .time = arena_strdup(&a, row[3]),
                                                       .rewritten = row[4] != NULL,
                                                       .backup = app.backup,
                                                       .app = status.app};
            list[listed.n_snapshots++] = &snapshots[k];
        }
        const char *found = data_snapshots_find(&listed, &app, &upload);
        assert_string_equal(found ? found : "none", cases[i].expected);
    }
}

static void test_errors_carry_the_cause(void **) {
#define RETRY "Stat(<config/>) returned error, retrying after 1s: x509: unknown authority\n"
    static const char *const cases[][2] = {
        {RETRY RETRY RETRY "Fatal: unable to open config file: context canceled",
         "cannot open the repository: x509: unknown authority"},
        {"subprocess ssh: Host key verification failed.\r\nFatal: unable to start the sftp "
         "session, error: EOF",
         "cannot open the repository: Host key verification failed."},
        {"{\"message_type\":\"exit_error\",\"code\":1,\"message\":\"Fatal: no \\\"x\\\"\\nmore\"}",
         "restic: no \"x\""},
        {"Remove(<snapshot/67>) returned error, retrying after 5ms: server response: 403 Forbidden",
         "the repository refuses deletions: server response: 403 Forbidden"},
        {"Save(<lock/67>) returned error, retrying after 5ms: open /r: read-only file system",
         "the repository refuses writes: open /r: read-only file system"},
        {"Remove(<snapshot/67>) failed: timeout\nunable to remove snapshot/67 from the repository",
         "cannot delete from the repository: timeout"},
    };
    struct err err;
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_true(restic_output_to_error(cases[i][0], &err) < 0);
        assert_string_equal(err.text, cases[i][1]);
    }
}

static void test_label_errors_hide_no_other_error(void **) {
#define LABEL "ignoring error for /f: xattr.LRemove /t/f security.selinux: permission denied\n"
    static const char *const texts[] = {
        LABEL "ignoring error for /g: xattr.LSet /t/g security.selinux: invalid argument\n"
              "Fatal: There were 2 errors\n",
        LABEL "ignoring error for /g: no space left on device\nFatal: There were 2 errors\n",
        LABEL};
    for (size_t i = 0; i < array_len(texts); i++) {
        struct restic_messages m = {0};
        for (const char *c = texts[i]; *c; c++) restic_messages_add(&m, c, 1);
        assert_int_equal(restic_messages_only_xattr_errors(&m), i == 0);
    }
}

static void test_restic_messages_become_one_printable_line(void **) {
    struct err err;
    assert_int_equal(restic_output_to_error("retrying\nFatal: no \033[1mluck\nmore", &err), -EIO);
    assert_string_equal(err.text, "restic: no ?[1mluck");
    assert_int_equal(restic_output_to_error("Fatal: wrong password or no key found\n", &err),
                     -EKEYREJECTED);
    assert_int_equal(restic_output_to_error("", &err), -EIO);
}

static void test_failed_backups_are_retried_and_become_overdue(void **) {
    const int64_t minute = 60000;
    Orlop__BackupSettings settings = {.schedule = "@daily", .since_unix_ms = DAY_MS / 2};
    Orlop__BackupRecord record = {.attempt_unix_ms = DAY_MS / 2, .failures = 1};
    const Orlop__BackupState m = {.settings = &settings, .record = &record};
    assert_int_equal(backups_next_ms(&m), DAY_MS); /* a manual backup is not retried */
    record.attempt_unix_ms = DAY_MS;
    assert_int_equal(backups_next_ms(&m), DAY_MS + minute);
    record.failures = 3;
    assert_int_equal(backups_next_ms(&m), DAY_MS + 60 * minute);
    record.failures = 4;
    assert_int_equal(backups_next_ms(&m), 2 * DAY_MS);
    assert_int_equal(backups_overdue_at_ms(&m), DAY_MS + 60 * minute);
    record = (Orlop__BackupRecord){
        .attempt_unix_ms = DAY_MS, .success_unix_ms = DAY_MS, .duration_ms = minute};
    assert_int_equal(backups_next_ms(&m), 2 * DAY_MS);
    assert_int_equal(backups_overdue_at_ms(&m), 2 * DAY_MS + 62 * minute);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_repository_errors_quote_no_secret),
        cmocka_unit_test(test_credentials_have_the_syntax_of_env_files),
        cmocka_unit_test(test_random_credentials_are_rejected_or_single_lines),
        cmocka_unit_test(test_retention_keeps_the_last_complete_backup),
        cmocka_unit_test(test_expiry_keeps_used_and_foreign_snapshots),
        cmocka_unit_test(test_untagged_backups_stay_with_their_cluster),
        cmocka_unit_test(test_simultaneous_claims_have_one_winner),
        cmocka_unit_test(test_repaired_catalogs_count_once),
        cmocka_unit_test(test_backup_without_its_data_displaces_no_complete_one),
        cmocka_unit_test(test_uploads_are_found_after_their_id_has_changed),
        cmocka_unit_test(test_errors_carry_the_cause),
        cmocka_unit_test(test_label_errors_hide_no_other_error),
        cmocka_unit_test(test_restic_messages_become_one_printable_line),
        cmocka_unit_test(test_failed_backups_are_retried_and_become_overdue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
