/* monitor_process - the main loop of the monitor process (ssh/privsep/monitor.h). Private to this
 * folder. */
#ifndef MOAT_SSH_PRIVSEP_MONITOR_PROCESS_H
#define MOAT_SSH_PRIVSEP_MONITOR_PROCESS_H

/* Send the configuration to the hub, then answer requests until the hub exits. An answer has a
 * result code, a flag that says whether a descriptor is attached, and a message. `options` is a
 * struct monitor_options. */
void monitor_serve(int socket, const void *options);

#endif
