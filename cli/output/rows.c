// SPDX-License-Identifier: Apache-2.0
#include "rows.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "go_template.h"
#include "go_template_functions.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/timestamp.h"
#include "render.h"

enum { KEY_MAX = 64, SHOWN_MAX = 1 << 20 };

static const char table_word[] = "table ";
static const char label[] = "Label"; /* only for templates */

/* --- which format ---------------------------------------------------------------------------- */

bool rows_is_json(const char *format) {
    return format && str_eq(format, "json");
}

static bool is_template(const char *format) {
    return format && strstr(format, "{{");
}

int rows_check_format(const struct usage *u, const char *format) {
    struct err err = {0};
    if (!format || rows_is_json(format) || str_eq(format, "table")) return 0;
    if (!is_template(format))
        return args_error(u, "--format: '%s' is not table, json, or a template such as '{{.Name}}'",
                          format);
    return go_template_check(format, &err) < 0 ? args_error(u, "--format: %s", err.text) : 0;
}

/* --- a row ----------------------------------------------------------------------------------- */

/* Returns a borrowed reference to the value at a dotted PATH, such as "inventory.kernel". */
static json_t *value_at(json_t *row, const char *path) {
    for (;;) {
        char key[KEY_MAX];
        size_t n = strcspn(path, ".");
        snprintf(key, sizeof key, "%.*s", (int) n, path);
        row = json_object_get(row, key);
        if (!row || !path[n]) return row;
        path += n + 1;
    }
}

static json_t *format_field(const struct rows *r, const struct field *f, json_t *row) {
    const struct field_of of = {.row = row, .field = f, .whole = r->whole};
    json_t *v = value_at(row, f->key ? f->key : f->name);
    return need(f->show ? f->show(v, &of) : v ? json_incref(v) : json_string(""));
}

json_t *rows_format_fields(const struct rows *r, json_t *row) {
    json_t *shown = need(json_object());
    for (const struct field *f = r->fields; f->name; f++)
        ensure(json_object_set_new(shown, f->name, format_field(r, f, row)) == 0);
    return shown;
}

static json_t *heading(const struct field *f) {
    char text[KEY_MAX];
    size_t n = 0;
    if (f->head) return need(json_string(f->head));
    for (const char *c = f->name; *c && n + 2 < sizeof text; c++) {
        if (c != f->name && isupper((unsigned char) *c) && islower((unsigned char) c[-1]))
            text[n++] = ' ';
        text[n++] = (char) toupper((unsigned char) *c);
    }
    return need(json_stringn(text, n));
}

static json_t *headings(const struct rows *r) {
    json_t *names = need(json_object());
    for (const struct field *f = r->fields; f->name; f++)
        ensure(json_object_set_new(names, f->name,
                                   str_eq(f->name, label) ? json_object() : heading(f)) == 0);
    return names;
}

struct sortable {
    const char *key;
    json_t *row;
};

static int by_key(const void *a, const void *b) {
    return strverscmp(((const struct sortable *) a)->key, ((const struct sortable *) b)->key);
}

json_t *rows_sort(json_t *list, const char *key) {
    size_t n = json_array_size(list), i;
    struct sortable *all = need(mem_array(n + 1, sizeof *all));
    json_t *row;
    json_array_foreach(list, i, row) all[i] =
        (struct sortable){need(json_string_value(json_object_get(row, key))), json_incref(row)};
    if (n) qsort(all, n, sizeof *all, by_key);
    ensure(json_array_clear(list) == 0);
    for (i = 0; i < n; i++) ensure(json_array_append_new(list, all[i].row) == 0);
    mem_free(all);
    return list;
}

/* --- JSON ------------------------------------------------------------------------------------ */

static void print_line(json_t *j, size_t flags) {
    char *text = need(json_dumps(j, JSON_COMPACT | flags));
    puts(text);
    free(text);
}

static int print_json(const struct rows *r, json_t *list) {
    json_t *all = need(json_array()), *row;
    size_t i;
    json_array_foreach(list, i, row) {
        json_t *one = r->json == ROWS_ARRAY ? json_incref(row) : rows_format_fields(r, row);
        json_object_del(one, label);
        if (r->json == ROWS_DOCKER_LINES) print_line(one, JSON_SORT_KEYS);
        ensure(json_array_append_new(all, one) == 0);
    }
    if (r->json == ROWS_ARRAY && !r->stream) return render_json(all);
    if (r->json != ROWS_DOCKER_LINES) print_line(all, 0);
    json_decref(all);
    return EXIT_OK;
}

