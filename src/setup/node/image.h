/* image - checks for moat's container images, which set MOAT_IMAGE to "moat" or "etcd". */
#ifndef MOAT_SETUP_NODE_IMAGE_H
#define MOAT_SETUP_NODE_IMAGE_H

#include "core/base/err.h"

#include <stdbool.h>

/* Fail if a server on data_dir could take the place of an etcd whose volume is mounted. */
MUST_USE enum rc image_check_volumes(const char *data_dir, bool is_new, struct err *err);
/* Return a line of advice for an error in the server's settings, or "". */
const char *image_advice(const struct err *err);

#endif
