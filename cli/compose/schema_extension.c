// SPDX-License-Identifier: Apache-2.0
/* The keys of x-orlop, in a service and in its mounts. */
#include "proto/model/limits.h"
#include "proto/model/value.h"
#include "schema_types.h"

static const struct cf_key scale_keys[] = {
    {"min", INT, .flags = CF_KEEP, DOES, .why = "minimum replicas (default 1)"},
    {"max", INT, .flags = CF_NEED | CF_KEEP, DOES, .why = "maximum replicas, used for quotas"},
    {"cpu", .type = &t_text_number, .flags = CF_KEEP, DOES,
     .why = "target usage, such as `70%` of the reservation, else the limit, else one CPU"},
    {"memory", .type = &t_text_number, .flags = CF_KEEP, DOES,
     .why = "target usage: a size, or a percentage of the reservation, else the limit"},
    {"requests", INT, .flags = CF_KEEP, DOES,
     .why = "target for new TCP connections per second and replica"},
    {"up_after", DURATION, DOES, .why = "window for scaling up (default 30 s)"},
    {"down_after", DURATION, DOES, .why = "window for scaling down (default 5 min)"},
};
static const struct cf_table scale_table = {KEYS(scale_keys), .closed = true};

static const struct cf_key canary_keys[] = {
    {"share", .type = &t_text_number, .flags = CF_KEEP, DOES,
     .why = "the new revision's share of requests, up to `50%` (default `10%`)"},
    {"duration", DURATION, DOES, .why = "time until it is promoted (default `5m`)"},
    {"min_requests", INT, .flags = CF_KEEP, DOES,
     .why = "requests that it must serve before that (default 20)"},
};
static const struct cf_table canary_table = {KEYS(canary_keys), .closed = true};

static const struct cf_key standby_keys[] = {
    {"every", DURATION, .flags = CF_NEED, DOES, .why = "time between copies"},
    {"max_loss", DURATION, DOES,
     .why = "enables automatic failover, if it loses at most this period of writes"},
    {"after", DURATION, DOES, .why = "how long a node must be down to be replaced (default `3m`)"},
};
static const struct cf_table standby_table = {KEYS(standby_keys), .closed = true};

static struct cf_node *canon_standby(struct compose_project *c, const struct cf_node *n,
                                     const struct cf_key *k) {
    return n->kind == CF_MAP ? cf_canon_object(c, n, k) : cf_canon_duration(c, n, k);
}
static const struct cf_type t_standby = {K(CF_STR) | K(CF_MAP), CF_MERGE_REPLACE, canon_standby,
                                         true};

static const struct cf_key snapshot_keys[] = {
    {"before", .type = &t_command, .item = &i_text, DOES,
     .why = "command run in each container first; if it fails, the snapshot fails"},
    {"after", .type = &t_command, .item = &i_text, DOES,
     .why = "command run when the container resumes, even after a failure"},
    {"schedule", TEXT, .flags = CF_KEEP, DOES,
     .why = "as for jobs; services with the same schedule share one snapshot"},
    {"timezone", TEXT, DOES, .why = "time zone of `schedule` (default UTC)"},
    {"keep", .type = &t_text_number, .flags = CF_KEEP, DOES,
     .why =
         "retention, as an age or a count (default `7d`); applied after each scheduled snapshot"},
    {"copies", LIST, .identity = cf_id_text, DOES,
     .why = "where to copy snapshots: node names, or `s3:SECRET`"},
    {"binds", LIST, .identity = cf_id_text, .flags = CF_HOSTPATH, DOES,
     .why = "host paths to save although they are read-only or belong to the system"},
    {"verify", TEXT, .flags = CF_KEEP, DOES,
     .why = "schedule of test restores of the app's newest backup, or else snapshot"},
};
static const struct cf_table snapshot_table = {KEYS(snapshot_keys), .closed = true};

static const struct cf_key rate_limit_keys[] = {
    {"requests", INT, .flags = CF_NEED | CF_KEEP, DOES, .why = "average requests per period"},
    {"period", DURATION, DOES, .why = "default 1s"},
    {"burst", INT, .flags = CF_KEEP, DOES, .why = "requests allowed at once (default `requests`)"},
};
static const struct cf_table rate_limit_table = {KEYS(rate_limit_keys), .closed = true};

static const struct cf_key redirect_keys[] = {
    {"to", TEXT, .flags = CF_NEED, DOES, .why = "a URL or an absolute path"},
    {"keep_path", FLAG, .flags = CF_KEEP, DOES,
     .why = "`false` drops the request's path and query"},
    {"permanent", FLAG, DOES, .why = "301 or 308 instead of 302 or 307"},
};
static const struct cf_table redirect_table = {KEYS(redirect_keys), .closed = true};

