// SPDX-License-Identifier: Apache-2.0
#include "upgrade.h"

#include <errno.h>
#include <string.h>

#include "proto/base/str.h"

bool upgrade_allows_node(uint32_t supported, uint32_t current) {
    return supported >= STATE_VERSION_PREVIOUS && supported >= current;
}

int upgrade_check_node(const char *name, uint32_t supported, uint32_t current, struct err *why) {
    if (upgrade_allows_node(supported, current)) return 0;
    return err_say(why, -ENOTSUP,
                   "node %s runs a release of Orlop that is too old for this cluster; upgrade it",
                   name);
}

static bool is_default(const ProtobufCFieldDescriptor *f, const void *value) {
    switch ((int) f->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        return !*(const ProtobufCMessage *const *) value;
    case PROTOBUF_C_TYPE_STRING:
        return str_empty(*(const char *const *) value);
    case PROTOBUF_C_TYPE_BYTES:
        return !((const ProtobufCBinaryData *) value)->len;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        return memcmp(value, &(uint64_t){0}, sizeof(uint64_t)) == 0;
    default:
        return memcmp(value, &(uint32_t){0}, sizeof(uint32_t)) == 0;
    }
}

/* Returns how many values the field F of M would encode, and the first in *RET. */
static size_t values_of(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f,
                        const void **ret) {
    const void *quantifier = (const char *) m + f->quantifier_offset;
    *ret = (const char *) m + f->offset;
    if (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) return *(const uint32_t *) quantifier == f->id;
    if (f->label != PROTOBUF_C_LABEL_REPEATED) return !is_default(f, *ret);

    *ret = *(const void *const *) *ret;
    return *(const size_t *) quantifier;
}

static bool field_uses_number_from(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f,
                                   unsigned first) {
    const void *values;
    const size_t n = values_of(m, f, &values);
    if (f->id >= first) return n > 0;

    const unsigned *enums = values;
    for (size_t i = 0; f->type == PROTOBUF_C_TYPE_ENUM && i < n; i++)
        if (enums[i] >= first) return true;

    const ProtobufCMessage *const *messages = values;
    for (size_t i = 0; f->type == PROTOBUF_C_TYPE_MESSAGE && i < n; i++)
        if (messages[i] && upgrade_uses_number_from(messages[i], first)) return true;
    return false;
}

bool upgrade_uses_number_from(const ProtobufCMessage *m, unsigned first) {
    for (unsigned i = 0; i < m->descriptor->n_fields; i++)
        if (field_uses_number_from(m, &m->descriptor->fields[i], first)) return true;
    return false;
}

int upgrade_check_request(uint32_t method, const ProtobufCMessage *request, uint32_t current,
                          struct err *why) {
    if (upgrade_is_complete(current)) return 0;
    if (method < UPGRADE_FIRST_NEW_NUMBER &&
        !upgrade_uses_number_from(request, UPGRADE_FIRST_NEW_NUMBER))
        return 0;
    return err_say(why, -ENOTSUP,
                   "this request needs the newest release of Orlop on all nodes; upgrade or remove "
                   "those that `orlop node ls` shows with an older version");
}
