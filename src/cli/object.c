/* cli/object.c: commands on objects that are not transfers: ls, head, append, promote. */
#include <inttypes.h>
#include <string.h>

#include "cli/priv.h"
#include "client/folder.h"
#include "os/clock.h"
#include "s3/when.h"

/* ---- ls ---- */

struct listing {
        const struct cli *cli;
        const struct orlop_bucket *bucket;
        bool details, summary;
        uint64_t objects, dirs, bytes;
};

static void entry_json(const struct listing *l, const struct orlop_entry *e)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false); /* one line per object, so that lists stream */
        jw_object(&w, NULL);
        jw_cstr(&w, "name", e->name);
        if (e->dir) {
                jw_bool(&w, "dir", true);
        } else {
                jw_uint(&w, "size", e->size);
                if (l->details) {
                        jw_cstr(&w, "checksum", e->checksum);
                        jw_cstr(&w, "version", e->version);
                        jw_cstr(&w, "atime", e->atime);
                        jw_cstr(&w, "modified", e->modified);
                        jw_cstr(&w, "custom", e->custom);
                        jw_uint(&w, "copies", e->copies);
                        jw_cstr(&w, "location", e->location);
                }
        }
        jw_object_end(&w);
        buf_addc(&b, '\n');
        cli__write_lines(b.p, b.n);
}

#define LONG_LINE "%10s  %-20s  %4s  %-16s  "

static void entry_text(const struct listing *l, const struct orlop_entry *e)
{
        if (l->details) {
                char size[32];
                printf(LONG_LINE, e->dir ? "-" : cli__bytes(e->size, size), e->modified[0] ? e->modified : "-",
                       e->version[0] ? e->version : "-", e->checksum[0] ? e->checksum : "-");
        }
        printf("%s", e->name);
        putchar('\n');
}

static bool list_entry(void *arg, const struct orlop_entry *e)
{
        struct listing *l = arg;
        if (e->dir)
                l->dirs++;
        else
                l->objects++;
        l->bytes += e->size;
        if (l->summary)
                return !cli__interrupted();
        if (l->cli->json)
                entry_json(l, e);
        else
                entry_text(l, e);
        return !cli__interrupted() && !ferror(stdout);
}

static void list_totals(const struct listing *l, const char *uri)
{
        if (l->cli->json) {
                struct buf b = BUF_INIT;
                struct json_w w;
                cli__json_begin(l->cli, &w, &b);
                jw_cstr(&w, "uri", uri);
                jw_uint(&w, "objects", l->objects);
                jw_uint(&w, "bytes", l->bytes);
                cli__json_end(&w);
                return;
        }
        char count[32], size[32];
        printf("%s: %s objects, %s (%" PRIu64 " bytes)\n", uri, cli__count(l->objects, count), cli__bytes(l->bytes, size), l->bytes);
}

