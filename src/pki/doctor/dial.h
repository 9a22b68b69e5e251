/* dial - connects to a server and runs one diagnostic probe (pki/doctor/probe.h) on that
 * connection. */
#ifndef MOAT_PKI_DOCTOR_DIAL_H
#define MOAT_PKI_DOCTOR_DIAL_H

#include "net/fetch/endpoint.h"
#include "net/io/blocking.h"
#include "pki/doctor/probe.h"

struct probe_dial;

/* Begin a probe without blocking. What opt points to must stay valid until probe_dial_end. */
struct probe_dial *probe_dial_begin(struct io_loop *loop, const struct fetch_endpoint *to,
                                    const struct probe_options *opt);
bool probe_dial_is_over(const struct probe_dial *d);
/* Free the probe. If it is not over, its connection is closed and its result is a timeout. Accepts
 * NULL. */
void probe_dial_end(struct probe_dial *d);

/* Probe the server, and wait for the results in opt->out. */
void probe_server(struct blocking_loop *loop, const struct fetch_endpoint *to,
                  const struct probe_options *opt);

#endif
