// SPDX-License-Identifier: Apache-2.0
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/core/project.h"
#include "cli/operations/up/swap_follow.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"

enum { POLL_MS = 500 };

static const struct usage failover_usage = {
    .dry_run = true,
    .line = "failover [OPTIONS] SERVICE",
    .summary = "Start a service from its standby copy (x-orlop.standby). If its node is up, the\n"
               "remaining changes are copied first and nothing is lost. Otherwise the writes\n"
               "since the last copy are lost, as they are if its disk has failed. Services that\n"
               "share a volume with it move too.",
    .examples = "orlop failover db\n"
                "orlop failover --dry-run db",
    .min = 1,
    .max = 1};

struct failover {
    struct client *client;
    Orlop__FailoverRequest request;
    const Orlop__FailoverPlan *plan;
    uint64_t earlier_swap; /* the app's latest one before the plan was made */
};

struct failover_options {
    uint32_t timeout_s;
    bool yes, detach;
};

static int read_failover_plan(struct failover *f, struct arena *a) {
    Orlop__FailoverPlan *response = NULL;
    const Orlop__Swap *swap = NULL;
    int r = swap_fetch_latest(f->client, f->request.app, a, &swap);
    if (!r)
        r = client_call(f->client, ORLOP__SNAPSHOT_METHOD__SERVICE_FAILOVER_PLAN, &f->request, a,
                        &response);
    f->earlier_swap = swap ? swap->id : 0;
    f->plan = response;
    return r;
}

static void print_failover_plan(const char *service, const Orlop__FailoverPlan *plan) {
    const Orlop__StandbyStatus *copy = plan->standby;
    char age[DURATION_TEXT_MAX];
    if (copy && copy->lag_known)
        render_message("The standby copy of %s on %s is %s old.", service, copy->node,
                       duration_exact(copy->lag_ms, age));
    else if (copy && !copy->copy_unix_ms)
        render_message("%s has no standby copy on %s yet.", service, copy->node);
    else if (copy)
        render_message("The age of the standby copy of %s on %s is unknown.", service, copy->node);
    if (copy && *copy->reason) render_message("Warning: %s.", copy->reason);
    for (size_t i = 0; i < plan->n_services; i++)
        if (!str_eq(plan->services[i], service))
            render_message("%s shares its volumes, and moves too.", plan->services[i]);
    if (plan->lossless)
        render_message("%s is up: the remaining changes are copied first, and nothing is lost.",
                       plan->from);
    else if (plan->volumes_missing)
        render_message("%s is up, but a volume is missing there: the writes since that copy will "
                       "be lost. If its disk is only unmounted, mount it instead.",
                       plan->from);
    else if (plan->abandons_volumes)
        render_message("The writes since that copy will be lost%s%s. The named volumes on %s are "
                       "saved as a snapshot once that is possible.",
                       *plan->abandon_reason ? ", because " : "", plan->abandon_reason, plan->from);
    else if (!*plan->from)
        render_message(
            "Its node was removed or has lost its disk: the writes since that copy are lost.");
    else
        render_message("%s is down: the writes since that copy will be lost. If it returns, its "
                       "named volumes are saved as a snapshot.",
                       plan->from);
}

/* An automatic failover can begin during the prompt, or at the end of the lease. The command then waits for it. */
static bool failover_has_begun(const struct failover *f, struct arena *a) {
    const Orlop__Swap *swap = NULL;
    if (f->plan->lossless || swap_fetch_latest(f->client, f->request.app, a, &swap) != 0)
        return false;
    if (!swap || swap->id == f->earlier_swap || !swap->failover) return false;
    for (size_t i = 0; i < f->plan->n_services; i++)
        if (str_eq(f->plan->services[i], swap->failover->service)) return true;
    return false;
}

/* Waits until the old container has certainly stopped. Fails if its node returns, even during the prompt, because
 * the failover would then stop a service that has recovered. */
static int await_lease_end(const struct failover *f, struct err *err) {
    char text[DURATION_TEXT_MAX];
    for (bool first = true;; first = false) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const Orlop__FailoverPlan *now;
        int r = client_try(f->client, ORLOP__SNAPSHOT_METHOD__SERVICE_FAILOVER_PLAN, &f->request,
                           &a, &now, err);
        if (r < 0) return r;
        if (now->lossless)
            return err_say(err, -ESTALE, "%s is up again, so nothing was changed", now->from);
        if (f->request.force || !now->wait_ms) return 0;
        if (first)
            render_message("Waiting %s, until %s has certainly stopped on %s.",
                           duration_exact(now->wait_ms, text), f->request.service, now->from);
        r = client_wait(f->client, POLL_MS);
        if (r < 0) return err_say(err, r, "interrupted");
    }
}

