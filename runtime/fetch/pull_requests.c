// SPDX-License-Identifier: Apache-2.0
/* Lists the open pull requests of a repository on Gitea, GitHub or GitLab. The scheduler removes the previews of all others,
 * so any response that leaves a doubt fails the whole job. */
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/fetch/job.h"

enum {
    PAGES_MAX = 200,
    OPEN_MAX = 5000, /* with their titles, they fit into FETCH_JOB_BYTES_MAX */
    TITLE_BYTES_MAX = 160,
};

/* --- the providers --------------------------------------------------------------------------- */

enum origin { ORIGIN_UNKNOWN, ORIGIN_BRANCH, ORIGIN_FORK };

/* HEAD is null if the fork was deleted. */
static enum origin compare_repositories(const json_t *head, const json_t *base) {
    if (!head || json_integer_value(base) <= 0) return ORIGIN_UNKNOWN;
    return json_integer_value(head) == json_integer_value(base) ? ORIGIN_BRANCH : ORIGIN_FORK;
}

static enum origin gitea_origin(const json_t *pull) {
    const json_t *head = json_object_get(pull, "head"), *base = json_object_get(pull, "base");
    const char *branch = json_string_value(json_object_get(head, "label"));
    if (!branch) return ORIGIN_UNKNOWN;

    /* A user who can only read the repository can push to refs/for/BRANCH ("AGit"). That request has the repository's
     * own ID, but no branch. */
    if (!*branch) return ORIGIN_FORK;
    return compare_repositories(json_object_get(head, "repo_id"), json_object_get(base, "repo_id"));
}

static const json_t *github_repository_id(const json_t *pull, const char *side) {
    const json_t *repository = json_object_get(json_object_get(pull, side), "repo");
    return json_is_null(repository) ? repository : json_object_get(repository, "id");
}

static enum origin github_origin(const json_t *pull) {
    return compare_repositories(github_repository_id(pull, "head"),
                                github_repository_id(pull, "base"));
}

static enum origin gitlab_origin(const json_t *pull) {
    return compare_repositories(json_object_get(pull, "source_project_id"),
                                json_object_get(pull, "target_project_id"));
}

/* Only GitHub says what an author is. GitLab names the users of access tokens and service accounts by a pattern, and
 * elsewhere the usual tools run under ordinary accounts. */
static bool is_from_bot(const json_t *pull) {
    static const char *const patterns[] = {
        "project_[0-9]*_bot*", "group_[0-9]*_bot*", "service_account_*", "*renovate*",
        "*dependabot*",        "gitea-actions",     "forgejo-actions"};
    const json_t *user = json_object_get(pull, "user");
    const char *type = json_string_value(json_object_get(user, "type"));
    const char *name =
        json_string_value(user ? json_object_get(user, "login")
                               : json_object_get(json_object_get(pull, "author"), "username"));
    for (size_t i = 0; name && i < array_len(patterns); i++)
        if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0) return true;
    return type && str_eq(type, "Bot");
}

/* The lists start with the oldest request, so that a new one shifts no page. */
static const struct provider {
    const char *name, *collection, *query, *number_key, *open_state;
    enum origin (*origin)(const json_t *pull);
} providers[] = {
    {"gitea", "pulls", "sort=oldest&limit=50", "number", "open", gitea_origin},
    {"github", "pulls", "sort=created&direction=asc&per_page=100", "number", "open", github_origin},
    {"gitlab", "merge_requests", "order_by=created_at&sort=asc&per_page=100", "iid", "opened",
     gitlab_origin},
};

static const struct provider *find_provider(const char *name) {
    for (size_t i = 0; i < array_len(providers); i++)
        if (str_eq(providers[i].name, name)) return &providers[i];
    return NULL;
}

/* --- the listing ----------------------------------------------------------------------------- */

struct listing {
    struct job_client *client;
    const struct provider *provider;
    const Orlop__PullRequestJob *job;
    const char *authorization;
    Orlop__PullRequestResult *result;
    struct err *err;
};

static bool is_listed(const struct listing *l, uint64_t number) {
    for (size_t i = 0; i < l->result->n_open; i++)
        if (l->result->open[i]->number == number) return true;
    return false;
}

static bool has_preview(const struct listing *l, uint64_t number) {
    for (size_t i = 0; i < l->job->n_known; i++)
        if (l->job->known[i] == number) return true;
    return false;
}

static int append(struct listing *l, uint64_t number, const char *title) {
    if (l->result->n_open == OPEN_MAX)
        return err_say(l->err, -E2BIG, "the repository has more than %d open pull requests",
                       OPEN_MAX);

    Orlop__PullRequest *m = arena_alloc(&l->client->arena, sizeof *m);
    char *copy = arena_strndup(&l->client->arena, title, strnlen(title, TITLE_BYTES_MAX));
    if (!m || !copy) return err_say(l->err, -ENOMEM, "out of memory");
    orlop__pull_request__init(m);
    m->number = number;
    m->title = copy;
    l->result->open[l->result->n_open++] = m;
    return 0;
}

