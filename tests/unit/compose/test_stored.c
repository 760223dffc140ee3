// SPDX-License-Identifier: Apache-2.0
/* Stored variables and files in a load, and the two readings of an encrypted env file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "cli/compose/compose.h"
#include "proto/base/mem.h"

#define WEB(keys) "name: shop\nservices: {web: {image: a, " keys "}}\n"
#define CIPHER "sops_mac=ENC[AES256_GCM,data:]\n"

static struct compose_project *project;
static struct arena arena;
static Orlop__App *app;

/* CTX is a list of names and values that ends with NULL. A name with a dot is a file's. */
static const Orlop__AppVariables *stored(void *ctx, const char *name) {
    static Orlop__Variable variables[8], *list[8];
    static Orlop__AppVariables m;
    assert_string_equal(name, "shop");
    orlop__app_variables__init(&m);
    m.variables = list;
    for (char **pair = ctx; pair && *pair; pair += 2) {
        Orlop__Variable *v = list[m.n_variables] = &variables[m.n_variables];
        m.n_variables++;
        orlop__variable__init(v);
        v->name = pair[0];
        v->file = strchr(pair[0], '.') != NULL;
        if (v->file)
            v->data = (ProtobufCBinaryData){strlen(pair[1]), (uint8_t *) pair[1]};
        else
            v->value = pair[1];
    }
    return &m;
}

/* The plaintext follows CIPHER, and its literal reading is always the same. */
static int decrypt(const char *data, size_t, const char *, const char *output_type, char **ret,
                   size_t *ret_len, struct err *err) {
    (void) err;
    *ret = mem_strdup(str_eq(output_type, "json") ? "{\"A\": \"literal\"}" : data + strlen(CIPHER));
    assert_non_null(*ret);
    *ret_len = strlen(*ret);
    return 0;
}

static int teardown(void **) {
    compose_project_free(steal_ptr(&project));
    arena_fini(&arena);
    return 0;
}

static int load(struct compose_options o, const char *yaml, const char *dotenv, char **values) {
    static struct compose_upload files[3];
    files[0] = (struct compose_upload){"compose.yaml", yaml, false};
    files[1] = (struct compose_upload){"named.env", "A=named\nREF=${A}-${B}\n", false};
    files[2] = (struct compose_upload){".env", dotenv, false};
    o.sent = files;
    o.n_sent = dotenv ? 3 : 2;
    o.stored = stored;
    o.stored_ctx = values;
    (void) teardown(NULL);
    arena_init(&arena, 1 << 20);
    const int r = compose_load(&o, &project);
    return r ? r : compose_to_manifest(project, &arena, &app);
}

static const char *value_of(const char *name) {
    const Orlop__Service *s = app->services[0];
    for (size_t i = 0; i < s->n_environment; i++)
        if (str_eq(s->environment[i]->key, name)) return s->environment[i]->value;
    return "(unset)";
}

static const char *issues(void) {
    static char text[1024];
    const struct compose_issue *list;
    *text = '\0';
    for (size_t i = 0, n = compose_issues(project, &list); i < n; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "%s\n", list[i].text);
    return text;
}

static void test_precedence(void **) {
    static const char yaml[] = WEB("environment: [A, B, C, REF]");
    static const char dotenv[] = "A=file\nC=file\nREF=${A}-${B}\n";
    char *values[] = {"A", "stored", "B", "$b 'x'\n", NULL};
    for (int has_name = 0; has_name <= 1; has_name++) {
        const struct compose_options o = {.project_name = has_name ? "shop" : NULL};
        assert_int_equal(load(o, yaml, dotenv, values), 0);
        assert_string_equal(issues(), "");
        assert_string_equal(value_of("A"), "stored");
        assert_string_equal(value_of("C"), "file");
        assert_string_equal(value_of("REF"), "stored-$b 'x'\n");
    }

    const struct compose_options named = {
        .env_files = {.v = (const char *[]){"named.env"}, .n = 1}};
    assert_int_equal(load(named, yaml, dotenv, values), 0);
    assert_string_equal(value_of("REF"), "named-$b 'x'\n");

    struct compose_options shell = named;
    shell.environ = (char *[]){"A=named", NULL};
    assert_int_equal(load(shell, yaml, dotenv, values), 0);
    shell.environ = (char *[]){"A=shell", NULL};
    assert_int_equal(load(shell, yaml, dotenv, values), -EINVAL);
    assert_non_null(strstr(issues(), "variable A is set in your shell"));
    shell.shell_overrides = true;
    assert_int_equal(load(shell, yaml, dotenv, values), 0);
    assert_string_equal(value_of("A"), "shell");
}

static void test_variables_extend_dotenv(void **) {
    const struct compose_options o = {0};
    char *values[] = {"A", "stored", "B", "stored", NULL};
    assert_int_equal(load(o, WEB("env_file: .env"), NULL, NULL), -EINVAL);
    assert_true(compose_lacks_variables(project) && compose_name_is_known(project));
    assert_int_equal(load(o, WEB("env_file: ./.env, environment: [B=own]"), NULL, values), 0);
    assert_string_equal(value_of("A"), "stored");
    assert_string_equal(value_of("B"), "own");
    assert_int_equal(load(o, WEB("env_file: .env"), "A=file\nC=file", values), 0);
    assert_string_equal(value_of("A"), "stored");
    assert_string_equal(value_of("C"), "file");

    assert_int_equal(load(o, WEB("env_file: named.env"), NULL, values), 0);
    assert_string_equal(value_of("A"), "named");
    assert_string_equal(value_of("B"), "(unset)");
}

