/* probe - connects to a server and runs one diagnostic probe (pki/doctor/probe.h) on that
 * connection. */
#ifndef MOAT_CMD_PKI_PROBE_H
#define MOAT_CMD_PKI_PROBE_H

#include "net/fetch/endpoint.h"
#include "net/io/blocking.h"
#include "pki/doctor/probe.h"

/* Probe the server, and wait for the results in opt->out, which must outlive the event loop. */
void probe_server(struct blocking_loop *loop, const struct fetch_endpoint *to,
                  const struct probe_options *opt);

#endif
