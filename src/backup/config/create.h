/* create - creates a backup. The local files are written before the marker, so a backup never
 * exists without its key. No file and no object is ever replaced. */
#ifndef MOAT_BACKUP_CONFIG_CREATE_H
#define MOAT_BACKUP_CONFIG_CREATE_H

#include "backup/config/service.h"

struct backup_creation { /* the caller owns the paths and the password */
    struct backup_service service;
    char *dir; /* where the files go */
    char *config_path;
    char *key_path;      /* NULL if the key already has a file */
    char *password_path; /* NULL unless a password must be stored */
    struct buf password; /* the contents of that file */
    bool has_marker;     /* the target had a marker before */
    const char *failed;  /* result: the path that could not be created, or NULL */
};

/* Complete k, and add the recipients of `extra`. Returns false if there are too many. */
MUST_USE bool backup_create_keys(struct backup_keys *k, bool plaintext,
                                 const struct backup_keys *extra);

/* Write the files and the marker. `location` is for key_file_format. A failure removes the files,
 * but keeps the key if the marker may have been stored. */
MUST_USE enum rc backup_create(struct backup_creation *f, const struct backup_config *c,
                               struct backup_store *store, const char *location, struct err *err);

/* Return true if creating a backup with the settings c and these keys would repeat `old`. */
bool backup_create_repeats(const struct backup_config *old, struct backup_config *c, bool plaintext,
                           const struct backup_keys *extra);

#endif
