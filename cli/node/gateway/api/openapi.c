// SPDX-License-Identifier: Apache-2.0
#include "openapi.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/output/render.h"
#include "message.h"
#include "proto/base/mem.h"

/* Takes ownership of VALUE. */
static void put(json_t *to, const char *key, json_t *value) {
    ensure(json_object_set_new(to, key, value) == 0);
}

/* --- schemas ----------------------------------------------------------------------------------- */

static json_t *schema_of_enum(const ProtobufCEnumDescriptor *d) {
    json_t *names = need(json_array());
    for (unsigned i = 0; i < d->n_values; i++) {
        char name[64];
        snprintf(name, sizeof name, "%s", d->values[i].name);
        for (char *p = name; *p; p++) *p = (char) tolower((unsigned char) *p);
        ensure(json_array_append_new(names, json_string(name)) == 0);
    }
    return json_pack("{s:s, s:o}", "type", "string", "enum", names);
}

static json_t *schema_of_message(json_t *schemas, const ProtobufCMessageDescriptor *d);

static json_t *schema_of_value(json_t *schemas, const ProtobufCFieldDescriptor *f) {
    switch (f->type) {
    case PROTOBUF_C_TYPE_STRING:
        return json_pack("{s:s}", "type", "string");
    case PROTOBUF_C_TYPE_BYTES:
        return json_pack("{s:s, s:s*}", "type", "string", "contentEncoding",
                         render_is_text(f) ? NULL : "base16");
    case PROTOBUF_C_TYPE_MESSAGE:
        return schema_of_message(schemas, f->descriptor);
    case PROTOBUF_C_TYPE_BOOL:
        return json_pack("{s:s}", "type", "boolean");
    case PROTOBUF_C_TYPE_ENUM:
        return schema_of_enum(f->descriptor);
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        if (render_is_address(f->name))
            return json_pack("{s:s, s:s}", "type", "string", "format", "ipv4");
        return json_pack("{s:s, s:i, s:I}", "type", "integer", "minimum", 0, "maximum",
                         (json_int_t) UINT32_MAX);
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        return json_pack("{s:s, s:s}", "type", "integer", "format", "int32");
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64: /* values of 2^63 and above are JSON strings */
        return json_pack("{s:[s,s], s:s, s:i, s:s}", "type", "integer", "string", "format",
                         "uint64", "minimum", 0, "pattern", "^[0-9]+$");
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
        return json_pack("{s:s, s:s}", "type", "integer", "format", "int64");
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        break;
    }
    return json_pack("{s:s}", "type", "number");
}

static json_t *type_of_field(json_t *schemas, const ProtobufCFieldDescriptor *f) {
    const ProtobufCMessageDescriptor *pair = f->descriptor;
    if (message_is_map(f))
        return json_pack("{s:s, s:o}", "type", "object", "additionalProperties",
                         schema_of_value(schemas, &pair->fields[1]));
    json_t *one = schema_of_value(schemas, f);
    return f->label == PROTOBUF_C_LABEL_REPEATED
               ? json_pack("{s:s, s:o}", "type", "array", "items", one)
               : one;
}

/* The comments in proto/schema, sorted by field (field_descriptions.cmake). */
static const struct description {
    const char *field; /* "Message.field" */
    const char *text;
} descriptions[] = {
#include "field_descriptions.h"
};

static int compare_description(const void *field, const void *row) {
    return strcmp(field, ((const struct description *) row)->field);
}

static const char *name_without_package(const ProtobufCMessageDescriptor *d) {
    return strchr(d->name, '.') + 1;
}

static json_t *schema_of_field(json_t *schemas, const ProtobufCMessageDescriptor *d,
                               const ProtobufCFieldDescriptor *f) {
    json_t *schema = need(type_of_field(schemas, f));
    auto_free char *field = need(mem_printf("%s.%s", name_without_package(d), f->name));
    const struct description *row = bsearch(field, descriptions, array_len(descriptions),
                                            sizeof *descriptions, compare_description);
    if (row) put(schema, "description", json_string(row->text));
    return schema;
}

/* Adds D to SCHEMAS if it is missing, and returns a $ref to it. Additional properties stay allowed,
 * because later versions add fields. */
static json_t *schema_of_message(json_t *schemas, const ProtobufCMessageDescriptor *d) {
    const char *name = name_without_package(d);
    if (!json_object_get(schemas, name)) {
        json_t *properties = need(json_object());
        put(schemas, name, json_pack("{s:s, s:o}", "type", "object", "properties", properties));
        for (unsigned i = 0; i < d->n_fields; i++)
            put(properties, d->fields[i].name, schema_of_field(schemas, d, &d->fields[i]));
    }
    return json_pack("{s:o}", "$ref", json_sprintf("#/components/schemas/%s", name));
}

/* --- operations -------------------------------------------------------------------------------- */

static json_t *content(const char *type, json_t *schema) {
    return json_pack("{s:{s:o*}}", type, "schema", schema);
}

