/* cli/backup/commands.c: `orlop backup …` and `orlop restore`: what is asked for, and what came
 * of it. */
#include <stdlib.h>

#include "cli/backup/keep.h"
#include "cli/backup/restore.h"
#include "cli/backup/save.h"
#include "cli/moment.h"
#include "s3/when.h"

/* An error of the place; NOT_FOUND has an exit code of its own. */
static int fail_place(struct err *e)
{
        bool absent = err_code(e) == ERR_NOT_FOUND, usage = err_code(e) == ERR_INVALID;
        int code = cli__fail_err(e);
        return absent ? CLI_NOT_FOUND : usage ? CLI_USAGE : code;
}

static struct err *open_place(const struct cli_args *a, const char *place, bool create,
                              struct vault **ret)
{
        return vault_open(place, cli_opt(a, "s3-endpoint"), create, ret);
}

/* "2026-12-24T06:44:00Z" */
static const char *moment(int64_t ns, char buf[static 32])
{
        char text[25];
        s3_when_iso_text(ns, text);
        snprintf(buf, 32, "%.19sZ", text);
        return buf;
}

/* ---- backup ---- */

static void print_saved(const struct cli *c, const struct save_result *r)
{
        char n[32], size[32], read[32], read_size[32], stored[32], took[32];
        if (c->json) {
                struct buf b = BUF_INIT;
                struct json_w j;
                cli__json_begin(c, &j, &b);
                jw_cstr(&j, "command", "backup");
                jw_cstr(&j, "id", r->id);
                jw_uint(&j, "buckets", r->buckets);
                jw_uint(&j, "objects", r->objects);
                jw_uint(&j, "bytes", r->bytes);
                jw_uint(&j, "read", r->read);
                jw_uint(&j, "read_bytes", r->read_bytes);
                jw_uint(&j, "new_bytes", r->new_bytes);
                jw_uint(&j, "failed", r->failed);
                jw_double(&j, "seconds", (double)r->took_ns / 1e9);
                cli__json_end(&j);
                return;
        }
        cli__say(c, "backup %s: %s objects, %s; read %s of them, %s; stored %s in %s%s\n", r->id,
                 cli__count(r->objects, n), cli__bytes(r->bytes, size), cli__count(r->read, read),
                 cli__bytes(r->read_bytes, read_size), cli__bytes(r->new_bytes, stored),
                 cli__elapsed(r->took_ns, took),
                 r->failed ? "; some could not be read, and are missing" : "");
}

int cli__run_backup(struct cli *c, const struct cli_args *a)
{
        struct save_wanted w = { .uris = a->pos,
                                 .n = a->npos - 1,
                                 .all = cli_has(a, "all"),
                                 .state = !cli_has(a, "no-state"),
                                 .secrets = cli_has(a, "secrets") };
        struct save_result r;
        struct vault *v;
        if (w.all == (w.n > 0)) {
                cli__error(
                        w.all ? "give either bucket names or --all, not both"
                              : "name the buckets before the destination, or give --all");
                return CLI_USAGE;
        }
        struct err *e = open_place(a, a->pos[w.n], true, &v);
        if (e)
                return fail_place(e);
        int code = save_run(c, a, v, &w, &r);
        vault_close(v);
        if (code && code != CLI_PARTIAL)
                return code;
        if (r.keys_left)
                cli__error("%u S3 key%s left out because the secrets are not encrypted: --secrets includes "
                           "them",
                           r.keys_left, r.keys_left == 1 ? " is" : "s are");
        print_saved(c, &r);
        return code;
}

/* ---- list ---- */

static struct err *print_backup(const struct cli *c, struct vault *v, const char *id)
{
        AUTO_MANIFEST struct manifest m;
        char when[32], n[32], size[32];
        bool hurt;
        manifest_init(&m);
        TRY(store_load(v, "backups", id, &m, &hurt));
        for (unsigned i = 0; i < m.n; i++) {
                const struct manifest_bucket *b = &m.buckets[i];
                if (c->json) {
                        struct buf out = BUF_INIT;
                        struct json_w j;
                        cli__json_begin(c, &j, &out);
                        jw_cstr(&j, "id", m.id);
                        jw_cstr(&j, "begun", moment(m.begun_ns, when));
                        jw_str(&j, "bucket", b->uri);
                        jw_uint(&j, "objects", b->objects);
                        jw_uint(&j, "bytes", b->bytes);
                        jw_bool(&j, "state", m.state != NULL);
                        jw_uint(&j, "failed", m.failed);
                        cli__json_end(&j);
                } else {
                        printf("%-22s %s  %12s %11s  " STR_FMT "%s\n", m.id,
                               moment(m.begun_ns, when), cli__count(b->objects, n),
                               cli__bytes(b->bytes, size), STR_ARG(b->uri),
                               m.failed ? "  (some objects are missing)" : "");
                }
        }
        return NULL;
}

int cli__run_backup_ls(struct cli *c, const struct cli_args *a)
{
        struct ids ids = { .n = 0 };
        struct vault *v;
        int code = CLI_OK;
        struct err *e = open_place(a, a->pos[0], false, &v);
        if (e)
                return fail_place(e);
        e = store_ids(v, "backups", &ids);
        for (size_t i = 0; !e && i < ids.n; i++) {
                struct err *one = print_backup(c, v, ids.id[i]);
                if (one)
                        code = (cli__fail_err(one), CLI_PARTIAL);
        }
        if (!e && ids.n == 0)
                cli__error("%s has no backups", a->pos[0]);
        free(ids.id);
        vault_close(v);
        return e ? cli__fail_err(e) : code;
}

/* ---- check, forget ---- */

