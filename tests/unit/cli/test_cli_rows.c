// SPDX-License-Identifier: Apache-2.0
/* Templates of --format, and Docker's row of a container. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/docker/create.h"
#include "cli/docker/image.h"
#include "cli/docker/inspect.h"
#include "cli/docker/row.h"
#include "cli/output/go_template.h"
#include "proto/base/mem.h"
#include "proto/model/limits.h"

static const char row_text[] =
    "{\"Name\": \"shop-web-1\", \"State\": \"running\", \"ExitCode\": 3, \"Health\": \"\","
    "\"Publishers\": [{\"URL\": \"::\", \"PublishedPort\": 80}, {\"URL\": \"\", "
    "\"PublishedPort\": 81}], \"None\": null, \"Label\": {\"tier\": \"front\"}}";

struct item {
    const char *template, *want; /* of a refusal: the sentence */
};

static void run(const char *template, const char *want, bool fails) {
    struct buf b;
    struct err err;
    json_t *row = json_loads(row_text, 0, NULL);
    buf_init(&b, GO_TEMPLATE_OUT_MAX);
    assert_int_equal(go_template_run(template, row, &b, &err) < 0, fails);
    assert_string_equal(fails ? err.text : buf_str(&b), want);
    buf_fini(&b);
    json_decref(row);
}

static void test_templates_print_as_with_docker(void **) {
    static const struct item items[] = {
        {"plain", "plain"},
        {"{{.Name}}\\t{{ .State }}", "shop-web-1\trunning"},
        {"{{.Name}}  {{- .ExitCode -}}  !", "shop-web-13!"},
        {"{{.Publishers}} {{.None}}", "[{:: 80} { 81}] []"},
        {"{{range .Publishers}}<{{.PublishedPort}}{{if .URL}} {{.URL}}{{end}}>{{end}}",
         "<80 ::><81>"},
        {"{{range .None}}x{{else}}none{{end}}", "none"},
        {"{{range .Publishers}}{{$.Name}} {{end}}", "shop-web-1 shop-web-1 "},
        {"{{.Label \"tier\"}}{{.Label `no`}}", "front"},
        {"{{if eq .State \"exited\"}}a{{else if .Health}}b{{else}}c{{end}}", "c"},
        {"{{if and .Name (not .Health)}}both{{end}}", "both"},
        {"{{with .Label}}{{.tier}}{{end}}{{/* nothing */}}", "front"},
        {"{{range .Label}}<{{.}}>{{end}}", "<front>"},
        {"{{(index .Publishers 0).PublishedPort}} {{index .Publishers 1 \"PublishedPort\"}}",
         "80 81"},
        {"{{title \"up 2nd web-db a_b naïve\"}}", "Up 2nd Web-Db A_b Naïve"},
        {"{{.State | upper | json}}", "\"RUNNING\""},
        {"{{json .Publishers}}", "[{\"PublishedPort\":80,\"URL\":\"::\"},{\"PublishedPort\":81,"
                                 "\"URL\":\"\"}]"},
        {"{{index (split .Name \"-\") 1}} {{truncate .Name 4}} {{len .Publishers}}", "web shop 2"},
        {"{{if .Health}}{{range .Publishers}}{{.Bogus}}{{end}}{{end}}", ""},
    };
    for (size_t i = 0; i < array_len(items); i++) run(items[i].template, items[i].want, false);
}

static void test_json_of_a_row_has_no_helpers(void **) {
    run("{{json .}}",
        "{\"ExitCode\":3,\"Health\":\"\",\"Name\":\"shop-web-1\",\"None\":null,\"Publishers\":"
        "[{\"PublishedPort\":80,\"URL\":\"::\"},{\"PublishedPort\":81,\"URL\":\"\"}],"
        "\"State\":\"running\"}",
        false);
}

static void test_templates_that_are_wrong_are_refused(void **) {
    static const struct item items[] = {
        {"{{.Bogus}}", "unknown field 'Bogus'; available: Name, State, ExitCode, Health, "
                       "Publishers, None, Label"},
        {"{{.Name", "unclosed action: missing '}}'"},
        {"{{if .Name}}x", "an 'end' is missing"},
        {"x{{end}}", "unexpected 'end' or 'else'"},
        {"{{if .Name}}{{else}}{{else}}{{end}}", "duplicate 'else'"},
        {"{{printf \"%s\" .Name}}",
         "unknown function 'printf'; available: and, eq, index, join, json, len, lower, ne, "
         "not, or, split, title, truncate, upper"},
        {"{{$x := .Name}}", "variables are not supported"},
        {"{{.Name \"x\"}}", "only functions take arguments, and .Label takes one name"},
        {"{{upper .ExitCode}}", "invalid arguments for 'upper'"},
        {"{{range .Name}}{{end}}", "'range' needs a list"},
        {"{{\"open}}", "unterminated string"},
        {"{{((((((((((((((((((((.Name))))))))))))))))))))}}", "template is nested too deeply"},
        {"{{}}", "invalid action"},
    };
    for (size_t i = 0; i < array_len(items); i++) run(items[i].template, items[i].want, true);
}

