// SPDX-License-Identifier: Apache-2.0
/* Keys, requests, certificates, tokens, sealed bytes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/identity.h"
#include "proto/identity/seal.h"
#include "proto/identity/state_reset.h"
#include "proto/identity/token.h"
#include "tests/lib/authority.h"

static char dir[64];

static int setup(void **) {
    snprintf(dir, sizeof dir, "%s/orlop-identity-XXXXXX", P_tmpdir);
    return mkdtemp(dir) ? 0 : -1;
}

static int teardown(void **) {
    return fd_remove_tree(AT_FDCWD, dir);
}

static void test_certificate_says_what_was_granted(void **) {
    struct authority ca;
    authority_init(&ca);
    int64_t now = clock_unix_ms() / 1000;
    char *key;
    auto_free char *request = NULL, *cert = NULL;
    struct cert_grant grant = {ROLE_SCHEDULER, "web-2.example", 0xfedcba9876543210, now, 10};
    struct cert_info info;
    assert_int_equal(cert_new_key(&key, NULL), 0);
    assert_int_equal(cert_create_csr(key, &request, NULL), 0);
    assert_int_equal(cert_issue(ca.cert, ca.key, request, &grant, &cert, NULL), 0);
    assert_int_equal(cert_inspect(cert, &info, NULL), 0);
    assert_int_equal(info.role, ROLE_SCHEDULER);
    assert_string_equal(info.name, "web-2.example");
    assert_true(info.id == grant.id);
    assert_int_equal(info.from_s, now - CERT_EARLY_S);
    assert_int_equal(info.until_s, now + 10 * 86400);
    struct cert_info of_ca;
    assert_int_equal(cert_inspect(ca.cert, &of_ca, NULL), 0);
    assert_string_equal(info.issuer, of_ca.name);
    assert_int_equal(of_ca.role, ROLE_NONE);
    cert_wipe_and_free_key(key);
    authority_fini(&ca);
}

/* Of the request only the public key counts, and only from who has the private one. */
static void test_request_is_proven(void **) {
    struct authority ca;
    authority_init(&ca);
    char *key;
    auto_free char *request = NULL, *cert = NULL;
    struct cert_grant grant = {ROLE_NODE, "x", 1, clock_unix_ms() / 1000, 10};
    struct err err = {0};
    assert_int_equal(cert_new_key(&key, NULL), 0);
    assert_int_equal(cert_create_csr(key, &request, NULL), 0);
    char *body = strchr(request, '\n') + 1;
    body[strlen(body) / 2] ^= 1;
    assert_int_equal(cert_issue(ca.cert, ca.key, request, &grant, &cert, &err), -EBADMSG);
    assert_null(cert);
    assert_int_equal(cert_issue(ca.cert, ca.key, "", &grant, &cert, &err), -EBADMSG);
    assert_int_equal(cert_issue(ca.cert, ca.key, ca.cert, &grant, &cert, &err), -EBADMSG);
    cert_wipe_and_free_key(key);
    authority_fini(&ca);
}

static void test_identity_is_kept_in_files(void **) {
    struct authority ca;
    authority_init(&ca);
    char *key;
    auto_free char *request = NULL, *cert = NULL, *path = mem_printf("%s/cluster", dir);
    struct cert_grant grant = {ROLE_NODE, "beta", 7, clock_unix_ms() / 1000, 10};
    struct identity *id;
    struct err err = {0};
    assert_int_equal(identity_load(path, &id, &err), -ENOENT);
    assert_int_equal(cert_new_key(&key, NULL), 0);
    assert_int_equal(cert_create_csr(key, &request, NULL), 0);
    assert_int_equal(cert_issue(ca.cert, ca.key, request, &grant, &cert, NULL), 0);
    assert_int_equal(identity_save(path, ca.cert, cert, key, NULL), 0);
    assert_int_equal(identity_load(path, &id, NULL), 0);
    assert_string_equal(identity_info(id)->name, "beta");
    identity_free(id);
    /* A key that is another's is told before it is used. */
    char *other;
    assert_int_equal(cert_new_key(&other, NULL), 0);
    assert_int_equal(identity_new(ca.cert, cert, other, &id, &err), -EBADMSG);
    assert_string_equal(err.text, "the certificate does not belong to its key");
    cert_wipe_and_free_key(other);
    cert_wipe_and_free_key(key);
    authority_fini(&ca);
}

