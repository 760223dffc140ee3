// SPDX-License-Identifier: Apache-2.0
/* Each request uses a new connection, because nothing would keep one alive while files are copied. */
#include "orlop_side.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/images/image_import.h"
#include "cli/images/image_pull.h"
#include "inventory.h"
#include "proto/codec/base64.h"
#include "runtime/fs/copy_tree.h"
#include "runtime/linux/anonymous_volume.h"
#include "volume_dir.h"

/* The context of one step. The arena holds its requests and responses. */
struct step_ctx {
    struct cli *cli;
    const json_t *steps;
    struct arena arena;
};
#define STEP_CTX(k, cli_, steps_)                                                                  \
    __attribute__((cleanup(step_ctx_fini))) struct step_ctx k = {.cli = (cli_),                    \
                                                                 .steps = (steps_)};               \
    arena_init(&(k).arena, CLIENT_ARENA_MAX)

static void step_ctx_fini(struct step_ctx *k) {
    arena_fini(&k->arena);
}

static char *copy_string(struct step_ctx *k, const char *text) {
    return need(arena_strdup(&k->arena, text));
}

/* For a write, ID points to Q's request ID; otherwise it is NULL. RET may be NULL. */
static int call_orlop(struct step_ctx *k, uint32_t method, const ProtobufCMessage *q,
                      Orlop__RequestId *id, void **ret) {
    struct client *c = NULL;
    void *answer = NULL;
    int r = client_open(k->cli, &c);
    if (!r && id) client_request_id(c, id);
    if (!r) r = client_call_untyped(c, method, q, &k->arena, &answer);
    client_close(c);
    if (ret) *ret = answer;
    return r;
}

static int call_list_method(struct step_ctx *k, uint32_t method, void **ret) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    return call_orlop(k, method, &q.base, NULL, ret);
}

/* --- CLI commands ------------------------------------------------------------------------------ */

static void append_json_strings(struct strv *to, const json_t *texts) {
    json_t *each;
    size_t i;
    json_array_foreach(texts, i, each) {
        if (json_is_string(each)) ensure(strv_add(to, json_string_value(each)) == 0);
    }
}

/* Runs an orlop command for the app, in this process. Takes ownership of the argument list
 * WORDS. */
static int run_orlop_command(const struct step_ctx *k, int (*verb)(struct cli *, int, char **),
                             json_t *words) {
    struct cli cli = *k->cli;
    struct strv argv = {0};
    const char *directory = schema_text(k->steps, "Directory");
    cli.project = (struct project_flags){.name = schema_text(k->steps, "Name"),
                                         .directory = *directory ? directory : NULL};
    append_json_strings(&cli.project.files, json_object_get(k->steps, "Files"));
    append_json_strings(&cli.project.env_files, json_object_get(k->steps, "EnvFiles"));
    append_json_strings(&argv, need(words));
    int r = verb(&cli, (int) argv.n, str_argv(argv.v));
    strv_fini(&cli.project.files);
    strv_fini(&cli.project.env_files);
    strv_fini(&argv);
    json_decref(words);
    return r;
}

/* Runs `up` with OPTION for the services in the plan's list WHICH, using only local images. */
static int run_up(const struct step_ctx *k, const char *option, const char *which) {
    json_t *services = json_object_get(k->steps, which), *each,
           *words = need(json_pack("[s, s, s, s]", "up", option, "--no-build", "--pull=never"));
    const char *name;
    json_object_foreach(json_object_get(k->steps, "Scale"), name, each) {
        if (inventory_has_string(services, name))
            create_push(
                words, json_sprintf("--scale=%s=%lld", name, (long long) json_integer_value(each)));
    }
    (void) json_array_extend(words, services);
    return run_orlop_command(k, cmd_up, words);
}

/* --- existing resources ------------------------------------------------------------------------ */

