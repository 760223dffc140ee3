// SPDX-License-Identifier: Apache-2.0
/* The value types and shorthands of the key tables in schema.c and schema_extension.c. */
#ifndef ORLOP_CLI_COMPOSE_SCHEMA_TYPES_H
#define ORLOP_CLI_COMPOSE_SCHEMA_TYPES_H

#include "schema.h"

#define K(x) (1U << (x))
constexpr unsigned ANY_SCALAR = K(CF_NULL) | K(CF_BOOL) | K(CF_INT) | K(CF_FLOAT) | K(CF_STR);
constexpr unsigned NUMBER = K(CF_INT) | K(CF_FLOAT);
#define KEYS(array) .keys = (array), .n = array_len(array)
#define WORDS(...)                                                                                 \
    (const char *const[]) {                                                                        \
        __VA_ARGS__, NULL                                                                          \
    }
#define DOES .use = CF_DOES
#define PARTLY(text) .use = CF_PARTLY, .why = (text)
#define ONLY(text, ...) PARTLY(text), .done = WORDS(__VA_ARGS__)
#define ALL(...) ONLY(__VA_ARGS__), .flags = CF_ALL_WORDS
#define WARNS(text) .use = CF_WARNS, .why = (text)
#define HARMLESS(text) WARNS(text), .flags = CF_QUIET
#define REFUSES(text) .use = CF_REFUSES, .why = (text)

#define TEXT .type = &t_text
#define FLAG .type = &t_flag
#define BOOL .type = &t_bool
#define INT .type = &t_int
#define NUM .type = &t_number
#define SIZE .type = &t_size
#define DURATION .type = &t_duration
#define LIST .type = &t_list, .item = &i_text
#define TEXTS .type = &t_texts, .item = &i_text
#define NUMBERED .type = &t_list, .item = &i_text_or_number
#define KEYVALUE .type = &t_keyvalue, .item = &i_text, .value = &i_scalar
#define OPTIONS .type = &t_options, .value = &i_text_or_number
#define OBJECT(t) .type = &t_object, .table = &(t)
#define OBJECTS(i) .type = &t_objects, .item = &(i)

static const struct cf_type t_text = {K(CF_STR), .canon = cf_canon_text};
static const struct cf_type t_text_null = {K(CF_STR) | K(CF_NULL), .canon = cf_canon_text};
static const struct cf_type t_text_number = {K(CF_STR) | NUMBER, .canon = cf_canon_text};
static const struct cf_type t_text_int = {K(CF_STR) | K(CF_INT), .canon = cf_canon_text};
static const struct cf_type t_text_bool = {K(CF_STR) | K(CF_BOOL), .canon = cf_canon_text};
static const struct cf_type t_scalar = {ANY_SCALAR, .canon = cf_canon_text};
static const struct cf_type t_flag = {K(CF_BOOL) | K(CF_STR), .canon = cf_canon_bool};
static const struct cf_type t_bool = {K(CF_BOOL), .canon = cf_canon_bool};
static const struct cf_type t_int = {K(CF_INT) | K(CF_STR), .canon = cf_canon_int};
static const struct cf_type t_int_number = {NUMBER | K(CF_STR), .canon = cf_canon_int};
static const struct cf_type t_int_only = {K(CF_INT), .canon = cf_canon_int};
static const struct cf_type t_number = {NUMBER | K(CF_STR), .canon = cf_canon_number};
static const struct cf_type t_size = {NUMBER | K(CF_STR), .canon = cf_canon_size};
static const struct cf_type t_size_int = {K(CF_INT) | K(CF_STR), .canon = cf_canon_size};
static const struct cf_type t_size_text = {K(CF_STR), .canon = cf_canon_size};
static const struct cf_type t_duration = {K(CF_STR), .canon = cf_canon_duration, .keep = true};
static const struct cf_type t_mode = {NUMBER | K(CF_STR), .canon = cf_canon_mode, .keep = true};
static const struct cf_type t_list = {K(CF_SEQ), .canon = cf_canon_texts};
static const struct cf_type t_texts = {K(CF_STR) | K(CF_SEQ), CF_MERGE_TEXTS, cf_canon_texts,
                                       false};
static const struct cf_type t_keyvalue = {K(CF_MAP) | K(CF_SEQ), CF_MERGE_KEYVALUE, cf_canon_map,
                                          false};
static const struct cf_type t_env = {K(CF_MAP) | K(CF_SEQ), CF_MERGE_KEYVALUE, cf_canon_env, false};
static const struct cf_type t_args = {K(CF_MAP) | K(CF_SEQ), CF_MERGE_KEYVALUE, cf_canon_args,
                                      false};
