/* cli/import/report.c: counts, failures, and the final lists. */
#include "cli/import/import.h"

#define LIST_BYTES_MAX ((size_t)256 << 20)
#define FAILURES_IN_A_ROW_MAX 32u

void import_report(struct import *m, enum import_list list, struct str subject, struct str version, const char *format, ...)
{
        char reason[1200];
        va_list ap;
        va_start(ap, format);
        vsnprintf(reason, sizeof(reason), format, ap);
        va_end(ap);
        LOCK_SCOPE(&m->lock);
        struct buf *b = &m->lists[list];
        m->listed[list]++;
        if (b->n > LIST_BYTES_MAX)
                return;
        buf_add_lstr(b, subject);
        buf_add_lstr(b, version);
        buf_add_lstr(b, str_of(reason));
}

void import_report_version(struct import_bucket *b, struct str name, struct str id, struct err *e)
{
        AUTO_BUF struct buf subject = BUF_INIT;
        struct import *m = b->import;
        char text[1024];
        if (!import_stopped(m)) {
                buf_printf(&subject, "%s/", b->from);
                buf_adds(&subject, name);
                import_report(m, IMPORT_NOT_CARRIED, buf_str(&subject), b->versioned ? id : STR_NONE, "%s", err_text(e, text, sizeof(text)));
                atomic_fetch_add(&b->work.progress.failed, 1);
        }
        if (err_code_retry(e->code) && atomic_fetch_add(&m->failures_in_a_row, 1) + 1 == FAILURES_IN_A_ROW_MAX)
                import_fail(m, err_wrap(e, "%u objects in a row have failed", FAILURES_IN_A_ROW_MAX));
        else
                err_free(e);
}

void import_fail(struct import *m, struct err *e)
{
        char text[1024];
        int none = CLI_OK, code = e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT ? CLI_CONNECTION :
                                  e->code == ERR_REMOTE_BUCKET_NOT_FOUND || e->code == ERR_NOT_FOUND ? CLI_NOT_FOUND : CLI_FAILED;
        if (!cli__interrupted() && atomic_compare_exchange_strong(&m->fatal, &none, code))
                cli__error("import: %s", err_text(e, text, sizeof(text)));
        err_free(e);
}

bool import_stopped(struct import *m)
{
        return cli__interrupted() || atomic_load(&m->fatal) != CLI_OK;
}

/* ---- output ---- */

static void say_counts(const struct import *m, const char *what, const uint64_t *n)
{
        char text[6][32];
        cli__say(m->cli, m->dry_run ? "%s: %s versions, %s to copy (%s), %s to update, %s to delete, %s unchanged\n" :
                                      "%s: %s versions, %s copied (%s), %s updated, %s deleted, %s unchanged\n",
                 what, cli__count(n[IMPORT_LISTED], text[0]), cli__count(n[IMPORT_COPIED], text[1]), cli__bytes(n[IMPORT_BYTES], text[2]),
                 cli__count(n[IMPORT_UPDATED], text[3]), cli__count(n[IMPORT_DELETED], text[4]), cli__count(n[IMPORT_UNCHANGED], text[5]));
}

void import_report_bucket(struct import_bucket *b)
{
        uint64_t n[IMPORT_COUNT_KINDS];
        char uri[256];
        for (unsigned i = 0; i < IMPORT_COUNT_KINDS; i++) {
                n[i] = atomic_load(&b->counts[i]);
                b->import->totals[i] += n[i];
        }
        b->import->buckets++;
        say_counts(b->import, orlop_uri_text(&b->to, NULL, uri, sizeof(uri)), n);
        (void)fflush(stdout); /* errors show at the end */
}

