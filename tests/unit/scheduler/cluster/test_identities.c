// SPDX-License-Identifier: Apache-2.0
/* CAs, tokens and who has joined, as entries change them; and all of it through a snapshot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/identity/token.h"
#include "scheduler/cluster/ca.h"
#include "scheduler/cluster/sign.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"

enum { HOUR_MS = 3600 * 1000 };

struct fixture {
    struct state state;
    int64_t now_ms;
    uint64_t requests;
    char events[256]; /* names that joined and left */
};

static void observe(void *ctx, const struct change *c) {
    struct fixture *f = ctx;
    size_t n = strlen(f->events);
    bool joined = c->kind == CHANGE_PRINCIPAL_JOINED;
    if (joined || c->kind == CHANGE_PRINCIPAL_REMOVED)
        snprintf(f->events + n, sizeof f->events - n, "%c%s", joined ? '+' : '-', c->text);
}

static int setup(void **state) {
    struct fixture *f = mem_zalloc(sizeof *f);
    state_init(&f->state);
    state_observe(&f->state, observe, f);
    f->now_ms = 1700000000000;
    *state = f;
    return 0;
}

static int teardown(void **state) {
    struct fixture *f = *state;
    state_fini(&f->state);
    mem_free(f);
    return 0;
}

static struct err apply_one(struct fixture *f, Orlop__Entry *e) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    struct err result = {0};
    b.time_unix_ms = f->now_ms;
    b.entries = &e;
    b.n_entries = 1;
    assert_int_equal(apply_batch(&f->state, f->state.applied_idx + 1, &b, &result), 0);
    return result;
}

static Orlop__RequestId next_request(struct fixture *f) {
    static uint8_t client[16] = "identities-test";
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = ++f->requests;
    return id;
}

static struct err put_ca(struct fixture *f, const char *name, const char *cert, const char *key,
                         const char *joined) {
    Orlop__StoredCa ca = ORLOP__STORED_CA__INIT;
    Orlop__EntryCa ec = ORLOP__ENTRY_CA__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    ca.name = name;
    ca.cert = cert;
    ca.key = key;
    ca.joined = joined;
    ca.created_unix_ms = f->now_ms;
    ec.add = &ca;
    e.what_case = ORLOP__ENTRY__WHAT_CA;
    e.ca = &ec;
    return apply_one(f, &e);
}

static struct err add_ca(struct fixture *f, const char *name, const char *joined) {
    return put_ca(f, name, "certificate", "key", joined);
}

static struct err drop_ca(struct fixture *f, const char *name) {
    Orlop__EntryCa ec = ORLOP__ENTRY_CA__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    ec.drop = name;
    e.what_case = ORLOP__ENTRY__WHAT_CA;
    e.ca = &ec;
    return apply_one(f, &e);
}

/* Its secret is 16 times LETTER. */
static ProtobufCBinaryData hash_of(char letter, uint8_t buf[static TOKEN_HASH_LEN]) {
    uint8_t secret[TOKEN_SECRET_LEN];
    memset(secret, letter, sizeof secret);
    token_hash(secret, buf);
    return (ProtobufCBinaryData){TOKEN_HASH_LEN, buf};
}

static struct err add_token_for(struct fixture *f, char letter, const char *role, uint32_t uses,
                                int64_t hours) {
    uint8_t hash[TOKEN_HASH_LEN];
    Orlop__RequestId id = next_request(f);
    Orlop__TokenCreateRequest r = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = &id;
    r.role = role;
    r.hash = hash_of(letter, hash);
    r.ttl_ms = hours * HOUR_MS;
    r.uses = uses;
    e.what_case = ORLOP__ENTRY__WHAT_TOKEN_CREATE;
    e.token_create = &r;
    return apply_one(f, &e);
}

static struct err add_token(struct fixture *f, char letter, const char *role, uint32_t uses) {
    return add_token_for(f, letter, role, uses, 1);
}