static const struct cf_key redirect_rule_keys[] = {
    {"match", TEXT, .flags = CF_NEED, DOES, .why = "a regular expression for the whole URL"},
    {"to", TEXT, .flags = CF_NEED | CF_KEEP, DOES,
     .why = "replaces each match; `$${1}` is the first group"},
    {"permanent", FLAG, DOES, .why = "301 or 308 instead of 302 or 307"},
};
static const struct cf_table redirect_rule_table = {KEYS(redirect_rule_keys), .closed = true};
static const struct cf_key i_redirect_rule = {"", OBJECT(redirect_rule_table)};

static const struct cf_key rewrite_rule_keys[] = {
    {"match", TEXT, .flags = CF_NEED, DOES, .why = "a regular expression for the path"},
    {"to", TEXT, .flags = CF_NEED | CF_KEEP, DOES,
     .why = "replaces each match; `$${1}` is the first group"},
};
static const struct cf_table rewrite_rule_table = {KEYS(rewrite_rule_keys), .closed = true};
static const struct cf_key i_rewrite_rule = {"", OBJECT(rewrite_rule_table)};

static const struct cf_key cors_keys[] = {
    {"origins", TEXTS, DOES, .why = "allowed origins, such as `https://example.org`, or `*`"},
    {"origin_regex", TEXTS, DOES, .why = "regular expressions that match a whole origin"},
    {"methods", TEXTS, DOES, .why = "allowed methods besides GET, HEAD and POST"},
    {"headers", TEXTS, DOES, .why = "allowed request headers"},
    {"expose_headers", TEXTS, DOES, .why = "response headers that scripts can read"},
    {"credentials", FLAG, DOES, .why = "allows requests with cookies"},
    {"max_age", DURATION, DOES, .why = "how long browsers cache a preflight response (default 0s)"},
};
static const struct cf_table cors_table = {KEYS(cors_keys), .closed = true};

static const struct cf_key basic_auth_keys[] = {
    {"secret", TEXT, DOES, .why = "secret with an htpasswd file"},
    {"users", TEXTS, DOES, .why = "`NAME:HASH` entries"},
    {"realm", TEXT, DOES, .why = "default `Restricted`"},
    {"user_header", TEXT, DOES, .why = "request header that receives the user name"},
};
static const struct cf_table basic_auth_table = {KEYS(basic_auth_keys), .closed = true};

static const struct cf_key forward_auth_keys[] = {
    {"url", TEXT, .flags = CF_NEED, DOES, .why = "`http://SERVICE:PORT/PATH`"},
    {"copy_headers", TEXTS, DOES, .why = "headers to copy from its response to the request"},
};
static const struct cf_table forward_auth_table = {KEYS(forward_auth_keys), .closed = true};

/* CF_KEEP makes an empty restriction an error instead of an open route. */
static const struct cf_key route_keys[] = {
    {"host", TEXT, .flags = CF_NEED, DOES, .why = "the host name to match, or `*.example.org`"},
    {"path", TEXT, DOES, .why = "the path prefix to match"},
    {"port", INT, .flags = CF_KEEP, DOES,
     .why = "container port; default: the only port in `expose` and `ports`, otherwise 80"},
    {"protocol", TEXT, .words = WORDS("http", "h2c", "https"), DOES,
     .why = "backend protocol; `h2c` for gRPC"},
    {"tls", FLAG, .flags = CF_KEEP, DOES, .why = "`false` serves plain HTTP"},
    {"certificate", TEXT, DOES, .why = "secret with the PEM certificate chain; default: ACME"},
    {"key", TEXT, DOES, .why = "secret with the certificate's private key"},
    {"https_redirect", FLAG, .flags = CF_KEEP, DOES, .why = "`false` serves both HTTP and HTTPS"},
    {"allow", TEXTS, .flags = CF_KEEP, DOES, .why = "client addresses and ranges; others get 403"},
    {"maintenance", FLAG, DOES, .why = "responds with 503 and a maintenance page"},
    {"maintenance_page", TEXT, DOES, .why = "the HTML of that page"},
    {"maintenance_allow", TEXTS, DOES, .why = "client addresses and ranges that bypass that page"},
    {"rate_limit", OBJECT(rate_limit_table), .flags = CF_KEEP, DOES,
     .why = "limit per client address"},
    {"cors", OBJECT(cors_table), .flags = CF_KEEP, DOES, .why = "allows cross-origin requests"},
    {"redirect_regex", OBJECTS(i_redirect_rule), DOES, .why = "redirects the URLs that match"},
    {"redirect", OBJECT(redirect_table), .flags = CF_KEEP, DOES, .why = "redirects every request"},
    {"basic_auth", OBJECT(basic_auth_table), .flags = CF_KEEP, DOES, .why = "requires a password"},
    {"forward_auth", OBJECT(forward_auth_table), .flags = CF_KEEP, DOES,
     .why = "another service authorizes each request"},
    {"strip_prefix", FLAG, DOES, .why = "removes `path` from the request's path"},
    {"rewrite_regex", OBJECTS(i_rewrite_rule), DOES, .why = "rewrites the paths that match"},
    {"add_prefix", TEXT, DOES, .why = "prepended to the request's path"},
    {"request_headers", OPTIONS, DOES, .why = "headers to set; an empty value removes one"},
    {"response_headers", OPTIONS, DOES, .why = "headers to set; an empty value removes one"},
    {"sticky", FLAG, DOES, .why = "a cookie keeps each client on one container"},
    {"error_threshold", .type = &t_text_number, .flags = CF_KEEP, DOES,
     .why = "a higher share of 5xx responses is a problem (default `10%`)"},
};
static const struct cf_table route_table = {KEYS(route_keys), .closed = true};
static const struct cf_key i_route = {"", .type = &t_text_object, .table = &route_table};
static const struct cf_type t_routes = {K(CF_STR) | K(CF_MAP) | K(CF_SEQ), CF_MERGE_REPLACE,
                                        cf_canon_routes, false};

