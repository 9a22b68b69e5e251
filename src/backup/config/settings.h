/* settings - the table of the settings that both backup.yaml and a flag can give. */
#ifndef MOAT_BACKUP_CONFIG_SETTINGS_H
#define MOAT_BACKUP_CONFIG_SETTINGS_H

#include "backup/config/config.h"

enum backup_setting_type {
    BACKUP_SETTING_TEXT,
    BACKUP_SETTING_COMMAND,     /* text in which quotation marks are significant */
    BACKUP_SETTING_LIST,        /* comma-separated text; the file may also have a YAML list */
    BACKUP_SETTING_LISTEN_URLS, /* a list of URLs at which the writer can listen */
    BACKUP_SETTING_FILE,        /* stored as an absolute path */
    BACKUP_SETTING_TARGET,      /* a URL, or a directory that is stored as an absolute path */
    BACKUP_SETTING_BOOL,
    BACKUP_SETTING_DURATION, /* stored in milliseconds */
    BACKUP_SETTING_TIME,     /* in the past; stored in milliseconds since 1970 */
};

enum backup_setting_group { BACKUP_GROUP_TARGET, BACKUP_GROUP_SCHEDULE, BACKUP_GROUP_CLUSTER };

struct backup_setting {
    const char *name;
    enum backup_setting_type type;
    enum backup_setting_group group;
    size_t offset; /* of the field in struct backup_config */
};

extern const struct backup_setting backup_settings[];
extern const size_t backup_settings_n;

const struct backup_setting *backup_setting_find(struct slice name); /* or NULL */

/* Set a setting from text. A relative file name is resolved against dir, or against the working
 * directory if dir is NULL. On failure, err gives only the reason. */
MUST_USE enum rc backup_setting_set(struct backup_config *c, const struct backup_setting *s,
                                    struct slice text, const char *dir, struct err *err);
void backup_setting_reset(struct backup_config *c, const struct backup_setting *s);

bool backup_setting_is_default(const struct backup_config *c, const struct backup_setting *s);
/* Return the value as text that backup_setting_set and the flag accept. The caller frees it. */
char *backup_setting_text(const struct backup_config *c, const struct backup_setting *s);

#endif
