// SPDX-License-Identifier: Apache-2.0
/* Type-checked access to untrusted JSON. Rejects malformed, oversized or deeply nested text and duplicate keys. Type
 * errors name the key. Returned values are borrowed from the document. */
#ifndef ORLOP_RUNTIME_IMAGE_JSON_H
#define ORLOP_RUNTIME_IMAGE_JSON_H

#include <jansson.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/str.h"

static inline void image__auto_json(json_t **j) {
    json_decref(*j);
}
#define auto_json __attribute__((cleanup(image__auto_json)))

/* Applies the stricter tenant limits (-EFBIG), because the agent parses the document repeatedly while other
 * operations wait. */
must_use int image__json_admit(const char *data, size_t n, const char *what, struct err *err);

/* DATA needs no NUL. WHAT names the document in messages. -EINVAL, -EFBIG, -ENOMEM. */
must_use int image__json_load(const char *data, size_t n, const char *what, json_t **ret,
                              struct err *err);
/* The same with another size limit than IMAGE_JSON_MAX. */
must_use int image__json_load_up_to(const char *data, size_t n, size_t max, const char *what,
                                    json_t **ret, struct err *err);

/* Members of OBJ. An absent or null one gives NULL (0, nothing added) and success. -EINVAL. */
must_use int image__json_string(const json_t *obj, const char *key, const char **ret,
                                struct err *err);
must_use int image__json_u64(const json_t *obj, const char *key, uint64_t *ret, struct err *err);
must_use int image__json_object(const json_t *obj, const char *key, json_t **ret, struct err *err);
must_use int image__json_array(const json_t *obj, const char *key, json_t **ret, struct err *err);
must_use int image__json_strv(const json_t *obj, const char *key, struct strv *ret,
                              struct err *err);
must_use int image__json_keys(const json_t *obj, const char *key, struct strv *ret,
                              struct err *err);

/* Compact text, members in the order they were set. NULL when out of memory; mem_free. */
must_use char *image__json_text(const json_t *j);

#endif