static const struct cf_key orlop_keys[] = {
    {"route", .type = &t_routes, .table = &route_table, .item = &i_route, DOES,
     .why = "`shop.example.org/api`, the long syntax, or a list; `traefik` to use labels; `none`"},
    {"docker_api", TEXT, .words = WORDS("all", "app", "read", "node"), DOES,
     .why = "permissions of the mounted docker.sock"},
    {"schedule", TEXT, .flags = CF_KEEP, DOES,
     .why = "makes the service a job: a cron expression, `@daily` or `@every 10m`"},
    {"timezone", TEXT, DOES, .why = "time zone of `schedule` (default UTC)"},
    {"overlap", TEXT, .words = WORDS("forbid", "allow", "replace"), DOES,
     .why = "what to do if the previous run is still active (default `forbid`)"},
    {"deadline", DURATION, DOES, .why = "how late a run may begin"},
    {"timeout", DURATION, DOES, .why = "how long a run may take"},
    {"keep", INT, .flags = CF_KEEP, DOES,
     .why = "how many successful runs to keep, and as many failed runs (default 3)"},
    {"scale", OBJECT(scale_table), DOES, .why = "enables autoscaling"},
    {"canary", OBJECT(canary_table), .flags = CF_KEEP, DOES,
     .why = "tries each new revision on a share of the route's requests"},
    {"snapshot", OBJECT(snapshot_table), DOES, .why = "hooks and a schedule for `orlop snapshot`"},
    {"standby", .type = &t_standby, .table = &standby_table, DOES,
     .why = "keeps a copy of the volumes on a second node: an interval, or the long syntax"},
    {"backup", BOOL, .flags = CF_KEEP, DOES,
     .why = "`false` excludes the service's data from cluster backups and from the snapshot of "
            "removed containers, and its bind mounts from all snapshots"},
    {"disposable", BOOL, DOES,
     .why = "`true`: the anonymous volumes never pin a container to its node, and are deleted "
            "without a snapshot"},
    {"drain", DURATION, DOES, .why = "connection draining timeout before a container stops"},
    {"egress", .type = &t_egress, .item = &i_text, DOES,
     .why = "allowed outbound connections: `none`, `public`, or CIDRs and DNS names with ports"},
    {"priority", INT, .max = LIMIT_PRIORITY, DOES,
     .why = "preempts lower-priority containers if no node has capacity"},
    {"prefer", LIST, DOES, .why = "soft constraints, or `service == NAME`"},
    {"avoid", LIST, DOES, .why = "the opposite of `prefer`"},
    {"log_retention", .type = &t_text_number, .flags = CF_KEEP, DOES,
     .why = "how long the logs of replaced containers are kept (default `7d`)"},
    {"suspend_after", DURATION, DOES,
     .why = "saves a micro-VM to disk after this idle time; a connection or `exec` resumes it"},
    {"kernel", TEXT, DOES, .why = "the name of a micro-VM's guest kernel, installed on the node"},
    {"on_partition", TEXT, .words = WORDS("keep", "stop"), DOES,
     .why = "`stop`: stop when no scheduler is reachable, so that a replica never runs twice"},
};
const struct cf_table cf_orlop_table = {KEYS(orlop_keys), .closed = true};

static const struct cf_key orlop_mount_keys[] = {
    {"backup", BOOL, .flags = CF_KEEP, DOES,
     .why = "`false` excludes this named volume from backups, or this bind mount from backups and "
            "snapshots"},
};
const struct cf_table cf_orlop_mount_table = {KEYS(orlop_mount_keys), .closed = true};
