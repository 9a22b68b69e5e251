/* inner - declarations that the files of the client directory's module share. */
#ifndef MOAT_SETUP_PROFILE_INNER_H
#define MOAT_SETUP_PROFILE_INNER_H

#include "core/base/buf.h"
#include "setup/profile/profile.h"

/* Append the text of client.yaml. */
void profile_format(const struct profile_settings *s, struct buf *out);

/* Read dir/client.yaml. Returns RC_NOT_FOUND if it does not exist. */
MUST_USE enum rc profile_read_settings(const char *dir, struct arena *arena,
                                       struct profile_settings *out, struct err *err);

/* Append the contents of dir/name, which must be a regular file. */
MUST_USE enum rc profile_read_file(const char *dir, const char *name, struct buf *out,
                                   struct err *err);

#endif
