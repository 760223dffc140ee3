// SPDX-License-Identifier: Apache-2.0
/* Validators for single manifest fields, shared by the Compose loader and manifest validation. The planner and the
 * agent rely on them. They are pure, and return -EINVAL with a message that quotes the value. */
#ifndef ORLOP_PROTO_MODEL_VALUE_H
#define ORLOP_PROTO_MODEL_VALUE_H

#include <stdint.h>

#include "proto/base/err.h"

/* True if the subnets overlap. Prefix lengths are 0 to 32. */
static inline bool value_subnets_overlap(uint32_t a, uint32_t a_len, uint32_t b, uint32_t b_len) {
    uint32_t shorter = a_len < b_len ? a_len : b_len;
    return shorter == 0 || (a ^ b) >> (32 - shorter) == 0;
}

must_use int value_image(const char *s, struct err *err);
must_use int value_user(const char *s, struct err *err);
must_use int value_group(const char *s, struct err *err);    /* a name */
must_use int value_apparmor(const char *s, struct err *err); /* name of a profile */
must_use int value_signal(const char *s, struct err *err);
must_use int value_capability(const char *s, struct err *err);
must_use int value_ulimit(const char *s, struct err *err);
must_use int value_variable(const char *s, struct err *err); /* environment variable name */

must_use int value_service(const char *s, struct err *err);
must_use int value_container(const char *s, struct err *err); /* container_name */
must_use int value_hostname(const char *s, struct err *err);  /* less strict than DNS */
must_use int value_alias(const char *s, struct err *err);     /* network alias */
must_use int value_resource(const char *s, struct err *err);  /* name of a network, a secret, ... */
must_use int value_volume(const char *s,
                          struct err *err); /* also allows placeholders: template.h */

must_use int value_path(const char *s, struct err *err);   /* absolute: working_dir, a source */
must_use int value_target(const char *s, struct err *err); /* absolute, without "..", not "/" */
must_use int value_address(const char *s, struct err *err);
must_use int value_ipv4(const char *s, struct err *err);
/* Does not check for conflicts with nodes or other networks. */
must_use int value_subnet(const char *s, struct err *err);
must_use int value_mac(const char *s, struct err *err); /* unicast only */
must_use int value_mac_or_zero(const char *s, struct err *err);
must_use int value_interface(const char *s, struct err *err);    /* the name of a network device */
must_use int value_host_address(const char *s, struct err *err); /* or "host-gateway" */

/* CDI, SPEC.md: "vendor.com/class", and the name of a device of that kind. */
must_use int value_device_kind(const char *s, struct err *err);
must_use int value_device_name(const char *s, struct err *err);

enum { VALUE_CPUSET_MAX = 256 };                           /* with its NUL */
must_use int value_cpuset(const char *s, struct err *err); /* "0-2,5" */
/* True if WHOLE contains all CPUs of PART. False if either is malformed, like "3-1" or "1,,2". */
bool value_cpuset_is_within(const char *part, const char *whole);
/* Validates a volume's `driver_opts`. TYPE, DEVICE and O are as for mount(8). */
must_use int value_volume_options(const char *type, const char *device, const char *o,
                                  struct err *err);
/* True if the comma-separated LIST contains WORD. */
bool value_has_word(const char *list, const char *word);

must_use int value_seccomp_action(const char *s, struct err *err);
must_use int value_seccomp_operator(const char *s, struct err *err);

#endif