static int add_token_of_tenant(struct fixture *f, Orlop__TokenKind kind, const char *tenant) {
    uint8_t hash[TOKEN_HASH_LEN], secret[TOKEN_SECRET_LEN] = {0};
    Orlop__RequestId id = next_request(f);
    Orlop__TokenCreateRequest r = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    memcpy(secret, &id.number, sizeof id.number);
    token_hash(secret, hash);
    r.request = &id;
    r.role = "admin";
    r.kind = kind;
    r.tenant = tenant;
    r.hash = (ProtobufCBinaryData){sizeof hash, hash};
    r.ttl_ms = HOUR_MS;
    e.what_case = ORLOP__ENTRY__WHAT_TOKEN_CREATE;
    e.token_create = &r;
    return apply_one(f, &e).code;
}

static int add_token_of_kind(struct fixture *f, Orlop__TokenKind kind) {
    return add_token_of_tenant(f, kind, "");
}

/* TOKEN 0: none. KEY: a letter too. */
static struct err join(struct fixture *f, char token, const char *name, uint64_t id, char key,
                       const char *ca) {
    uint8_t hash[TOKEN_HASH_LEN], digest[CERT_KEY_LEN];
    Orlop__StoredPrincipal p = ORLOP__STORED_PRINCIPAL__INIT;
    Orlop__EntryPrincipal ep = ORLOP__ENTRY_PRINCIPAL__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    memset(digest, key, sizeof digest);
    p.name = name;
    p.role = "scheduler"; /* a token's own word counts */
    p.id = id;
    p.key = (ProtobufCBinaryData){sizeof digest, digest};
    p.ca = ca;
    ep.principal = &p;
    if (token) ep.token = hash_of(token, hash);
    e.what_case = ORLOP__ENTRY__WHAT_PRINCIPAL;
    e.principal = &ep;
    return apply_one(f, &e);
}

static struct err leave(struct fixture *f, const char *name) {
    Orlop__RequestId id = next_request(f);
    Orlop__PrincipalRemoveRequest r = ORLOP__PRINCIPAL_REMOVE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = &id;
    r.name = name;
    e.what_case = ORLOP__ENTRY__WHAT_PRINCIPAL_REMOVE;
    e.principal_remove = &r;
    return apply_one(f, &e);
}

static void assert_refused(struct err got, int code, const char *part) {
    assert_int_equal(got.code, code);
    if (!strstr(got.text, part)) fail_msg("'%s' does not say '%s'", got.text, part);
}

static void begin(struct fixture *f) {
    assert_int_equal(add_ca(f, "CA 1", "").code, 0);
    assert_int_equal(join(f, 0, "alpha", 1, 'a', "CA 1").code, 0);
}

static void test_tokens_need_a_cluster(void **state) {
    struct fixture *f = *state;
    assert_refused(add_token(f, 'x', "node", 1), -EINVAL, "'orlop init'");
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 1).code, 0);
    assert_refused(add_token(f, 'x', "node", 1), -EEXIST, "already");
    assert_refused(add_token(f, 'y', "king", 1), -EINVAL, "unknown role 'king'");
}

static void test_token_gives_its_role_so_many_times(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 2).code, 0);
    assert_refused(join(f, 'y', "beta", 2, 'b', "CA 1"), -EACCES, "does not know this token");
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    assert_string_equal(identities_find(&f->state, "beta")->role, "node");
    assert_refused(join(f, 'x', "beta", 3, 'c', "CA 1"), -EEXIST, "named beta already exists");
    assert_int_equal(join(f, 'x', "beta-2", 3, 'c', "CA 1").code, 0);
    assert_refused(join(f, 'x', "gamma", 4, 'd', "CA 1"), -EACCES, "was used up");
    assert_string_equal(f->events, "+alpha+beta+beta-2");
}

static void test_repeated_join_costs_no_use_and_no_name(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 1).code, 0);
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    assert_int_equal(join(f, 'x', "beta-2", 3, 'b', "CA 1").code, 0);
    assert_null(identities_find(&f->state, "beta-2"));
    assert_int_equal(identities_find(&f->state, "beta")->id, 2);
}

static void test_a_clock_that_was_behind_expires_no_long_lived_token(void **state) {
    struct fixture *f = *state;
    Orlop__EntryClockSet set = ORLOP__ENTRY_CLOCK_SET__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = ORLOP__ENTRY__WHAT_CLOCK_SET;
    e.clock_set = &set;
    set.time_unix_ms = f->now_ms;
    begin(f);
    f->state.rules = 8;
    f->now_ms += INT64_C(1000) * HOUR_MS;
    assert_int_equal(add_token_for(f, 'x', "node", 0, 100).code, 0);
    assert_int_equal(apply_one(f, &e).code, 0);
    assert_int_equal(join(f, 'x', "x", 2, 'x', "CA 1").code, 0); /* at the right time again */
}

