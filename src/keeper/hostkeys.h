/* hostkeys - the signer's process (keeper/signer.h). Only for this folder. */
#ifndef MOAT_KEEPER_HOSTKEYS_H
#define MOAT_KEEPER_HOSTKEYS_H

/* Read the keys; send a code, its sentence, the warnings and the blobs; and answer until the hub
 * has gone. options: struct signer_options. */
void hostkeys_serve(int socket, const void *options);

#endif
