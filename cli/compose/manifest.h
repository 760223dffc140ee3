// SPDX-License-Identifier: Apache-2.0
/* Converts the canonical Compose model to an Orlop__App in the caller's arena. If the arena is full, cf_no_memory()
 * aborts the conversion. */
#ifndef ORLOP_CLI_COMPOSE_MANIFEST_H
#define ORLOP_CLI_COMPOSE_MANIFEST_H

#include "schema.h"

struct cf_manifest {
    struct compose_project *c;
    struct arena *a;
    const struct cf_node *model;
    Orlop__App *app;
    struct cf_node *visited;     /* services already followed for volumes_from */
    struct cf_node *published;   /* "tcp/80" -> list of the host addresses it is published on */
    struct cf_node *middlewares; /* cache of traefik_find_middleware */
};

void *cf_m_alloc(struct cf_manifest *m, size_t n);     /* zeroed */
char *cf_m_text(struct cf_manifest *m, const char *s); /* "" for NULL */
/* Grows a pointer array of N items, by doubling, to hold one more. */
void *cf_m_grow(struct cf_manifest *m, void *list, size_t n);
#define CF_M_ADD(m, list, n, item)                                                                 \
    do {                                                                                           \
        (list) = cf_m_grow((m), (list), (n));                                                      \
        (list)[(n)++] = (item);                                                                    \
    } while (0)

/* Reports N as unsupported: an error, or a warning in permissive mode. */
void cf_refuse(struct compose_project *c, const struct cf_node *n, const char *fmt, ...)
    printf_like(3, 4);
/* Runs a validator of proto/model/value.h on S, and reports its error at N. */
void cf_check_value(struct compose_project *c, const struct cf_node *n, const char *s,
                    int (*value)(const char *s, struct err *err));
/* Reports every key below N that the schema marks as unsupported or ignored. */
void cf_refuse_keys(struct compose_project *c, const struct cf_node *n, const struct cf_key *k);

uint64_t cf_m_ms(struct cf_manifest *m, const struct cf_node *map,
                 const char *key); /* a duration, in milliseconds */
/* A number of 0 to MAX; 0 for NULL. */
uint64_t cf_m_amount(struct cf_manifest *m, const struct cf_node *n, const char *what,
                     uint64_t max);
uint32_t cf_m_mode(struct cf_manifest *m, const struct cf_node *map); /* its key "mode" */
void cf_m_pairs(struct cf_manifest *m, const struct cf_node *map, Orlop__KeyValue ***list,
                size_t *n);
void cf_m_texts(struct cf_manifest *m, const struct cf_node *seq, const char ***list, size_t *n);
/* `image`, or Docker Compose's default name for a built image; NULL if neither applies. */
const char *cf_image_name(struct compose_project *c, const char *service, const struct cf_node *n);
void cf_m_contents(struct cf_manifest *m);                               /* secrets and configs */
bool cf_m_config_is_executable(struct cf_manifest *m, const char *name); /* its `file` is */
void cf_m_mounts(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
void cf_m_ports(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
bool cf_m_limits(struct cf_manifest *m, Orlop__Resources *r,
                 const struct cf_node *service); /* true if any is set */
void cf_m_logging(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
void cf_m_policies(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* Call after cf_m_policies. */
void cf_m_deploy(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* Validates and normalizes a schedule; "" for NULL. */
char *cf_m_schedule(struct cf_manifest *m, const struct cf_node *text);
/* Loads the time zone NAME. */
Orlop__Zone *cf_m_zone(struct cf_manifest *m, const struct cf_node *name); /* NULL: UTC */
void cf_m_mount_backup(struct cf_manifest *m, Orlop__Service *s, const Orlop__Mount *mount,
                       const struct cf_node *v);
void cf_m_snapshot(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* Call after cf_m_deploy: it changes the number of replicas. */
void cf_m_schedule_and_autoscale(struct cf_manifest *m, Orlop__Service *s,
                                 const struct cf_node *service);
void cf_m_canary(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* Call after converting ports, networks and the schedule. */
void cf_m_routes(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* ASKED is the `route: traefik` node, which makes unsupported labels an error. If it is NULL, `up` and `why` report
 * them. */
void cf_m_traefik(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service,
                  const struct cf_node *asked);
/* Builds an unvalidated route. Lower-cases HOST, and strips the trailing "/" of PATH, which may be NULL. */
Orlop__Route *cf_m_route(struct cf_manifest *m, const char *host, const char *path);
/* The only TCP port that S exposes or publishes; 80 where it has none; 0: it has several. */
uint32_t cf_m_default_port(const Orlop__Service *s);
/* Call after converting `network_mode`. */
void cf_m_egress(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* Call last: it validates the converted service. */
void cf_m_isolation(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* Whether SERVICE asks for Docker's default bridge, and so joins COMPOSE_BRIDGE. */
bool cf_m_uses_bridge(const struct cf_node *service);
/* Converts shared namespaces: network_mode, pid and ipc. */
void cf_m_joins(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
void cf_m_devices(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
void cf_m_runtime(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service);
/* The profile in the file PATH, which the option AT names; NULL after issues. */
Orlop__SeccompProfile *cf_m_seccomp(struct cf_manifest *m, const struct cf_node *at,
                                    const char *path);
Orlop__SeccompProfile *cf_m_seccomp_of(struct cf_manifest *m, const struct cf_node *document);
void cf_m_service(struct cf_manifest *m, const char *name, const struct cf_node *service);
/* Appends the steps. Call after converting all services of the model. */
void cf_m_pre_start(struct cf_manifest *m);

#endif
