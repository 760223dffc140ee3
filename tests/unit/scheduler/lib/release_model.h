// SPDX-License-Identifier: Apache-2.0
/* A reference model of deploy/manual/reference/updates.md, for one fixed app. It shares no code with the scheduler.
 * Change it only to follow that page, whose rule numbers the comments cite.
 *
 *   db <- schema <- seed <- web        db is stateful; schema and seed are migrations
 *   db <- worker                       extra is optional; job is scheduled
 *
 * To rule out races, a bad container fails only when nothing else can make progress. */
#ifndef ORLOP_TEST_RELEASE_MODEL_H
#define ORLOP_TEST_RELEASE_MODEL_H

enum { DB, SCHEMA, SEED, WEB, WORKER, EXTRA, JOB, SERVICES, ALL_SERVICES = -1 };
enum { REPLICAS_MAX = 3, IMAGES_MAX = 128 };

enum behavior { GOOD, BAD, SLOW }; /* SLOW: it neither passes nor fails yet */
enum failure_action { ACTION_ROLLBACK, ACTION_PAUSE, ACTION_CONTINUE };

/* What a container is created from. Image 0 means that there is none. */
struct model_version {
    int image, secret;
};

struct model_definition {
    struct model_version version;
    int replicas, route;
};

struct model_release {
    struct model_definition of[SERVICES];
};

/* The inputs that the model and the simulator share. */
struct model_setup {
    enum behavior images[IMAGES_MAX];
    enum failure_action action[SERVICES];
    bool canary[SERVICES];
};

struct model_service {
    struct model_version replicas[REPLICAS_MAX]; /* those that serve, or the completed migration */
    struct model_version starting, failed, canary;
    bool returned, paused;       /* by a rejection, until the next deployment of the service */
    struct model_version worked; /* the last accepted version that has served or completed */
    bool updating;               /* it gets the candidate's definition */
    bool tested, promoted, stopped;
    bool restarting; /* it was stopped, and does not serve yet */
    bool repeats;    /* a completed migration is to run again */
    int completions;
};

struct model {
    const struct model_setup *setup;
    struct model_release accepted, candidate;
    bool has_candidate, rejecting;
    bool unspecified; /* the page allows several results, so the history ends here */
    struct model_service services[SERVICES];
};

static inline bool model_is_migration(int service) {
    return service == SCHEMA || service == SEED;
}

/* Whether a command that names ONLY applies to SERVICE: it includes the dependencies. */
bool model_selects(int only, int service);

/* Commands. Call model_settle() after each, and after changing the behavior of an image. */
void model_up(struct model *m, const struct model_release *file, int only);
void model_scale(struct model *m, int service, int replicas);
void model_stop(struct model *m, int service);
void model_start(struct model *m, int service);
void model_promote(struct model *m, int service);
void model_abort(struct model *m);
void model_settle(struct model *m);

#endif
