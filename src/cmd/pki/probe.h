/* probe - one probe of a server (pki/doctor/probe.h), over a connection of its own. */
#ifndef MOAT_CMD_PKI_PROBE_H
#define MOAT_CMD_PKI_PROBE_H

#include "net/fetch/endpoint.h"
#include "net/io/blocking.h"
#include "pki/doctor/probe.h"

/* Fill opt->out, which outlives the loop. */
void probe_server(struct blocking_loop *loop, const struct fetch_endpoint *to,
                  const struct probe_options *opt);

#endif
