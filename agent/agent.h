// SPDX-License-Identifier: Apache-2.0
/* The agent's top-level struct, which owns every subsystem. main.c creates and frees them. Event loop only.
 * Only the wiring code (main.c, wiring.c, task/actions.c, requests.c) uses it; subsystems see the core and callbacks. */
#ifndef ORLOP_AGENT_AGENT_H
#define ORLOP_AGENT_AGENT_H

#include "agent/core/core.h"
#include "agent/exec/port_forward.h"
#include "agent/host/docker_sockets.h"
#include "agent/images/builds.h"
#include "agent/prepare/microvm_node.h"
#include "agent/usage/billing.h"
#include "agent/volumes/identity_watch.h"
#include "proto/base/str.h"

struct agent {
    struct core core;
    struct bus *bus; /* RPC transport */
    struct image_store *images;
    struct microvm_node microvm;
    struct timer shared_memory_timer;
    struct net *net;
    struct net_thread *kernel; /* applies network changes to the kernel */
    struct aview *view;        /* applies the network configuration from the leader */
    struct afirewall *firewall;
    struct conntrack_queue *conns;
    struct ports *ports;    /* published ports */
    struct aroutes *routes; /* the ingress proxy */
    struct places *places;  /* helpers for mounts that can hang */
    struct traffic *traffic;
    struct health *health;
    struct oom *oom;
    struct anonymous_watch *anonymous;
    struct identity_watch volume_identities;
    struct daemon_probes *daemons;
    struct disk_rates *disk_rates;
    struct klink *klink; /* client of the container monitor (keeper) */
    struct agent_images *image_requests;
    struct agent_builds builds;
    struct logs *logs;
    struct log_archive *log_archive;
    struct log_forwards *forwards;
    struct syslog_forward *syslog; /* NULL: the cluster has no syslog server */
    struct execs *execs;
    struct history *history; /* recent metrics */
    struct billing billing;
    struct port_forwards port_forwards;
    struct asession *session; /* with the leader */
    struct schedulers *schedulers;
    struct alease *lease;
    struct asnapshots *snapshots;
    struct list backup_jobs; /* backup/jobs.h */
    struct docker_sockets docker;

    bool swept, sweeping;     /* the orphan cleanup is done, is running */
    struct map volumes_going; /* removals in progress, by name */
    struct map volumes_held;  /* blocked removals: name -> ID of a task that uses it */
    struct timer volume_retry;
};

#endif
