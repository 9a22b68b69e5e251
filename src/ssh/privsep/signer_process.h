/* signer_process - the main loop of the signer process (ssh/privsep/signer.h). Private to this
 * folder. */
#ifndef MOAT_SSH_PRIVSEP_SIGNER_PROCESS_H
#define MOAT_SSH_PRIVSEP_SIGNER_PROCESS_H

/* Read the host keys, and send the hub a result code, its message, the warnings and the public key
 * blobs. Then answer requests until the hub exits. `options` is a struct signer_options. */
void signer_serve(int socket, const void *options);

#endif