static int list_existing_resource_names(struct step_ctx *k, json_t *to) {
    void *a = NULL, *v = NULL, *n = NULL, *c = NULL, *m = NULL;
    int r = call_list_method(k, ORLOP__METHOD__APP_LIST, &a);
    if (!r) r = call_list_method(k, ORLOP__METHOD__VOLUME_LIST, &v);
    if (!r) r = call_list_method(k, ORLOP__METHOD__NETWORK_LIST, &n);
    if (!r) r = call_list_method(k, ORLOP__METHOD__CONTENT_LIST, &c);
    if (!r) r = call_list_method(k, ORLOP__METHOD__NODE_LIST, &m);
    if (r) return r;
    const Orlop__AppListAnswer *apps = a;
    const Orlop__VolumeListAnswer *volumes = v;
    const Orlop__NetworkListAnswer *networks = n;
    const Orlop__ContentListAnswer *contents = c;
    const Orlop__NodeListAnswer *nodes = m;
    for (size_t i = 0; i < apps->n_apps; i++)
        inventory_add_unique_string(json_object_get(to, "Apps"), apps->apps[i]->name);
    for (size_t i = 0; i < volumes->n_volumes; i++) /* too many to deduplicate */
        create_push(json_object_get(to, "Volumes"), json_string(volumes->volumes[i]->name));
    for (size_t i = 0; i < networks->n_networks; i++)
        inventory_add_unique_string(json_object_get(to, "Networks"), networks->networks[i]->name);
    for (size_t i = 0; i < contents->n_contents; i++)
        inventory_add_unique_string(
            json_object_get(to,
                            str_eq(contents->contents[i]->kind, "config") ? "config" : "secret"),
            contents->contents[i]->name);
    create_set(to, "Cluster", json_boolean(nodes->n_nodes > 1));
    return 0;
}

int orlop_side_list_resources(struct cli *cli, json_t **ret) {
    STEP_CTX(k, cli, NULL);
    json_auto_t *all = need(json_pack("{s:[], s:[], s:[], s:[], s:[]}", "Apps", "Volumes",
                                      "Networks", "secret", "config"));
    int r = list_existing_resource_names(&k, all);
    if (!r) *ret = json_incref(all);
    return r;
}

/* Image names are shared by all apps. */
static void note_replaced_images(struct step_ctx *k, struct client *c, const json_t *found,
                                 struct migration *p) {
    json_t *id;
    const char *name;
    json_object_foreach(json_object_get(p->steps, "Images"), name, id) {
        const json_t *inspected =
            json_object_get(json_object_get(found, "Images"), json_string_value(id));
        Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
        Orlop__ImageInfo *answer;
        q.name = copy_string(k, name);
        if (client_try(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &k->arena, &answer, NULL) < 0) continue;
        json_t *ours = json_loads(answer->config_json, 0, NULL);
        if (!json_equal(swarm_json_get_path(ours, "rootfs.diff_ids"),
                        swarm_json_get_path(inspected, "RootFS.Layers")))
            inventory_add_message(
                &p->notes,
                "Docker's image %s replaces Orlop's: other apps get it with their next 'up'", name);
        json_decref(ours);
    }
}

int orlop_side_compare_images(struct cli *cli, const json_t *found, struct migration *p) {
    STEP_CTX(k, cli, NULL);
    struct client *c = NULL;
    int r = client_open(cli, &c);
    if (!r) note_replaced_images(&k, c, found, p);
    client_close(c);
    return r;
}

int orlop_side_dry_run(struct cli *cli, Orlop__App *app, struct migration *p) {
    STEP_CTX(k, cli, NULL);
    Orlop__AppApplyRequest apply = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__DryRunRequest q = ORLOP__DRY_RUN_REQUEST__INIT;
    Orlop__RequestId id;
    struct client *c = NULL;
    struct err err = {0};
    Orlop__DryRunAnswer *answer;
    int r = client_open(cli, &c);
    if (r) return r;
    client_request_id(c, &id);
    apply.request = &id;
    apply.app = app;
    apply.start = true;
    q.apply = &apply;
    r = client_try(c, ORLOP__METHOD__DRY_RUN, &q, &k.arena, &answer, &err);
    client_close(c);
    if (r < 0) inventory_add_message(&p->obstacles, "%s", err.text);
    const Orlop__DryRunAnswer *m = r < 0 ? NULL : answer;
    for (size_t i = 0; m && i < m->n_changes; i++) {
        const Orlop__DryRunChange *e = m->changes[i];
        /* Not a blocker: the service may need a resource that Docker releases when the app stops. */
        if (e->what == ORLOP__DRY_RUN_CHANGE__WHAT__WAITING)
            inventory_add_message(&p->notes, "%s cannot start at the moment: %s", e->name, e->text);
    }
    return 0;
}