static void test_stored_files(void **) {
    const struct compose_options o = {0};
    char *values[] = {"named.env", "A='$a'", "/etc/x.env", "B=b", "../key.pem", "\xFF\n", NULL};
    assert_int_equal(
        load(o,
             WEB("env_file: [./named.env, /etc/x.env], secrets: [key]") "secrets: {key: {file: "
                                                                        "../key.pem}}",
             NULL, values),
        0);
    assert_string_equal(value_of("A"), "$a");
    assert_string_equal(value_of("B"), "b");
    assert_int_equal(app->secrets[0]->data.len, 2);
    assert_memory_equal(app->secrets[0]->data.data, "\xFF\n", 2);

    /* A stored file is a secret, so it does not become a config. */
    assert_int_equal(
        load(o, WEB("configs: [key]") "configs: {key: {file: ../key.pem}}", NULL, values), -EINVAL);

    char *broken[] = {"x.env", "A=pass$hunter\nB=${hunter", NULL};
    assert_int_equal(load(o, WEB("env_file: x.env"), NULL, broken), -EINVAL);
    assert_null(strstr(issues(), "hunter"));
}

static void test_build_secret(void **) {
    const struct compose_options o = {0};
    const struct compose_build *b;
    assert_int_equal(load(o, WEB("build: {secrets: [key]}") "secrets: {key: {file: key.pem}}", NULL,
                          (char *[]){"key.pem", "text\n", NULL}),
                     0);
    assert_int_equal(compose_build_of(project, "web", &b), 0);
    assert_null(b->secrets[0].file);
    assert_string_equal(b->secrets[0].value, "text\n");
}

static void test_host_is_hidden(void **) {
    const struct compose_options o = {.hide_host = true, .environ = (char *[]){"HOME=/tmp", NULL}};
    assert_int_equal(load(o, WEB("environment: [HOME, PWD]"), NULL, NULL), 0);
    assert_string_equal(value_of("HOME"), "(unset)");
    assert_string_equal(value_of("PWD"), ".");
    assert_int_equal(load(o, WEB("environment: [PWD]"), NULL, (char *[]){"PWD", "/srv", NULL}), 0);
    assert_string_equal(value_of("PWD"), "/srv");
}

static void test_name_that_needs_a_variable(void **) {
    const struct compose_options o = {0};
    assert_int_equal(load(o, "name: shop\n---\nname: ${A:?}\nservices: {}", NULL, NULL), -EINVAL);
    assert_false(compose_name_is_known(project));
}

/* Uploads are never decrypted, so this loads from the command line, with a stored file. */
static int load_encrypted(enum compose_sops_values reading, char *text) {
    const struct compose_options o = {.decrypt = decrypt,
                                      .sops_values = reading,
                                      .files = {.v = (const char *[]){"/dev/null"}, .n = 1},
                                      .more = WEB("env_file: x.env"),
                                      .project_name = "shop",
                                      .stored = stored,
                                      .stored_ctx = (char *[]){"x.env", text, NULL}};
    (void) teardown(NULL);
    arena_init(&arena, 1 << 20);
    const int r = compose_load(&o, &project);
    return r ? r : compose_to_manifest(project, &arena, &app);
}

static void test_encrypted_readings(void **) {
    char text[] = CIPHER "A=\"a\\nb\"\nSAME=x\nB=${SAME} # note\n";
    assert_int_equal(load_encrypted(COMPOSE_SOPS_COMPOSE, text), 0);
    assert_string_equal(value_of("A"), "a\nb");
    assert_string_equal(value_of("B"), "x");
    assert_string_equal(issues(), "");

    assert_int_equal(load_encrypted(COMPOSE_SOPS_DEFAULT, text), 0);
    assert_string_equal(value_of("B"), "x");
    assert_non_null(strstr(issues(), ": A, B. "));

    assert_int_equal(load_encrypted(COMPOSE_SOPS_LITERAL, text), 0);
    assert_string_equal(value_of("A"), "literal");
    assert_non_null(strstr(issues(), ": A, B\n"));

    /* What the other reading would reject is only a difference. */
    assert_int_equal(load_encrypted(COMPOSE_SOPS_LITERAL, CIPHER "B=a$unset\nA=\"open"), 0);
    assert_null(strstr(issues(), "not set"));
    assert_int_equal(load_encrypted(COMPOSE_SOPS_LITERAL, CIPHER "A=literal\n"), 0);
    assert_string_equal(issues(), "");
}

int main(void) {
#define TEST(name) cmocka_unit_test_teardown(name, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_precedence),        TEST(test_variables_extend_dotenv),
        TEST(test_stored_files),      TEST(test_build_secret),
        TEST(test_host_is_hidden),    TEST(test_name_that_needs_a_variable),
        TEST(test_encrypted_readings)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
