// SPDX-License-Identifier: Apache-2.0
#include "job_state.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/state/release/release.h"

const Orlop__Schedule *jobs_schedule(const struct service *svc, struct schedule *ret) {
    if (!svc->app->spec->has_jobs || svc->oneoff || svc->removed || svc->app->removing) return NULL;
    const struct spec_service *now = spec_find(svc->app->spec, svc->name);
    const Orlop__Schedule *def = now ? now->def->schedule : NULL;
    const struct spec_service *accepted = def ? release_job_def(svc) : NULL;
    if (accepted) def = accepted->def->schedule;
    if (def && ret) ensure(schedule_parse(def->text, def->zone, ret, NULL) == 0); /* check_app */
    return def;
}

const Orlop__OneOff *jobs_run_of(const struct service *svc) {
    const Orlop__OneOff *of = svc->oneoff ? spec_find(svc->oneoff, svc->name)->def->oneoff : NULL;
    return of && of->run ? of : NULL;
}

const char *jobs_service_name(const struct service *svc) {
    const Orlop__OneOff *of = jobs_run_of(svc);
    return of ? of->service : svc->name;
}

int jobs_save_to_snapshot(struct arena *a, const struct service *svc, Orlop__SnapshotService *out) {
    const struct job *j = &svc->job;
    if (!j->last_s && !j->runs && !j->skipped && !j->stopped && !j->text) return 0;
    Orlop__SnapshotJob *m = out->job = pb_new(a, snapshot_job);
    if (!m) return -ENOMEM;
    m->last_unix_s = j->last_s;
    m->runs = j->runs;
    m->skipped = j->skipped;
    m->stopped = j->stopped;
    if (j->text) m->text = j->text;
    return 0;
}

static bool is_time(int64_t s) {
    return s >= 0 && s <= ZONE_LAST_S;
}

int jobs_load_from_snapshot(struct service *svc, const Orlop__SnapshotJob *m, struct err *err) {
    const Orlop__OneOff *of = jobs_run_of(svc);
    if ((m && !is_time(m->last_unix_s)) || (of && !is_time(of->for_unix_s)))
        return err_say(err, -EBADMSG, "Raft snapshot: job %s is damaged", svc->name);
    if (!m) return 0;
    svc->job = (struct job){
        .last_s = m->last_unix_s, .runs = m->runs, .skipped = m->skipped, .stopped = m->stopped};
    return *m->text && !(svc->job.text = mem_strdup(m->text)) ? -ENOMEM : 0;
}