/* --- while the app still runs in Docker -------------------------------------------------------- */

/* Saves by ID, because the name may now refer to a newer image. */
static int copy_image(struct step_ctx *k, const struct engine *e, const char *name, json_t *id) {
    struct engine_run save = {.out = -1};
    struct client *c = NULL;
    json_auto_t *ids = need(json_pack("[O]", id));
    int r = engine_spawn_command(e, "save", ids, &save);
    if (r) return r;
    fprintf(stderr, "%s: copying the image %s\n", schema_text(k->steps, "Name"), name);
    auto_free char *source = need(mem_printf("/proc/self/fd/%d", save.out));
    r = client_open(k->cli, &c);
    if (!r) r = image_import_run(c, source, copy_string(k, name), IMPORT_PRINT_NOTHING);
    client_close(c);
    int ended = engine_wait_command(&save, "save");
    return r ? r : ended;
}

/* REFERENCE is NAME@DIGEST, so the registry cannot supply a newer image. */
static int pull_and_tag_image(struct step_ctx *k, const char *reference, const char *name) {
    const struct image_pull what = {.name = reference, .platform = ""};
    Orlop__ImageTagRequest q = ORLOP__IMAGE_TAG_REQUEST__INIT;
    const Orlop__ImageInfo *pulled;
    struct client *c = NULL;
    bool fresh;
    fprintf(stderr, "%s: pulling %s instead\n", schema_text(k->steps, "Name"), reference);
    int r = client_open(k->cli, &c);
    if (!r) r = image_pull_run(c, &what, &k->arena, &pulled, &fresh);
    client_close(c);
    if (r) return r;
    q.name = pulled->digest;
    q.to = copy_string(k, name);
    return call_orlop(k, ORLOP__METHOD__IMAGE_TAG, &q.base, NULL, NULL);
}

/* With the containerd store, `docker save` can omit layers that another image has unpacked. */
static int copy_or_pull_image(struct step_ctx *k, const struct engine *e, const json_t *found,
                              const char *name, json_t *id) {
    const json_t *image = json_object_get(json_object_get(found, "Images"), json_string_value(id));
    json_t *each;
    size_t i;
    int r = copy_image(k, e, name, id);
    json_array_foreach(json_object_get(image, "RepoDigests"), i, each) {
        if (r && r != EXIT_INTERRUPTED && json_is_string(each))
            r = pull_and_tag_image(k, json_string_value(each), name);
    }
    if (!r || r == EXIT_INTERRUPTED) return r;
    return cli_fail(EXIT_FAILED, "cannot copy the image %s; the app still runs in Docker", name);
}

static int pull_image_if_missing(struct step_ctx *k, const char *image) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    struct client *c = NULL;
    Orlop__ImageInfo *answer;
    q.name = copy_string(k, image);
    int r = client_open(k->cli, &c);
    if (r) return r;
    r = client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &k->arena, &answer, NULL);
    client_close(c);
    if (r == 0 && !answer->remote) return 0;
    return run_orlop_command(k, cmd_pull, json_pack("[s, s, s]", "pull", "--", image));
}

static int make_network(struct step_ctx *k, const char *name, const json_t *how) {
    Orlop__NetworkCreateRequest q = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__Network network = ORLOP__NETWORK__INIT;
    Orlop__RequestId id;
    network.key = network.name = copy_string(k, name);
    network.internal = schema_flag(how, "Internal");
    q.request = &id;
    q.network = &network;
    return call_orlop(k, ORLOP__METHOD__NETWORK_CREATE, &q.base, &id, NULL);
}

