// SPDX-License-Identifier: Apache-2.0
/* `docker system df`. A volume stored elsewhere has size -1, which Docker clients read as unknown. */
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/image.h"
#include "cli/docker/inspect.h"
#include "docker.h"
#include "proto/base/mem.h"

struct room {
    json_t *containers;
    json_t *users; /* image digest or volume name -> number of containers that use it */
    const Orlop__VolumeListAnswer *volumes;
    const Orlop__ImageListAnswer *images;
    const Orlop__ImageUsageAnswer *usage;
};

static void fini(struct call *c) {
    struct room *r = c->data;
    json_decref(r->containers);
    json_decref(r->users);
}

static void increment_ref_count(json_t *users, const char *of) {
    create_set(users, of, json_integer(schema_integer(users, of) + 1));
}

json_t *docker_count_image_and_volume_refs(const json_t *containers) {
    json_t *users = need(json_object()), *each, *mount;
    size_t i, k;
    json_array_foreach(containers, i, each) {
        increment_ref_count(users, schema_text(each, "ImageID"));
        json_array_foreach(json_object_get(each, "Mounts"), k, mount) {
            increment_ref_count(users, schema_text(mount, "Name"));
        }
    }
    return users;
}

static void filter_types(struct call *c, json_t *all) {
    static const char *const types[][2] = {
        {"container", "Containers"}, {"image", "Images"}, {"volume", "Volumes"}};
    struct strv wanted = {0};
    http_query_values(c->http, "type", &wanted);
    for (size_t i = 0; wanted.n && i < array_len(types); i++)
        if (!strv_has(&wanted, types[i][0])) create_set(all, types[i][1], json_null());
    strv_fini(&wanted);
}

static void respond_usage(struct call *c) {
    const struct room *r = c->data;
    json_t *images = docker_images_with_disk_usage(r->images, r->usage, r->users),
           *volumes = need(json_array());
    for (size_t i = 0; i < r->volumes->n_volumes; i++) {
        const Orlop__VolumeInfo *v = r->volumes->volumes[i];
        json_t *j = docker_volume(v);
        create_set(j, "UsageData",
                   json_pack("{s:I, s:I}", "Size", *v->path ? (json_int_t) v->size_bytes : -1,
                             "RefCount", schema_integer(r->users, v->name)));
        create_push(volumes, j);
    }
    json_t *all = need(json_pack("{s:I, s:o, s:O, s:o, s:n}", "LayersSize",
                                 (json_int_t) r->usage->bytes, "Images", images, "Containers",
                                 r->containers, "Volumes", volumes, "BuildCache"));
    filter_types(c, all);
    call_respond(c, 200, all);
}

static void request_sizes(struct call *c, json_t *containers,
                          const Orlop__VolumeListAnswer *volumes) {
    struct room *r = c->data = need(arena_alloc(&c->arena, sizeof *r));
    Orlop__ImageListRequest q = ORLOP__IMAGE_LIST_REQUEST__INIT;
    Orlop__ImageUsageRequest usage = ORLOP__IMAGE_USAGE_REQUEST__INIT;
    Orlop__VolumeListRequest measured = ORLOP__VOLUME_LIST_REQUEST__INIT;
    *r = (struct room){.containers = containers,
                       .users = docker_count_image_and_volume_refs(containers),
                       .volumes = volumes};
    c->fini = fini;
    measured.sizes = true;
    call_request(c, ORLOP__METHOD__VOLUME_LIST, &measured, &r->volumes);
    call_request(c, ORLOP__METHOD__IMAGE_LIST, &q, &r->images);
    call_request(c, ORLOP__METHOD__IMAGE_USAGE, &usage, &r->usage);
    call_then(c, respond_usage);
}

void docker_show_disk_usage(struct call *c) {
    docker_fetch_container_list(c, true, request_sizes);
}
