// SPDX-License-Identifier: Apache-2.0
/* Validates a volume's size and driver_opts. */
#include <errno.h>

#include "check.h"
#include "check_service.h"
#include "proto/base/str.h"
#include "proto/model/template.h"
#include "proto/model/value.h"

static bool uses(const Orlop__Service *s, const char *volume) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME &&
            str_eq(s->mounts[i]->source, volume))
            return true;
    return false;
}

/* Each task would have one of its own. */
static int check_tmpfs(const Orlop__App *a, const Orlop__Volume *v, struct err *err) {
    uint64_t tasks = 0;
    bool by_slot = template_has(v->name, TEMPLATE_TASK_SLOT);
    for (size_t i = 0; i < a->n_services; i++)
        if (uses(a->services[i], v->key)) tasks += by_slot ? 1 : a->services[i]->replicas;
    return tasks <= 1
               ? 0
               : err_say(err, -EINVAL, "a tmpfs volume cannot be shared, but %llu replicas use it",
                         (unsigned long long) tasks);
}

int check__volume_options(const Orlop__App *a, const Orlop__Volume *v, struct err *err) {
    const char *type = "", *device = "", *o = "";
    if (v->size_bytes > CHECK_BYTES_MAX)
        return err_say(err, -EINVAL, "its size is out of range: at most 1 PiB");
    if (v->size_bytes && (v->n_options || v->external))
        return err_say(err, -EINVAL, "only a volume of the node's own disk can have a size");
    if (!v->n_options) return 0;
    for (size_t i = 0; i < v->n_options; i++) {
        const Orlop__KeyValue *kv = v->options[i];
        const char **to = str_eq(kv->key, "type")     ? &type
                          : str_eq(kv->key, "device") ? &device
                          : str_eq(kv->key, "o")      ? &o
                                                      : NULL;
        if (!to || **to)
            return err_say(err, -EINVAL,
                           "unknown or repeated driver option \"%.60s\": use type, device and o",
                           kv->key);
        *to = kv->value;
    }
    int r = value_volume_options(type, device, o, err);
    return !r && str_eq(type, "tmpfs") ? check_tmpfs(a, v, err) : r;
}

int check_volume(const Orlop__Volume *v, struct err *err) {
    static const Orlop__App none = ORLOP__APP__INIT;
    int r = value_resource(v->name, err);
    if (!r) r = check__volume_options(&none, v, err);
    for (size_t i = 0; i < v->n_options && !r; i++)
        if (str_eq(v->options[i]->key, "type") && str_eq(v->options[i]->value, "tmpfs"))
            r = err_say(err, -EINVAL,
                        "a tmpfs belongs to one container: declare it in the Compose file, as "
                        "`tmpfs` of the service");
    return r;
}
