// SPDX-License-Identifier: Apache-2.0
/* cli/screen/rows.h - lists: a table, JSON, names alone, or what a template of Go makes of each row.
 *
 * Role     a verb makes an object a row, and that is what `--format json` prints. Its table of FIELDS says how
 *          people see it: names for templates, columns, headings. A new field is one entry there.
 * Thread   one.
 */
#ifndef ORLOP_CLI_ROWS_H
#define ORLOP_CLI_ROWS_H

#include <jansson.h>

#include "cli/args.h"
#include "runtime/base/buf.h"

struct field_of {
    json_t *row;
    const struct field *field;
    bool whole; /* --no-trunc */
};

enum column { COLUMN_NONE, COLUMN, COLUMN_OF_SEVERAL /* nodes, as a rule: rows.several */ };

struct field {
    const char *name; /* in templates: Docker's, where it has one */
    const char *key;  /* in the row: "created_unix_ms", "inventory.kernel"; NULL: NAME */
    /* For people: a new reference. VALUE is borrowed, and NULL when the row has none. SHOW NULL: as it is. */
    json_t *(*show)(json_t *value, const struct field_of *of);
    enum column column; /* of the table that is printed unless a template says otherwise */
    const char *head;   /* its heading; NULL: "ExitCode" is EXIT CODE */
};

enum rows_json {
    ROWS_ARRAY,        /* the rows as they are */
    ROWS_DOCKER_LINES, /* FIELDS as people see them, an object a line */
    ROWS_DOCKER_ARRAY, /* the same as one array, on a line */
};

struct rows {
    const struct usage *usage;
    const struct field *fields; /* ends without a name */
    const char *format;         /* as people gave it; NULL: a table */
    const char *table;          /* the template of that; NULL: the columns of FIELDS */
    const char *only;           /* -q: this field alone, each value once; NULL: all */
    enum rows_json json;
    bool several, whole, stream; /* STREAM: another list follows, so JSON has a line a list */
};

#define ROWS_FORMAT_HELP "a template of Go: '{{.Name}}', 'table {{.Name}}\\t...'"
/* `--format X` for a verb that has fields. */
#define ROWS_FORMAT(to)                                                                            \
    { 0, "format", "table|json|TEMPLATE", OPT_TEXT, to, ROWS_FORMAT_HELP }

/* Before anything is asked for: FORMAT is one that there is. 0 or EXIT_USAGE. */
must_use int rows_check(const struct usage *u, const char *format);
/* FORMAT is "json". */
bool rows_is_json(const char *format);
/* LIST: objects; taken. "Label" in one is for {{.Label "tier"}}, and JSON leaves it out. An exit code. */
int rows_print(const struct rows *r, json_t *list);
/* Of a list that comes row by row: what FORMAT, which rows_check has seen, makes of ROW, with a newline. 0, or an
 * exit code with the reason printed. */
must_use int rows_line(const struct rows *r, json_t *row, struct buf *out);
/* ROW as people see it, with the names of FIELDS. A new reference. */
json_t *rows_shown(const struct rows *r, json_t *row);

/* LIST in the order of KEY, a text of each row: "web-2" before "web-10". Returns LIST. */
json_t *rows_sort(json_t *list, const char *key);

/* For struct field.show: */
json_t *rows_age(json_t *value, const struct field_of *of); /* unix ms: "3 minutes ago" */
json_t *rows_time(json_t *value,
                  const struct field_of *of); /* the same: "2026-01-31 08:00:00 +0000 UTC" */
json_t *rows_bytes(json_t *value, const struct field_of *of); /* "1.5 GiB" */
json_t *rows_yes(json_t *value, const struct field_of *of);   /* "yes", "no" */
json_t *rows_first(json_t *value, const struct field_of *of); /* of a list: "shop, ..." */
json_t *rows_pairs(json_t *value, const struct field_of *of); /* of an object: "a=1,b=2" */
/* Lists of {"key", "value"}, as messages have labels: an object. */
json_t *rows_label(json_t *value, const struct field_of *of);
/* The same: "a=1,b=2". */
json_t *rows_labels(json_t *value, const struct field_of *of);

#endif
