// SPDX-License-Identifier: Apache-2.0
#include "qmp.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "runtime/image/json.h"
#include "vm.h"

/* {"QMP": {"version": {"qemu": {"major": 7, ...}, ...}, ...}} */
static int handle_greeting(struct vmm_monitor *m, const json_t *qmp, struct err *err) {
    static const char answer[] = "{\"execute\":\"qmp_capabilities\"}\n"; /* enables events */
    json_t *qemu = json_object_get(json_object_get(qmp, "version"), "qemu");
    json_int_t major = json_integer_value(json_object_get(qemu, "major"));
    if (major < VM_QEMU_MAJOR_MIN)
        return err_say(err, -EPROTO, "QEMU %d is too old: micro-VMs need %d or newer", (int) major,
                       VM_QEMU_MAJOR_MIN);
    snprintf(m->version, sizeof m->version, "%d.%d", (int) major,
             (int) json_integer_value(json_object_get(qemu, "minor")));
    /* The next read detects a closed socket. */
    (void) fd_write_all(m->fd, answer, sizeof answer - 1);
    return 0;
}

/* {"event": "SHUTDOWN", "data": {"guest": true, "reason": "guest-reset"}, ...} */
static int handle_event(struct vmm_monitor *m, const json_t *line, struct err *err) {
    const char *event = json_string_value(json_object_get(line, "event"));
    const json_t *data = json_object_get(line, "data");
    const char *reason = json_string_value(json_object_get(data, "reason"));
    if (!event) return 0;
    if (str_eq(event, "SHUTDOWN"))
        m->end = reason && str_eq(reason, "guest-reset") ? VMM_END_RESET : VMM_END_OFF;
    if (str_eq(event, "RESUME")) m->stop_requested = false;
    if (str_eq(event, "BLOCK_IO_ERROR"))
        m->disk_full = json_is_true(json_object_get(data, "nospace"));
    if (!str_eq(event, "STOP") || m->stop_requested || m->end != VMM_END_UNSET) return 0;
    /* QEMU would keep running with a guest that never continues. */
    return err_say(err, -EPROTO, "QEMU stopped the guest: %s",
                   m->disk_full ? "the node's disk is full" : "KVM or a virtual device failed");
}

/* {"return": {}}, {"return": {"status": "completed", ...}}, {"error": {"desc": "...", ...}} */
static void handle_response(struct vmm_monitor *m, const json_t *line) {
    const json_t *good = json_object_get(line, "return"), *bad = json_object_get(line, "error");
    const char *text = good ? json_string_value(json_object_get(good, "status"))
                            : json_string_value(json_object_get(bad, "desc"));
    if (!good && !bad) return;
    if (!m->greeted) { /* the response to qmp_capabilities */
        m->greeted = true;
        return;
    }
    m->answer = good ? 1 : -EPROTO;
    snprintf(m->text, sizeof m->text, "%s", text ? text : "");
}

int qmp_handle_line(struct vmm_monitor *m, const char *line, size_t n, struct err *err) {
    auto_json json_t *j = NULL;
    int r = image__json_load(line, n, "QEMU's monitor", &j, err);
    if (r < 0) return r == -ENOMEM ? r : -EPROTO;
    json_t *qmp = json_object_get(j, "QMP");
    if (qmp) return handle_greeting(m, qmp, err);
    handle_response(m, j);
    return handle_event(m, j, err);
}

int qmp_receive(struct vmm_monitor *m, struct err *err) {
    char bytes[4096];
    ssize_t n = read(m->fd, bytes, sizeof bytes);
    if (n < 0 && (errno == EINTR || errno == EAGAIN)) return 0;
    if (n <= 0) return -EPIPE;
    if (buf_add(&m->in, bytes, (size_t) n) < 0)
        return err_say(err, -EPROTO, "QEMU's monitor: a line of more than %d bytes", VMM_LINE_MAX);
    for (char *end; (end = memchr(m->in.data, '\n', m->in.len));) {
        size_t length = (size_t) (end - m->in.data);
        int r = qmp_handle_line(m, m->in.data, length, err);
        if (r < 0) return r;
        buf_consume(&m->in, length + 1);
        if (!m->in.len) return 0;
    }
    return 0;
}
