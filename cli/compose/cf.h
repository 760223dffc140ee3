// SPDX-License-Identifier: Apache-2.0
/* Internals of the Compose loader (cf: Compose file). Every stage works on a tree of cf_node, which records source
 * positions. An "issue" is an error or a warning.
 * The project's arena owns all nodes and strings. When it is exhausted, cf_alloc() does a longjmp to cf_guard(),
 * which reports an issue. Callers therefore need no out-of-memory path, but must not hold resources that the project
 * does not own across an allocation.
 * cf_alloc(), cf_get(), cf_enter() and cf_tick() also jump when options.time_ms is used up; long loops must call one
 * of them. */
#ifndef ORLOP_CLI_COMPOSE_CF_H
#define ORLOP_CLI_COMPOSE_CF_H

#include <setjmp.h>
#include <stddef.h>
#include <stdint.h>
#include <yaml.h>

#include "compose.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"

enum {
    CF_ARENA_BYTES = 256 << 20,
    CF_FILE_BYTES = 16 << 20,
    CF_NODES = 1000000,               /* of one document, aliases expanded */
    CF_DEPTH = 256,                   /* nesting depth */
    CF_UPLOAD_ARENA_BYTES = 32 << 20, /* for uploads, which share one process */
    CF_FILES = 1000,                  /* read in one load */
    CF_PORTS = 65536,                 /* of a service, before the next entry is read */
    CF_ISSUES = 200,                  /* kept; the rest is counted */
    CF_PATH = 2048,
    CF_STEPS = 300, /* components of a key path */
};

enum cf_kind {
    CF_NULL = 1,
    CF_BOOL,
    CF_INT,
    CF_FLOAT,
    CF_STR,
    CF_MAP,
    CF_SEQ,
};

enum cf_tag { CF_TAG_NONE, CF_TAG_RESET, CF_TAG_OVERRIDE };

/* Decides how a value is printed in YAML, and whether it is made absolute. */
enum cf_unit {
    CF_UNIT_NONE,
    CF_UNIT_NS,
    CF_UNIT_BYTES,
    CF_UNIT_MODE,
    CF_UNIT_PATH, /* CF_STR: a host path */
};

struct cf_node {
    uint8_t kind, tag, unit;
    bool negative : 1;     /* CF_INT: the value is -u */
    bool decimal : 1;      /* CF_INT: written in decimal */
    bool fixed : 1;        /* CF_MAP: keys are the specification's; x-* are extensions */
    bool open : 1;         /* still being parsed */
    bool bad : 1;          /* already reported; later stages skip it */
    bool was_relative : 1; /* a path, before it was made absolute */
    bool has_origin : 1;   /* it was computed from variables: cf_origin_of() */
    bool of_env_file : 1;  /* a variable that a service's env file sets */
    uint32_t file;         /* number in the project's files */
    uint32_t line, column; /* of the key for a mapping's value, of the item in a list; 1-based */
    uint32_t n, cap;       /* entries or items */
    union {
        uint32_t size;   /* reading: nodes in this subtree */
        uint32_t origin; /* afterwards, with `has_origin`: its index in the project's origins */
    };
    uint32_t height; /* reading: levels */
    union {
        bool b;
        uint64_t u;
        double f;
        const char *s;
        struct cf_entry *entries;
        struct cf_node **items;
    };
    uint32_t *index; /* of a mapping with many entries; see node.c */
};

struct cf_entry {
    const char *key;
    struct cf_node *value;
};

struct cf_env { /* variable scope chain; the first match wins */
    const struct cf_node *vars;
    const struct cf_env *next;
};

struct cf_file {
    const char *path; /* as given or joined; what messages show */
    const char
        *base; /* host paths in it are relative to this directory; relative to the project's */
    const struct cf_env *env; /* scope for interpolation */
    char *text;               /* heap */
    size_t len;
    bool private;  /* an env file: messages show none of its lines */
    bool secret;   /* encrypted or stored: messages show no part of a value either */
    bool optional; /* an env file that may be absent */
    bool had_bom;  /* the UTF-8 byte order mark, which TEXT no longer has */
};

struct cf_stored_file {
    const char *path;      /* as stored */
    const char *full_path; /* NULL until it is needed */
    const char *data;      /* with a NUL after it */
    size_t len;
};

struct cf_step { /* path component: a key, or NULL and a list index */
    const char *key;
    size_t item;
};

struct compose_project {
    struct arena arena;
    jmp_buf *jump;
    int64_t until_ns; /* deadline in thread CPU time; 0: none */
    unsigned ticks;
    yaml_parser_t parser; /* cf_guard() frees libyaml's memory in these two */
    yaml_event_t event;
    bool parsing, event_live;

