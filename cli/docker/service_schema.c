// SPDX-License-Identifier: Apache-2.0
/* The schema of a Swarm service spec. */
#include "create_parts.h"
#include "service.h"

static const struct schema limits[] = {
    {"NanoCPUs MemoryBytes", SCHEMA_COUNT, NULL}, {"Pids", SCHEMA_INTEGER, NULL}, {0}};
static const struct schema discrete[] = {
    {"Kind", SCHEMA_TEXT, NULL}, {"Value", SCHEMA_COUNT, NULL}, {0}};
static const struct schema generic[] = {{"DiscreteResourceSpec", SCHEMA_OBJECT, discrete},
                                        {"NamedResourceSpec", SCHEMA_REFUSED, NULL},
                                        {0}};
static const struct schema reserved[] = {{"NanoCPUs MemoryBytes", SCHEMA_COUNT, NULL},
                                         {"GenericResources", SCHEMA_OBJECTS, generic},
                                         {0}};
static const struct schema resources[] = {{"Limits", SCHEMA_OBJECT, limits},
                                          {"Reservations", SCHEMA_OBJECT, reserved},
                                          {"SwapBytes MemorySwappiness", SCHEMA_REFUSED, NULL},
                                          {0}};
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
static const struct schema network[] = {{"Target", SCHEMA_TEXT, NULL},
                                        {"Aliases", SCHEMA_TEXTS, NULL},
                                        {"DriverOpts", SCHEMA_REFUSED, NULL},
                                        {0}};

static const struct schema task[] = {{"ContainerSpec", SCHEMA_OBJECT, create_swarm_schema},
                                     {"Resources", SCHEMA_OBJECT, resources},
                                     {"RestartPolicy", SCHEMA_OBJECT, restart},
                                     {"Placement", SCHEMA_OBJECT, placement},
                                     {"Networks", SCHEMA_OBJECTS, network},
                                     {"LogDriver", SCHEMA_OBJECT, create_driver_schema},
                                     {"ForceUpdate", SCHEMA_COUNT, NULL},
                                     {"Runtime", SCHEMA_TEXT, NULL},
                                     {"PluginSpec NetworkAttachmentSpec", SCHEMA_REFUSED, NULL},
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
    {"Networks", SCHEMA_OBJECTS, network}, /* older clients' TaskTemplate.Networks */
    {"EndpointSpec", SCHEMA_OBJECT, endpoint},
    {0}};