static void test_a_corrected_clock_revives_and_extends_no_token(void **state) {
    struct fixture *f = *state;
    Orlop__EntryClockSet set = ORLOP__ENTRY_CLOCK_SET__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = ORLOP__ENTRY__WHAT_CLOCK_SET;
    e.clock_set = &set;
    set.time_unix_ms = f->now_ms;
    begin(f);
    assert_int_equal(apply_one(f, &e).code, -ENOTSUP);
    f->state.rules = 8;
    f->now_ms += INT64_C(1000) * HOUR_MS;
    assert_int_equal(add_token(f, 'x', "node", 0).code, 0);
    f->now_ms++;
    assert_int_equal(add_ca(f, "CA 2", "signed by CA 1").code, 0);
    assert_int_equal(add_token(f, 'y', "node", 0).code, 0);
    assert_int_equal(apply_one(f, &e).code, 0);
    f->now_ms = set.time_unix_ms;
    assert_int_equal(add_token(f, 'z', "node", 0).code, 0);
    assert_refused(join(f, 'x', "x", 2, 'x', "CA 2"), -EACCES, "ca rotate");
    assert_int_equal(join(f, 'y', "y", 3, 'y', "CA 2").code, 0);
    assert_int_equal(join(f, 'z', "z", 4, 'z', "CA 2").code, 0);
    f->now_ms += HOUR_MS;
    assert_refused(join(f, 'y', "late", 5, 'l', "CA 2"), -EACCES, "has expired");
}

static void test_api_tokens_do_not_block_join_tokens(void **state) {
    const Orlop__TokenKind api = ORLOP__TOKEN_KIND__TOKEN_API, node = ORLOP__TOKEN_KIND__TOKEN_JOIN;
    struct fixture *f = *state;
    struct state loaded;
    Orlop__Snapshot m = ORLOP__SNAPSHOT__INIT;
    SCOPED_ARENA(a, 1 << 20);
    assert_int_equal(add_ca(f, "one", "").code, 0);
    f->state.rules = RULES_JOIN_TOKENS - 1;
    for (int i = 0; i < IDENTITIES_TOKENS_MAX; i++) assert_int_equal(add_token_of_kind(f, api), 0);
    assert_int_equal(add_token_of_kind(f, node), -ENOSPC); /* old logs replay unchanged */
    f->state.rules = RULES_JOIN_TOKENS;
    for (int i = 0; i < IDENTITIES_TOKENS_MAX; i++) assert_int_equal(add_token_of_kind(f, node), 0);
    assert_int_equal(add_token_of_kind(f, node), -ENOSPC);
    assert_int_equal(add_token_of_kind(f, api), -ENOSPC);
    state_init(&loaded);
    assert_int_equal(identities_save_to_snapshot(&a, &f->state, &m), 0);
    assert_int_equal(identities_restore(&loaded, &m, NULL), 0);
    assert_int_equal(map_len(&loaded.identities.tokens), 2 * IDENTITIES_TOKENS_MAX);
    state_fini(&loaded);
}

static void test_each_tenant_has_its_own_tokens(void **state) {
    const Orlop__TokenKind api = ORLOP__TOKEN_KIND__TOKEN_API;
    enum { FULL_TENANTS = IDENTITIES_TENANT_TOKENS_MAX / IDENTITIES_TOKENS_MAX };
    struct fixture *f = *state;
    struct state loaded;
    Orlop__Snapshot m = ORLOP__SNAPSHOT__INIT;
    Orlop__Tenant tenant = ORLOP__TENANT__INIT;
    char name[16];
    SCOPED_ARENA(a, 1 << 20);
    f->state.rules = RULES_TENANT_TOKENS;
    tenant.name = name;
    for (int k = 0; k <= FULL_TENANTS; k++) {
        snprintf(name, sizeof name, "t%d", k);
        assert_int_equal(tenants_validate_and_store(&f->state, &tenant, NULL), 0);
        for (int i = 0; k < FULL_TENANTS && i < IDENTITIES_TOKENS_MAX; i++)
            assert_int_equal(add_token_of_tenant(f, api, name), 0);
        assert_int_equal(add_token_of_tenant(f, api, name), -ENOSPC);
    }
    assert_int_equal(add_token_of_tenant(f, api, ""), 0);
    state_init(&loaded);
    assert_int_equal(identities_save_to_snapshot(&a, &f->state, &m), 0);
    assert_int_equal(identities_restore(&loaded, &m, NULL), 0);
    assert_int_equal(map_len(&loaded.identities.tokens), IDENTITIES_TENANT_TOKENS_MAX + 1);
    state_fini(&loaded);
}

