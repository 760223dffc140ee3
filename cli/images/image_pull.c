// SPDX-License-Identifier: Apache-2.0
#include "image_pull.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/output/progress.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

enum { REDRAW_MS = 100, LAYERS_MAX = 256, ID_MAX = 16 };

/* ---- logins ---- */

Orlop__RegistryLogin *image_find_registry_login(const struct registry_auths *auths,
                                                const char *image, struct arena *a) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    struct err err = {0};
    struct registry_login l = {0};
    if (image_name_parse(image, &full, hex, NULL) < 0) return NULL; /* the pull reports the error */
    int r = registry_auths_find(auths, full, &l, &err);
    if (r < 0 && r != -ENOENT)
        fprintf(stderr, "orlop: warning: %s: trying %s without credentials\n", err.text, image);
    if (r < 0) return NULL;
    Orlop__RegistryLogin *m = need(pb_new(a, registry_login));
    m->registry = need(arena_strndup(a, full, strcspn(full, "/")));
    if (l.refresh)
        m->identity_token = need(arena_strdup(a, l.secret));
    else
        m->password = need(arena_strdup(a, l.secret));
    if (!l.refresh) m->user = need(arena_strdup(a, l.user));
    registry_login_fini(&l);
    return m;
}

/* ---- a pull ---- */

struct layer {
    char id[ID_MAX];
    Orlop__ImagePullLayer__State state;
    uint64_t bytes, total;
};

struct pull {
    struct client *client;
    struct arena *arena;
    const struct image_pull *what;
    struct progress progress;
    struct layer layers[LAYERS_MAX];
    size_t n;
    char waiting[256];
    int64_t shown_at, begun_at;
    uint64_t begun_bytes; /* already present at the start; excluded from the speed */
    const Orlop__ImageInfo *image;
    bool was_here;
};

static uint64_t bytes_transferred(const struct pull *p) {
    uint64_t sum = 0;
    for (size_t i = 0; i < p->n; i++) sum += p->layers[i].bytes;
    return sum;
}

static const char *state_label(const struct pull *p, Orlop__ImagePullLayer__State state) {
    static const char *const words[][2] = {
        [ORLOP__IMAGE_PULL_LAYER__STATE__STATE_UNSET] = {"Pulling fs layer", "Preparing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__WAITING] = {"Pulling fs layer", "Preparing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__LOADING] = {"Downloading", "Pushing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__LOADED] = {"Download complete", "Pushed"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__UNPACKING] = {"Extracting", "Pushing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__DONE] = {"Pull complete", "Pushed"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__WAS_HERE] = {"Already exists", "Layer already exists"},
    };
    return (size_t) state < array_len(words) ? words[state][p->what->push] : "Working";
}

/* Byte counts appear only on a terminal. Other output gets a new line for every change. */
static void show_layer(struct pull *p, const struct layer *l) {
    bool over = l->state == ORLOP__IMAGE_PULL_LAYER__STATE__DONE ||
                l->state == ORLOP__IMAGE_PULL_LAYER__STATE__WAS_HERE;
    const char *word = state_label(p, l->state);
    char have[RENDER_BYTES_MAX], all[RENDER_BYTES_MAX];
    if (p->progress.terminal && l->state == ORLOP__IMAGE_PULL_LAYER__STATE__LOADING)
        progress_line(&p->progress, PROGRESS_BUSY, l->id, "%s  %s of %s", word,
                      render_bytes(l->bytes, have), render_bytes(l->total, all));
    else
        progress_line(&p->progress, over ? PROGRESS_DONE : PROGRESS_BUSY, l->id, "%s", word);
}

static void show_progress(struct pull *p, bool last) {
    int64_t now = clock_mono_ms();
    char speed[RENDER_BYTES_MAX];
    if (p->what->quiet || (!last && p->progress.terminal && now - p->shown_at < REDRAW_MS)) return;
    p->shown_at = now;
    uint64_t all = bytes_transferred(p); /* can decrease when a layer restarts */
    uint64_t own = all > p->begun_bytes ? all - p->begun_bytes : 0;
    uint64_t per_s = own * 1000 / (uint64_t) (now - p->begun_at + 1);
    if (last || !per_s)
        progress_title(&p->progress, "%s", p->what->name);
    else
        progress_title(&p->progress, "%s  %s/s", p->what->name, render_bytes(per_s, speed));
    for (size_t i = 0; i < p->n; i++) show_layer(p, &p->layers[i]);
    if (*p->waiting) progress_line(&p->progress, PROGRESS_BUSY, "waiting", "%s", p->waiting);
    progress_show(&p->progress);
}