static int list_objects(struct cli *c, const struct cli_args *a, const char *text)
{
        struct cli_uri u;
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        int code = cli__uri(text, &u);
        if (code)
                return code;
        const char *extra = cli_opt(a, "prefix");
        AUTO_FREE char *prefix = extra && u.object[0] ? cli__join(u.object, extra) : strdup(extra ? extra : u.object);
        if (!prefix)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        struct listing l = { .cli = c, .bucket = &u.bucket, .details = cli_has(a, "long"), .summary = cli_has(a, "summary") };
        bool deep = cli_has(a, "recursive") || l.summary;
        if (l.details && !l.summary && !c->json && c->tty_out) /* programs read lines that are all alike */
                printf(LONG_LINE "%s\n", "SIZE", "WRITTEN", "VER.", "CHECKSUM", "NAME");
        orlop_uri_text(&u.bucket, prefix[0] ? prefix : NULL, uri, sizeof(uri));
        const char *after = cli_opt(a, "start-after");
        unsigned flags = (deep ? ORLOP_LIST_RECURSIVE : 0) | (l.details ? ORLOP_LIST_DETAILS : 0) |
                         (cli_has(a, "cached") ? ORLOP_LIST_CACHED : 0);
        enum orlop_code r = orlop_list(c->h, &u.bucket, prefix, after, flags, list_entry, &l, &e);
        /* The user may be limited to the folder, whose name has a final slash. */
        bool lacks_slash = r == ORLOP_DENIED && !extra && cli__basename(prefix)[0] && l.objects + l.dirs == 0;
        AUTO_FREE char *folder = lacks_slash ? cli__join(prefix, "") : NULL;
        if (folder) {
                orlop_uri_text(&u.bucket, folder, uri, sizeof(uri));
                r = orlop_list(c->h, &u.bucket, folder, after, flags, list_entry, &l, &e);
        }
        if (r == ORLOP_CANCELLED && ferror(stdout))
                return CLI_OK; /* told by cli__flush */
        if (r)
                return cli__fail(&e, "list %s", uri);
        if (l.summary)
                list_totals(&l, uri);
        return CLI_OK;
}

int cli__run_ls(struct cli *c, const struct cli_args *a)
{
        static const char *const schemes[] = { "ais://", "s3://", "gs://", "az://", "oc://", "hf://" };
        for (size_t i = 0; i < ARRAY_LEN(schemes) && a->npos == 1; i++)
                if (strcmp(a->pos[0], schemes[i]) == 0)
                        return cli__run_bucket_ls(c, a);
        if (a->npos == 0)
                return cli__run_bucket_ls(c, a);
        for (unsigned i = 0; i < a->npos; i++) {
                int code = list_objects(c, a, a->pos[i]);
                if (code)
                        return code;
        }
        return CLI_OK;
}

/* ---- head ---- */

/* The "redundancy" property of the last bucket that was looked up. */
struct redundancy {
        struct orlop_bucket bucket;
        char text[16]; /* "3" or "4+2"; empty if it is not set or cannot be read */
};

static void read_redundancy(const struct cli *c, const struct cli_uri *u, struct redundancy *r)
{
        const struct orlop_bucket *b = &u->bucket;
        struct client_folder folder;
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *props = NULL;
        if (cli__same_bucket(b, &r->bucket))
                return;
        enum orlop_code code = orlop_bucket_props(c->h, b, &text, NULL);
        if (!code)
                err_free(json_parse(str_of(text), SIZE_MAX, &props));
        r->bucket = *b;
        str_copy(r->text, sizeof(r->text), str_of(cli__field(props, "redundancy")));
        if (code == ORLOP_DENIED && !client_folder_show(c->h, b, u->object, &folder, NULL))
                str_copy(r->text, sizeof(r->text), str_of(folder.redundancy));
}

static void head_json(const struct cli *c, const char *uri, const struct orlop_info *i, const char *custom, const char *redundancy)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(c, &w, &b);
        jw_cstr(&w, "uri", uri);
        jw_uint(&w, "size", i->size);
        jw_cstr(&w, "checksum_type", i->cksum_type);
        jw_cstr(&w, "checksum", i->cksum_value);
        jw_cstr(&w, "version", i->version);
        jw_int(&w, "atime_ns", i->atime_ns);
        jw_cstr(&w, "last_modified", i->last_modified);
        jw_cstr(&w, "etag", i->etag);
        jw_uint(&w, "copies", i->copies);
        if (redundancy[0])
                jw_cstr(&w, "redundancy", redundancy);
        jw_cstr(&w, "location", i->location);
        jw_object(&w, "custom");
        for (const char *kv = custom; kv[0]; kv += strlen(kv) + 1) {
                struct str rest = str_of(kv), key = str_cut(&rest, '=');
                AUTO_FREE char *name = str_dup(key);
                if (name)
                        jw_str(&w, name, rest);
        }
        jw_object_end(&w);
        cli__json_end(&w);
}