static void test_token_runs_out(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 0).code, 0);
    f->now_ms += HOUR_MS - 1;
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    f->now_ms += 1;
    assert_refused(join(f, 'x', "gamma", 3, 'c', "CA 1"), -EACCES, "has expired");
}

/* An older log may have such a join, and means it. */
static void test_token_ends_with_its_ca_by_the_newer_rules(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 0).code, 0);
    f->now_ms++;
    assert_int_equal(add_ca(f, "CA 2", "signed by CA 1").code, 0);
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 2").code, 0);
    f->state.rules = RULES_TOKENS_END;
    assert_refused(join(f, 'x', "gamma", 3, 'c', "CA 2"), -EACCES, "revoked by");
    assert_int_equal(add_token(f, 'y', "node", 0).code, 0);
    assert_int_equal(join(f, 'y', "gamma", 3, 'c', "CA 2").code, 0);
}

static void test_who_has_left_is_remembered_until_the_certificates_end(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 0).code, 0);
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    assert_int_equal(leave(f, "beta").code, 0);
    assert_refused(leave(f, "beta"), -ENOENT, "beta has no certificate");
    assert_null(identities_find(&f->state, "beta"));
    assert_non_null(identities_find_including_removed(&f->state, "beta"));
    assert_int_equal(join(f, 'x', "gamma", 3, 'c', "CA 1").code, 0);
    f->now_ms += (int64_t) (CERT_DAYS + 2) * 24 * HOUR_MS;
    assert_int_equal(leave(f, "gamma").code, 0);
    assert_null(identities_find_including_removed(&f->state, "beta"));
    assert_string_equal(f->events, "+alpha+beta-beta+gamma-gamma");
}

/* Its name is free, and its old certificate is none of the new one's. */
static void test_name_of_who_has_left_is_given_again(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 0).code, 0);
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    assert_int_equal(leave(f, "beta").code, 0);
    assert_int_equal(join(f, 'x', "beta", 3, 'b', "CA 1").code, 0);
    assert_int_equal(identities_find(&f->state, "beta")->id, 3);
}

/* Who a machine is that has the backup of a cluster, and begins it anew. */
static void test_first_scheduler_is_one_that_has_not_left(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 0).code, 0);
    assert_int_equal(add_token(f, 'y', "scheduler", 0).code, 0);
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    assert_int_equal(join(f, 'y', "gamma", 3, 'c', "CA 1").code, 0);
    assert_int_equal(join(f, 'y', "delta", 4, 'd', "CA 1").code, 0);
    assert_string_equal(identities_first_scheduler(&f->state)->name, "alpha");
    assert_int_equal(leave(f, "alpha").code, 0);
    assert_string_equal(identities_first_scheduler(&f->state)->name, "gamma");
    assert_int_equal(identities_demote(&f->state, "gamma"), 0);
    assert_string_equal(identities_first_scheduler(&f->state)->name, "delta");
}

static void test_older_ca_goes_when_nobody_needs_it(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_refused(add_ca(f, "CA 2", ""), -EEXIST, "already has a CA");
    assert_int_equal(add_ca(f, "CA 2", "signed by CA 1").code, 0);
    assert_refused(add_ca(f, "CA 3", "signed by CA 2"), -EBUSY, "rotation is already in progress");
    assert_string_equal(identities_ca(&f->state)->name, "CA 2");
    assert_refused(drop_ca(f, "CA 1"), -EBUSY, "in use");
    assert_refused(drop_ca(f, "CA 2"), -ENOENT, "no older CA");
    assert_int_equal(join(f, 0, "alpha", 1, 'a', "CA 2").code, 0);
    assert_int_equal(drop_ca(f, "CA 1").code, 0);
    assert_int_equal(map_len(&f->state.identities.cas), 1);
}