static int make_config(struct step_ctx *k, const char *name, const char *base64) {
    Orlop__ContentCreateRequest q = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__StoredContent content = ORLOP__STORED_CONTENT__INIT;
    Orlop__RequestId id;
    const size_t len = strlen(base64);
    content.data.data = need(arena_alloc(&k->arena, len + 1));
    const ssize_t n = base64_decode(base64, len, BASE64_WRAPPED, content.data.data, len);
    if (n < 0) return cli_fail(EXIT_FAILED, "Docker's config %s cannot be read", name);
    content.data.len = (size_t) n;
    content.name = copy_string(k, name);
    content.config = true;
    q.request = &id;
    q.content = &content;
    return call_orlop(k, ORLOP__METHOD__CONTENT_CREATE, &q.base, &id, NULL);
}

int orlop_side_create_prerequisites(struct cli *cli, const struct engine *e, const json_t *found,
                                    const json_t *steps) {
    STEP_CTX(k, cli, steps);
    json_t *each;
    const char *name;
    size_t i;
    int r = 0;
    json_object_foreach(json_object_get(steps, "Images"), name, each) {
        if (!r) r = copy_or_pull_image(&k, e, found, name, each);
    }
    json_array_foreach(json_object_get(steps, "Pull"), i, each) {
        if (!r) r = pull_image_if_missing(&k, json_string_value(each));
    }
    json_object_foreach(json_object_get(steps, "Networks"), name, each) {
        if (!r) r = make_network(&k, name, each);
    }
    json_array_foreach(json_object_get(steps, "Configs"), i, each) {
        name = json_string_value(each);
        const json_t *inspected = json_object_get(json_object_get(found, "Configs"), name);
        if (!r) r = make_config(&k, name, inventory_string_at_path(inspected, "Spec.Data"));
    }
    return r;
}

/* --- volumes ----------------------------------------------------------------------------------- */

/* Volume paths are reported by nodes and are untrusted. Root empties the returned directory, so
 * only the expected local path is accepted. */
const char *orlop_side_volume_dir(const struct paths *p, const Orlop__VolumeListAnswer *all,
                                  const char *volume) {
    auto_free char *own = need(mem_printf("%s/volumes/%s/_data", p->state, volume));
    for (size_t i = 0; i < all->n_volumes; i++) {
        const Orlop__VolumeInfo *v = all->volumes[i];
        if (str_eq(v->name, volume) && str_eq(v->path, own) && access(own, F_OK) == 0)
            return v->path;
    }
    return NULL;
}

static int find_volume_dir(struct step_ctx *k, const char *volume, const char **ret) {
    void *answer;
    int r = call_list_method(k, ORLOP__METHOD__VOLUME_LIST, &answer);
    *ret = r ? NULL : orlop_side_volume_dir(&k->cli->paths, answer, volume);
    return r;
}

static int create_volume(struct step_ctx *k, const char *volume, json_t *options) {
    Orlop__VolumeCreateRequest q = ORLOP__VOLUME_CREATE_REQUEST__INIT;
    json_t *each;
    const char *key;
    q.name = copy_string(k, volume);
    json_object_foreach(options, key, each) {
        create_add_pair(&q.options, &q.n_options, key, schema_text(options, key), &k->arena);
    }
    return call_orlop(k, ORLOP__METHOD__VOLUME_CREATE, &q.base, NULL, NULL);
}

static int discard(void *, const uint8_t *, size_t) {
    return 0;
}

/* A COPY request for a container that has never run assigns it a node and creates its volumes. The path does not
 * exist, so nothing is transferred. */
