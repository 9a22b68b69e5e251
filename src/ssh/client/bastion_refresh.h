/* bastion_refresh - functions for the callback bastion_options.refresh. They apply to the refresh
 * that runs on the calling thread, and have no effect on any other thread. */
#ifndef MOAT_SSH_CLIENT_BASTION_REFRESH_H
#define MOAT_SSH_CLIENT_BASTION_REFRESH_H

#include <stdbool.h>

/* Return true if the program is ending and has waited long enough for the refresh. */
bool bastion_refresh_is_canceled(void);
/* Report that the refresh has failed, which doubles the pause before the next one. */
void bastion_refresh_note_failure(void);

#endif