/* A context that nobody uses does not keep it; a machine may have been off. */
static void test_older_ca_ends_without_people_who_do_not_come(void **state) {
    struct fixture *f = *state;
    f->state.rules = RULES_CA_ENDS;
    begin(f);
    assert_int_equal(add_token(f, 'x', "viewer", 1).code, 0);
    assert_int_equal(join(f, 'x', "ada", 2, 'b', "CA 1").code, 0);
    assert_int_equal(add_ca(f, "CA 2", "signed by CA 1").code, 0);
    f->now_ms += INT64_C(24) * (CERT_DAYS + 2) * HOUR_MS;
    assert_refused(drop_ca(f, "CA 1"), -EBUSY, "in use");
    assert_int_equal(join(f, 0, "alpha", 1, 'a', "CA 2").code, 0);
    assert_int_equal(drop_ca(f, "CA 1").code, 0);
}

/* Nobody comes in by an entry without a token but the first one. */
static void test_only_the_first_one_needs_no_token(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_refused(join(f, 0, "eve", 9, 'e', "CA 1"), -ENOENT, "eve is no longer a member");
    assert_refused(join(f, 0, "alpha", 9, 'e', "CA 1"), -ENOENT, "alpha is no longer a member");
}

/* NAME comes with HAS and is given GETS, letters as for join. */
static struct err give_key(struct fixture *f, const char *name, uint64_t id, char has, char gets) {
    uint8_t digests[2][CERT_KEY_LEN], none[CERT_KEY_LEN] = {0};
    ProtobufCBinaryData keys[] = {{CERT_KEY_LEN, digests[0]}, {CERT_KEY_LEN, digests[1]}};
    Orlop__StoredPrincipal p = ORLOP__STORED_PRINCIPAL__INIT;
    Orlop__EntryPrincipal ep = ORLOP__ENTRY_PRINCIPAL__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    memset(digests[0], has, CERT_KEY_LEN);
    memset(digests[1], gets, CERT_KEY_LEN);
    p.name = name;
    p.role = "admin"; /* the row's own counts */
    p.id = id;
    p.key = (ProtobufCBinaryData){sizeof none, none};
    p.keys = keys;
    p.n_keys = 2;
    ep.principal = &p;
    e.what_case = ORLOP__ENTRY__WHAT_PRINCIPAL;
    e.principal = &ep;
    return apply_one(f, &e);
}

/* The first letters of its keys. */
static const char *keys_of(struct fixture *f, const char *name) {
    static char text[IDENTITIES_KEYS_MAX + 1];
    const Orlop__StoredPrincipal *p = identities_find(&f->state, name);
    for (size_t i = 0; i < p->n_keys; i++) text[i] = (char) p->keys[i].data[0];
    text[p->n_keys] = 0;
    return text;
}

static void test_keys_that_are_used_stay(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 1).code, 0);
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    assert_string_equal(keys_of(f, "beta"), "");
    assert_int_equal(give_key(f, "beta", 2, 'b', 'c').code, 0);
    assert_string_equal(keys_of(f, "beta"), "bc");
    for (const char *k = "defghijk"; *k; k++)
        assert_int_equal(give_key(f, "beta", 2, 'b', *k).code, 0);
    assert_string_equal(keys_of(f, "beta"), "bkjihgfe");
    assert_string_equal(identities_find(&f->state, "beta")->role, "node");
    assert_string_equal(identities_find(&f->state, "beta")->ca, "CA 1");
    assert_refused(give_key(f, "beta", 9, 'b', 'z'), -ENOENT, "beta is no longer a member");
}

