/* inner - what the rules about a cluster share: their subject, and the words for their findings. */
#ifndef MOAT_DOCTOR_CLUSTER_INNER_H
#define MOAT_DOCTOR_CLUSTER_INNER_H

#include "doctor/cluster/layout.h"
#include "doctor/cluster/rules.h"

#include <stdio.h>

#define WORD(to, ...) snprintf((to), sizeof(to), __VA_ARGS__)

/* The values of diag_rule.about. */
#define STATE    CLUSTER_RULE_STATE
#define MEASURED CLUSTER_RULE_MEASURED
#define THOROUGH 1u

#define PEER_REFUSED_RULE                                                                          \
    "all members must accept each other's peer certificates and belong to one cluster"
#define PEER_LINK_RULE   "every member must be able to reach the peer URLs of the others"
#define DISK_FULL_RULE   "a member needs free disk space for its log and database"
#define DISK_FULL_ADVICE "  # then free space on the disk of the data directory"
#define IF_CA_LOST       "if that machine is lost, run `moat pki recover --recovery-key FILE` on a member"

#define OUTBOUND_RELEASE "0.6" /* the first release that can link to outbound members */

struct exam {
    const struct survey_result *r;
    const struct cluster_context *context;
    struct rule_report *report;
    struct arena *texts; /* holds the results of the say_ functions */
    unsigned about;      /* the rules that the survey's depth allows */
    size_t earlier_n;    /* the findings about this machine, at the start of the report */
    bool has_quorum;
    struct conditions conditions;
    struct layout layout;
    /* Set by earlier rules, so that later ones do not report the consequences. */
    bool split;          /* the endpoints are in different clusters, or have different histories */
    bool member_trouble; /* a finding, here or about this machine, concerns the members */
    const bool *refuses_client; /* for each server: a TLS finding explains why it did not answer */
};

/* The subject of every rule. member and server are NULL in rules about the whole cluster. */
struct subject {
    const struct exam *e;
    const struct survey_member *member;
    const struct survey_server *server;
};

static inline const struct exam *exam_of(const void *subject)
{
    return ((const struct subject *)subject)->e;
}

/* ---- The stages of cluster_examine, in order ---- */

void examine_access(struct exam *e);       /* access_rules.c */
void examine_damage(struct exam *e);       /* damage_rules.c */
void examine_switch(struct exam *e);       /* switch_rules.c */
void examine_availability(struct exam *e); /* quorum_rules.c */
void examine_members(struct exam *e);      /* member_rules.c; part of examine_availability */
void examine_endpoints(struct exam *e);    /* access_rules.c */
void examine_learners(struct exam *e);     /* learner_rules.c */
void examine_data(struct exam *e);         /* data_rules.c */
void examine_security(struct exam *e);     /* security_rules.c */
void examine_ca_copies(struct exam *e);    /* ca_copy_rules.c */

/* Return the member whose swap would start the takeover, or NULL. level may be NULL. */
const struct pb_level_member *switch_last_etcd(const struct pb_level_response *level);

/* ---- condition_rules.c ---- */

void examine_machines(const struct exam *e); /* each member's disk and sshd */
/* failed says for each member whether its own fault explains the state of its links. */
void examine_links(const struct exam *e, const bool *failed);
void exam_record_conditions(const struct exam *e);

/* ---- outbound_rules.c ---- */

void examine_outbound_releases(const struct exam *e);
/* Return true if m is outbound, and no member that could know its state answers. */
bool exam_is_hidden(const struct exam *e, const struct survey_member *m);
/* Return true if m is outbound and works, but no member relays this client's connections to it. */
bool exam_lacks_relay(const struct exam *e, const struct survey_member *m);
bool exam_expects_relay(const struct exam *e); /* this client should reach outbound members */
/* If only this machine's outbound member responds, fill in {got} and {fix}, and return true. */
bool exam_explain_lone_outbound(const struct exam *e, struct rule_values *w);
const char *say_lan_host(const struct exam *e, const struct survey_member *m); /* for the shell */
/* The fix for a broken link of the outbound member `from`. */
const char *say_open_outbound_link(const struct exam *e, const struct survey_member *from,
                                   const struct survey_member *to);

/* ---- peer_refusal.c ---- */

/* Return why the other members and m reject each other's connections, or NULL if that is not known.
 * *fix is then what to do. */
const char *peer_refusal(const struct exam *e, const struct survey_member *m, const char **fix);
/* Like peer_refusal, from a server's own report alone, for a cluster without a member list. */
const char *peer_refusal_at(const struct exam *e, const struct survey_server *s, const char **fix);
/* Return the member's connection to the member with this ID, or NULL if it did not report it, or if
 * the two are at different sites. */
const struct pb_peer_link *peer_link_of(const struct survey_member *m, uint64_t id);

/* ---- sshd_refusal.c ---- */

