// SPDX-License-Identifier: Apache-2.0
/* Input and result of preparing a container start. struct prepared owns two arenas and its descriptors. No locking. */
#ifndef ORLOP_AGENT_PREPARE_PREPARED_H
#define ORLOP_AGENT_PREPARE_PREPARED_H

#include <net/if.h>

#include "agent/prepare/spec.h"
#include "agent/reconcile/task.h"
#include "keeper.pb-c.h"
#include "proto/base/cidr.h"
#include "proto/base/paths.h"
#include "proto/model/limits.h"
#include "proto/model/tenant.h"
#include "runtime/image/image.h"
#include "runtime/mount/mount.h"

struct prepare_network {
    uint32_t id, address, gateway, prefix_len;
    uint32_t vips, vips_len; /* subnet of the service VIPs */
    bool internal;
    uint32_t mtu;                     /* 0: the default */
    uint64_t mac;                     /* 0: derived from the address */
    uint64_t bytes;                   /* per second in each direction; 0: unlimited */
    char interface[IF_NAMESIZE];      /* "": named by position */
    char macvlan_parent[IF_NAMESIZE]; /* "": a routed network */
    uint32_t macvlan_mode;
    struct cidr address6, gateway6; /* zeros: IPv4 only */
    uint8_t prefix_len6;
};

/* The network through which a task reaches its node, DNS and VIPs; NULL: none. */
const struct prepare_network *prepare_primary_network(const struct prepare_network *v, size_t n);

struct microvm_node;

struct prepare_input {
    const struct paths *paths;
    struct image_store *images;
    struct microvm_node *microvm;
    const Orlop__TaskSpec *task; /* stays valid: task deletion waits for the job */
    struct tenant_id owner;
    uint64_t boot;
    uint32_t attempt;
    int oom_score; /* unless the service sets one: oom_initial_score() */
    bool has_run;  /* exempts the task from the image quota */
    struct prepare_network networks[LIMIT_NETWORKS]; /* in the order of task->addresses */
    size_t n_networks;
    /* Running tasks whose namespaces it shares: their ids, "" = none. */
    char join_network[TASK_ID_MAX], join_pid[TASK_ID_MAX], join_ipc[TASK_ID_MAX];
    pid_t joined_pid;                  /* init process of the first of those; 0: none */
    const Orlop__TaskSpec *network_of; /* owner of the shared network namespace, or NULL */
    /* Where to write the digest of an image that is not here; IMAGE_DIGEST_MAX. */
    char *ret_missing;
    /* Per mount: the directory of another service's anonymous volume, if the mount uses one. */
    const char **borrowed;
};

/* A host or external mount. It can hang, so mount_helper.h performs it. */
struct prepared_mount {
    const char *name;   /* the volume's name on this node, or the host path */
    const char *volume; /* name in the Compose file; NULL for a bind mount */
    struct mount_how how;
    Orlop__SandboxMount *mount; /* has a slot reserved in `fds` */
};

enum { PREPARED_FDS_MAX = LIMIT_MOUNTS + 10 };

struct prepared {
    /* Needed only to start. */
    struct arena arena;
    Orlop__SandboxSpec spec;
    int *fds; /* PREPARED_FDS_MAX */
    size_t n_fds;
    struct prepared_mount *places; /* host and external mounts, not mounted yet; LIMIT_MOUNTS */
    size_t n_places;
    /* Needed while the container runs. */
    struct arena kept;
    struct spec_merged merged;
    /* Kept until prepared_free. */
    struct strv images; /* digests: the root image, then image mounts in order */
};

struct prepared *prepared_new(void); /* NULL: no memory */
void prepared_free(struct prepared *p);
/* Call after sending START: closes the descriptors, and keeps only what exec, health checks and hooks need. */
void prepared_release_fds_and_spec(struct prepared *p);
/* Call after the exit: frees all except `images`, since the image controls the size of the rest and no quota covers
 * it. P may be NULL. */
void prepared_release_after_exit(struct prepared *p);

#endif
