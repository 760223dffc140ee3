// SPDX-License-Identifier: Apache-2.0
#include "inspect_print.h"

#include <stdio.h>
#include <string.h>

#include "go_template.h"
#include "proto/base/mem.h"
#include "render.h"
#include "rows.h"

int inspect_check_format(const struct usage *u, const char *format) {
    struct err err = {0};
    if (!format || rows_is_json(format)) return 0;
    if (!strstr(format, "{{"))
        return args_error(u, "--format: '%s' is neither json nor a template such as '{{.Name}}'",
                          format);
    return go_template_check(format, &err) < 0 ? args_error(u, "--format: %s", err.text) : 0;
}

int inspect_print(const struct usage *u, const char *format, json_t *own, json_t *docker) {
    struct err err = {0};
    struct buf b;
    if (!format || rows_is_json(format)) {
        json_decref(docker);
        return render_json(own);
    }
    ensure(json_object_update_missing(docker, own) == 0);
    buf_init(&b, GO_TEMPLATE_OUT_MAX);
    int r = go_template_run(format, docker, &b, &err);
    if (r == 0) puts(buf_str(&b));
    buf_fini(&b);
    json_decref(docker);
    json_decref(own);
    return r < 0 ? args_error(u, "--format: %s", err.text) : 0;
}