    const struct compose_options *options; /* only while loading */
    sops_decrypt_fn *decrypt;
    enum compose_sops_values sops_values;
    bool permissive;
    const struct compose_upload *sent; /* uploaded files, under CF_UPLOAD_DIR */
    size_t n_sent;
    struct compose_frozen *held; /* frozen file contents (compose_freeze_writable_files), or NULL */
    struct cf_file **files;
    uint32_t n_files, cap_files;

    struct compose_issue issues[CF_ISSUES + 1]; /* the last is reserved for out of memory */
    size_t n_issues, n_dropped, n_errors, n_printed;
    struct cf_step steps[CF_STEPS];
    size_t n_steps;
    char path[CF_PATH];             /* cf_path() writes it */
    struct cf_node *relative_binds; /* service -> target -> source; NULL: none */
    const struct cf_node *whole;    /* finished model, for looking up issue paths */
    const struct cf_node
        *per_replica; /* a `per_replica: true`, which the model omits; NULL: none */
    const char *per_replica_path;

    size_t pending_len;
    char *pending;                              /* heap: the secret being read */
    char *no_memory, *no_memory_kind, *nothing; /* preallocated error strings */

    const char *name, *directory, *cwd;
    const struct cf_node *paths; /* the project's Compose files */
    const char *given_directory; /* before resolving symlinks */
    bool uninterpolated;         /* options.no_interpolate: variables stay as they are */
    struct cf_node *environ;     /* the process's environment */
    struct cf_env env;           /* COMPOSE_PROJECT_NAME, the environment, the env files */
    struct cf_env env_os, env_dot, env_stored, env_defaults;
    const struct cf_node *env_files; /* the numbers of the files in env_dot */
    bool env_files_named;            /* by the user, instead of .env */
    struct cf_stored_file *stored_files;
    size_t n_stored_files;
    bool stored_fetched, lacks_variables;
    bool shell_overrides, is_commit, is_preview; /* from the options */
    struct cf_node *origins;                     /* a list: cf_origin_of() */
    struct cf_node *used;                        /* the names of the variables that were read */
    bool survey;                                 /* as in the options, which end with the load */
    struct cf_node *missing_variables, *missing_files; /* maps without values; NULL: none */
    bool name_is_guess;                                /* `name:` could not be interpolated */
    struct cf_node *inactive;                          /* services whose profiles are not active */
    struct cf_node *unselected; /* those that compose_select() has left out; NULL: none */
    struct cf_node *unset;      /* unset variables already warned about */
    struct cf_node *variables; /* name -> struct compose_variable as a mapping; options.variables */
    const struct compose_variable *variable_list;
    struct cf_node *extended; /* files read by extends: path -> their services */
    struct cf_node *model;    /* canonical */
};

/* memory */
void *cf_alloc(struct compose_project *c, size_t n); /* zeroed */
char *cf_strndup(struct compose_project *c, const char *s, size_t n);
char *cf_strdup(struct compose_project *c, const char *s);
char *cf_printf(struct compose_project *c, const char *fmt, ...) printf_like(2, 3);
[[noreturn]] void cf_no_memory(struct compose_project *c);
/* For uploads: charges N bytes held elsewhere to the arena's budget. */
void cf_charge(struct compose_project *c, size_t n);
void cf_limit_time(struct compose_project *c, unsigned cpu_ms); /* 0: no limit */
bool cf_is_late(const struct compose_project *c);
[[noreturn]] void cf_no_time(struct compose_project *c);
static inline void cf_tick(struct compose_project *c) {
    enum { TICKS_PER_CHECK = 32 };
    if (c->until_ns && ++c->ticks % TICKS_PER_CHECK == 0 && cf_is_late(c)) cf_no_time(c);
}
/* Run FN; 0, or -ENOMEM with an issue when it ran out of memory or time. */
must_use int cf_guard(struct compose_project *c, void (*fn)(struct compose_project *c, void *arg),
                      void *arg);

void cf_no_memory_issue(struct compose_project *c);
struct compose_project *cf_project_new(void); /* NULL: no memory */

/* A string that grows, in the arena. */
struct cf_text {
    char *s;
    size_t len, cap;
};
void cf_text_add(struct compose_project *c, struct cf_text *t, const char *s, size_t n);
void cf_text_putc(struct compose_project *c, struct cf_text *t, char ch);
const char *cf_text_str(struct compose_project *c, struct cf_text *t); /* never NULL */

