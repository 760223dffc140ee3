// SPDX-License-Identifier: Apache-2.0
/* The field table, and the request schemas that are derived from it. */
#include "create_parts.h"
#include "fields.h"
#include "update.h"

static const struct schema health[] = {
    {"Test", SCHEMA_TEXTS, NULL},
    {"Interval Timeout StartPeriod StartInterval Retries", SCHEMA_COUNT, NULL},
    {0}};

const struct schema create_ulimit_schema[] = {
    {"Name", SCHEMA_TEXT, NULL}, {"Soft Hard", SCHEMA_INTEGER, NULL}, {0}};

static const struct schema bind_options[] = {
    {"Propagation", SCHEMA_TEXT, NULL},
    {"NonRecursive CreateMountpoint ReadOnlyNonRecursive ReadOnlyForceRecursive", SCHEMA_FLAG,
     NULL},
    {0}};

const struct schema create_driver_schema[] = {
    {"Name", SCHEMA_TEXT, NULL}, {"Options", SCHEMA_PAIRS, NULL}, {0}};

static const struct schema volume[] = {{"NoCopy", SCHEMA_FLAG, NULL},
                                       {"Labels", SCHEMA_PAIRS, NULL},
                                       {"Subpath", SCHEMA_TEXT, NULL},
                                       {"DriverConfig", SCHEMA_OBJECT, create_driver_schema},
                                       {0}};

static const struct schema tmpfs[] = {
    {"SizeBytes Mode", SCHEMA_COUNT, NULL}, {"Options", SCHEMA_REFUSED, NULL}, {0}};

static const struct schema mount[] = {{"Type Source Target Consistency", SCHEMA_TEXT, NULL},
                                      {"ReadOnly", SCHEMA_FLAG, NULL},
                                      {"BindOptions", SCHEMA_OBJECT, bind_options},
                                      {"VolumeOptions", SCHEMA_OBJECT, volume},
                                      {"TmpfsOptions", SCHEMA_OBJECT, tmpfs},
                                      {"ClusterOptions ImageOptions", SCHEMA_REFUSED, NULL},
                                      {0}};

static const struct schema addresses[] = {
    {"IPv4Address IPv6Address", SCHEMA_TEXT, NULL}, {"LinkLocalIPs", SCHEMA_REFUSED, NULL}, {0}};

/* The last row has read-only fields of `inspect`, which clients send back when they recreate a
 * container. */
const struct schema create_endpoint_schema[] = {
    {"IPAMConfig", SCHEMA_OBJECT, addresses},
    {"Aliases Links", SCHEMA_TEXTS, NULL},
    {"MacAddress", SCHEMA_TEXT, NULL},
    {"DriverOpts", SCHEMA_PAIRS, NULL},
    {"NetworkID EndpointID Gateway IPAddress IPPrefixLen IPv6Gateway GlobalIPv6Address "
     "GlobalIPv6PrefixLen DNSNames GwPriority",
     SCHEMA_ANY, NULL},
    {0}};

static const struct schema restart[] = {
    {"Name", SCHEMA_TEXT, NULL}, {"MaximumRetryCount", SCHEMA_COUNT, NULL}, {0}};

static const struct schema endpoint = {"", SCHEMA_OBJECT, create_endpoint_schema};
static const struct schema networking[] = {{"EndpointsConfig", SCHEMA_MAP, &endpoint}, {0}};
static const struct schema binding[] = {{"HostIp HostPort", SCHEMA_TEXT, NULL}, {0}};
static const struct schema bindings = {"", SCHEMA_OBJECTS, binding};
static const struct schema texts = {"", SCHEMA_TEXTS, NULL}, empty = {"", SCHEMA_OBJECT, NULL};
static const struct schema device[] = {
    {"PathOnHost PathInContainer CgroupPermissions", SCHEMA_TEXT, NULL}, {0}};
static const struct schema device_request[] = {
    {"Driver", SCHEMA_TEXT, NULL},     {"Count", SCHEMA_INTEGER, NULL},
    {"DeviceIDs", SCHEMA_TEXTS, NULL}, {"Capabilities", SCHEMA_LIST, &texts},
    {"Options", SCHEMA_PAIRS, NULL},   {0}};
static const struct schema weight[] = {
    {"Path", SCHEMA_TEXT, NULL}, {"Weight", SCHEMA_COUNT, NULL}, {0}};
