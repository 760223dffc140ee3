// SPDX-License-Identifier: Apache-2.0
/* Gets the URL of the dashboard and HTTP API, and an access token. */
#ifndef ORLOP_CLI_CLIENT_DASHBOARD_H
#define ORLOP_CLI_CLIENT_DASHBOARD_H

#include "token_create.h"

enum { DASHBOARD_URL_MAX = 320, DASHBOARD_LINK_MS = 3600 * 1000 };

struct dashboard {
    char url[DASHBOARD_URL_MAX];     /* without a slash at its end */
    bool published;                  /* URL is that of a route */
    bool elsewhere;                  /* URL is the loopback of a remote node */
    char ssh_url[DASHBOARD_URL_MAX]; /* of that node, with an SSH context; otherwise "" */
    unsigned port;                   /* with ELSEWHERE */
    char token[TOKEN_TEXT_MAX];
};

/* Enables the HTTP listener, and sets all but the token. FOR_OTHERS: prefer HTTPS. Prints errors and returns an exit code. */
must_use int dashboard_find_url(struct cli *cli, struct client *c, bool for_others,
                                struct dashboard *ret);
/* Forwards a local port to D's through ssh, prints a login link for it, and waits until ssh ends. Returns an exit code. */
must_use int dashboard_run_tunnel(const struct dashboard *d);
/* Enables the HTTP listener and creates a token. Prints errors and returns an exit code. */
must_use int dashboard_get_url_and_token(struct cli *cli, const struct token_options *wish,
                                         struct dashboard *ret);
/* Prints an admin login link for `orlop dev`, only on a terminal, to keep it out of logs. */
void dashboard_print_link(struct cli *cli);

#endif