/* node.c: the tree. New nodes take their position from AT (NULL = none). */
struct cf_node *cf_new(struct compose_project *c, enum cf_kind kind, const struct cf_node *at);
struct cf_node *cf_new_str(struct compose_project *c, const char *s, const struct cf_node *at);
struct cf_node *cf_new_int(struct compose_project *c, int64_t v, const struct cf_node *at);
struct cf_node *cf_new_bool(struct compose_project *c, bool b, const struct cf_node *at);
struct cf_node *cf_copy(struct compose_project *c, const struct cf_node *n);
/* Ignores key order, and compares numbers by value (8 equals 8.0). */
bool cf_equal(const struct cf_node *a, const struct cf_node *b);
struct cf_node *cf_get(const struct cf_node *map,
                       const char *key); /* NULL: no such key, or no map */
void cf_put(struct compose_project *c, struct cf_node *map, const char *key, struct cf_node *v);
void cf_del(struct cf_node *map, const char *key);
void cf_push(struct compose_project *c, struct cf_node *seq, struct cf_node *v);
const char *cf_get_str(const struct cf_node *map,
                       const char *key);                      /* NULL: not there, not a string */
bool cf_get_bool(const struct cf_node *map, const char *key); /* false: not there */
bool cf_is_empty(const struct cf_node *n);                    /* null "" [] {} false 0 */
const char *cf_kind_name(const struct cf_node *n);            /* "a list" */
static inline bool cf_is(const struct cf_node *n, enum cf_kind k) {
    return n && n->kind == k;
}
static inline bool cf_is_number(const struct cf_node *n) {
    return cf_is(n, CF_INT) || cf_is(n, CF_FLOAT);
}
int64_t cf_int(const struct cf_node *n); /* of CF_INT, clamped to the range */
double cf_number(const struct cf_node *n);

/* scalar.c */
void cf_resolve_plain(struct compose_project *c, struct cf_node *n, const char *s);
/* Converts a scalar to a string. Returns NULL for null, lists and mappings. */
const char *cf_scalar_text(struct compose_project *c, const struct cf_node *n);
bool cf_parse_number(const char *s, double *ret); /* a finite decimal number */

/* issues.c */
void cf_issue(struct compose_project *c, const struct cf_node *at, const char *kind,
              const char *fmt, ...) printf_like(4, 5);
void cf_warn(struct compose_project *c, const struct cf_node *at, const char *kind, const char *fmt,
             ...) printf_like(4, 5);
/* For an ignored setting: a repeated text is merged into its first warning. cf_warn does that for the kind "ignored". */
void cf_warn_once(struct compose_project *c, const struct cf_node *at, const char *kind,
                  const char *text);
void cf_issue_at(struct compose_project *c, uint32_t file, uint32_t line, uint32_t column,
                 const char *kind, const char *text);
void cf_sort_issues(struct compose_project *c); /* by source position */
/* Tracks the key path for messages. Pass the result to cf_leave(). The path is formatted only when an issue needs
 * it. */
static inline size_t cf_enter_step(struct compose_project *c, const char *key, size_t item) {
    cf_tick(c);
    size_t mark = c->n_steps++;
    if (mark < CF_STEPS) c->steps[mark] = (struct cf_step){key, item};
    return mark;
}
static inline size_t cf_enter(struct compose_project *c, const char *key) {
    return cf_enter_step(c, key, 0);
}
static inline size_t cf_enter_item(struct compose_project *c, size_t i) {
    return cf_enter_step(c, NULL, i);
}
static inline void cf_leave(struct compose_project *c, size_t mark) {
    c->n_steps = mark;
}
const char *cf_path(struct compose_project *c); /* as text; one that is too long is cut */

/* yaml.c: the documents of a file, one tree each, into SEQ. False after an issue. */
bool cf_yaml_read(struct compose_project *c, uint32_t file, struct cf_node *seq);

#define CF_UPLOAD_DIR "/(sent)"
/* file.c: access(2) and fd_read_file, for local or uploaded files. */
must_use int cf_file_exists(struct compose_project *c, const char *path);
must_use int cf_file_bytes(struct compose_project *c, const char *path, size_t max, char **ret,
                           size_t *ret_len);
bool cf_file_is_executable(struct compose_project *c, const char *path);
/* Reports an error at AT if the mount source PATH is an uploaded file. */
void cf_refuse_sent_path(struct compose_project *c, const struct cf_node *at, const char *path);

/* file.c: read PATH into a new file record, shown as SHOWN; its number, or -1 after an issue at AT
 * (NULL = none). */
int64_t cf_file_read(struct compose_project *c, const char *path, const char *shown,
                     const char *base, const struct cf_node *at);
int64_t cf_file_of_text(struct compose_project *c, const char *path, const char *base,
                        const char *text, size_t len);
/* Converts the text of FILE to UTF-8, as cf_file_read does. Returns FILE, or -1 after an issue at AT. */
int64_t cf_file_decode(struct compose_project *c, int64_t file, const struct cf_node *at);
const struct cf_file *cf_file(const struct compose_project *c, uint32_t file);

/* frozen_files.c: tests whether PATH is frozen, reads through c->held, and records the mounts of MODEL (before profiles
 * apply). */