/* Who goes on alone may not have heard of the last renewals: nobody is locked out for that. */
static void test_keys_are_learned_anew_after_a_loss(void **state) {
    struct fixture *f = *state;
    Orlop__EntryIncarnation inc = ORLOP__ENTRY_INCARNATION__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    begin(f);
    e.what_case = ORLOP__ENTRY__WHAT_INCARNATION;
    e.incarnation = &inc;
    for (inc.inc = 1; inc.inc <= 2; inc.inc++) {
        assert_int_equal(give_key(f, "alpha", 1, 'a', 'b').code, 0);
        inc.recovered = inc.inc == 2;
        assert_int_equal(apply_one(f, &e).code, 0);
        assert_string_equal(keys_of(f, "alpha"), inc.recovered ? "" : "ab");
    }
}

/* An entry says that NAME keeps KEY, a letter. */
static void fix_key(struct fixture *f, const char *name, char key) {
    uint8_t digest[CERT_KEY_LEN];
    Orlop__StoredPrincipal p = *identities_find(&f->state, name);
    Orlop__EntryPrincipal ep = ORLOP__ENTRY_PRINCIPAL__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    memset(digest, key, sizeof digest);
    p.name = name;
    p.only_key = (ProtobufCBinaryData){sizeof digest, digest};
    ep.principal = &p;
    e.what_case = ORLOP__ENTRY__WHAT_PRINCIPAL;
    e.principal = &ep;
    assert_int_equal(apply_one(f, &e).code, 0);
}

/* Which of the keys a to c alpha may come with. */
static const char *taken_keys(struct fixture *f) {
    static char text[4];
    const Orlop__StoredPrincipal *p = identities_find(&f->state, "alpha");
    uint8_t key[CERT_KEY_LEN];
    size_t n = 0;
    for (const char *c = "abc"; *c; c++)
        if (!identities_has_recorded_keys(p) || identities_has_key(p, memset(key, *c, sizeof key)))
            text[n++] = *c;
    text[n] = 0;
    return text;
}

/* Whoever has written the entries: a scheduler that was taken over may have led. */
static void test_key_that_is_kept_is_changed_by_nothing(void **state) {
    struct fixture *f = *state;
    Orlop__EntryIncarnation inc = ORLOP__ENTRY_INCARNATION__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    begin(f);
    assert_int_equal(give_key(f, "alpha", 1, 'a', 'b').code, 0);
    f->state.rules = 6;
    fix_key(f, "alpha", 'a');
    assert_string_equal(taken_keys(f), "ab");
    f->state.rules = 7;
    fix_key(f, "alpha", 'a');
    assert_string_equal(taken_keys(f), "a");
    assert_int_equal(give_key(f, "alpha", 1, 'a', 'b').code, 0);
    fix_key(f, "alpha", 'c');
    assert_string_equal(taken_keys(f), "a");

    inc.inc = 1;
    inc.recovered = true;
    e.what_case = ORLOP__ENTRY__WHAT_INCARNATION;
    e.incarnation = &inc;
    assert_int_equal(apply_one(f, &e).code, 0);
    assert_string_equal(taken_keys(f), "a");

    assert_int_equal(identities_unpin_scheduler_key(&f->state), 0);
    assert_int_equal(give_key(f, "alpha", 1, 'a', 'b').code, 0);
    assert_string_equal(taken_keys(f), "");
    fix_key(f, "alpha", 'c');
    assert_string_equal(taken_keys(f), "c");
}

static const char *role_of(struct fixture *f, const char *name) {
    struct node *n = state_node(&f->state, name);
    if (!n) {
        assert_int_equal(state__add_node(&f->state, name, &n), 0);
        assert_int_equal(state__set_node_inventory(n, NULL), 0);
    }
    bool manager = rule_meets(n, "node.role == manager");
    assert_int_equal(rule_meets(n, "node.role != manager"), !manager);
    assert_int_equal(rule_meets(n, "node.role == Worker"), !manager);
    return manager ? "manager" : "worker";
}

static void test_managers_are_the_machines_of_schedulers(void **state) {
    struct fixture *f = *state;
    f->state.rules = RULES_MANAGERS;
    assert_string_equal(role_of(f, "alpha"), "manager"); /* alone */
    begin(f);
    assert_int_equal(add_token(f, 'x', "node", 1).code, 0);
    assert_int_equal(add_token(f, 'y', "scheduler", 1).code, 0);
    assert_int_equal(join(f, 'x', "beta", 2, 'b', "CA 1").code, 0);
    assert_int_equal(join(f, 'y', "gamma", 3, 'c', "CA 1").code, 0);
    assert_string_equal(role_of(f, "alpha"), "manager");
    assert_string_equal(role_of(f, "beta"), "worker");
    assert_string_equal(role_of(f, "gamma"), "manager");
    assert_int_equal(identities_demote(&f->state, "gamma"), 0);
    assert_string_equal(role_of(f, "gamma"), "worker");
    f->state.rules = RULES_MANAGERS - 1;
    assert_string_equal(role_of(f, "beta"), "manager");
}

