// SPDX-License-Identifier: Apache-2.0
/* The CDI kinds of GPUs, and the limits of device scheduling. */
#ifndef ORLOP_PROTO_MODEL_DEVICE_KINDS_H
#define ORLOP_PROTO_MODEL_DEVICE_KINDS_H

#define DEVICE_KIND_NVIDIA "nvidia.com/gpu"
#define DEVICE_KIND_AMD "amd.com/gpu"
#define DEVICE_ALL "all" /* by convention, names all devices of a kind */

enum { DEVICES_PER_NODE_MAX = 256, GENERIC_RESOURCES_MAX = 16, GENERIC_COUNT_MAX = 1000000000 };

#endif