bool cf_is_frozen(const struct compose_project *c, const char *path);
must_use int cf_frozen_read_file(struct compose_project *c, const char *path, size_t max,
                                 char **ret, size_t *ret_len);
void cf_frozen_add_writable_mounts(struct compose_project *c, const struct cf_node *model);

/* path.c: lexical work on paths */
char *cf_path_clean(struct compose_project *c, const char *path);
char *cf_path_join(struct compose_project *c, const char *dir, const char *path); /* cleaned */
char *cf_path_dir(struct compose_project *c, const char *path);
bool cf_path_is_fixed(const char *path); /* absolute, ~, drive letter, \\ */
/* As the canonical form prints it: "./x", "../x", ".". */
char *cf_path_relative(struct compose_project *c, const char *dir, const char *path);

/* Makes a canonical host path absolute and expands ~. Returns NULL if that is impossible. */
const char *cf_path_expand(struct compose_project *c, const char *path);

/* interpolate.c */
const char *cf_env_get(const struct cf_env *env, const char *name);
/* Replaces invalid UTF-8 in S, the value of NAME, by U+FFFD and warns. S may be NULL. */
const char *cf_utf8(struct compose_project *c, const char *name, const char *s,
                    const struct cf_node *at);
/* Returns a scope that searches ENV, then VARS. */
const struct cf_env *cf_env_append(struct compose_project *c, const struct cf_env *env,
                                   const struct cf_node *vars);
/* S with ${...} replaced, or NULL after an issue at AT. */
const char *cf_interpolate(struct compose_project *c, const char *s, const struct cf_env *env,
                           const struct cf_node *at);
void cf_interpolate_tree(struct compose_project *c, struct cf_node *n, const struct cf_env *env);
/* Records the variables that N references in c->variables. */
void cf_note_variables(struct compose_project *c, const struct cf_node *n);

/* dotenv.c: add what FILE says to VARS. ENV is looked at first in ${...}, and for a bare KEY.
 * False after an issue. RAW: values verbatim. */
bool cf_dotenv(struct compose_project *c, uint32_t file, const struct cf_env *env, bool raw,
               struct cf_node *vars);
/* The same for the LEN bytes of TEXT, the plaintext of FILE. */
bool cf_dotenv_parse(struct compose_project *c, uint32_t file, const char *text, size_t len,
                     const struct cf_env *env, bool raw, struct cf_node *vars);
/* sops_env.c: the same for an encrypted FILE. */
bool cf_dotenv_load_encrypted(struct compose_project *c, uint32_t file, const struct cf_env *env,
                              bool raw, struct cf_node *vars);

/* interpolate.c. The value of a variable that AT uses, or NULL. */
const char *cf_variable(struct compose_project *c, const struct cf_env *env, const char *name,
                        const struct cf_node *at);
/* A string with the value of NAME, or a null if it is unset, for a key that passes the variable on. */
struct cf_node *cf_pass_variable(struct compose_project *c, const char *name,
                                 const struct cf_node *at);
/* NULL, or the "text" that N had before its interpolation, and the values of its "variables". N may be NULL. */
const struct cf_node *cf_origin_of(const struct compose_project *c, const struct cf_node *n);
/* Interpolates S, and records the origin in N. NULL after an error. */
const char *cf_interpolate_into(struct compose_project *c, const char *s, const struct cf_env *env,
                                struct cf_node *n);

/* stored.c. Asks for the variables of APP, unless that was done. True: env_stored has got some. */
bool cf_stored_fetch(struct compose_project *c, const char *app);
/* The stored file that takes the place of the host path PATH, or NULL. */
const struct cf_stored_file *cf_stored_find_file(struct compose_project *c, const char *path);
void cf_note_missing_variable(struct compose_project *c, const char *name);
/* True during a survey, if the file does not exist. It is then noted as missing. */
bool cf_survey_lacks_file(struct compose_project *c, const char *path);
/* Like cf_file_read. */
int64_t cf_stored_open_env_file(struct compose_project *c, const struct cf_stored_file *stored,
                                const struct cf_node *at);
/* The stored variables if PATH is the project's .env, which then need not exist; otherwise NULL. */
const struct cf_node *cf_stored_additions_to(struct compose_project *c, const char *path);

/* decrypt.c. Returns the plaintext of the *LEN bytes of DATA, and sets *LEN; NULL after an issue, or if AT is in an optional
 * file that counts as missing. Frees c->pending. */
char *cf_decrypt(struct compose_project *c, const char *name, const char *data, size_t *len,
                 bool as_json, const struct cf_node *at);
void cf_refuse_ciphertext(struct compose_project *c, const struct cf_node *at, const char *name,
                          const char *value, size_t len);

#endif