/* w null: as text. */
static void print_list(struct import *m, enum import_list list, struct json_w *w)
{
        struct buf_reader r = buf_reader_of(buf_str(&m->lists[list]));
        uint64_t shown = 0;
        for (; r.p != r.end; shown++) {
                struct str subject = buf_get_lstr(&r), version = buf_get_lstr(&r), reason = buf_get_lstr(&r);
                if (r.bad)
                        break;
                if (w != NULL) {
                        jw_object(w, NULL);
                        jw_str(w, "name", subject);
                        if (version.n > 0)
                                jw_str(w, "version", version);
                        jw_str(w, "reason", reason);
                        jw_object_end(w);
                        continue;
                }
                AUTO_BUF struct buf line = BUF_INIT;
                buf_printf(&line, STR_FMT "%s" STR_FMT "%s: " STR_FMT, STR_ARG(subject), version.n > 0 ? " (version " : "", STR_ARG(version),
                           version.n > 0 ? ")" : "", STR_ARG(reason));
                cli__filter(line.p, line.n); /* also for files: one entry is one line */
                printf("  " STR_FMT "\n", STR_ARG(buf_str(&line)));
        }
        if (shown < m->listed[list])
                cli__error("%llu more entries are not listed", (unsigned long long)(m->listed[list] - shown));
}

static void print_json(struct import *m, int64_t elapsed_ns)
{
        static const char *const keys[] = {
#define X(name, key) key,
                IMPORT_COUNTS(X)
#undef X
        };
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(m->cli, &w, &b);
        jw_cstr(&w, "command", "import");
        jw_bool(&w, "dry_run", m->dry_run);
        jw_bool(&w, "stopped", import_stopped(m));
        jw_uint(&w, "buckets", m->buckets);
        for (unsigned i = 0; i < IMPORT_COUNT_KINDS; i++)
                jw_uint(&w, keys[i], m->totals[i]);
        jw_uint(&w, "users", m->users);
        jw_uint(&w, "roles", m->roles);
        jw_uint(&w, "keys", m->keys);
        jw_double(&w, "seconds", (double)elapsed_ns / 1e9);
        for (enum import_list list = 0; list < IMPORT_LISTS; list++) {
                jw_array(&w, list == IMPORT_NOTE ? "notes" : "not_carried");
                print_list(m, list, &w);
                jw_array_end(&w);
        }
        cli__json_end(&w);
}

static void print_text(struct import *m, int64_t elapsed_ns)
{
        static const struct {
                enum import_count count;
                const char *text;
        } remarks[] = {
                { IMPORT_COMPARED, "Equal byte for byte" },
                { IMPORT_NO_MD5, "Copied without a check against the ETag, which is no MD5 (--verify compares them)" },
                { IMPORT_MOVING, "Changed at the source during this run (the next run takes them)" },
                { IMPORT_TO_DELETE, "Deleted at the source, but kept here (--delete removes them)" },
                { IMPORT_OWN, "Written in Orlop, and left alone" },
                { IMPORT_FOREIGN, "Imported from another source, and left alone" },
        };
        char text[32], what[80];
        snprintf(what, sizeof(what), "%u bucket%s in %s", m->buckets, m->buckets == 1 ? "" : "s", cli__elapsed(elapsed_ns, text));
        say_counts(m, what, m->totals);
        if (m->users + m->roles + m->keys > 0)
                cli__say(m->cli, "Users: %u, roles: %u, access keys: %u\n", m->users, m->roles, m->keys);
        for (size_t i = 0; i < ARRAY_LEN(remarks); i++)
                if (m->totals[remarks[i].count] > 0)
                        cli__say(m->cli, "%s: %s\n", remarks[i].text, cli__count(m->totals[remarks[i].count], text));
        if (m->listed[IMPORT_NOTE] > 0 && !m->cli->quiet) {
                printf("Notes:\n");
                print_list(m, IMPORT_NOTE, NULL);
        }
        if (m->listed[IMPORT_NOT_CARRIED] > 0) {
                printf("Not carried (%s):\n", cli__count(m->listed[IMPORT_NOT_CARRIED], text));
                print_list(m, IMPORT_NOT_CARRIED, NULL);
        }
}

int import_report_end(struct import *m, int64_t elapsed_ns)
{
        bool stopped = import_stopped(m);
        if (!stopped || m->buckets + m->users + m->listed[IMPORT_NOT_CARRIED] > 0)
                (m->cli->json ? print_json : print_text)(m, elapsed_ns);
        if (stopped && m->buckets > 0)
                cli__error("the import is incomplete; the same command continues it");
        if (stopped)
                return cli__interrupted() ? CLI_INTERRUPTED : atomic_load(&m->fatal);
        return m->listed[IMPORT_NOT_CARRIED] > 0 ? CLI_PARTIAL : CLI_OK;
}