static int trigger_volume_creation(struct step_ctx *k, const json_t *volume) {
    enum { TRIES = 100, TRY_MS = 100 };
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    struct client *c = NULL;
    struct err err = {0};
    q.app = copy_string(k, schema_text(k->steps, "Name"));
    q.service = copy_string(k, schema_text(volume, "Service"));
    q.slot = (uint32_t) schema_integer(volume, "Slot");
    auto_free char *path = need(mem_printf("%s/.orlop-migrate", schema_text(volume, "Target")));
    q.path = path;
    int r = client_open(k->cli, &c);
    if (r) return r;
    for (int n = 0; n < TRIES; n++) {
        r = client_stream(c, ORLOP__METHOD__COPY, &q.base, discard, NULL, &err);
        if (r != -EAGAIN || client_wait(c, TRY_MS) < 0) break;
    }
    client_close(c);
    return r < 0 && r != -ENOENT
               ? cli_fail(cli_exit_of(r), "create the volumes of %s: %s", q.service, err.text)
               : 0;
}

static int list_tasks(struct step_ctx *k, void **ret) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    q.app = copy_string(k, schema_text(k->steps, "Name"));
    q.all = true;
    return call_orlop(k, ORLOP__METHOD__TASK_LIST, &q.base, NULL, ret);
}

/* Sets *RET to the current or future data directory of the anonymous VOLUME, or to NULL if its
 * container does not exist. */
static int find_anonymous_volume_dir(struct step_ctx *k, const json_t *volume, const char **ret) {
    char dir[2 * PATHS_FULL_MAX];
    void *answer;
    int r = list_tasks(k, &answer);
    const Orlop__TaskListAnswer *all = answer;
    *ret = NULL;
    for (size_t i = 0; !r && i < all->n_tasks; i++) {
        const Orlop__TaskInfo *t = all->tasks[i];
        if (t->oneoff || !*t->node || !str_eq(t->service, schema_text(volume, "Service")) ||
            t->slot != schema_integer(volume, "Slot"))
            continue;
        anonymous_volume_dir(&k->cli->paths, t->task, schema_text(volume, "Target"), dir,
                             sizeof dir);
        auto_free char *data = need(mem_printf("%s/_data", dir));
        /* A task takes over its predecessor's volume only when it starts. */
        if (access(data, F_OK) == 0 || (t->newest && !*ret)) *ret = copy_string(k, data);
    }
    return r;
}

static int find_destination_volume_dir(struct step_ctx *k, const json_t *volume, const char **ret) {
    const char *to = schema_text(volume, "To");
    return *to ? find_volume_dir(k, to, ret) : find_anonymous_volume_dir(k, volume, ret);
}

static int copy_volume(struct step_ctx *k, const json_t *volume) {
    const char *to = schema_text(volume, "To"), *folder;
    struct strv line = {0};
    int r = find_destination_volume_dir(k, volume, &folder);
    if (!r && !folder && *schema_text(volume, "Service")) {
        r = trigger_volume_creation(k, volume);
        if (!r) r = find_destination_volume_dir(k, volume, &folder);
    }
    if (r) return r;
    if (*to)
        inventory_add_message(&line, "the volume %s", to);
    else
        inventory_add_message(&line, "the volume of %s at %s", schema_text(volume, "Service"),
                              schema_text(volume, "Target"));
    if (folder) fprintf(stderr, "%s: copying %s\n", schema_text(k->steps, "Name"), line.v[0]);
    r = folder ? volume_dir_copy(schema_text(volume, "Path"), folder)
               : cli_fail(EXIT_FAILED, "%s is not on this node", line.v[0]);
    strv_fini(&line);
    return r;
}

int orlop_side_has_run(struct cli *cli, const json_t *steps, bool *ret) {
    STEP_CTX(k, cli, steps);
    void *answer = NULL;
    bool exists = false;
    int r = call_list_method(&k, ORLOP__METHOD__APP_LIST, &answer);
    const Orlop__AppListAnswer *apps = answer;
    for (size_t i = 0; !r && i < apps->n_apps; i++)
        exists |= str_eq(apps->apps[i]->name, schema_text(steps, "Name"));
    *ret = false;
    if (!exists) return r;
    r = list_tasks(&k, &answer);
    const Orlop__TaskListAnswer *all = answer;
    for (size_t i = 0; !r && i < all->n_tasks; i++)
        *ret |= all->tasks[i]->status && all->tasks[i]->status->started_unix_ms;
    return r;
}