static void head_text(const char *uri, const struct orlop_info *i, const char *custom, const char *redundancy)
{
        char size[32], when[32], written[32];
        printf("uri            %s\n", uri);
        printf("size           %" PRIu64 " (%s)\n", i->size, cli__bytes(i->size, size));
        printf("checksum       %s %s\n", i->cksum_type[0] ? i->cksum_type : "none", i->cksum_value);
        printf("version        %s\n", i->version[0] ? i->version : "-");
        printf("accessed       %s\n", cli__when(i->atime_ns, when));
        int64_t written_s = 0;
        (void)s3_when_http(str_of(i->last_modified), &written_s);
        printf("written        %s\n", cli__when(written_s * NS_PER_SEC, written));
        printf("etag           %s\n", i->etag[0] ? i->etag : "-");
        bool spread = redundancy[0] && strcmp(redundancy, "1") != 0;
        printf("copies         %u\n", i->copies);
        if (spread)
                printf("redundancy     %s %s across nodes (bucket setting)\n", redundancy, strchr(redundancy, '+') ? "erasure coding" : "copies");
        printf("location       %s\n", i->location[0] ? i->location : "-");
        for (const char *kv = custom; kv[0]; kv += strlen(kv) + 1)
                printf("custom         %s\n", kv);
}

static int head_one(struct cli *c, const char *text, struct redundancy *r)
{
        struct cli_uri u;
        struct orlop_info info;
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        int code = cli__uri_object(text, &u);
        if (code)
                return code;
        orlop_uri_text(&u.bucket, u.object, uri, sizeof(uri));
        AUTO_FREE char *custom = NULL;
        if (orlop_head_custom(c->h, &u.bucket, u.object, &info, &custom, &e))
                return cli__fail(&e, "head %s", uri);
        read_redundancy(c, &u, r);
        if (c->json)
                head_json(c, uri, &info, custom, r->text);
        else if (!c->quiet)
                head_text(uri, &info, custom, r->text);
        return CLI_OK;
}

int cli__run_head(struct cli *c, const struct cli_args *a)
{
        int worst = CLI_OK;
        unsigned good = 0;
        struct redundancy redundancy = { .text = "" };
        for (unsigned i = 0; i < a->npos && !cli__interrupted(); i++) {
                int code = head_one(c, a->pos[i], &redundancy);
                good += code == CLI_OK;
                worst = worst ? worst : code;
        }
        return worst && good ? CLI_PARTIAL : worst;
}

/* ---- append ---- */

struct append_source {
        FILE *f;
        bool seekable;
};

static bool append_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct append_source *s = arg;
        *ret_n = fread(p, 1, n, s->f);
        return !ferror(s->f) && !cli__interrupted();
}

static bool append_rewind(void *arg)
{
        struct append_source *s = arg;
        return fseeko(s->f, 0, SEEK_SET) == 0;
}

int cli__run_append(struct cli *c, const struct cli_args *a)
{
        struct cli_uri u;
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        int code = cli__uri_object(a->pos[1], &u);
        if (code)
                return code;
        bool from_stdin = strcmp(a->pos[0], "-") == 0;
        struct append_source s = { from_stdin ? stdin : fopen(a->pos[0], "rb"), !from_stdin };
        if (!s.f) {
                cli__error("%s: cannot be opened", a->pos[0]);
                return CLI_NOT_FOUND;
        }
        struct orlop_source source = { -1, append_read, s.seekable ? append_rewind : NULL, &s };
        orlop_uri_text(&u.bucket, u.object, uri, sizeof(uri));
        enum orlop_code r = orlop_append(c->h, &u.bucket, u.object, &source, &e);
        if (!from_stdin)
                fclose(s.f);
        if (r)
                return cli__fail(&e, "append to %s", uri);
        cli__done(c, uri, "appended to");
        return CLI_OK;
}

/* ---- promote ---- */
