// SPDX-License-Identifier: Apache-2.0
/* proto/api_port.h - where people send the tokens of the HTTP API, unless they were told another port: no tenant publishes it. */
#ifndef ORLOP_PROTO_API_PORT_H
#define ORLOP_PROTO_API_PORT_H

enum { API_PORT_USUAL = 7380 };

#endif
