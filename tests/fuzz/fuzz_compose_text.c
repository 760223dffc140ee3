// SPDX-License-Identifier: Apache-2.0
/* The first byte chooses one of the small parsers; the rest is its text, up to a NUL:
 * interpolation, env files, durations, sizes, ports, volumes, commands, paths; schedules and time zones. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "cli/compose/schema.h"
#include "cli/compose/zone_file.h"
#include "proto/base/timespan.h"
#include "proto/model/schedule.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
    const uint8_t *data;
    size_t size;
};

/* Stands in for sops: the plaintext is the last line, which is also the ciphertext's. */
static int decrypt(const char *data, size_t len, const char *input_type, const char *output_type,
                   char **ret, size_t *ret_len, struct err *err) {
    const char *line = memrchr(data, '\n', len);
    (void) input_type, (void) output_type;
    *ret = line ? mem_strdup(line + 1) : NULL;
    if (!*ret) return err_say(err, -EBADMSG, "no plaintext");
    *ret_len = strlen(*ret);
    return 0;
}

static void dotenv(struct compose_project *c, const struct input *in, const struct cf_env *env) {
    int64_t file = cf_file_of_text(c, "fuzz", ".", (const char *) in->data + 1, in->size - 1);
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    if (!cf_dotenv(c, (uint32_t) file, env, in->data[0] & 8, vars)) ensure(c->n_errors > 0);
    for (uint32_t i = 0; i < vars->n; i++) ensure(!strpbrk(vars->entries[i].key, " =\n"));
}

static void path(struct compose_project *c, const char *s) {
    const char *clean = cf_path_clean(c, s);
    ensure(*clean && str_eq(clean, cf_path_clean(c, clean)));
    ensure(!strstr(clean, "//") && !(*clean == '/' && strstr(clean, "/../")));
}

static void moments(const char *text, const Orlop__Zone *zone, int64_t t) {
    struct schedule s;
    char buf[ZONE_TEXT_MAX];
    if (schedule_parse(text, zone, &s, NULL) < 0) return;
    int64_t next = schedule_next(&s, t);
    ensure(next > t);
    if (next == INT64_MAX) return;
    ensure(schedule_last_run_between(&s, t, next) == next &&
           !schedule_last_run_between(&s, t, next - 1));
    ensure(*zone_format(&s.zone, next, buf));
}

/* A schedule, and in a second line the rule of its zone; or the file of a zone. */
static void schedule(struct compose_project *c, const struct input *in, const char *s) {
    Orlop__Zone zone = ORLOP__ZONE__INIT;
    struct arena a;
    size_t len = strcspn(s, "\n");
    int64_t t = ZONE_FILE_FROM_S + (int64_t) (str_hash(in->data, in->size) % 100000000);
    if (s[len]) zone.rule = (char *) (uintptr_t) (s + len + 1);
    moments(cf_strndup(c, s, len), s[len] ? &zone : NULL, t);
    zone = (Orlop__Zone) ORLOP__ZONE__INIT;
    arena_init(&a, 1 << 20);
    if (zone_file_parse(in->data + 1, in->size - 1, &a, &zone, NULL) == 0)
        moments("30 2 * * *", &zone, t);
    arena_fini(&a);
}

static void run(struct compose_project *c, void *arg) {
    const struct input *in = arg;
    const char *s = cf_strndup(c, (const char *) in->data + 1, in->size - 1);
    struct cf_node *vars = cf_new(c, CF_MAP, NULL), *list = cf_new(c, CF_SEQ, NULL), *o;
    cf_put(c, vars, "A", cf_new_str(c, "a$B", NULL));
    cf_put(c, vars, "E", cf_new_str(c, "", NULL));
    struct cf_env env = {.vars = vars};
    const char *ignored;
    int64_t v;
    if (in->data[0] == '#') {
        schedule(c, in, s);
        return;
    }
    switch (in->data[0] % 8) {
    case 0:
        if (!cf_interpolate(c, s, &env, NULL)) ensure(c->n_errors == 1);
        break;
    case 1:
        dotenv(c, in, &env);
        break;
    case 2:
        if (timespan_parse(s, &v, NULL) == 0) ensure(*s);
        break;
    case 3:
        if (!cf_parse_size(s, &v)) ensure(v >= 0);
        break;
    case 4:
        if (!cf_parse_port(c, s, NULL, list)) ensure(list->n >= 1 && list->n <= 65535);
        break;
    case 5:
        if (!cf_parse_volume(c, s, NULL, &o, &ignored)) ensure(cf_get_str(o, "target"));
        break;
    case 6:
        (void) cf_split_command(c, s, NULL, list); /* only that it ends */
        break;
    default:
        path(c, s);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct input in = {data, size};
    if (!size) return 0;
    struct compose_project *c = cf_project_new();
    c->decrypt = decrypt;
    (void) cf_guard(c, run, &in); /* no memory is an answer */
    compose_project_free(c);
    return 0;
}
