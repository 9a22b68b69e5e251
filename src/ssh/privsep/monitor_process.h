/* monitor_process - the keeper's process (ssh/privsep/monitor.h). Only for this folder. */
#ifndef MOAT_SSH_PRIVSEP_MONITOR_PROCESS_H
#define MOAT_SSH_PRIVSEP_MONITOR_PROCESS_H

/* Send news of the configuration, and answer until the hub has gone. An answer has a code, whether
 * a descriptor was sent with it, and a sentence. options: struct monitor_options. */
void monitor_serve(int socket, const void *options);

#endif
