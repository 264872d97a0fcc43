/* etl/kept.c: results that are kept in a bucket, so that the same work is not done twice.
 *
 * The name of a result has the ETL's own, then a digest of all that the result comes from: the start of the ETL, what it
 * runs and where, the argument, the object's name, and its bytes or the stamp of their write. What has changed is looked
 * for under another name, so nothing has to be made invalid. */
#define LOG_FOLDER "etl"
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/digest.h"
#include "base/log_limit.h"
#include "cluster/control.h"
#include "etl/transformer.h"

#define PIECE ((size_t)64 * 1024)
#define TYPE_KEY "content-type"
#define NAME_DIGEST 20u /* bytes */

/* Its time and size stand for a file; they are the same on nodes that have it from one package. */
static void add_file(struct digest *d, const char *path)
{
        struct stat st = { .st_size = -1 };
        (void)stat(path, &st);
        int64_t about[] = { st.st_size, st.st_mtim.tv_sec, st.st_mtim.tv_nsec };
        digest_update(d, about, sizeof(about));
}

static void add_program(struct digest *d, struct str name)
{
        static const char *const folders[] = { "/usr/local/bin", "/usr/bin", "/bin" };
        char path[512];
        for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
                snprintf(path, sizeof(path), "%s/" STR_FMT, folders[i], STR_ARG(name));
                add_file(d, path);
        }
}

/* Of what makes the results, as it is now. */
static struct digest source_of(const struct transformer *t)
{
        struct digest d;
        struct str words = t->spec.command.n > 0 ? t->spec.command : t->spec.start.argv, rest = words;
        digest_init(&d, DIGEST_SHA256);
        etl__digest_text(&d, str_of(t->job));
        etl__digest_text(&d, words);
        add_program(&d, t->spec.ready != NULL ? str_of(t->spec.ready->program) : str_cut(&words, '\0'));
        while (rest.n > 0) {
                struct str word = str_cut(&rest, '\0');
                if (str_starts(word, STR("/")))
                        add_file(&d, word.p);
        }
        for (rest = t->spec.start.env; rest.n > 0;) {
                struct str one = str_cut(&rest, '\0');
                if (!str_starts(one, STR("AIS_TARGET_URL="))) /* another one each time */
                        etl__digest_text(&d, one);
        }
        for (rest = t->spec.start.see; rest.n > 0;)
                add_file(&d, str_cut(&rest, '\0').p);
        return d;
}

void etl__kept_begin(struct transformer *t, uint64_t results_bid)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(t->all->node->cluster);
        const struct bucket *named = t->spec.results.n > 0 ? snapshot_bucket_ais(s, t->spec.results) : NULL;
        t->source = source_of(t);
        t->results_bid = results_bid == 0 && named != NULL ? named->bid : results_bid;
}

/* Null also if another bucket has taken the name: its owner would read and forge the results of everybody's objects. */
static const struct bucket *results_bucket(const struct transformer *t, const struct snapshot *s)
{
        const struct bucket *b = snapshot_bucket_ais(s, t->spec.results);
        return b != NULL && b->bid == t->results_bid ? b : NULL;
}

static struct err *add_object(struct digest *d, const struct etl_input *in)
{
        char bucket[192];
        etl__digest_text(d, str_of(bck_uname(in->bck, bucket)));
        etl__digest_text(d, in->object);
        digest_update(d, &in->stamp.hlc, sizeof(in->stamp.hlc));
        digest_update(d, &in->stamp.node, sizeof(in->stamp.node));
        if (in->stamp.hlc != 0)
                return NULL;
        AUTO_FREE char *p = malloc(PIECE);
        for (uint64_t at = 0; p != NULL && at < in->size;) {
                size_t n = (size_t)MIN((uint64_t)PIECE, in->size - at);
                TRY(in->read(in->arg, at, p, n));
                digest_update(d, p, n);
                at += n;
        }
        return p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *etl__kept_name(const struct transformer *t, struct str args, const struct etl_input *in, char ret[static ETL_KEPT_NAME])
{
        /* Commands start anew for each object; what runs on goes on with the files of its start. */
        struct digest d = t->spec.way == ETL_COMMAND ? source_of(t) : t->source;
        unsigned char sum[DIGEST_MAX];
        etl__digest_text(&d, args);
        TRY(add_object(&d, in));
        digest_final(&d, sum);
        int at = snprintf(ret, ETL_KEPT_NAME, STR_FMT "/", STR_ARG(t->spec.name));
        str_to_hex(sum, NAME_DIGEST, ret + at);
        ret[at + 2 * (int)NAME_DIGEST] = '\0';
        return NULL;
}

static struct err *copy(struct node *n, const struct flow_object *o, struct flow_spool **ret)
{
        AUTO_FREE char *p = malloc(PIECE);
        struct flow_spool *out;
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_spool_new(n, (int64_t)o->meta.size, &out));
        struct err *e = NULL;
        for (uint64_t at = 0; e == NULL && at < o->meta.size;) {
                size_t k = (size_t)MIN((uint64_t)PIECE, o->meta.size - at);
                e = flow_object_read(o, at, p, k);
                if (e == NULL)
                        e = flow_spool_write(out, p, k);
                at += k;
        }
        if (e == NULL)
                e = flow_spool_done(out, NULL);
        if (e != NULL)
                flow_spool_free(out);
        else
                *ret = out;
        return e;
}

struct flow_spool *etl__kept_find(const struct transformer *t, const char *name, const struct etl_input *in, uint64_t *ret_size)
{
        struct node *n = t->all->node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = results_bucket(t, s);
        AUTO_ARENA struct arena a;
        struct flow_object o;
        struct flow_spool *found = NULL;
        arena_init(&a, 1024, 0);
        struct err *e = b == NULL ? err_static(ERR_NOT_FOUND) : flow_open(n, b, str_of(name), FLOW_OPEN(.anywhere = true), &a, &o);
        if (e == NULL) {
                *ret_size = o.meta.size;
                etl__set_type(in, store_custom_get(o.meta.custom, STR(TYPE_KEY)));
                e = copy(n, &o, &found);
                flow_object_close(&o);
        }
        if (err_code(e) != ERR_NOT_FOUND)
                log_err_limited(LOG_WARN, "etl", e, "a cached result cannot be read and is computed again");
        else
                err_free(e);
        return found;
}

void etl__kept_add(const struct transformer *t, const char *name, const struct flow_spool *result, const char *type)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        if (type[0] != '\0') {
                buf_add_lstr(&pairs, STR(TYPE_KEY));
                buf_add_lstr(&pairs, str_of(type));
        }
        struct node *n = t->all->node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = results_bucket(t, s);
        struct err *e = b == NULL ? err_new(ERR_BUCKET_NOT_FOUND, "bucket " STR_FMT " was deleted, renamed or replaced: "
                                                                 "stop and start the ETL to use the present bucket of that name", STR_ARG(t->spec.results)) :
                                    flow_spool_store(n, result, b, str_of(name), pairs.bad ? STR_NONE : buf_str(&pairs), &(uint64_t){ 0 });
        log_err_limited(LOG_WARN, "etl", e, "a result cannot be cached");
}
