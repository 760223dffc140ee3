// SPDX-License-Identifier: Apache-2.0
/* What the scheduler, the gateway and the guest must agree on about sandboxes. */
#ifndef ORLOP_PROTO_MODEL_SANDBOX_H
#define ORLOP_PROTO_MODEL_SANDBOX_H

#define SANDBOX_SERVICE "sandbox" /* the only service of a sandbox's app */

/* Paths in the guest. The settings are {"user": NAME, "start": COMMAND, "env": {NAME: VALUE}}. They are rewritten when
 * saved memory resumes as another sandbox. */
#define SANDBOX_DAEMON "/run/orlop/sandboxd"
#define SANDBOX_SETTINGS "/run/orlop/sandbox.json"
#define SANDBOX_START_LOG "/run/orlop/start.log" /* the output of the start command */

#define SANDBOX_KEY_PREFIX "e2b_" /* replaces that of an API token; SDK 2.45 accepts no other key */

enum {
    SANDBOX_DAEMON_PORT = 49983, /* fixed by E2B's protocol */
    SANDBOX_ID_LEN = 20,         /* hexadecimal digits */
    SANDBOX_SHORT_ID_LEN = 8,    /* for read-only users */
};

#endif
