/* jobs/core/name_docs.c: see name_docs.h. Each document is a JSON array of names. */
#include "jobs/core/name_docs.h"

#include <stdio.h>

#include "cluster/document.h"
#include "jobs/core/core.h"
#include "jobs/core/names.h"
#include "jobs/core/running.h"

#define PREFIX "job-names/"
#define PIECE_BYTES ((size_t)256 << 10)
#define TOTAL_BYTES ((size_t)32 << 20) /* of all running jobs */

static struct str key_of(const struct job_plan *p, unsigned number, char key[static 64])
{
        snprintf(key, 64, PREFIX "%s/%u", p->id, number);
        return str_of(key);
}

static struct err *add_size(void *total, struct str key, struct str body)
{
        *(size_t *)total += key.n + body.n;
        return NULL;
}

bool jobs__names_fit(struct jobs *js, const struct job_plan *p)
{
        size_t total = job__names_bytes(p->names);
        err_free(cluster_doc_each(js->node->cluster, STR(PREFIX), add_size, &total));
        return total <= TOTAL_BYTES;
}

struct err *jobs__names_store(struct jobs *js, const struct job_plan *p)
{
        size_t i = 0;
        for (unsigned number = 0; i < p->stored_names; number++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct json_w w;
                char key[64];
                jw_init(&w, &b, false);
                jw_array(&w, NULL);
                while (i < p->stored_names && b.n < PIECE_BYTES)
                        jw_str(&w, NULL, job__names_at(p->names, i++));
                jw_array_end(&w);
                TRY(buf_err(&b));
                TRY(cluster_doc_put(js->node->cluster, key_of(p, number, key), buf_str(&b)));
        }
        return NULL;
}

/* Appends each name with a NUL. */
static struct err *load_piece(struct jobs *js, struct str key, struct buf *names, size_t *count)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *list = NULL;
        struct str body;
        arena_init(&a, 1024, 0);
        TRY(cluster_doc_get(js->node->cluster, key, &a, &body));
        if (body.p == NULL)
                return err_new(
                        ERR_UNAVAILABLE,
                        "the job's list of names was not stored completely: start the job again");
        TRY(json_parse(body, SIZE_MAX, &list));
        for (size_t i = 0; i < json_array_size(list); i++, ++*count) {
                buf_adds(names, json_str(json_array_get(list, i)));
                buf_addc(names, '\0');
        }
        return buf_err(names);
}

struct err *jobs__names_load(struct jobs *js, struct job_plan *p)
{
        AUTO_BUF struct buf names = BUF_INIT;
        size_t count = 0;
        char key[64];
        if (p->stored_names == 0 || p->names != NULL)
                return NULL;
        for (unsigned number = 0; count < p->stored_names; number++)
                TRY(load_piece(js, key_of(p, number, key), &names, &count));
        return job__names_read(buf_str(&names), &p->names);
}

static struct err *add_key(void *keys, struct str key, struct str body)
{
        (void)body;
        buf_adds(keys, key);
        buf_addc(keys, '\0');
        return buf_err(keys);
}

struct err *jobs__names_trim(struct jobs *js)
{
        AUTO_BUF struct buf keys = BUF_INIT;
        TRY(cluster_doc_each(js->node->cluster, STR(PREFIX), add_key, &keys));
        for (struct str rest = buf_str(&keys); rest.n > 0;) {
                struct str key = str_cut(&rest, '\0'), tail = str_skip(key, strlen(PREFIX));
                char id[40];
                if (str_copy(id, sizeof(id), str_cut(&tail, '/')) && !jobs_is_running(js, id))
                        TRY(cluster_doc_put(js->node->cluster, key, STR_NONE));
        }
        return NULL;
}