int orlop_side_create_and_copy_volumes(struct cli *cli, const json_t *steps) {
    STEP_CTX(k, cli, steps);
    json_t *each;
    size_t i;
    int r = 0;
    json_array_foreach(json_object_get(steps, "Volumes"), i, each) {
        if (!r && !*schema_text(each, "Service"))
            r = create_volume(&k, schema_text(each, "To"), json_object_get(each, "Options"));
    }
    if (!r) r = run_up(&k, "--no-start", "Services");
    json_array_foreach(json_object_get(steps, "Volumes"), i, each) {
        if (!r && *schema_text(each, "Path")) r = copy_volume(&k, each);
    }
    return r;
}

int orlop_side_start(struct cli *cli, const json_t *steps, uint32_t wait_s) {
    STEP_CTX(k, cli, steps);
    auto_free char *option = need(mem_printf("--wait-timeout=%u", wait_s));
    return json_array_size(json_object_get(steps, "Start")) ? run_up(&k, option, "Start") : 0;
}

/* --- rollback ---------------------------------------------------------------------------------- */

/* An anonymous volume is deleted with its app, so its files are copied to a new named volume. */
static int save_anonymous_as_named_volume(struct step_ctx *k, const json_t *volume, json_t *kept) {
    const char *from, *to = NULL;
    int r = find_anonymous_volume_dir(k, volume, &from);
    if (r || !from || copy_directory_is_empty(from) || access(from, F_OK) < 0) return r;
    auto_free char *name = need(mem_printf(
        "%s_%s-%lld_%08x", schema_text(k->steps, "Name"), schema_text(volume, "Service"),
        (long long) schema_integer(volume, "Slot"), (unsigned) str_hash(from, strlen(from))));
    r = create_volume(k, name, NULL);
    if (!r) r = find_volume_dir(k, name, &to);
    if (!r)
        r = to ? volume_dir_copy(from, to)
               : cli_fail(EXIT_FAILED, "the volume %s is not on this node", name);
    if (!r) inventory_add_unique_string(kept, name);
    return r;
}

static int save_volumes_and_remove_app(struct step_ctx *k, json_t *kept) {
    json_t *each;
    size_t i;
    bool stopped = false;
    int r = 0;
    json_array_foreach(json_object_get(k->steps, "Volumes"), i, each) {
        if (r || *schema_text(each, "To") || !schema_flag(k->steps, "Started")) continue;
        if (!stopped) r = run_orlop_command(k, cmd_stop, json_pack("[s]", "stop"));
        stopped = true;
        if (!r) r = save_anonymous_as_named_volume(k, each, kept);
    }
    return r ? r : run_orlop_command(k, cmd_down, json_pack("[s]", "down"));
}

static int remove_copied_volume(struct step_ctx *k, const char *volume) {
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    q.name = copy_string(k, volume);
    return call_orlop(k, ORLOP__METHOD__VOLUME_REMOVE, &q.base, NULL, NULL);
}

int orlop_side_remove(struct cli *cli, const json_t *steps, json_t *kept) {
    STEP_CTX(k, cli, NULL);
    json_t *has = NULL, *each;
    size_t i;
    /* Identify the app only by name, because its Compose files may be gone. */
    json_auto_t *named = need(json_deep_copy(steps));
    (void) json_object_del(named, "Files");
    (void) json_object_del(named, "EnvFiles");
    (void) json_object_del(named, "Directory");
    k.steps = named;
    int r = orlop_side_list_resources(cli, &has);
    if (!r && inventory_has_string(json_object_get(has, "Apps"), schema_text(steps, "Name")))
        r = save_volumes_and_remove_app(&k, kept);
    json_array_foreach(json_object_get(steps, "Volumes"), i, each) {
        const char *to = schema_text(each, "To");
        if (r || !inventory_has_string(json_object_get(has, "Volumes"), to)) continue;
        if (schema_flag(steps, "Started") || remove_copied_volume(&k, to))
            inventory_add_unique_string(kept, to);
    }
    json_decref(has);
    return r;
}