static const struct schema rate[] = {
    {"Path", SCHEMA_TEXT, NULL}, {"Rate", SCHEMA_COUNT, NULL}, {0}};
static const struct schema logging[] = {
    {"Type", SCHEMA_TEXT, NULL}, {"Config", SCHEMA_PAIRS, NULL}, {0}};

const struct container_field container_fields[] = {
#define FIELD(name, flags, type, of, swarm, value, ...)                                            \
    {#name, sizeof(swarm) > 1 ? SWARM_CONTAINER swarm : NULL, flags, SCHEMA_##type,                \
     .key = __VA_ARGS__},
#include "fields.def"
    {0}};

/* A row with an empty name matches no member. */
#define ROW_IF(flag, name, flags, type, of, ...) {(flags) & (flag) ? #name : "", SCHEMA_##type, of},

static const struct schema host[] = {
#define FIELD(...) ROW_IF(F_HOST, __VA_ARGS__)
#include "fields.def"
    {"CpuRealtimePeriod CpuRealtimeRuntime KernelMemoryTCP MaskedPaths ReadonlyPaths",
     SCHEMA_REFUSED, NULL},
    {0}};

const struct schema create_schema[] = {
#define FIELD(...) ROW_IF(F_CONFIG, __VA_ARGS__)
#include "fields.def"
    {"name platform", SCHEMA_TEXT, NULL}, /* dockerode sends its query in the body, too */
    {"ArgsEscaped OnBuild Shell", SCHEMA_ANY,
     NULL}, /* of an image's Config; only builds use them */
    {"HostConfig", SCHEMA_OBJECT, host},
    {"NetworkingConfig", SCHEMA_OBJECT, networking},
    {0}};

const struct schema docker_update_schema[] = {
#define FIELD(...) ROW_IF(F_UPDATE, __VA_ARGS__)
#include "fields.def"
    {"CpusetMems CpuRealtimePeriod CpuRealtimeRuntime", SCHEMA_REFUSED, NULL}, {0}};

/* --- ContainerSpec of a Swarm service ---------------------------------------------------------- */

static const struct schema file[] = {
    {"Name UID GID", SCHEMA_TEXT, NULL}, {"Mode", SCHEMA_COUNT, NULL}, {0}};
static const struct schema secret[] = {
    {"SecretID SecretName", SCHEMA_TEXT, NULL}, {"File", SCHEMA_OBJECT, file}, {0}};
static const struct schema config[] = {{"ConfigID ConfigName", SCHEMA_TEXT, NULL},
                                       {"File", SCHEMA_OBJECT, file},
                                       {"Runtime", SCHEMA_REFUSED, NULL},
                                       {0}};
static const struct schema dns[] = {{"Nameservers Search Options", SCHEMA_TEXTS, NULL}, {0}};
static const struct schema profile[] = {
    {"Mode", SCHEMA_TEXT, NULL}, {"Profile", SCHEMA_REFUSED, NULL}, {0}};
static const struct schema selinux[] = {{"Disable", SCHEMA_FLAG, NULL},
                                        {"User Role Type Level", SCHEMA_REFUSED, NULL},
                                        {0}}; /* Orlop sets no labels */
static const struct schema privileges[] = {{"NoNewPrivileges", SCHEMA_FLAG, NULL},
                                           {"SELinuxContext", SCHEMA_OBJECT, selinux},
                                           {"Seccomp", SCHEMA_OBJECT, profile},
                                           {"CredentialSpec AppArmor", SCHEMA_REFUSED, NULL},
                                           {0}};

/* The first matching row applies. Swarm does not accept a string in place of a list. */
const struct schema create_swarm_schema[] = {
    {"Command Args CapabilityAdd CapabilityDrop Hosts", SCHEMA_TEXTS, NULL},
    {"Isolation", SCHEMA_TEXT, NULL},
    {"StopGracePeriod", SCHEMA_COUNT, NULL},
    {"Labels", SCHEMA_PAIRS, NULL},
    {"DNSConfig", SCHEMA_OBJECT, dns},
    {"Privileges", SCHEMA_OBJECT, privileges},
    {"Mounts", SCHEMA_OBJECTS, mount},
    {"Secrets", SCHEMA_OBJECTS, secret},
    {"Configs", SCHEMA_OBJECTS, config},
#define FIELD(name, flags, type, of, swarm, ...) {swarm, SCHEMA_##type, of},
#include "fields.def"
    {0}};
