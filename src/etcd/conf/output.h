/* output - the values of --log-outputs, after conf_load has normalized them. */
#ifndef MOAT_ETCD_CONF_OUTPUT_H
#define MOAT_ETCD_CONF_OUTPUT_H

#include <stdbool.h>
#include <string.h>

#define CONF_OUTPUT_JOURNAL "systemd/journal"

static inline bool conf_output_is_file(const char *name)
{
    return strcmp(name, "stderr") != 0 && strcmp(name, "stdout") != 0 &&
           strcmp(name, CONF_OUTPUT_JOURNAL) != 0;
}

#endif