static void test_a_container_is_shown_as_docker_shows_it(void **) {
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT, *labels[] = {&label};
    Orlop__Port port = ORLOP__PORT__INIT, *ports[] = {&port};
    Orlop__TaskStatus status = ORLOP__TASK_STATUS__INIT;
    status.state = ORLOP__TASK_STATE__RUNNING;
    t.status = &status;
    label.key = "tier", label.value = "front";
    port.host_ip = "127.0.0.1", port.published = 8080, port.target = 80;
    t.name = "shop-web-1", t.service = "web", t.app = "shop",
    t.command = "sh -c 'echo web is up; sleep inf'", t.slot = 1;
    t.labels = labels, t.n_labels = 1, t.ports = ports, t.n_ports = 1;
    const struct rows rows = {.fields = docker_fields};
    json_t *given = docker_container_row(&t, NULL), *row = rows_format_fields(&rows, given);
    struct buf b;
    struct err err;
    buf_init(&b, GO_TEMPLATE_OUT_MAX);
    assert_int_equal(go_template_run("{{.Command}} {{.Label \"tier\"}} {{.Publishers}} {{.Ports}} "
                                     "{{.Label \"com.docker.compose.service\"}}",
                                     row, &b, &err),
                     0);
    assert_string_equal(buf_str(&b),
                        "\"sh -c 'echo web is \u2026\" front [{127.0.0.1 80 8080 tcp}] "
                        "127.0.0.1:8080->80/tcp web");
    buf_fini(&b);
    json_decref(given);
    json_decref(row);
}

static void test_formats_are_looked_at_before_anything_is_asked_for(void **) {
    static const struct usage u = {.line = "x"};
    static const char *const right[] = {NULL, "table", "json", "{{.Name}}",
                                        "table {{.Name}}\\t{{.ID}}"},
                             *const wrong[] = {"yaml", "", "table x", "{{.Name", "{{if .Name}}"};
    for (size_t i = 0; i < array_len(right); i++)
        assert_int_equal(rows_check_format(&u, right[i]), 0);
    for (size_t i = 0; i < array_len(wrong); i++)
        assert_int_equal(rows_check_format(&u, wrong[i]), EXIT_USAGE);
}

static void test_a_field_is_in_text_template_and_json(void **) {
    static const struct field fields[] = {
        {"Size", "disk.size_bytes", rows_bytes, COLUMN, NULL},
        {"InUse", NULL, rows_format_yes_no, COLUMN_OF_SEVERAL, NULL},
        {"Labels", "labels", rows_labels_to_string, COLUMN_NONE, NULL},
        {0}};
    const struct rows rows = {.fields = fields};
    json_t *row =
        json_loads("{\"disk\": {\"size_bytes\": 1536}, \"InUse\": true, \"labels\": "
                   "[{\"key\": \"a\", \"value\": \"1\"}, {\"key\": \"b\", \"value\": \"\"}]}",
                   0, NULL);
    json_t *shown = rows_format_fields(&rows, row);
    char *text = json_dumps(shown, JSON_COMPACT);
    assert_string_equal(text, "{\"Size\":\"1.5 KiB\",\"InUse\":\"yes\",\"Labels\":\"a=1,b=\"}");
    free(text);
    json_decref(shown);
    json_decref(row);
}

static void test_names_are_sorted_by_their_numbers(void **) {
    json_t *list =
        json_loads("[{\"n\": \"web-10\"}, {\"n\": \"web-2\"}, {\"n\": \"db\"}]", 0, NULL);
    char *text = json_dumps(rows_sort(list, "n"), JSON_COMPACT);
    assert_string_equal(text, "[{\"n\":\"db\"},{\"n\":\"web-2\"},{\"n\":\"web-10\"}]");
    free(text);
    json_decref(list);
}

/* --- what a node or an image has very many of: one worker serves all clients of docker.sock ---- */

enum { MANY = 2 * LIMIT_LIST + 1, FEW = 20 }; /* looks at each of them, at most */