static void test_token_reads_as_written(void **) {
    struct token t = {.pin = {0xab, 1}}, back;
    char text[TOKEN_TEXT_MAX];
    assert_int_equal(token_generate_secret(&t, NULL), 0);
    token_format(&t, text);
    assert_int_equal(token_parse(text, &back, NULL), 0);
    assert_memory_equal(&t, &back, sizeof t);
    auto_free char *saved = mem_printf(" %.20s\r\n %s\r\n", text, text + 20);
    assert_int_equal(token_parse(saved, &back, NULL), 0);
    auto_free char *with_bom = mem_printf("\xef\xbb\xbf%s", text);
    assert_int_equal(token_parse(with_bom, &back, NULL), 0);
    assert_memory_equal(&t, &back, sizeof t);
    static const char *const wrong[] = {"", "orlop-", "orlop-ab-cd", "SWMTKN-1-xyz"};
    struct err err = {0};
    for (size_t i = 0; i < array_len(wrong); i++)
        assert_int_equal(token_parse(wrong[i], &back, &err), -EINVAL);
    size_t n = strlen(text);
    text[n] = 'a';
    text[n + 1] = 0;
    assert_int_equal(token_parse(text, &back, &err), -EINVAL);
    text[n - 1] = 0;
    assert_int_equal(token_parse(text, &back, &err), -EINVAL);
}

static uint8_t *sealed(struct seal *s, const char *text, size_t *ret_len) {
    uint8_t *data = mem_dup(text, strlen(text));
    *ret_len = strlen(text);
    assert_int_equal(seal_encrypt(s, &data, ret_len, NULL), 0);
    assert_null(memmem(data, *ret_len, text, strlen(text)));
    return data;
}

/* One key after the other: what lies there stays readable, also after a start, and what comes later is not for who has
 * the first key alone. */
static void test_sealed_bytes_outlive_their_key(void **) {
    auto_free char *a = mem_printf("%s/a", dir), *b = mem_printf("%s/b", dir);
    struct seal *s, *old;
    size_t n, m, len;
    uint8_t first[SEAL_KEY_LEN], next[SEAL_KEY_LEN] = {7}, name[SEAL_NAME_LEN], *back;
    struct err err = {0};
    assert_int_equal(seal_new(a, &s, NULL), 0);
    uint8_t *before = sealed(s, "before", &n);
    assert_int_equal(seal_get_or_create_key(s, first, NULL), 0);
    seal_key_id(next, name);
    assert_int_equal(seal_activate_key(s, name, &err), -ENOKEY);
    assert_int_equal(seal_add_key(s, next, NULL), 0);
    assert_int_equal(seal_activate_key(s, name, NULL), 0);
    seal_free(s);
    assert_int_equal(seal_new(a, &s, NULL), 0); /* from its files */
    uint8_t *after = sealed(s, "after", &m);
    assert_int_equal(seal_decrypt(s, before, n, &back, &len, NULL), 0);
    assert_memory_equal(back, "before", len);
    mem_free(back);
    assert_int_equal(seal_decrypt(s, after, m, &back, &len, NULL), 0);
    mem_free(back);
    const uint8_t *others = seal_other_keys(s, &len);
    assert_int_equal(len, SEAL_KEY_LEN);
    assert_memory_equal(others, first, len);
    assert_int_equal(seal_save_key(b, first, NULL), 0);
    assert_int_equal(seal_new(b, &old, NULL), 0);
    assert_int_equal(seal_decrypt(old, after, m, &back, &len, &err), -ENOKEY);
    seal_free(old);
    seal_free(s);
    mem_free(before);
    mem_free(after);
}

