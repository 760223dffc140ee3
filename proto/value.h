// SPDX-License-Identifier: Apache-2.0
/* proto/value.h - is one text of a manifest what its field wants?
 *
 * Role     the same answer and sentence for the Compose file, which knows the line, and for the
 *          manifest's check, which knows the service. The planner and the agent trust it.
 * Thread   [any]. Pure.
 * Errors   -EINVAL and a sentence that quotes the text.
 */
#ifndef ORLOP_PROTO_VALUE_H
#define ORLOP_PROTO_VALUE_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/base/err.h"

/* Have the subnets A/A_LEN and B/B_LEN an address in common? Lengths are 0 to 32. */
static inline bool value_subnets_meet(uint32_t a, uint32_t a_len, uint32_t b, uint32_t b_len) {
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
must_use int value_variable(const char *s, struct err *err); /* of the environment: its name */

must_use int value_service(const char *s, struct err *err);
must_use int value_container(const char *s, struct err *err); /* container_name */
must_use int value_hostname(const char *s, struct err *err);  /* more than a name in DNS */
must_use int value_alias(const char *s, struct err *err);     /* a name of somebody in a network */
must_use int value_resource(const char *s, struct err *err);  /* name of a network, a secret, ... */
must_use int value_volume(const char *s,
                          struct err *err); /* the same, or one for each replica: template.h */

must_use int value_path(const char *s, struct err *err);   /* absolute: working_dir, a source */
must_use int value_target(const char *s, struct err *err); /* absolute, without "..", not "/" */
must_use int value_address(const char *s, struct err *err);
must_use int value_ipv4(const char *s, struct err *err);
/* One that a network can have, as far as that does not depend on the node or on other networks. */
must_use int value_subnet(const char *s, struct err *err);
must_use int value_mac(const char *s, struct err *err);          /* of one device, not of a group */
must_use int value_interface(const char *s, struct err *err);    /* the name of a network device */
must_use int value_host_address(const char *s, struct err *err); /* or "host-gateway" */

/* CDI, SPEC.md: "vendor.com/class", and the name of a device of that kind. */
must_use int value_device_kind(const char *s, struct err *err);
must_use int value_device_name(const char *s, struct err *err);

enum { VALUE_CPUSET_MAX = 256 };                           /* with its NUL */
must_use int value_cpuset(const char *s, struct err *err); /* "0-2,5" */
/* WHOLE has all processors of PART. False, too, where one of them is malformed, as "3-1" or "1,,2". */
bool value_cpuset_is_within(const char *part, const char *whole);
/* Of a volume's `driver_opts`: TYPE, DEVICE and O as mount(8) has them. */
must_use int value_volume_options(const char *type, const char *device, const char *o,
                                  struct err *err);
/* Is WORD one of LIST's, with commas between them? */
bool value_has_word(const char *list, const char *word);

must_use int value_seccomp_action(const char *s, struct err *err);
must_use int value_seccomp_operator(const char *s, struct err *err);

#endif
