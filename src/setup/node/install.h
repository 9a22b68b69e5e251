/* install - lets the static program install itself, its units and their accounts. */
#ifndef MOAT_SETUP_NODE_INSTALL_H
#define MOAT_SETUP_NODE_INSTALL_H

#include "setup/command/setup.h"

/* Later releases recognize their files by this first line, so it must not change. */
#define INSTALL_MARK "# Installed by moat. An upgrade replaces this file if it has this line.\n"

struct install_file {
    const char *path;
    const char *text; /* NULL for a directory, whose path ends with a slash */
};
extern const struct install_file install_files[]; /* from tools/embed-services; ends with {0} */

/* Create a file and its parents. An existing file is kept unless it begins with INSTALL_MARK. */
MUST_USE enum rc install_put(struct setup *s, const struct install_file *file);
/* Return true if root runs the static program without --dir, and systemd has no moat.service. */
bool install_is_needed(struct setup *s);
/* Install everything, or upgrade what an earlier call has installed. No service is started. */
MUST_USE enum rc install_services(struct setup *s);

#endif