static void record_layer_progress(struct pull *p, const Orlop__ImagePullLayer *m) {
    size_t i = 0;
    while (i < p->n && !str_eq(p->layers[i].id, m->id)) i++;
    if (i == LAYERS_MAX) return;
    if (i == p->n) {
        snprintf(p->layers[p->n++].id, ID_MAX, "%s", m->id);
        p->begun_bytes += m->bytes;
    }
    p->layers[i].state = m->state;
    p->layers[i].bytes = m->bytes;
    p->layers[i].total = m->total;
}

void image_make_printable(const Orlop__ImageInfo *m) {
    const char *texts[] = {m->digest, m->os, m->arch, m->platforms};
    for (size_t i = 0; i < array_len(texts); i++) str_make_printable(str_writable(texts[i]), "");
    for (size_t i = 0; i < m->n_names; i++) render_printable(m->names[i]);
}

static int on_transfer_response(void *ctx, const uint8_t *body, size_t len) {
    struct pull *p = ctx;
    const Orlop__ImagePullAnswer *m =
        arena_unpack(p->arena, &orlop__image_pull_answer__descriptor, body, len);
    if (!m) return -EBADMSG;
    *p->waiting = 0;
    if (m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_LAYER) record_layer_progress(p, m->layer);
    if (m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_WAITING)
        snprintf(p->waiting, sizeof p->waiting, "%s", m->waiting);
    if (m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_IMAGE) {
        image_make_printable(m->image);
        p->image = m->image;
        p->was_here = m->was_here;
    }
    show_progress(p, false);
    return 0;
}

static int run_pull_or_push(struct client *c, struct pull *p, Orlop__RegistryLogin *login,
                            struct err *err) {
    Orlop__ImagePullRequest pull = ORLOP__IMAGE_PULL_REQUEST__INIT;
    Orlop__ImagePushRequest push = ORLOP__IMAGE_PUSH_REQUEST__INIT;
    push.name = pull.name = need(arena_strdup(p->arena, p->what->name));
    push.login = pull.login = login;
    if (p->what->node) pull.node = need(arena_strdup(p->arena, p->what->node));
    if (p->what->for_app) pull.for_app = need(arena_strdup(p->arena, p->what->for_app));
    pull.all_platforms = p->what->all_platforms;
    pull.platform = need(arena_strdup(p->arena, p->what->platform ? p->what->platform : ""));
    return p->what->push ? client_stream(c, ORLOP__METHOD__IMAGE_PUSH, &push.base,
                                         on_transfer_response, p, err)
                         : client_stream(c, ORLOP__METHOD__IMAGE_PULL, &pull.base,
                                         on_transfer_response, p, err);
}

/* If the scheduler is still connected, a connection error refers to the registry. */
static enum exit_code exit_code_for_error(struct client *c, int code) {
    enum exit_code e = cli_exit_of(code);
    return e == EXIT_NOT_RUNNING && bus_conn_is_up(client_conn(c)) ? EXIT_FAILED : e;
}

void image_warn_missing_platforms(const char *name, const Orlop__ImageInfo *m, const char *done) {
    if (*m->platforms && !m->all_platforms)
        render_message("orlop: %s: only %s/%s was %s; no other platform of %s is stored here", name,
                       m->os, m->arch, done, m->platforms);
}

static bool has_met_outage;

/* The codes of runtime/fetch/http.h and registry_error.h for a server error, a rate limit and a network failure. */
static bool is_outage(int code) {
    return code == -EIO || code == -EDQUOT || code == -EHOSTUNREACH || code == -ECONNREFUSED ||
           code == -ETIMEDOUT || code == -ECONNRESET;
}

bool image_pull_has_met_outage(void) {
    return has_met_outage;
}

int image_pull_run(struct client *c, const struct image_pull *what, struct arena *a,
                   const Orlop__ImageInfo **ret, bool *ret_fresh) {
    static struct pull p; /* too large for the stack */
    struct registry_auths auths;
    struct err err = {0};
    if (what->authfile) (void) setenv("REGISTRY_AUTH_FILE", what->authfile, 1);
    if (registry_auths_open(&auths, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    Orlop__RegistryLogin *login = image_find_registry_login(&auths, what->name, a);
    registry_auths_close(&auths);
    p = (struct pull){.client = c, .arena = a, .what = what, .begun_at = clock_mono_ms()};
    progress_begin(&p.progress);
    int r = run_pull_or_push(c, &p, login, &err);
    show_progress(&p, true);
    progress_end(&p.progress);
    has_met_outage |= is_outage(r);
    if (r < 0)
        return cli_fail(exit_code_for_error(c, r), "%s: %s", what->name,
                        *err.text ? err.text : err_text(r));
    if (!p.image) return cli_fail(EXIT_FAILED, "%s: the node's response has no image", what->name);
    if (what->push) image_warn_missing_platforms(what->name, p.image, "pushed");
    *ret = p.image;
    *ret_fresh = !p.was_here;
    return 0;
}