/* Return the link's error if the other member's SSH port or sshd refuses it. link may be NULL. */
const char *exam_sshd_error(const struct exam *e, const struct pb_peer_link *link);
/* The fix for a member whose SSH port or sshd has refused a connection with this error. */
const char *say_admit(const struct exam *e, const struct survey_member *m, const char *error);
const char *say_admit_at(const struct exam *e, const char *url, const char *error);

/* ---- words.c. Text from servers is escaped, so it cannot end a shell comment. ---- */

const char *say(const struct exam *e, const char *format, ...) PRINTF(2, 3);
const char *say_text(const struct exam *e, struct slice text);
const char *say_quoted(const struct exam *e, struct slice word);            /* for the shell */
const char *say_name(const struct exam *e, const struct pb_member *m);      /* or else its ID */
const char *say_place(const struct exam *e, const struct survey_member *m); /* "member NAME" */
const char *say_members(const struct exam *e, uint64_t set); /* "a, b and c"; see layout.h */
const char *say_outbound_name(const struct exam *e,
                              struct slice url); /* NAME.moat.invalid's NAME */
const char *say_cluster(const struct exam *e);
const char *say_size(const struct exam *e, int64_t bytes);
/* A `moat ctl` command, without its subcommand, that reaches the cluster. */
const char *say_ctl(const struct exam *e);
/* The same for another command that takes the connection flags of `moat ctl`. */
const char *say_client(const struct exam *e, const char *command);
/* `moat ctl` for these comma-separated endpoints. */
const char *say_ctl_at(const struct exam *e, const char *urls);
/* A command that runs `command` on the member's machine; an instruction if it is outbound. */
const char *say_on_host(const struct exam *e, const struct survey_member *m, const char *command);
const char *say_on_url(const struct exam *e, const char *url, const char *command);
/* The same for a fix that the member has suggested, which may be a command or a sentence. */
const char *say_fix_on_host(const struct exam *e, const struct survey_member *m, const char *fix);
/* The command that replaces a member whose data is lost or wrong. */
const char *say_replace(const struct exam *e, const struct survey_member *m);
/* The command that starts a member that is down, or that finds out why it does not answer. */
const char *say_start(const struct exam *e, const struct survey_member *m);
/* The beginning of the comment after a result of say_start; "" if it needs no explanation. */
const char *say_start_note(const char *start);
/* The beginning of a fix that continues in words: `moat doctor` on the member's machine, and the
 * start of a comment. "" if the member is on this machine. */
const char *say_doctor_there(const struct exam *e, const struct survey_member *m);
/* Why the member cannot connect to one of the others, or NULL if it does not report that. */
const char *say_link_error(const struct exam *e, const struct survey_member *m);
/* The command that gives the user of the client directory a new certificate. */
const char *say_invite_again(const struct exam *e);
/* The command that tests the connections from this member to the peer URLs. */
const char *say_open_peer_ports(const struct exam *e, const struct survey_member *from);

/* ---- facts.c ---- */

bool url_is_loopback(struct slice url); /* also true for a Unix socket */
/* Return true if the URL has an IP address of this machine. Resolving a name could block. */
bool url_has_own_ip(struct slice url);
/* Return the server on this machine that is this member, or NULL. */
const struct machine_server *exam_local_server(const struct exam *e, const struct survey_member *m);
const struct disk_facts *exam_disk(const struct exam *e, const struct survey_member *m);
/* Return true if the member's settings have been examined, by itself or on this machine. */
bool exam_knows_settings(const struct exam *e, const struct survey_member *m);
/* Return the member that a server is, or at whose client URL it is, or NULL. */
const struct survey_member *exam_member_at(const struct exam *e, const struct survey_server *s);
/* Return true if the member is a learner that is not waiting to be promoted. */
bool exam_stays_learner(const struct exam *e, const struct survey_member *m);
bool exam_has_user(const struct survey_result *r, const char *name);
bool exam_has_finding(const struct exam *e, const char *id);
/* Return true if the report says already that the server at this client URL is not running. */
bool exam_is_stopped(const struct exam *e, const char *url);
bool exam_is_etcd(const struct exam *e);
bool exam_has_members_file(const struct exam *e); /* so manual membership changes are refused */
/* Return the first error in any member's status that contains the text, or an empty slice. */
struct slice exam_find_error(const struct survey_result *r, const char *part);
bool exam_refuses_client(const struct exam *e, const struct survey_member *m);
bool exam_port_is_closed(const struct survey_member *m); /* its machine refuses connections */
/* Return true if a member that has answered is connected to m. */
bool exam_is_seen_by_peers(const struct exam *e, const struct survey_member *m);
/* Return true if m answers, or if a member that has answered is connected to it or hears it. */
bool exam_is_running(const struct exam *e, const struct survey_member *m);
bool exam_listens_for_peers(const struct survey_member *m);

#endif