static int fail_with_unexpected_response(const struct listing *l) {
    return err_say(l->err, -EBADMSG,
                   "the response of %s is not that of %s's API; check --status and --status-api",
                   l->client->response.host, l->provider->name);
}

static int add_if_open_and_trusted(struct listing *l, const json_t *pull) {
    const json_int_t number = json_integer_value(json_object_get(pull, l->provider->number_key));
    const char *state = json_string_value(json_object_get(pull, "state"));
    const char *title = json_string_value(json_object_get(pull, "title"));
    if (number <= 0 || !state || !title) return fail_with_unexpected_response(l);
    if (!str_eq(state, l->provider->open_state)) return 0;

    const enum origin origin = l->provider->origin(pull);
    if (origin == ORIGIN_UNKNOWN) return fail_with_unexpected_response(l);
    if (origin == ORIGIN_FORK || is_listed(l, (uint64_t) number)) return 0;

    /* A dependency's new version would run on a copy of the data before anyone has looked at it. */
    if (!l->job->bots && is_from_bot(pull) && !has_preview(l, (uint64_t) number)) return 0;
    return append(l, (uint64_t) number, title);
}

/* SUFFIX follows the URL of the repository's pull requests. */
static int get(struct listing *l, const char *suffix, json_t **ret) {
    auto_free char *url =
        mem_printf("%s/%s%s", l->job->repository_url, l->provider->collection, suffix);
    if (!url) return err_say(l->err, -ENOMEM, "out of memory");
    const struct http_call call = {.url = url, .authorization = l->authorization};
    return job_request_json(l->client, call, ret, l->err);
}

/* Returns 1 if the page has entries, and 0 if it is empty. */
static int read_page(struct listing *l, unsigned page) {
    char query[128];
    json_t *list;
    snprintf(query, sizeof query, "?state=%s&%s&page=%u", l->provider->open_state,
             l->provider->query, page);
    int r = get(l, query, &list);
    if (r < 0) return r;

    const size_t n = json_array_size(list);
    if (!json_is_array(list)) r = fail_with_unexpected_response(l);
    for (size_t i = 0; !r && i < n; i++) r = add_if_open_and_trusted(l, json_array_get(list, i));
    json_decref(list);
    return r < 0 ? r : n > 0;
}

/* A server may use smaller pages than requested, so only an empty page ends the list. */
static int read_all_pages(struct listing *l) {
    for (unsigned page = 1; page <= PAGES_MAX; page++) {
        const int r = read_page(l, page);
        if (r <= 0) return r;
    }
    return err_say(l->err, -E2BIG, "the list has more than %d pages", PAGES_MAX);
}

static int look_up(struct listing *l, uint64_t number) {
    char path[32];
    json_t *pull;
    snprintf(path, sizeof path, "/%" PRIu64, number);
    int r = get(l, path, &pull);
    const bool was_deleted = r == -EREMOTEIO && l->client->response.status == 404;
    if (r < 0) return was_deleted ? 0 : r;

    r = add_if_open_and_trusted(l, pull);
    json_decref(pull);
    return r;
}

static int add_likely_cause(const struct listing *l, int code) {
    const long status = code == -EREMOTEIO ? l->client->response.status : 0;
    const struct err was = *l->err;
    if (status == 401) return err_say(l->err, code, "%.150s: it has refused the token", was.text);
    if (status != 403 && status != 404) return code;
    return err_say(l->err, code, "%.150s: check that the status token may read pull requests",
                   was.text);
}

/* Steps: read all pages; look up each known request that they lack, because a request that is closed meanwhile moves
 * another one to a page that was already read. */
int pull_requests_run_job(struct job_client *c, const Orlop__PullRequestJob *job,
                          Orlop__PullRequestResult *ret, struct err *err) {
    auto_free char *authorization = mem_printf("Bearer %s", job->token);
    struct listing l = {.client = c,
                        .provider = find_provider(job->provider),
                        .job = job,
                        .authorization = authorization,
                        .result = ret,
                        .err = err};
    if (!l.provider) return err_say(err, -EINVAL, "unknown provider");
    ret->open = arena_alloc(&c->arena, OPEN_MAX * sizeof *ret->open);
    if (!authorization || !ret->open) return err_say(err, -ENOMEM, "out of memory");

    int r = read_all_pages(&l);
    for (size_t i = 0; !r && i < job->n_known; i++)
        if (!is_listed(&l, job->known[i])) r = look_up(&l, job->known[i]);
    return r < 0 ? add_likely_cause(&l, r) : 0;
}
