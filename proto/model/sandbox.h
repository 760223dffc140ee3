// SPDX-License-Identifier: Apache-2.0
/* What the scheduler, the gateway and the guest must agree on about sandboxes. */
#ifndef ORLOP_PROTO_MODEL_SANDBOX_H
#define ORLOP_PROTO_MODEL_SANDBOX_H

#define SANDBOX_SERVICE "sandbox" /* the only service of a sandbox's app */

/* Paths in the guest. The settings are {"user": NAME, "start": COMMAND, "ready": COMMAND, "ready_ms": TIMEOUT,
 * "env": {NAME: VALUE}}. They are rewritten when saved memory resumes as another sandbox. */
#define SANDBOX_DAEMON "/run/orlop/sandboxd"
#define SANDBOX_SETTINGS "/run/orlop/sandbox.json"
#define SANDBOX_START_LOG "/run/orlop/start.log" /* the output of the start command */

/* The leader follows a *job* of the daemon with "GET PATH?start=BYTES". The response waits a while for news, and its
 * body is the job's log from that offset. Its status is 202 while the job runs or more of the log is left, then 200, or
 * 500 with the two headers. A build that has not begun gives 404. */
#define SANDBOX_READY_PATH "/ready"
#define SANDBOX_BUILD_PATH "/build"            /* POST starts it: {"steps": [], "free_bytes": N} */
#define SANDBOX_BUILD_FILE_PATH "/build/files" /* PUT, with the hash as `path` */
#define SANDBOX_JOB_ERROR_HEADER "Orlop-Error"
#define SANDBOX_JOB_STEP_HEADER "Orlop-Step"

#define SANDBOX_DEFAULT_TAG "default"
#define SANDBOX_KEY_PREFIX "e2b_" /* replaces that of an API token; SDK 2.45 accepts no other key */

enum {
    SANDBOX_DAEMON_PORT = 49983,      /* fixed by E2B's protocol */
    SANDBOX_INTERPRETER_PORT = 49999, /* the same */
    SANDBOX_DEFAULT_DISK_MIB = 2048,
    SANDBOX_HOST_MAX = 255, /* of SandboxSettings.request_host */
    SANDBOX_JOB_LOG_MAX = 1 << 20,
    SANDBOX_JOB_RESPONSE_MAX = 64 << 10, /* of the log */
    SANDBOX_ID_LEN = 20,                 /* hexadecimal digits */
    SANDBOX_SHORT_ID_LEN = 8,            /* for read-only users */
};

#endif
