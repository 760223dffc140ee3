// SPDX-License-Identifier: Apache-2.0
/* Images of the model by digest, for `config --resolve-image-digests` and `--lock-image-digests`. */
#include <errno.h>

#include "cf.h"

struct pin {
    const char *service, *image;
};

static void set_image(struct compose_project *c, void *arg) {
    const struct pin *p = arg;
    struct cf_node *s = cf_get(cf_get(c->model, "services"), p->service);
    cf_put(c, s, "image", cf_new_str(c, cf_strdup(c, p->image), s));
}

int compose_pin_image(struct compose_project *c, const char *service, const char *image) {
    struct pin p = {service, image};
    if (!cf_get(cf_get(c->model, "services"), service)) return -ENOENT;
    return cf_guard(c, set_image, &p);
}

static void reduce_model_to_images(struct compose_project *c, void *) {
    const struct cf_node *services = cf_get(c->model, "services");
    struct cf_node *kept = cf_new(c, CF_MAP, services), *model = cf_new(c, CF_MAP, c->model);
    for (uint32_t i = 0; services && i < services->n; i++) {
        struct cf_node *image = cf_get(services->entries[i].value, "image");
        if (!image) continue;
        struct cf_node *one = cf_new(c, CF_MAP, image);
        cf_put(c, one, "image", image);
        cf_put(c, kept, services->entries[i].key, one);
    }
    cf_put(c, model, "services", kept);
    c->model = model;
}

int compose_reduce_to_images(struct compose_project *c) {
    return cf_guard(c, reduce_model_to_images, NULL);
}
