// SPDX-License-Identifier: Apache-2.0
/* Addresses of schedulers as people type them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/client/enroll.h"
#include "proto/base/mem.h"

static void test_addresses_have_a_port_and_ipv6_has_brackets(void **) {
    static const struct {
        const char *typed, *full, *shorter;
    } cases[] = {
        {"web1", "web1:7670", "web1"},
        {"192.0.2.1:7000", "192.0.2.1:7000", "192.0.2.1:7000"},
        {"192.0.2.1:7670", "192.0.2.1:7670", "192.0.2.1"},
        {"2001:db8::1", "[2001:db8::1]:7670", "2001:db8::1"},
        {"[2001:db8::1]", "[2001:db8::1]:7670", "2001:db8::1"},
        {"[2001:db8::1]:7000", "[2001:db8::1]:7000", "[2001:db8::1]:7000"},
        {"", "", NULL},
        {"web1:", "", NULL},
        {"web1:0", "", NULL},
        {"web1:65536", "", NULL},
        {":7670", "", NULL},
        {"[web1]", "", NULL},
        {"[2001:db8::1", "", NULL},
        {"[2001:db8::1]7000", "", NULL},
        {"fe80::1", "", NULL}, /* of which device? */
        {"ff02::1", "", NULL},
        {"web1 ", "web1:7670", "web1"},
        {"https://192.0.2.1:7670/\r\n", "192.0.2.1:7670", "192.0.2.1"},
        {"tls://web1", "web1:7670", "web1"},
        {"https://web1/path", "", NULL},
        {"web 1", "", NULL},
        {"300.1.1.1", "", NULL},
        {"https://", "", NULL},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        char full[ADDRESS_MAX], shorter[ADDRESS_MAX];
        assert_string_equal(address_with_port(cases[i].typed, full), cases[i].full);
        if (cases[i].shorter)
            assert_string_equal(address_without_default_port(full, shorter), cases[i].shorter);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses_have_a_port_and_ipv6_has_brackets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
