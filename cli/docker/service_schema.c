// SPDX-License-Identifier: Apache-2.0
/* The schema of a Swarm service spec. */
#include "create_parts.h"
#include "service.h"

static const struct shape file[] = {
    {"Name UID GID", SHAPE_TEXT, NULL}, {"Mode", SHAPE_COUNT, NULL}, {0}};
static const struct shape secret[] = {
    {"SecretID SecretName", SHAPE_TEXT, NULL}, {"File", SHAPE_OBJECT, file}, {0}};
static const struct shape config[] = {
    {"ConfigID ConfigName", SHAPE_TEXT, NULL}, {"File", SHAPE_OBJECT, file}, {0}};
static const struct shape dns[] = {{"Nameservers Search Options", SHAPE_TEXTS, NULL}, {0}};
static const struct shape profile[] = {{"Mode", SHAPE_TEXT, NULL}, {0}};
static const struct shape selinux[] = {{"Disable", SHAPE_FLAG, NULL}, {0}}; /* as it is anyway */
static const struct shape privileges[] = {{"NoNewPrivileges", SHAPE_FLAG, NULL},
                                          {"SELinuxContext", SHAPE_OBJECT, selinux},
                                          {"Seccomp", SHAPE_OBJECT, profile},
                                          {0}};

static const struct shape container[] = {
    {"Image Hostname Dir User StopSignal Isolation", SHAPE_TEXT, NULL},
    {"Command Args Env Groups Hosts CapabilityAdd CapabilityDrop", SHAPE_TEXTS, NULL},
    {"Init TTY OpenStdin ReadOnly", SHAPE_FLAG, NULL},
    {"StopGracePeriod", SHAPE_COUNT, NULL},
    {"OomScoreAdj", SHAPE_INTEGER, NULL},
    {"Labels Sysctls", SHAPE_PAIRS, NULL},
    {"Healthcheck", SHAPE_OBJECT, create_health_shape},
    {"DNSConfig", SHAPE_OBJECT, dns},
    {"Privileges", SHAPE_OBJECT, privileges},
    {"Mounts", SHAPE_OBJECTS, create_mount_shape},
    {"Secrets", SHAPE_OBJECTS, secret},
    {"Configs", SHAPE_OBJECTS, config},
    {"Ulimits", SHAPE_OBJECTS, create_ulimit_shape},
    {0}};

static const struct shape limits[] = {
    {"NanoCPUs MemoryBytes", SHAPE_COUNT, NULL}, {"Pids", SHAPE_INTEGER, NULL}, {0}};
static const struct shape reserved[] = {{"NanoCPUs MemoryBytes", SHAPE_COUNT, NULL}, {0}};
static const struct shape resources[] = {
    {"Limits", SHAPE_OBJECT, limits}, {"Reservations", SHAPE_OBJECT, reserved}, {0}};
static const struct shape restart[] = {
    {"Condition", SHAPE_TEXT, NULL}, {"Delay MaxAttempts Window", SHAPE_COUNT, NULL}, {0}};
static const struct shape spread[] = {{"SpreadDescriptor", SHAPE_TEXT, NULL}, {0}};
static const struct shape preference[] = {{"Spread", SHAPE_OBJECT, spread}, {0}};
static const struct shape platform[] = {{"Architecture OS", SHAPE_TEXT, NULL}, {0}};
static const struct shape placement[] = {{"Platforms", SHAPE_OBJECTS, platform},
                                         {"Constraints", SHAPE_TEXTS, NULL},
                                         {"Preferences", SHAPE_OBJECTS, preference},
                                         {"MaxReplicas", SHAPE_COUNT, NULL},
                                         {0}};
static const struct shape network[] = {
    {"Target", SHAPE_TEXT, NULL}, {"Aliases", SHAPE_TEXTS, NULL}, {0}};

static const struct shape task[] = {{"ContainerSpec", SHAPE_OBJECT, container},
                                    {"Resources", SHAPE_OBJECT, resources},
                                    {"RestartPolicy", SHAPE_OBJECT, restart},
                                    {"Placement", SHAPE_OBJECT, placement},
                                    {"Networks", SHAPE_OBJECTS, network},
                                    {"LogDriver", SHAPE_OBJECT, create_driver_shape},
                                    {"ForceUpdate", SHAPE_COUNT, NULL},
                                    {"Runtime", SHAPE_TEXT, NULL},
                                    {0}};

static const struct shape replicated[] = {{"Replicas", SHAPE_COUNT, NULL}, {0}};
static const struct shape job[] = {{"MaxConcurrent TotalCompletions", SHAPE_COUNT, NULL}, {0}};
static const struct shape mode[] = {{"Replicated", SHAPE_OBJECT, replicated},
                                    {"ReplicatedJob", SHAPE_OBJECT, job},
                                    {"Global GlobalJob", SHAPE_OBJECT, NULL},
                                    {0}};
static const struct shape update[] = {{"Parallelism Delay Monitor", SHAPE_COUNT, NULL},
                                      {"FailureAction Order", SHAPE_TEXT, NULL},
                                      {"MaxFailureRatio", SHAPE_REAL, NULL},
                                      {0}};
static const struct shape port[] = {{"Name Protocol PublishMode", SHAPE_TEXT, NULL},
                                    {"TargetPort PublishedPort", SHAPE_COUNT, NULL},
                                    {0}};
static const struct shape endpoint[] = {
    {"Mode", SHAPE_TEXT, NULL}, {"Ports", SHAPE_OBJECTS, port}, {0}};

const struct shape swarm_service_shape[] = {
    {"Name", SHAPE_TEXT, NULL},
    {"Labels", SHAPE_PAIRS, NULL},
    {"TaskTemplate", SHAPE_OBJECT, task},
    {"Mode", SHAPE_OBJECT, mode},
    {"UpdateConfig RollbackConfig", SHAPE_OBJECT, update},
    {"Networks", SHAPE_OBJECTS, network}, /* where older clients have those of TaskTemplate */
    {"EndpointSpec", SHAPE_OBJECT, endpoint},
    {0}};
