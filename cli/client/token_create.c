// SPDX-License-Identifier: Apache-2.0
#include "token_create.h"

#include <string.h>

int client_create_token(struct client *c, const Orlop__Cluster *cluster,
                        const struct token_options *wish, char ret[static TOKEN_TEXT_MAX]) {
    struct token t;
    struct err err = {0};
    uint8_t hash[TOKEN_HASH_LEN];
    if ((cluster && cluster->pin.len != sizeof t.pin) || token_generate_secret(&t, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s",
                        err.text[0] ? err.text : "the scheduler's response is malformed");
    if (cluster) memcpy(t.pin, cluster->pin.data, sizeof t.pin);
    (wish->kind ? token_api_hash : token_hash)(t.secret, hash);
    Orlop__TokenCreateRequest q = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    q.role = wish->role;
    q.hash = (ProtobufCBinaryData){sizeof hash, hash};
    q.ttl_ms = wish->ttl_ms;
    q.uses = wish->uses;
    q.kind = wish->kind;
    if (wish->user) q.user = wish->user;
    if (wish->app) q.deploy_app = wish->app;
    q.apps = wish->apps.v;
    q.n_apps = wish->apps.n;
    q.build = wish->build;
    const int r = client_write(c, ORLOP__METHOD__TOKEN_CREATE, &q);
    if (!r && wish->kind) token_api_format(t.secret, ret);
    if (!r && !wish->kind) token_format(&t, ret);
    return r;
}
