#include "cmd/audit/audit.h"

const char audit_about[] =
    "Reads the file that `moat server --audit-log FILE` writes, together with its rotated files.\n"
    "Without FILE, reads $ETCD_AUDIT_LOG, or else /var/log/moat/audit.log. The exit status is 1\n"
    "if a log was modified, 2 if it cannot be read, and 3 if it lacks changes that another\n"
    "member's log has. See moat-audit(1).";

const struct flag audit_flags[] = {
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

const struct flag audit_compare_flags[] = {
    {"since", FLAG_STRING, NULL,
     "accept gaps and missing changes before a time (UTC) or a duration ago: 2026-01-05T09:30, 7d"},
    {"until", FLAG_STRING, NULL,
     "accept missing changes after a time (UTC) or a duration ago; use 1m for running members"},
};

const struct flag audit_show_flags[] = {
    {"follow", FLAG_BOOL, NULL, "keep running, and print each new change"},
    {"key", FLAG_STRING, NULL,
     "show only the changes of this key, or of a prefix that ends with *"},
    {"since", FLAG_STRING, NULL,
     "show only changes since a time (UTC) or for a duration: 2026-01-05T09:30, 2h"},
    {"until", FLAG_STRING, NULL, "show only changes until a time (UTC), or until a duration ago"},
    {"user", FLAG_STRING, NULL, "show only this user's changes; - stands for no user"},
};
