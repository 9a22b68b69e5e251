#include "cmd/audit/audit.h"

const char audit_about[] =
    "Reads the file that `moat server --audit-log FILE` writes, together with its rotated files.\n"
    "Without FILE, reads $ETCD_AUDIT_LOG, or else /var/log/moat/audit.log. The exit status is 1 "
    "if\n"
    "a log was modified, and 2 if it cannot be read. See moat-audit(1).";

const struct flag audit_flags[] = {
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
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
