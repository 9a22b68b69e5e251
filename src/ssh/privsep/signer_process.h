/* signer_process - the signer's process (ssh/privsep/signer.h). Only for this folder. */
#ifndef MOAT_SSH_PRIVSEP_SIGNER_PROCESS_H
#define MOAT_SSH_PRIVSEP_SIGNER_PROCESS_H

/* Read the keys; send a code, its sentence, the warnings and the blobs; and answer until the hub
 * has gone. options: struct signer_options. */
void signer_serve(int socket, const void *options);

#endif
