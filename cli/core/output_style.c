// SPDX-License-Identifier: Apache-2.0
#include "output_style.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/str.h"

enum choice { AUTO, NEVER, ALWAYS };

static struct {
    enum choice ansi, redrawn;
    bool quiet;
} looks;

int style_set(const char *ansi, const char *progress, struct err *err) {
    if (ansi && !str_eq(ansi, "auto") && !str_eq(ansi, "never") && !str_eq(ansi, "always"))
        return err_say(err, -EINVAL, "--ansi: '%s' is not auto, never or always", ansi);
    if (progress && !str_eq(progress, "auto") && !str_eq(progress, "tty") &&
        !str_eq(progress, "plain") && !str_eq(progress, "quiet"))
        return err_say(err, -EINVAL, "--progress: '%s' is not auto, tty, plain or quiet", progress);
    if (ansi) looks.ansi = str_eq(ansi, "never") ? NEVER : str_eq(ansi, "always") ? ALWAYS : AUTO;
    if (progress) {
        looks.quiet = str_eq(progress, "quiet");
        looks.redrawn = str_eq(progress, "tty") ? ALWAYS : str_eq(progress, "auto") ? AUTO : NEVER;
    }
    return 0;
}

bool style_colored(int fd) {
    if (looks.ansi != AUTO) return looks.ansi == ALWAYS;
    return isatty(fd) && !getenv("NO_COLOR");
}

bool style_can_redraw_progress(int fd) {
    const char *term = getenv("TERM");
    if (looks.redrawn != AUTO) return looks.redrawn == ALWAYS;
    return looks.ansi != NEVER && isatty(fd) && term && !str_eq(term, "dumb");
}

bool style_quiet(void) {
    return looks.quiet;
}
