// SPDX-License-Identifier: Apache-2.0
#include "microvm.h"

#include <errno.h>
#include <string.h>
#include <sys/utsname.h>

#include "proto/base/str.h"
#include "proto/platform/program.h"

enum { TIMEOUT_MS = 900000, OUTPUT_MAX = 8192 };

static int run_vm_check_program(char output[static OUTPUT_MAX], struct err *err) {
    char name[] = "orlop-vm-check", path[PROGRAM_PATH_MAX];
    struct utsname u;
    if (uname(&u) == 0 && !str_eq(u.machine, "x86_64"))
        return err_say(err, -ENOTSUP, "micro-VMs need an x86-64 processor");
    int r = program_find(name, "../runtime", path, err);
    if (r < 0) return r;
    r = program_capture(path, (const char *[]){name, NULL}, "", TIMEOUT_MS, output, OUTPUT_MAX);
    if (r > 0) return err_say(err, -EIO, "%s exited with code %d", name, r);
    return r < 0 ? err_set(err, r, "cannot run %s", name) : 0;
}

static enum doctor_severity severity_of(const char *grade) {
    if (str_eq(grade, "ok")) return DOCTOR_OK;
    return str_eq(grade, "note") ? DOCTOR_NOTE : DOCTOR_ERROR;
}

void doctor_check_microvm(doctor_report_fn say, void *ctx) {
    char output[OUTPUT_MAX] = "", *rest = output;
    struct err err = {0};
    int r = run_vm_check_program(output, &err);
    for (char *line; (line = strsep(&rest, "\n"));) {
        const char *grade = strsep(&line, "\t"), *text = strsep(&line, "\t");
        if (line) say(ctx, severity_of(grade), "microvm", text, line);
    }
    if (r < 0) say(ctx, DOCTOR_ERROR, "microvm", err.text, "");
}
