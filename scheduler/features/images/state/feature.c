// SPDX-License-Identifier: Apache-2.0
/* Registers images with the state machine. */
#include "images.h"
#include "local_images.h"
#include "scheduler/state/state_feature.h"
#include "tenant_tags.h"

static int apply_images_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                              struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_IMAGE_NAME)
        return images_store_name(s, e->image_name, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_TENANT_TAG)
        return tenant_tags_store(s, e->tenant_tag, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_LOCAL_IMAGE)
        return local_images_store(s, e->local_image, why);
    return ENTRY_NOT_HANDLED;
}

static int load_images(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < m->n_images; i++) r = images_store_name(s, m->images[i], why);
    for (size_t i = 0; !r && i < m->n_tenant_tags; i++)
        r = tenant_tags_store(s, m->tenant_tags[i], why);
    for (size_t i = 0; !r && i < m->n_local_images; i++)
        r = local_images_store(s, m->local_images[i], why);
    return state_load_result(r, "the name of an image", why);
}

const struct state_feature images_state = {
    .apply = apply_images_entry,
    .save = images_save_state,
    .load = load_images,
    .fini = images_fini,
    .check_tenant_removal = images_check_tenant_removal,
    .tenant_removed = tenant_tags_forget,
};