int cli__run_backup_check(struct cli *c, const struct cli_args *a)
{
        struct check_result r;
        struct vault *v;
        char n[32], size[32];
        struct err *e = open_place(a, a->pos[0], false, &v);
        if (e)
                return fail_place(e);
        int code = check_run(c, a, v, a->pos + 1, a->npos - 1, &r);
        vault_close(v);
        if (code && code != CLI_PARTIAL)
                return code;
        if (c->json) {
                struct buf b = BUF_INIT;
                struct json_w j;
                cli__json_begin(c, &j, &b);
                jw_cstr(&j, "command", "backup check");
                jw_uint(&j, "backups", r.backups);
                jw_uint(&j, "bytes", r.bytes);
                jw_uint(&j, "damaged", r.damaged);
                jw_uint(&j, "mended", r.mended);
                cli__json_end(&j);
        } else if (r.damaged) {
                cli__say(c, "%s damaged: the next backup stores these objects again if the cluster still has them\n",
                         cli__count(r.damaged, n));
        } else {
                cli__say(c, "%s backups are intact: %s read\n", cli__count(r.backups, n),
                         cli__bytes(r.bytes, size));
        }
        return code;
}

int cli__run_backup_forget(struct cli *c, const struct cli_args *a)
{
        struct forget_wanted w = { .ids = a->pos + 1,
                                   .n = a->npos - 1,
                                   .dry_run = cli_has(a, "dry-run") };
        struct forget_result r;
        struct vault *v;
        uint64_t keep;
        struct err *e = cli_opt_duration(a, "older-than", 0, &w.older_than_ns);
        if (!e)
                e = cli_opt_number(a, "keep", 1, 1000000, 1, &keep);
        if (e)
                return cli__usage(a, e);
        if ((w.n > 0) == cli_has(a, "older-than")) {
                cli__error("give either --older-than or the IDs that \"orlop backup list\" shows");
                return CLI_USAGE;
        }
        w.keep = (unsigned)keep;
        e = open_place(a, a->pos[0], false, &v);
        if (e)
                return fail_place(e);
        int code = forget_run(c, v, &w, &r);
        vault_close(v);
        if (code)
                return code;
        if (c->json) {
                struct buf b = BUF_INIT;
                struct json_w j;
                cli__json_begin(c, &j, &b);
                jw_cstr(&j, "command", "backup forget");
                jw_uint(&j, "forgotten", r.forgotten);
                jw_uint(&j, "left", r.left);
                jw_uint(&j, "files", r.files);
                cli__json_end(&j);
                return CLI_OK;
        }
        cli__say(c, w.dry_run ? "%llu backups would be deleted, %llu left\n" : "%llu backups deleted, %llu left\n",
                 (unsigned long long)r.forgotten, (unsigned long long)r.left);
        return CLI_OK;
}

/* ---- restore ---- */

static void print_restored(const struct cli *c, const struct restore_wanted *w,
                           const struct restore_result *r)
{
        char n[32], size[32], there[32], when[32], took[32];
        if (c->json) {
                struct buf b = BUF_INIT;
                struct json_w j;
                cli__json_begin(c, &j, &b);
                jw_cstr(&j, "command", "restore");
                jw_cstr(&j, "id", r->id);
                jw_cstr(&j, "begun", moment(r->begun_ns, when));
                jw_bool(&j, "dry_run", w->dry_run);
                jw_uint(&j, "restored", r->restored);
                jw_uint(&j, "bytes", r->bytes);
                jw_uint(&j, "there", r->there);
                jw_uint(&j, "kept", r->kept);
                jw_uint(&j, "differences", r->differences);
                jw_uint(&j, "damaged", r->damaged);
                jw_double(&j, "seconds", (double)r->took_ns / 1e9);
                cli__json_end(&j);
                return;
        }
        cli__say(c, "%s of %s: %s%s objects, %s in %s; %s already present\n", r->id,
                 moment(r->begun_ns, when), w->dry_run ? "would restore " : "",
                 cli__count(r->restored, n), cli__bytes(r->bytes, size),
                 cli__elapsed(r->took_ns, took), cli__count(r->there, there));
        if (r->kept)
                cli__say(c, "%s changed since the backup and not restored: --overwrite restores them\n",
                         cli__count(r->kept, n));
        if (r->differences)
                cli__say(c, "the result differs from the backup: see the messages above\n");
        if (w->state)
                cli__say(c, "%s the configuration and %llu users and keys; %llu already present\n",
                         w->dry_run ? "would restore" : "restored",
                         (unsigned long long)r->state_made, (unsigned long long)r->state_kept);
}

int cli__run_restore(struct cli *c, const struct cli_args *a)
{
        struct restore_wanted w = { .buckets = a->pos + 1,
                                    .n = a->npos - 1,
                                    .id = cli_opt(a, "backup"),
                                    .prefix = cli_opt(a, "prefix"),
                                    .overwrite = cli_has(a, "overwrite"),
                                    .dry_run = cli_has(a, "dry-run"),
                                    .settings = cli_has(a, "settings"),
                                    .same_names = cli_has(a, "same-names"),
                                    .state = cli_has(a, "state") };
        struct restore_result r;
        struct vault *v;
        char at[CLI_MOMENT_TEXT];
        struct err *e = cli_has(a, "at") ? cli_moment_of(a, &w.at_ns) : NULL;
        if (e)
                return cli__usage(a, e);
        if (w.at_ns != 0 && !c->quiet)
                cli__error("restoring to %s", cli_moment_text(w.at_ns, at));
        e = open_place(a, a->pos[0], false, &v);
        if (e)
                return fail_place(e);
        int code = restore_run(c, a, v, &w, &r);
        vault_close(v);
        if (code && code != CLI_PARTIAL && r.restored == 0)
                return code;
        print_restored(c, &w, &r);
        return code;
}