static const struct cf_type t_contexts = {K(CF_MAP) | K(CF_SEQ), CF_MERGE_KEYVALUE,
                                          cf_canon_contexts, false};
static const struct cf_type t_options = {K(CF_MAP), .canon = cf_canon_map};
static const struct cf_type t_object = {K(CF_MAP), .canon = cf_canon_object};
static const struct cf_type t_object_null = {K(CF_MAP) | K(CF_NULL), .canon = cf_canon_object};
static const struct cf_type t_objects = {K(CF_SEQ), .canon = cf_canon_objects};
static const struct cf_type t_named = {K(CF_MAP), .canon = cf_canon_named};
static const struct cf_type t_command = {K(CF_NULL) | K(CF_STR) | K(CF_SEQ), CF_MERGE_REPLACE,
                                         cf_canon_command, true};
static const struct cf_type t_egress = {K(CF_STR) | K(CF_SEQ), CF_MERGE_REPLACE, cf_canon_texts,
                                        true};
static const struct cf_type t_test = {K(CF_STR) | K(CF_SEQ), CF_MERGE_REPLACE, cf_canon_test,
                                      false};
static const struct cf_type t_build = {K(CF_STR) | K(CF_MAP), CF_MERGE_BUILD, cf_canon_build, true};
static const struct cf_type t_ports = {K(CF_SEQ), .canon = cf_canon_ports};
static const struct cf_type t_port = {NUMBER | K(CF_STR) | K(CF_MAP), .canon = cf_canon_object};
static const struct cf_type t_volumes = {K(CF_SEQ), .canon = cf_canon_volumes};
static const struct cf_type t_text_object = {K(CF_STR) | K(CF_MAP), .canon = cf_canon_object};
static const struct cf_type t_uses = {K(CF_SEQ), .canon = cf_canon_uses};
static const struct cf_type t_depends = {K(CF_SEQ) | K(CF_MAP), CF_MERGE_NAMES, cf_canon_depends,
                                         false};
static const struct cf_type t_networks = {K(CF_SEQ) | K(CF_MAP), CF_MERGE_NAMES, cf_canon_networks,
                                          false};
static const struct cf_type t_env_files = {K(CF_STR) | K(CF_SEQ), CF_MERGE_TEXTS,
                                           cf_canon_env_files, false};
static const struct cf_type t_hosts = {K(CF_SEQ) | K(CF_MAP), CF_MERGE_HOSTS, cf_canon_hosts,
                                       false};
static const struct cf_type t_host = {K(CF_STR) | K(CF_SEQ), .canon = cf_canon_text};
static const struct cf_type t_ulimits = {K(CF_MAP), .canon = cf_canon_ulimits};
static const struct cf_type t_ulimit = {K(CF_INT) | K(CF_STR) | K(CF_MAP), CF_MERGE_LIMITS,
                                        cf_canon_object, false};
static const struct cf_type t_devices = {K(CF_SEQ), .canon = cf_canon_devices};
static const struct cf_type t_gpus = {K(CF_STR) | K(CF_SEQ), .canon = cf_canon_gpus};
static const struct cf_type t_count = {K(CF_STR) | K(CF_INT), .canon = cf_canon_count};
static const struct cf_type t_provider_options = {K(CF_MAP), .canon = cf_canon_options};
static const struct cf_type t_provider_option = {K(CF_STR) | NUMBER | K(CF_BOOL) | K(CF_SEQ),
                                                 .canon = cf_canon_texts};
static const struct cf_type t_logging = {K(CF_MAP), CF_MERGE_LOGGING, cf_canon_object, false};
static const struct cf_type t_subnets = {K(CF_SEQ), CF_MERGE_SUBNETS, cf_canon_objects, false};
static const struct cf_type t_external = {K(CF_BOOL) | K(CF_STR) | K(CF_MAP),
                                          .canon = cf_canon_external};
static const struct cf_type t_flags_list = {K(CF_SEQ), CF_MERGE_REPLACE, cf_canon_texts, false};
static const struct cf_type t_extends = {K(CF_STR) | K(CF_MAP), .canon = cf_canon_none};
static const struct cf_type t_per_replica = {K(CF_BOOL) | K(CF_STR), .canon = cf_canon_per_replica};
static const struct cf_type t_include = {K(CF_SEQ), .canon = cf_canon_none};

static const struct cf_key i_text = {"", TEXT};
static const struct cf_key i_scalar = {"", .type = &t_scalar};
static const struct cf_key i_text_or_number = {"", .type = &t_text_number};

extern const struct cf_table cf_orlop_table, cf_orlop_mount_table;

#endif