static void test_snapshot_has_all_of_it(void **state) {
    struct fixture *f = *state;
    begin(f);
    assert_int_equal(add_ca(f, "CA 2", "signed by CA 1").code, 0);
    assert_int_equal(add_token(f, 'x', "viewer", 3).code, 0);
    assert_int_equal(join(f, 'x', "ada@desk", 2, 'b', "CA 2").code, 0);
    assert_int_equal(leave(f, "ada@desk").code, 0);
    uint8_t *one, *two;
    size_t n, m;
    struct err err = {0};
    struct state copy;
    assert_int_equal(state_encode(&f->state, &one, &n), 0);
    state_init(&copy);
    if (state_decode(&copy, one, n, &err) < 0) fail_msg("%s", err.text);
    assert_int_equal(state_encode(&copy, &two, &m), 0);
    assert_int_equal(n, m);
    assert_memory_equal(one, two, n);
    assert_string_equal(identities_ca(&copy)->name, "CA 2");
    assert_true(identities_find_including_removed(&copy, "ada@desk")->removed_unix_ms > 0);
    mem_free(one);
    mem_free(two);
    state_fini(&copy);
}

/* The last entry is of 2023: so long nothing has happened. */
static void test_certificate_is_of_today_in_a_quiet_cluster(void **state) {
    struct fixture *f = *state;
    struct err err = {0};
    struct cert_info got;
    int64_t now_s = clock_unix_ms() / 1000;
    char *key, *ca, *request, *cert;
    assert_int_equal(cert_new_key(&key, &err), 0);
    assert_int_equal(cert_new_ca(key, &ca, &err), 0);
    assert_int_equal(cert_create_csr(key, &request, &err), 0);
    assert_int_equal(put_ca(f, "CA 1", ca, key, "").code, 0);
    assert_int_equal(join(f, 0, "alpha", 1, 'a', "CA 1").code, 0);
    if (sign_issue_certificate(&f->state, identities_find(&f->state, "alpha"), request, &cert,
                               &err) < 0)
        fail_msg("%s", err.text);
    assert_int_equal(cert_inspect(cert, &got, &err), 0);
    assert_string_equal(got.name, "alpha");
    assert_true(got.until_s >= now_s + CERT_DAYS * 86400);
    mem_free(cert);
    mem_free(request);
    mem_free(ca);
    cert_wipe_and_free_key(key);
}

/* N members of TENANT, as in a snapshot; their names begin with LETTER. */
static void fill(struct fixture *f, const char *tenant, char letter, size_t n) {
    static Orlop__StoredPrincipal rows[IDENTITIES_MAX], *list[IDENTITIES_MAX];
    static char names[IDENTITIES_MAX][32];
    static uint8_t key[CERT_KEY_LEN];
    Orlop__Snapshot m = ORLOP__SNAPSHOT__INIT;
    for (size_t i = 0; i < n; i++) {
        rows[i] = (Orlop__StoredPrincipal) ORLOP__STORED_PRINCIPAL__INIT;
        snprintf(names[i], sizeof names[i], "%c%zu", letter, i);
        rows[i].name = names[i];
        rows[i].id = i + 1;
        rows[i].role = "viewer";
        rows[i].tenant = tenant;
        rows[i].key = (ProtobufCBinaryData){sizeof key, key};
        list[i] = &rows[i];
    }
    m.principals = list;
    m.n_principals = n;
    assert_int_equal(identities_restore(&f->state, &m, NULL), 0);
}