/* --- templates ------------------------------------------------------------------------------- */

static void add_cells(struct table_out *t, const char *line) {
    for (size_t i = 0; i < t->columns; i++) {
        size_t n = strcspn(line, "\t");
        table_cell(t, "%.*s", (int) n, line);
        line += n + (line[n] ? 1 : 0);
    }
}

static int add_row(struct table_out *t, const char *template, json_t *shown, struct err *err) {
    struct buf b;
    buf_init(&b, GO_TEMPLATE_OUT_MAX);
    int r = go_template_run(template, shown, &b, err);
    if (r == 0) add_cells(t, buf_str(&b));
    buf_fini(&b);
    json_decref(shown);
    return r;
}

/* The headings come from running the template on an object whose values are the column titles. */
static int print_template_table(const struct rows *r, const char *template, json_t *list,
                                struct err *err) {
    const char *heads[TABLE_COLUMNS_MAX] = {0};
    struct table_out t;
    json_t *names = headings(r), *row;
    size_t i, n = 1;
    struct buf b;
    buf_init(&b, GO_TEMPLATE_OUT_MAX);
    int e = go_template_run(template, names, &b, err);
    char *line = need(mem_strdup(buf_str(&b)));
    heads[0] = line;
    for (char *c = line; *c; c++) {
        if (*c != '\t') continue;
        *c = 0;
        if (n < TABLE_COLUMNS_MAX) heads[n++] = c + 1;
    }
    table_begin(&t, heads, n);
    json_array_foreach(list, i, row) if (e == 0) e =
        add_row(&t, template, rows_format_fields(r, row), err);
    if (e == 0)
        table_print(&t);
    else
        strv_fini(&t.cells);
    mem_free(line);
    buf_fini(&b);
    json_decref(names);
    return e;
}

static int print_template_per_row(const struct rows *r, const char *template, json_t *list,
                                  struct err *err) {
    json_t *row;
    size_t i;
    int e = 0;
    json_array_foreach(list, i, row) {
        struct buf b;
        json_t *shown = rows_format_fields(r, row);
        buf_init(&b, GO_TEMPLATE_OUT_MAX);
        e = go_template_run(template, shown, &b, err);
        if (e == 0) puts(buf_str(&b));
        buf_fini(&b);
        json_decref(shown);
        if (e < 0) break;
    }
    return e;
}

/* --- the default table, and a single field ---------------------------------------------------- */

static void format_field_into_buf(const struct rows *r, const struct field *f, json_t *row,
                                  struct buf *b) {
    json_auto_t *value = format_field(r, f, row);
    buf_reset(b);
    go_print(value, b);
}

static void print_table(const struct rows *r, json_t *list) {
    const struct field *columns[TABLE_COLUMNS_MAX];
    const char *heads[TABLE_COLUMNS_MAX];
    json_t *names = headings(r), *row;
    size_t i, n = 0;
    for (const struct field *f = r->fields; f->name; f++) {
        if (f->column != COLUMN && !(f->column == COLUMN_OF_SEVERAL && r->several)) continue;
        ensure(n < TABLE_COLUMNS_MAX);
        heads[n] = json_string_value(json_object_get(names, f->name));
        columns[n++] = f;
    }
    struct table_out t;
    struct buf b;
    buf_init(&b, SHOWN_MAX);
    table_begin(&t, heads, n);
    json_array_foreach(list, i, row) {
        for (size_t k = 0; k < n; k++) {
            format_field_into_buf(r, columns[k], row, &b);
            table_cell(&t, "%s", buf_str(&b));
        }
    }
    table_print(&t);
    buf_fini(&b);
    json_decref(names);
}

static void print_unique_field_values(const struct rows *r, json_t *list) {
    struct map seen = {0};
    struct buf b;
    json_t *row;
    size_t i;
    const struct field *only = r->fields;
    while (!str_eq(need(only->name), r->only)) only++;
    buf_init(&b, SHOWN_MAX);
    json_array_foreach(list, i, row) {
        format_field_into_buf(r, only, row, &b);
        if (!b.len || map_get(&seen, buf_str(&b))) continue;
        ensure(map_set(&seen, buf_str(&b), &seen) == 0);
        puts(render_printable(b.data));
    }
    buf_fini(&b);
    map_fini(&seen);
}

