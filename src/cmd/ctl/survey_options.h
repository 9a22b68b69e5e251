/* survey_options - turns the connection settings of `moat ctl` into the options of a survey
 * (doctor/cluster/survey.h), for `moat ctl web` and `moat doctor`. */
#ifndef MOAT_CMD_CTL_SURVEY_OPTIONS_H
#define MOAT_CMD_CTL_SURVEY_OPTIONS_H

#include "core/cli/flags.h"
#include "doctor/cluster/rules.h"

struct ctl;
struct profile;

/* Call these after ctl_setup. The results are valid until the command ends. ctl_survey_options may
 * prompt for a password; it returns 0, or an exit code after printing the error. */
int ctl_survey_options(struct ctl *ctl, struct survey_options *out);
void ctl_cluster_context(struct ctl *ctl, struct cluster_context *out);

/* The connection settings of a command outside `moat ctl` that has some of its flags. */
struct ctl_connection {
    struct blocking_loop *loop; /* goes through --ssh-url, if that is set */
    struct survey_options survey;
    struct cluster_context context;
    const char *source; /* where the settings came from, such as "the client directory /a" */
    const struct machine_server *server; /* whose endpoints are used, or NULL */
    bool guessed;                        /* nothing named an endpoint, so the default is used */
    const char *ca_dir;              /* the CA directory that the client directory names, or "" */
    const struct flag_values *flags; /* the effective values of the global flags of `moat ctl` */
    const struct profile *identity;  /* the client directory whose certificate is used, or NULL */
    struct err failure; /* why the settings cannot be used; the fields above are then not set */
    struct ctl *ctl;
};

/* Take the settings from the given flags, the ETCDCTL_ variables, the client directory, and then
 * from `server`, which may be NULL. If `prefer_server` is set, the server's endpoints come before
 * the directory's. Returns false after printing an error in the command line. Call
 * ctl_connection_close in either case. */
bool ctl_connection_open(struct ctl_connection *c, const struct flag_values *given,
                         const struct machine_server *server, bool prefer_server);
/* The same without a server, for a command whose errors do not begin with "Error: ". */
bool ctl_connection_open_with_prefix(struct ctl_connection *c, const struct flag_values *given,
                                     const char *error_prefix);
void ctl_connection_close(struct ctl_connection *c);

#endif