/* Tokens for many are made, and who has left counts until its certificate has expired. */
static void test_members_of_a_tenant_leave_room_to_others(void **state) {
    struct fixture *f = *state;
    struct err why = {0};
    fill(f, "acme", 'a', IDENTITIES_MAX / 8 - 1);
    assert_int_equal(identities_check_member_limit(&f->state, "acme", &why), 0);
    fill(f, "acme", 'a', IDENTITIES_MAX / 8);
    assert_int_equal(identities_check_member_limit(&f->state, "acme", &why), -EDQUOT);
    assert_int_equal(identities_check_member_limit(&f->state, "globex", &why), 0);
    fill(f, "many", 'b', IDENTITIES_MAX / 8 * 5);
    assert_int_equal(identities_check_member_limit(&f->state, "globex", &why), -ENOSPC);
    assert_int_equal(identities_check_member_limit(&f->state, "", &why), 0);
    fill(f, "", 'c', IDENTITIES_MAX / 4 - 1);
    assert_int_equal(identities_check_member_limit(&f->state, "", &why), -ENOSPC);
    assert_int_equal(join(f, 0, "c1", 2, 'k', "").code, 0); /* another certificate for who is in */
}

/* With a token for its people. */
static void make_tenant(struct fixture *f, const char *name) {
    uint8_t hash[32] = {(uint8_t) *name, (uint8_t) f->requests};
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__TenantSetRequest set = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__TokenCreateRequest token = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    t.name = token.tenant = name;
    set.wanted = &t;
    set.create = true;
    token.role = "admin";
    token.hash = (ProtobufCBinaryData){sizeof hash, hash};
    token.ttl_ms = 3600000;
    assert_int_equal(apply__tenant_set(&f->state, &set, NULL), 0);
    assert_int_equal(apply__token_create(&f->state, &token, NULL), 0);
}

/* Else those of the new acme would get the apps and secrets of the old one. */
static void test_a_restore_gives_no_tenant_to_other_people(void **state) {
    struct fixture *f = *state;
    Orlop__TenantRemoveRequest remove = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    Orlop__EntryRestore restore = ORLOP__ENTRY_RESTORE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    size_t at = 0;
    f->state.rules = STATE_VERSION_NEWEST;
    assert_int_equal(add_ca(f, "ca", "").code, 0);
    make_tenant(f, "acme");
    make_tenant(f, "stays");
    assert_int_equal(state_encode(&f->state, &restore.snapshot.data, &restore.snapshot.len), 0);
    remove.name = "acme";
    assert_int_equal(apply__tenant_remove(&f->state, &remove, NULL), 0);
    f->state.now_ms++;
    make_tenant(f, "acme");
    make_tenant(f, "later");
    e.what_case = ORLOP__ENTRY__WHAT_RESTORE;
    e.restore = &restore;
    assert_int_equal(apply_one(f, &e).code, 0);
    mem_free(restore.snapshot.data);
    assert_int_equal(map_len(&f->state.identities.tokens), 1);
    const Orlop__StoredToken *left = identities_next(&f->state.identities.tokens, &at);
    assert_string_equal(left->tenant, "stays");
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_tokens_need_a_cluster),
        T(test_token_gives_its_role_so_many_times),
        T(test_repeated_join_costs_no_use_and_no_name),
        T(test_a_clock_that_was_behind_expires_no_long_lived_token),
        T(test_a_corrected_clock_revives_and_extends_no_token),
        T(test_api_tokens_do_not_block_join_tokens),
        T(test_each_tenant_has_its_own_tokens),
        T(test_token_runs_out),
        T(test_token_ends_with_its_ca_by_the_newer_rules),
        T(test_who_has_left_is_remembered_until_the_certificates_end),
        T(test_name_of_who_has_left_is_given_again),
        T(test_first_scheduler_is_one_that_has_not_left),
        T(test_members_of_a_tenant_leave_room_to_others),
        T(test_older_ca_goes_when_nobody_needs_it),
        T(test_older_ca_ends_without_people_who_do_not_come),
        T(test_only_the_first_one_needs_no_token),
        T(test_keys_that_are_used_stay),
        T(test_keys_are_learned_anew_after_a_loss),
        T(test_key_that_is_kept_is_changed_by_nothing),
        T(test_managers_are_the_machines_of_schedulers),
        T(test_snapshot_has_all_of_it),
        T(test_certificate_is_of_today_in_a_quiet_cluster),
        cmocka_unit_test_setup_teardown(test_a_restore_gives_no_tenant_to_other_people, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
