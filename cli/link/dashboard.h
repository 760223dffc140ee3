// SPDX-License-Identifier: Apache-2.0
/* cli/link/dashboard.h - where the HTTP API and its page are, and tokens for them. [any] */
#ifndef ORLOP_CLI_LINK_DASHBOARD_H
#define ORLOP_CLI_LINK_DASHBOARD_H

#include "token_make.h"

enum { DASHBOARD_URL_MAX = 320, DASHBOARD_LINK_MS = 3600 * 1000 };

struct dashboard {
    char url[DASHBOARD_URL_MAX]; /* without a slash at its end */
    bool elsewhere;              /* it is the loopback of another machine */
    char token[TOKEN_TEXT_MAX];
};

/* The scheduler listens from now on, and has a token as WISH says. An exit code with the reason printed. */
must_use int dashboard_open(struct cli *cli, const struct token_wish *wish, struct dashboard *ret);
/* For `orlop dev`: a link for an admin, where a person reads it. In a file it would be a secret in a log. */
void dashboard_greet(struct cli *cli);

#endif
