// SPDX-License-Identifier: Apache-2.0
/* Prints lists as a table, JSON, names only or a Go template. A command supplies one JSON object per row, and a
 * table of fields that defines template names, columns and headings. */
#ifndef ORLOP_CLI_OUTPUT_ROWS_H
#define ORLOP_CLI_OUTPUT_ROWS_H

#include <jansson.h>

#include "cli/core/args.h"
#include "proto/base/buf.h"

struct field_of {
    json_t *row;
    const struct field *field;
    bool whole; /* --no-trunc */
};

enum column {
    COLUMN_NONE,
    COLUMN,
    COLUMN_OF_SEVERAL /* only if rows.several, usually for nodes */
};

struct field {
    const char *name; /* in templates: Docker's, where it has one */
    const char *key;  /* in the row: "created_unix_ms", "inventory.kernel"; NULL: NAME */
    /* Optional formatter; returns a new reference. VALUE is borrowed, and NULL if missing. */
    json_t *(*show)(json_t *value, const struct field_of *of);
    enum column column; /* presence in the default table */
    const char *head;   /* its heading; NULL: "ExitCode" is EXIT CODE */
};

enum rows_json {
    ROWS_ARRAY,        /* the rows as they are */
    ROWS_DOCKER_LINES, /* formatted fields, one object per line */
    ROWS_DOCKER_ARRAY, /* the same as one array, on a line */
};

struct rows {
    const struct usage *usage;
    const struct field *fields; /* terminated by a NULL name */
    const char *format;         /* --format; NULL: a table */
    const char *table;          /* default table template; NULL: the columns of FIELDS */
    const char *only;           /* -q: this field alone, each value once; NULL: all */
    enum rows_json json;
    bool several, whole, stream; /* STREAM: more lists follow, so JSON has one per line */
};

#define ROWS_FORMAT_HELP "Go template: '{{.Name}}', 'table {{.Name}}\\t...'"
/* The --format option of a command that prints rows. */
#define ROWS_FORMAT(to)                                                                            \
    { 0, "format", "table|json|TEMPLATE", OPT_TEXT, to, ROWS_FORMAT_HELP }

/* Validates FORMAT before any request. 0 or EXIT_USAGE. */
must_use int rows_check_format(const struct usage *u, const char *format);
bool rows_is_json(const char *format);
/* Takes LIST, an array of objects. "Label" is only for templates. Returns an exit code. */
int rows_print(const struct rows *r, json_t *list);
/* Appends one streamed ROW and a newline to OUT; call rows_check_format first. Prints errors and returns an exit code. */
must_use int rows_format_streamed_row(const struct rows *r, json_t *row, struct buf *out);
/* Returns a new object with ROW's formatted fields. */
json_t *rows_format_fields(const struct rows *r, json_t *row);

/* Sorts LIST in place by KEY in natural order ("web-2" before "web-10"), and returns it. */
json_t *rows_sort(json_t *list, const char *key);

/* For struct field.show: */
/* The app of a deploy token, or those of a developer. */
json_t *rows_operated_apps(json_t *value, const struct field_of *of);
json_t *rows_age(json_t *value, const struct field_of *of); /* unix ms: "3 minutes ago" */
json_t *rows_time(json_t *value,
                  const struct field_of *of); /* the same: "2026-01-31 08:00:00 +0000 UTC" */
json_t *rows_bytes(json_t *value, const struct field_of *of);         /* "1.5 GiB" */
json_t *rows_format_yes_no(json_t *value, const struct field_of *of); /* "yes", "no" */
json_t *rows_format_first_item(json_t *value,
                               const struct field_of *of); /* of a list: "shop, ..." */
json_t *rows_format_key_value_pairs(json_t *value,
                                    const struct field_of *of); /* of an object: "a=1,b=2" */
/* Converts a list of {"key", "value"} to an object. */
json_t *rows_labels_to_object(json_t *value, const struct field_of *of);
/* The same: "a=1,b=2". */
json_t *rows_labels_to_string(json_t *value, const struct field_of *of);

#endif