int rows_print(const struct rows *r, json_t *list) {
    struct err err = {0};
    const char *format = r->format && !str_eq(r->format, "table") ? r->format : r->table;
    int code = EXIT_OK;
    if (r->only)
        print_unique_field_values(r, list);
    else if (rows_is_json(format))
        code = print_json(r, list);
    else if (!format)
        print_table(r, list);
    else if (str_starts(format, table_word))
        (void) print_template_table(r, format + strlen(table_word), list, &err);
    else
        (void) print_template_per_row(r, format, list, &err);
    json_decref(list);
    return err.code ? args_error(r->usage, "--format: %s", err.text) : code;
}

int rows_format_streamed_row(const struct rows *r, json_t *row, struct buf *out) {
    struct err err = {0};
    if (rows_is_json(r->format)) {
        char *text = need(json_dumps(row, JSON_COMPACT | JSON_ENSURE_ASCII));
        buf_puts(out, text);
        free(text);
    } else if (str_starts(r->format, table_word)) {
        err_say(&err, -EINVAL, "streamed output cannot be a table: omit 'table'");
    } else {
        json_t *shown = rows_format_fields(r, row);
        if (go_template_run(r->format, shown, out, &err) < 0) ensure(err.code);
        json_decref(shown);
    }
    buf_putc(out, '\n');
    return err.code ? args_error(r->usage, "--format: %s", err.text) : 0;
}

/* --- how values are shown -------------------------------------------------------------------- */

static json_t *text(const char *s) {
    return need(json_string(s));
}

json_t *rows_age(json_t *value, const struct field_of *) {
    char age[RENDER_AGE_MAX];
    return text(render_age(json_integer_value(value), age));
}

json_t *rows_time(json_t *value, const struct field_of *) {
    const int64_t at = json_integer_value(value) / 1000;
    char s[TIMESTAMP_MAX];
    return text(at ? timestamp_local(at, "%Y-%m-%d %H:%M:%S %z %Z", s) : "");
}

json_t *rows_bytes(json_t *value, const struct field_of *) {
    char size[RENDER_BYTES_MAX];
    return text(render_bytes((uint64_t) json_integer_value(value), size));
}

json_t *rows_format_yes_no(json_t *value, const struct field_of *) {
    return text(json_is_true(value) ? "yes" : "no");
}

json_t *rows_format_first_item(json_t *value, const struct field_of *) {
    const char *first = json_string_value(json_array_get(value, 0));
    return need(
        json_sprintf("%s%s", first ? first : "", json_array_size(value) > 1 ? ", ..." : ""));
}

json_t *rows_format_key_value_pairs(json_t *value, const struct field_of *) {
    const char *key, *between = "";
    json_t *each;
    struct buf b;
    buf_init(&b, SHOWN_MAX);
    json_object_foreach(value, key, each) {
        buf_printf(&b, "%s%s=%s", between, key, json_string_value(each));
        between = ",";
    }
    json_t *all = text(buf_str(&b));
    buf_fini(&b);
    return all;
}

json_t *rows_labels_to_object(json_t *value, const struct field_of *) {
    json_t *object = need(json_object()), *each;
    size_t i;
    json_array_foreach(value, i, each)
        ensure(json_object_set(object, json_string_value(json_object_get(each, "key")),
                               json_object_get(each, "value")) == 0);
    return object;
}

json_t *rows_labels_to_string(json_t *value, const struct field_of *of) {
    json_t *object = rows_labels_to_object(value, of),
           *all = rows_format_key_value_pairs(object, of);
    json_decref(object);
    return all;
}

json_t *rows_operated_apps(json_t *, const struct field_of *of) {
    const json_t *apps = json_object_get(of->row, "apps");
    const char *app = json_string_value(json_object_get(of->row, "deploy_app"));
    struct buf b;
    buf_init(&b, 1 << 20);
    buf_puts(&b, app ? app : "");
    for (size_t i = 0; i < json_array_size(apps); i++)
        buf_printf(&b, "%s%s", i ? "," : "", json_string_value(json_array_get(apps, i)));
    json_t *text = need(json_string(buf_str(&b)));
    buf_fini(&b);
    return text;
}