static json_t *parameters(json_t *schemas, const struct api_call *call, bool query) {
    json_t *all = need(json_pack("[{s:s}]", "$ref", "#/components/parameters/Tenant"));
    for (unsigned i = 0; query && i < call->request->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &call->request->fields[i];
        if (f->type == PROTOBUF_C_TYPE_MESSAGE) continue;
        ensure(json_array_append_new(
                   all, json_pack("{s:s, s:s, s:o}", "name", f->name, "in", "query", "schema",
                                  schema_of_field(schemas, call->request, f))) == 0);
    }
    return all;
}

static json_t *success_response(json_t *schemas, const struct api_call *call) {
    json_t *answer = call->answer ? schema_of_message(schemas, call->answer) : NULL;
    if (api_call_is_socket(call))
        return json_pack("{s:s, s:o, s:o, s:o*}", "description",
                         "A WebSocket. The first message is x-request. Data travels in binary "
                         "messages; if x-output is defined, those from the server begin with 1 for "
                         "stdout or 2 for stderr. The client's text messages are x-input. The "
                         "server's are x-output (x-input if undefined) or an Error.",
                         "x-request", schema_of_message(schemas, call->request), "x-input",
                         schema_of_message(schemas, api_call_input(call)), "x-output", answer);
    if (call->flow == FLOW_MANY)
        return json_pack(
            "{s:s, s:o, s:o}", "description",
            "Events whose data is x-data, then one named `end`, or `error` with an Error.",
            "x-data", answer, "content",
            content("text/event-stream", json_pack("{s:s}", "type", "string")));
    return json_pack("{s:s, s:o}", "description", "Done.", "content",
                     content(answer ? "application/json" : "application/octet-stream", answer));
}

static json_t *operation(json_t *schemas, const struct api_call *call, bool get, bool open) {
    bool socket = api_call_is_socket(call), upload = call->flow == FLOW_UPLOAD;
    json_t *o = need(json_pack("{s:o, s:[s#], s:o, s:o, s:{s:o, s:{s:s}}}", "operationId",
                               json_sprintf("%s%s", get && !socket ? "get-" : "", call->name),
                               "tags", call->name, (int) strcspn(call->name, "-"), "description",
                               json_sprintf("For %s%s.",
                                            open            ? "anybody"
                                            : call->viewers ? "viewers and admins"
                                                            : "admins",
                                            call->tenants && !open ? ", including tenants" : ""),
                               "parameters", parameters(schemas, call, upload || (get && !socket)),
                               "responses", socket ? "101" : "200", success_response(schemas, call),
                               "default", "$ref", "#/components/responses/Error"));
    if (open) put(o, "security", json_array());
    if (!get)
        put(o, "requestBody",
            json_pack(
                "{s:o}", "content",
                upload ? content("application/octet-stream", NULL)
                       : content("application/json", schema_of_message(schemas, call->request))));
    return o;
}

void openapi_add(json_t *document, const struct api_call *call, bool open) {
    json_t *schemas = json_object_get(json_object_get(document, "components"), "schemas"),
           *item = need(json_object());
    auto_free char *path = need(mem_printf(API_ROOT "%s", call->name));
    if (api_call_takes_get(call)) put(item, "get", operation(schemas, call, true, open));
    if (!api_call_is_socket(call)) put(item, "post", operation(schemas, call, false, open));
    put(json_object_get(document, "paths"), path, item);
}

json_t *openapi_new(void) {
    static const char frame[] =
        "{\"openapi\": \"3.1.0\","
        " \"info\": {\"title\": \"Orlop\", \"version\": \"" ORLOP_VERSION
        "\", \"description\": \"See 'orlop help api'.\"},"
        " \"security\": [{\"token\": []}], \"paths\": {}, \"components\": {"
        "  \"securitySchemes\": {\"token\": {\"type\": \"http\", \"scheme\": \"bearer\"}},"
        "  \"parameters\": {\"Tenant\": {\"name\": \"Orlop-Tenant\", \"in\": \"header\","
        "   \"description\": \"An admin acts for this tenant.\", \"schema\": {\"type\": "
        "\"string\"}}},"
        "  \"responses\": {\"Error\": {\"description\": \"Refused, or failed.\", \"content\":"
        "   {\"application/json\": {\"schema\": {\"$ref\": \"#/components/schemas/Error\"}}}}},"
        "  \"schemas\": {\"Error\": {\"type\": \"object\", \"required\": [\"error\"], "
        "\"properties\":"
        "   {\"error\": {\"type\": \"object\", \"required\": [\"code\", \"message\"], "
        "\"description\": \"why the request failed: a code for programs and a message for users\", "
        "\"properties\":"
        "    {\"code\": {\"type\": \"string\"}, \"message\": {\"type\": \"string\"}}}}}}}}";
    return need(json_loads(frame, 0, NULL));
}
