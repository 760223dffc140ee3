// SPDX-License-Identifier: Apache-2.0
/* The schema of a Swarm service spec. */
#include "create_parts.h"
#include "service.h"

static const struct schema file[] = {
    {"Name UID GID", SCHEMA_TEXT, NULL}, {"Mode", SCHEMA_COUNT, NULL}, {0}};
static const struct schema secret[] = {
    {"SecretID SecretName", SCHEMA_TEXT, NULL}, {"File", SCHEMA_OBJECT, file}, {0}};
static const struct schema config[] = {
    {"ConfigID ConfigName", SCHEMA_TEXT, NULL}, {"File", SCHEMA_OBJECT, file}, {0}};
static const struct schema dns[] = {{"Nameservers Search Options", SCHEMA_TEXTS, NULL}, {0}};
static const struct schema profile[] = {{"Mode", SCHEMA_TEXT, NULL}, {0}};
static const struct schema selinux[] = {{"Disable", SCHEMA_FLAG, NULL}, {0}}; /* as it is anyway */
static const struct schema privileges[] = {{"NoNewPrivileges", SCHEMA_FLAG, NULL},
                                           {"SELinuxContext", SCHEMA_OBJECT, selinux},
                                           {"Seccomp", SCHEMA_OBJECT, profile},
                                           {0}};

static const struct schema container[] = {
    {"Image Hostname Dir User StopSignal Isolation", SCHEMA_TEXT, NULL},
    {"Command Args Env Groups Hosts CapabilityAdd CapabilityDrop", SCHEMA_TEXTS, NULL},
    {"Init TTY OpenStdin ReadOnly", SCHEMA_FLAG, NULL},
    {"StopGracePeriod", SCHEMA_COUNT, NULL},
    {"OomScoreAdj", SCHEMA_INTEGER, NULL},
    {"Labels Sysctls", SCHEMA_PAIRS, NULL},
    {"Healthcheck", SCHEMA_OBJECT, create_health_schema},
    {"DNSConfig", SCHEMA_OBJECT, dns},
    {"Privileges", SCHEMA_OBJECT, privileges},
    {"Mounts", SCHEMA_OBJECTS, create_mount_schema},
    {"Secrets", SCHEMA_OBJECTS, secret},
    {"Configs", SCHEMA_OBJECTS, config},
    {"Ulimits", SCHEMA_OBJECTS, create_ulimit_schema},
    {0}};

static const struct schema limits[] = {
    {"NanoCPUs MemoryBytes", SCHEMA_COUNT, NULL}, {"Pids", SCHEMA_INTEGER, NULL}, {0}};
static const struct schema reserved[] = {{"NanoCPUs MemoryBytes", SCHEMA_COUNT, NULL}, {0}};
static const struct schema resources[] = {
    {"Limits", SCHEMA_OBJECT, limits}, {"Reservations", SCHEMA_OBJECT, reserved}, {0}};
static const struct schema restart[] = {
    {"Condition", SCHEMA_TEXT, NULL}, {"Delay MaxAttempts Window", SCHEMA_COUNT, NULL}, {0}};
static const struct schema spread[] = {{"SpreadDescriptor", SCHEMA_TEXT, NULL}, {0}};
static const struct schema preference[] = {{"Spread", SCHEMA_OBJECT, spread}, {0}};
static const struct schema platform[] = {{"Architecture OS", SCHEMA_TEXT, NULL}, {0}};
static const struct schema placement[] = {{"Platforms", SCHEMA_OBJECTS, platform},
                                          {"Constraints", SCHEMA_TEXTS, NULL},
                                          {"Preferences", SCHEMA_OBJECTS, preference},
                                          {"MaxReplicas", SCHEMA_COUNT, NULL},
                                          {0}};
static const struct schema network[] = {
    {"Target", SCHEMA_TEXT, NULL}, {"Aliases", SCHEMA_TEXTS, NULL}, {0}};

static const struct schema task[] = {{"ContainerSpec", SCHEMA_OBJECT, container},
                                     {"Resources", SCHEMA_OBJECT, resources},
                                     {"RestartPolicy", SCHEMA_OBJECT, restart},
                                     {"Placement", SCHEMA_OBJECT, placement},
                                     {"Networks", SCHEMA_OBJECTS, network},
                                     {"LogDriver", SCHEMA_OBJECT, create_driver_schema},
                                     {"ForceUpdate", SCHEMA_COUNT, NULL},
                                     {"Runtime", SCHEMA_TEXT, NULL},
                                     {0}};

static const struct schema replicated[] = {{"Replicas", SCHEMA_COUNT, NULL}, {0}};
static const struct schema job[] = {{"MaxConcurrent TotalCompletions", SCHEMA_COUNT, NULL}, {0}};
static const struct schema mode[] = {{"Replicated", SCHEMA_OBJECT, replicated},
                                     {"ReplicatedJob", SCHEMA_OBJECT, job},
                                     {"Global GlobalJob", SCHEMA_OBJECT, NULL},
                                     {0}};
static const struct schema update[] = {{"Parallelism Delay Monitor", SCHEMA_COUNT, NULL},
                                       {"FailureAction Order", SCHEMA_TEXT, NULL},
                                       {"MaxFailureRatio", SCHEMA_REAL, NULL},
                                       {0}};
static const struct schema port[] = {{"Name Protocol PublishMode", SCHEMA_TEXT, NULL},
                                     {"TargetPort PublishedPort", SCHEMA_COUNT, NULL},
                                     {0}};
static const struct schema endpoint[] = {
    {"Mode", SCHEMA_TEXT, NULL}, {"Ports", SCHEMA_OBJECTS, port}, {0}};

const struct schema swarm_service_schema[] = {
    {"Name", SCHEMA_TEXT, NULL},
    {"Labels", SCHEMA_PAIRS, NULL},
    {"TaskTemplate", SCHEMA_OBJECT, task},
    {"Mode", SCHEMA_OBJECT, mode},
    {"UpdateConfig RollbackConfig", SCHEMA_OBJECT, update},
    {"Networks", SCHEMA_OBJECTS, network}, /* where older clients have those of TaskTemplate */
    {"EndpointSpec", SCHEMA_OBJECT, endpoint},
    {0}};
