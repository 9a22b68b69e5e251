#include "cmd/access/proposal.h"

bool access_propose(struct access_proposal *p, const struct cli *cli, bool recover)
{
    struct err err = {0};
    if (!access_connect_or_recover(&p->connection, cli, recover))
        return false;
    if (access_proposal_make(p, &err) == RC_OK)
        return true;
    cli_fail(2, "%s", err.text);
    return false;
}

void access_print_remarks(const struct access_remarks *r, const char *label, FILE *to)
{
    fflush(stdout); /* keeps the order if both streams go to one file */
    for (const char *s = access_remarks_next(r, NULL); s; s = access_remarks_next(r, s))
        fprintf(to, "%s%s\n", label, s);
}

void access_proposal_print_summary(const struct access_proposal *p, const char *done)
{
    size_t spared = 0;
    for (size_t i = 0; i < p->target.unlisted_n; i++)
        spared += !p->target.unlisted[i].needed && !p->target.unlisted[i].deleted;
    fputs(done         ? done
          : spared > 0 ? "No changes to the users in the file."
                       : "No changes.",
          stdout);
    if (spared > 0)
        printf(" --prune would delete %zu other user%s.", spared, spared == 1 ? "" : "s");
    putchar('\n');
}

void access_proposal_print(const struct access_proposal *p)
{
    struct buf out = {0};
    access_diff_text(&p->diff, &out);
    cli_print(&out, stdout);
    access_print_remarks(&p->notes, "", stdout);
    access_print_remarks(&p->warnings, "warning: ", stderr);
}

void access_put_remarks(struct json_writer *w, const char *name, const struct access_remarks *r)
{
    json_begin_array(w, name);
    for (const char *s = access_remarks_next(r, NULL); s; s = access_remarks_next(r, s))
        json_put_value(w, NULL, STR(s));
    json_end(w);
}

void access_proposal_json(const struct access_proposal *p, struct json_writer *w)
{
    JSON_PUT(w, "file", STR(p->file->path), "gains", U64(access_diff_count(&p->diff, true)),
             "losses", U64(access_diff_count(&p->diff, false)));
    access_diff_json(&p->diff, w);
    access_put_remarks(w, "notes", &p->notes);
    access_put_remarks(w, "warnings", &p->warnings);
    access_put_remarks(w, "refusals", &p->refusals);
}
