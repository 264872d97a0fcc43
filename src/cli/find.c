/* cli/find.c: objects by name, size and age. */
#include "base/pattern.h"
#include "cli/guard.h"
#include "os/clock.h"

struct search {
        const struct cli *cli;
        struct cli_uri at;
        const char *name; /* pattern, or null */
        uint64_t larger, smaller;
        int64_t now_s, newer_ns, older_ns;
        bool has_larger, by_age, details, nul;
        bool exists;  /* the directory has an object */
        bool undated; /* an object could not be judged by its age */
};

static bool matches(struct search *s, const struct orlop_entry *e)
{
        if (cli_prefix_overreaches(s->at.object, e->name))
                return false;
        s->exists = true;
        if (!cli_filter_selects(&s->cli->filter, cli_prefix_relative(s->at.object, e->name)))
                return false;
        if (s->name && !pattern_match(str_of(s->name), str_of(cli__basename(e->name))))
                return false;
        if ((s->has_larger && e->size <= s->larger) || e->size >= s->smaller)
                return false;
        if (!s->by_age)
                return true;
        int64_t written_s = cli__when_s(e->modified), age_s = MAX(s->now_s - written_s, (int64_t)0);
        s->undated = s->undated || written_s == 0;
        return written_s != 0 && age_s < s->newer_ns / NS_PER_SEC &&
               age_s >= s->older_ns / NS_PER_SEC;
}

static void print(const struct search *s, const struct orlop_entry *e)
{
        char uri[ORLOP_OBJECT_MAX + 256], size[32];
        orlop_uri_text(&s->at.bucket, e->name, uri, sizeof(uri));
        if (s->cli->json) {
                struct buf b = BUF_INIT;
                struct json_w w;
                jw_init(&w, &b, false);
                jw_object(&w, NULL);
                jw_cstr(&w, "uri", uri);
                jw_uint(&w, "size", e->size);
                jw_cstr(&w, "modified", e->modified);
                cli__json_end(&w);
                return;
        }
        if (s->details)
                printf("%10s  %-20s  ", cli__bytes(e->size, size), e->modified);
        printf("%s", uri);
        putchar(s->nul ? '\0' : '\n');
}

static bool found(void *arg, const struct orlop_entry *e)
{
        if (matches(arg, e))
                print(arg, e);
        return !cli__interrupted() && !ferror(stdout);
}

static struct err *read_options(const struct cli_args *a, struct search *s)
{
        s->name = cli_opt(a, "name");
        if (cli_opt_nth(a, "name", 1) || str_find(str_of(s->name), '/') >= 0)
                return err_new(ERR_INVALID, "--name takes one pattern without \"/\"; use --include "
                                            "for paths or several patterns");
        if (pattern_is_unclosed(str_of(s->name)))
                return err_new(ERR_INVALID,
                               "--name %s: \"[\" is not closed; write [[] for the character itself",
                               s->name);
        s->has_larger = cli_has(a, "larger");
        s->by_age = cli_has(a, "newer-than") || cli_has(a, "older-than");
        s->details = cli_has(a, "long");
        s->nul = cli_has(a, "print0");
        TRY(cli_opt_size(a, "larger", 0, &s->larger));
        TRY(cli_opt_size(a, "smaller", UINT64_MAX, &s->smaller));
        TRY(cli_opt_duration(a, "newer-than", INT64_MAX, &s->newer_ns));
        return cli_opt_duration(a, "older-than", 0, &s->older_ns);
}

int cli__run_find(struct cli *c, const struct cli_args *a)
{
        struct search s = { .cli = c, .now_s = clock_wall_ns() / NS_PER_SEC };
        struct orlop_error error;
        struct err *e = read_options(a, &s);
        int code = e ? cli__usage(a, e) : CLI_OK;
        bool missing = false;
        unsigned flags =
                ORLOP_LIST_RECURSIVE | (s.by_age || s.details || c->json ? ORLOP_LIST_CONTENT : 0);
        if (!code && s.details && !s.nul && !c->json && c->tty_out)
                printf("%10s  %-20s  %s\n", "SIZE", "WRITTEN", "NAME");
        for (unsigned i = 0; i < a->npos && !code; i++) {
                code = cli__uri(a->pos[i], &s.at);
                s.exists = !s.at.object[0];
                if (!code && cli__list_folder(c, &s.at, flags, found, &s, &error) &&
                    !ferror(stdout))
                        code = cli__fail(&error, "list %s", a->pos[i]);
                if (!code && !s.exists) {
                        cli__error("%s: no such object or directory", a->pos[i]);
                        missing = true;
                }
        }
        if (code || !s.undated)
                return !code && missing ? CLI_NOT_FOUND : code;
        cli__error("some objects were left out, because the listing has no modification time for "
                   "them");
        return CLI_PARTIAL;
}