static int begin_failover(const struct failover *f, struct arena *a) {
    Orlop__FailoverRequest q = f->request;
    Orlop__RequestId id;
    struct err err = {0};
    Orlop__WriteAnswer *response;
    client_request_id(f->client, &id);
    q.request = &id;
    q.accept_loss = !f->plan->lossless;
    int r = f->plan->lossless ? 0 : await_lease_end(f, &err);
    if (!r)
        r = client_try(f->client, ORLOP__SNAPSHOT_METHOD__SERVICE_FAILOVER, &q, a, &response, &err);
    return r == 0 || failover_has_begun(f, a) ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
}

static int confirm_failover(const struct failover *f, bool yes) {
    if (f->plan->needs_force && !f->request.force && f->plan->abandons_volumes)
        return cli_fail(EXIT_FAILED, "%s may be unable to stop %s; accept that with --force",
                        f->plan->from, f->request.service);
    if (f->plan->needs_force && !f->request.force)
        return cli_fail(EXIT_FAILED,
                        "%s may still be running on %s: make sure that the machine is off, then "
                        "use --force",
                        f->request.service, *f->plan->from ? f->plan->from : "the removed node");
    return f->plan->lossless || yes ? 0 : prompt_confirm(NULL, NULL, 0);
}

static int run_planned_failover(const struct failover *f, const struct failover_options *o,
                                struct arena *a) {
    int r = confirm_failover(f, o->yes);
    if (!r) r = begin_failover(f, a);
    if (!r && !o->detach) r = swap_follow(f->client, f->request.app, o->timeout_s);
    return r;
}

/* Whether this command's failover without loss has begun and failed, leaving the data on the old node. If it is being undone,
 * this waits for that, because no other failover can begin meanwhile. */
static bool lossless_failover_has_failed(const struct failover *f) {
    enum { UNDO_POLLS = 120 };
    for (unsigned polls = 0; f->plan->lossless; polls++) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const Orlop__Swap *swap = NULL;
        if (swap_fetch_latest(f->client, f->request.app, &a, &swap) != 0) return false;
        if (!swap || swap->id == f->earlier_swap || !swap->failover) return false;

        if (swap->phase == ORLOP__SWAP__PHASE__FAILED) return true;
        if (!swap->back || polls == UNDO_POLLS) return swap->back;
        if (client_wait(f->client, POLL_MS) < 0) return false;
    }
    return false;
}

static int fall_back_to_copy(struct failover *f, const struct failover_options *o,
                             struct arena *a) {
    render_message("The remaining changes cannot be copied, so --force uses the standby copy.");
    f->request.use_copy = true;
    int r = read_failover_plan(f, a);
    if (r) return r;
    print_failover_plan(f->request.service, f->plan);
    return run_planned_failover(f, o, a);
}

int cmd_failover(struct cli *cli, int argc, char **argv) {
    struct failover_options o = {0};
    bool force = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'y', "yes", NULL, OPT_FLAG, &o.yes, "accept the loss of writes without a prompt"},
        {0, "force", NULL, OPT_FLAG, &force,
         "use the copy if the node fails to send its changes, or is unreachable and switched off"},
        {'d', "detach", NULL, OPT_FLAG, &o.detach, "return once the operation has started"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &o.timeout_s,
         "maximum time to wait once it has started"},
        {0}};
    int r = args_parse(cli, &failover_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (!*args.operands[0]) return args_error(&failover_usage, "a name must not be empty");
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const char *service = args.operands[0],
               *slash = strchr(service, '/'); /* as `status` names it */
    if (slash) {
        app = need(mem_strndup(service, (size_t) (slash - service)));
        service = slash + 1;
    } else {
        r = project_app(cli, false, &app);
    }
    if (slash && cli->project.name && !str_eq(cli->project.name, app))
        return args_error(&failover_usage, "-p names another app than the operand");
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    struct failover f = {.client = c, .request = ORLOP__FAILOVER_REQUEST__INIT};
    f.request.app = app;
    f.request.service = service;
    f.request.force = force;
    r = read_failover_plan(&f, &a);
    if (r) return r;
    print_failover_plan(f.request.service, f.plan);
    if (cli->dry_run && f.plan->needs_force && !force)
        render_message("It may still be running there, so the failover needs --force.");
    if (cli->dry_run) return 0;

    r = run_planned_failover(&f, &o, &a);
    if (r == EXIT_FAILED && force && lossless_failover_has_failed(&f))
        r = fall_back_to_copy(&f, &o, &a);
    return r;
}