/* A scheduler that was taken over gives the others keys: there is room for the one that shuts it out. */
static void test_the_log_gets_a_new_key_however_many_it_has(void **) {
    auto_free char *a = mem_printf("%s/a", dir);
    uint8_t many[256][SEAL_KEY_LEN] = {0}, next[SEAL_KEY_LEN] = {0, 7}, name[SEAL_NAME_LEN];
    struct seal *s;
    size_t len;
    for (size_t i = 0; i < array_len(many); i++) many[i][0] = (uint8_t) i;
    assert_int_equal(seal_save_key(a, many[0], NULL), 0);
    assert_int_equal(seal_save_other_keys(a, (uint8_t *) many, sizeof many, NULL), 0);
    assert_int_equal(seal_new(a, &s, NULL), 0);
    assert_int_equal(seal_add_key(s, next, NULL), 0);
    seal_key_id(next, name);
    assert_int_equal(seal_activate_key(s, name, NULL), 0);
    seal_free(s);
    assert_int_equal(seal_new(a, &s, NULL), 0);
    assert_memory_equal(seal_other_keys(s, &len), many, sizeof many);
    assert_int_equal(len, sizeof many);
    seal_free(s);
}

static void test_sealed_bytes_open_with_the_same_key_only(void **) {
    auto_free char *a = mem_printf("%s/a", dir), *b = mem_printf("%s/b", dir);
    struct seal *s, *other;
    struct err err = {0};
    size_t n, m;
    assert_int_equal(seal_new(a, &s, NULL), 0);
    uint8_t *data = sealed(s, "the canary", &n), *back;
    assert_int_equal(seal_decrypt(s, data, n, &back, &m, NULL), 0);
    assert_int_equal(m, strlen("the canary"));
    assert_memory_equal(back, "the canary", m);
    mem_free(back);
    seal_free(s);
    assert_int_equal(seal_new(a, &s, NULL), 0); /* from its file */
    assert_int_equal(seal_decrypt(s, data, n, &back, &m, NULL), 0);
    mem_free(back);
    assert_int_equal(seal_new(b, &other, NULL), 0); /* lost */
    assert_int_equal(seal_decrypt(other, data, n, &back, &m, &err), -ENOKEY);
    assert_non_null(strstr(err.text, "key is missing"));
    uint8_t key[SEAL_KEY_LEN];
    assert_int_equal(seal_get_or_create_key(other, key, NULL), 0); /* made anew */
    assert_int_equal(seal_decrypt(other, data, n, &back, &m, &err), -ENOKEY);
    data[n - 1] ^= 1;
    assert_int_equal(seal_decrypt(s, data, n, &back, &m, &err), -EBADMSG);
    assert_int_equal(seal_decrypt(s, data, 5, &back, &m, &err), -EBADMSG);
    mem_free(data);
    seal_free(s);
    seal_free(other);
}

static void test_plain_bytes_are_passed_over(void **) {
    struct seal *s;
    uint8_t *back = (uint8_t *) dir;
    size_t n;
    assert_int_equal(seal_new(dir, &s, NULL), 0);
    assert_int_equal(seal_decrypt(s, (const uint8_t *) "\x08\x01", 2, &back, &n, NULL), 0);
    assert_null(back);
    assert_int_equal(seal_decrypt(s, NULL, 0, &back, &n, NULL), 0);
    assert_null(back);
    seal_free(s);
}

/* The node that it was has that key, and no two get in with one. */
static void test_who_joins_anew_forgets_its_key_for_wireguard(void **) {
    struct paths p = {0};
    snprintf(p.state, sizeof p.state, "%s", dir);
    auto_free char *cluster = mem_printf("%s/cluster", dir),
                   *key = mem_printf("%s/wireguard.key", cluster);
    assert_int_equal(state_reset_write_markers(cluster, NULL), 0);
    for (int starts = 0; starts < 2; starts++) {
        assert_int_equal(fd_replace_file(AT_FDCWD, key, "k", 1, 0600), 0);
        assert_int_equal(state_reset_apply(&p, "agent", NULL), 0);
        assert_int_equal(access(key, F_OK), starts ? 0 : -1);
    }
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_certificate_says_what_was_granted),
        T(test_request_is_proven),
        T(test_identity_is_kept_in_files),
        T(test_who_joins_anew_forgets_its_key_for_wireguard),
        T(test_token_reads_as_written),
        T(test_sealed_bytes_open_with_the_same_key_only),
        T(test_sealed_bytes_outlive_their_key),
        T(test_the_log_gets_a_new_key_however_many_it_has),
        T(test_plain_bytes_are_passed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
