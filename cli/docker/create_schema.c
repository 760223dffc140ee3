// SPDX-License-Identifier: Apache-2.0
/* The schema of POST /containers/create. */
#include "create_parts.h"

const struct schema create_health_schema[] = {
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

static const struct schema tmpfs[] = {{"SizeBytes Mode", SCHEMA_COUNT, NULL}, {0}};

const struct schema create_mount_schema[] = {{"Type Source Target Consistency", SCHEMA_TEXT, NULL},
                                             {"ReadOnly", SCHEMA_FLAG, NULL},
                                             {"BindOptions", SCHEMA_OBJECT, bind_options},
                                             {"VolumeOptions", SCHEMA_OBJECT, volume},
                                             {"TmpfsOptions", SCHEMA_OBJECT, tmpfs},
                                             {0}};

static const struct schema addresses[] = {{"IPv4Address", SCHEMA_TEXT, NULL}, {0}};

/* Its last row is what Docker itself says of an endpoint: clients that make a container anew send it back. */
const struct schema create_endpoint_schema[] = {
    {"IPAMConfig", SCHEMA_OBJECT, addresses},
    {"Aliases Links", SCHEMA_TEXTS, NULL},
    {"MacAddress", SCHEMA_TEXT, NULL},
    {"DriverOpts", SCHEMA_PAIRS, NULL},
    {"NetworkID EndpointID Gateway IPAddress IPPrefixLen IPv6Gateway GlobalIPv6Address "
     "GlobalIPv6PrefixLen DNSNames GwPriority",
     SCHEMA_ANY, NULL},
    {0}};

const struct schema create_restart_schema[] = {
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

static const struct schema host[] = {
    {"NetworkMode PidMode IpcMode UTSMode UsernsMode CgroupnsMode CgroupParent Runtime Isolation "
     "VolumeDriver CpusetCpus CpusetMems ContainerIDFile",
     SCHEMA_TEXT, NULL},
    {"Memory MemoryReservation MemorySwap MemorySwappiness OomScoreAdj NanoCpus CpuShares CpuQuota "
     "CpuPeriod PidsLimit ShmSize BlkioWeight KernelMemory",
     SCHEMA_INTEGER, NULL},
    {"OomKillDisable ReadonlyRootfs Privileged Init AutoRemove PublishAllPorts", SCHEMA_FLAG, NULL},
    {"Binds DeviceCgroupRules SecurityOpt GroupAdd Dns DnsOptions DnsSearch ExtraHosts Links "
     "VolumesFrom",
     SCHEMA_TEXTS, NULL},
    {"CapAdd CapDrop", SCHEMA_WORDS, NULL},
    {"StorageOpt Sysctls Annotations Tmpfs", SCHEMA_PAIRS, NULL},
    {"PortBindings", SCHEMA_MAP, &bindings},
    {"Mounts", SCHEMA_OBJECTS, create_mount_schema},
    {"Ulimits", SCHEMA_OBJECTS, create_ulimit_schema},
    {"Devices", SCHEMA_OBJECTS, device},
    {"DeviceRequests", SCHEMA_OBJECTS, device_request},
    {"BlkioWeightDevice", SCHEMA_OBJECTS, weight},
    {"BlkioDeviceReadBps BlkioDeviceWriteBps BlkioDeviceReadIOps BlkioDeviceWriteIOps",
     SCHEMA_OBJECTS, rate},
    {"RestartPolicy", SCHEMA_OBJECT, create_restart_schema},
    {"LogConfig", SCHEMA_OBJECT, logging},
    {"ConsoleSize", SCHEMA_ANY, NULL},
    {0}};

const struct schema create_schema[] = {
    {"Image Hostname Domainname User WorkingDir StopSignal MacAddress", SCHEMA_TEXT, NULL},
    {"name platform", SCHEMA_TEXT, NULL}, /* dockerode sends its query in the body, too */
    {"StopTimeout", SCHEMA_INTEGER, NULL},
    {"Tty OpenStdin StdinOnce AttachStdin AttachStdout AttachStderr NetworkDisabled", SCHEMA_FLAG,
     NULL},
    {"ArgsEscaped OnBuild Shell", SCHEMA_ANY, NULL}, /* of an image's Config, for builds alone */
    {"Env", SCHEMA_TEXTS, NULL},
    {"Cmd Entrypoint", SCHEMA_WORDS, NULL},
    {"Labels", SCHEMA_PAIRS, NULL},
    {"ExposedPorts Volumes", SCHEMA_MAP, &empty},
    {"Healthcheck", SCHEMA_OBJECT, create_health_schema},
    {"HostConfig", SCHEMA_OBJECT, host},
    {"NetworkingConfig", SCHEMA_OBJECT, networking},
    {0}};
