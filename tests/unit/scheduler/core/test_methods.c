// SPDX-License-Identifier: Apache-2.0
/* Each method has one row, and each row says everything. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "bus.pb-c.h"
#include "images.pb-c.h"
#include "problems.pb-c.h"
#include "scheduler/api/scope.h"
#include "scheduler/core/feature.h"
#include "scheduler/methods.h"
#include "snapshot_api.pb-c.h"
#include "snapshot_pack.pb-c.h"
#include "source.pb-c.h"
#include "team.pb-c.h"
#include "variables.pb-c.h"

static const ProtobufCEnumDescriptor *const enums[] = {
    &orlop__method__descriptor,          &orlop__snapshot_method__descriptor,
    &orlop__pack_method__descriptor,     &orlop__backup_method__descriptor,
    &orlop__images_method__descriptor,   &orlop__build_method__descriptor,
    &orlop__problems_method__descriptor, &orlop__traffic_method__descriptor,
    &orlop__history_method__descriptor,  &orlop__data_method__descriptor,
    &orlop__programs_method__descriptor, &orlop__sandbox_method__descriptor,
    &orlop__usage_method__descriptor,    &orlop__source_method__descriptor,
    &orlop__team_method__descriptor,     &orlop__variable_method__descriptor,
    &orlop__preview_method__descriptor,  &orlop__sso_method__descriptor,
    &orlop__syslog_method__descriptor};

static const char *name_of(const struct method *m) {
    for (size_t i = 0; m->number && i < array_len(enums); i++) {
        const ProtobufCEnumValue *v =
            protobuf_c_enum_descriptor_get_value(enums[i], (int) m->number);
        if (v) return v->name;
    }
    return NULL;
}

static void test_each_method_has_one_row(void **) {
    size_t n = 0;
    for (size_t i = 0; i < array_len(enums); i++)
        for (unsigned k = 0; k < enums[i]->n_values; k++) {
            const ProtobufCEnumValue *v = &enums[i]->values[k];
            if (v->value && !method_lookup((uint32_t) v->value))
                fail_msg("%s has no row in proto/model/methods.def", v->name);
            n += v->value != 0;
        }
    assert_int_equal(method_table[n].number, 0);
    assert_null(method_lookup(0));
}

static bool takes_a_tenant(const struct method *m) {
    struct arena a;
    arena_init(&a, 1 << 16);
    ProtobufCMessage *req = arena_alloc(&a, m->request->sizeof_message);
    assert_non_null(req);
    protobuf_c_message_init(m->request, req);
    int r = scope_apply_tenant("acme", req, &a, NULL);
    arena_fini(&a);
    return r == 0;
}

static bool is_for_people(const struct method *m) {
    /* Only the CLI speaks the protocol of builds. */
    if (protobuf_c_enum_descriptor_get_value(&orlop__build_method__descriptor, (int) m->number))
        return false;
    /* Its response refers to the table of programs that the CLI has. */
    if (m->number == ORLOP__PROGRAMS_METHOD__NODE_PROGRAMS) return false;
    return (m->need == NEED_READ || m->need == NEED_WRITE) &&
           m->number != ORLOP__METHOD__FOR_TENANT;
}

static const char *fault_of(const struct method *m) {
    bool by_node = m->by == BY_NODE || m->by == BY_TRUSTED_NODE;
    bool for_tenants = m->tenants == TENANTS_MAY || m->tenants == TENANTS_BY_ADMIN;
    if (!m->need || !m->effect || !m->tenants || !m->by || !m->node || !m->request)
        return "a column is not said";
    if (!m->flow) return "its flow is not said";
    if (!m->answer !=
        (m->flow == FLOW_DOWNLOAD || m->flow == FLOW_PIPE || m->flow == FLOW_INTERNAL))
        return "its flow and its answer do not agree";
    if ((m->flow != FLOW_INTERNAL) != is_for_people(m))
        return "FLOW_INTERNAL is for what people do not ask, and for all of that";
    if (by_node != (m->node != NODE_NONE))
        return "NODE_NONE is for what no node answers, and for all of that";
    if (m->effect == METHOD_WRITES && m->need == NEED_READ)
        return "a viewer could change something";
    if (m->effect == METHOD_READS && m->by == BY_THIS) return "only the leader can ask a majority";
    if (m->effect == METHOD_READS && m->node == NODE_ONCE)
        return "its input is lost while a majority is asked";
    if (for_tenants && m->need != NEED_READ && m->need != NEED_WRITE)
        return "tenants have people alone";
    if (for_tenants && !takes_a_tenant(m)) return "its request has no field `tenant` or `app`";
    return NULL;
}

static void test_each_row_says_everything_and_agrees_with_itself(void **) {
    for (size_t i = 0; method_table[i].number; i++) {
        const struct method *m = &method_table[i];
        const char *name = name_of(m), *fault = name ? fault_of(m) : "it is of no method";
        if (fault) fail_msg("row %zu (%s): %s", i, name ? name : "?", fault);
    }
}

static size_t count_bindings(const struct method_binding *b, const struct method *m) {
    size_t n = 0;
    for (; b->number; b++) {
        if (b->number != m->number) continue;
        n++;
        assert_true(!b->handler != !b->entry);
        if (b->handler) continue;
        assert_ptr_equal(
            protobuf_c_message_descriptor_get_field(&orlop__entry__descriptor, b->entry)
                ->descriptor,
            m->request);
        assert_ptr_equal(
            protobuf_c_message_descriptor_get_field_by_name(m->request, "request")->descriptor,
            &orlop__request_id__descriptor);
    }
    return n;
}

static void test_each_method_is_bound_once(void **) {
    for (const struct method *m = method_table; m->number; m++) {
        size_t n = count_bindings(sched_core_methods, m);
        feature_each (f, methods) n += count_bindings(f->methods, m);
        bool optional =
            m->flow == FLOW_INTERNAL && (m->by == BY_NODE || !strncmp(name_of(m), "FOR_", 4));
        if (n > 1 || (!n && !optional)) fail_msg("%s has %zu bindings", name_of(m), n);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_method_is_bound_once),
        cmocka_unit_test(test_each_method_has_one_row),
        cmocka_unit_test(test_each_row_says_everything_and_agrees_with_itself),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