static size_t looks;
typeof(strcmp) __real_strcmp, __wrap_strcmp;
typeof(json_array_get) __real_json_array_get, __wrap_json_array_get;

int __wrap_strcmp(const char *a, const char *b) {
    looks++;
    return __real_strcmp(a, b);
}

json_t *__wrap_json_array_get(const json_t *array, size_t i) {
    looks++;
    return __real_json_array_get(array, i);
}

/* "N" and BEHIND, for each N below MANY. */
static struct strv many(const char *behind) {
    struct strv all = {0};
    for (int i = 0; i < MANY; i++)
        assert_int_equal(strv_take(&all, mem_printf("%d%s", i, behind)), 0);
    return all;
}

static void test_an_image_of_many_names_is_listed_soon(void **) {
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    struct strv names = many(":a");
    assert_int_equal(strv_add(&names, "7:b"), 0);
    m.names = names.v;
    m.n_names = names.n;
    looks = 0;
    json_t *j = docker_image_list_entry(&m);
    assert_in_range(looks, 0, FEW * MANY);
    assert_int_equal(json_array_size(json_object_get(j, "RepoDigests")), MANY);
    json_decref(j);
    strv_fini(&names);
}

static void test_many_images_are_measured_soon(void **) {
    static Orlop__ImageInfo images[MANY], *of_images[MANY];
    static Orlop__ImageUsage sizes[MANY], *of_sizes[MANY];
    const Orlop__ImageListAnswer list = {.images = of_images, .n_images = array_len(images)};
    const Orlop__ImageUsageAnswer usage = {.images = of_sizes, .n_images = array_len(sizes)};
    struct strv digests = many("");
    for (size_t i = 0; i < array_len(images); i++) {
        orlop__image_info__init(of_images[i] = &images[i]);
        images[i].digest = digests.v[i];
    }
    for (size_t i = 0; i < array_len(sizes); i++) {
        of_sizes[i] = &sizes[i];
        sizes[i] = (Orlop__ImageUsage){.digest = digests.v[i], .own_bytes = i, .shared_bytes = 1};
    }
    looks = 0;
    json_t *j = docker_images_with_disk_usage(&list, &usage, NULL);
    assert_in_range(looks, 0, FEW * MANY);
    assert_int_equal(json_integer_value(json_object_get(json_array_get(j, 7), "Size")), 8);
    json_decref(j);
    strv_fini(&digests);
}

static void test_many_variables_of_an_image_are_shown_soon(void **) {
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    const Orlop__TaskInspectAnswer a = {.info = &t};
    struct strv env = many("=a");
    assert_int_equal(strv_add(&env, "7=b"), 0);
    json_t *image = json_pack("{s:o}", "Env", docker_json_string_array(env.v, env.n));
    looks = 0;
    json_t *j = docker_container_full(&a, &(struct docker_related){0}, image);
    assert_in_range(looks, 0, FEW * MANY);
    assert_int_equal(json_array_size(json_object_get(json_object_get(j, "Config"), "Env")), MANY);
    json_decref(j);
    json_decref(image);
    strv_fini(&env);
}

static void test_many_volumes_of_an_image_are_refused_soon(void **) {
    json_t *volumes = json_object(), *image = json_pack("{s:o}", "Volumes", volumes),
           *body = json_pack("{s:s}", "Image", "a");
    struct strv paths = many("");
    struct err err = {0};
    for (size_t i = 0; i < MANY; i++) json_object_set_new(volumes, paths.v[i], json_object());
    const struct docker_create_options wish = {.container = "c", .app = "c", .image = image};
    assert_null(docker_container_to_compose(body, &wish, &err));
    assert_int_equal(err.code, -EINVAL);
    assert_non_null(strstr(err.text, "Volumes"));
    json_decref(body);
    json_decref(image);
    strv_fini(&paths);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_templates_print_as_with_docker),
        cmocka_unit_test(test_json_of_a_row_has_no_helpers),
        cmocka_unit_test(test_templates_that_are_wrong_are_refused),
        cmocka_unit_test(test_a_container_is_shown_as_docker_shows_it),
        cmocka_unit_test(test_formats_are_looked_at_before_anything_is_asked_for),
        cmocka_unit_test(test_a_field_is_in_text_template_and_json),
        cmocka_unit_test(test_names_are_sorted_by_their_numbers),
        cmocka_unit_test(test_an_image_of_many_names_is_listed_soon),
        cmocka_unit_test(test_many_images_are_measured_soon),
        cmocka_unit_test(test_many_variables_of_an_image_are_shown_soon),
        cmocka_unit_test(test_many_volumes_of_an_image_are_refused_soon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
