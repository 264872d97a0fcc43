/* flow/site/torn.c: see torn.h. */
#include "flow/site/torn.h"

#include <stdio.h>

#include "cluster/document.h"
#include "flow/changes/gap.h"

#define TORN_DOC "replication-torn/"
#define ALL_FOLDERS "*"
#define KEYS_MAX 2048u /* older ones are merged into ALL_FOLDERS */

enum depth { FOLDER_ONLY, WITH_SUBFOLDERS }; /* the numbers are stored */

struct str flow__folder_of(struct str name)
{
        while (name.n > 0 && name.p[name.n - 1] != '/')
                name.n--;
        return name;
}

struct str flow__file_of(struct str name)
{
        return str_skip(name, flow__folder_of(name).n);
}

bool flow__is_named_pointer(struct str name)
{
        return str_starts(flow__file_of(name), STR("latest"));
}

static const char *key_of(struct str folder, enum depth depth, char buf[static 17])
{
        snprintf(buf, 17, "%016lx", (unsigned long)hash_xxh64(folder.p, folder.n, depth));
        return buf;
}

static struct err *advance(json_t *folders, const char *key, int64_t time)
{
        json_t *latest = json_integer(MAX(time, site_number(folders, key)));
        return json_object_set_new(folders, key, latest) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* Temporary files and logs change beside a complete checkpoint. */
bool flow__is_checkpoint_file(const struct site_config *config, struct str name)
{
        static const char *const others[] = { "tmp*",         "*.tmp*",      "*.temp",
                                              "*.lock",       "*.log",       "*.log.*",
                                              "log.*",        "*_log.*",     "*.out",
                                              "*.err",        "metrics.*",   "*.tfevents.*",
                                              "progress.txt", "*-unfinished" };
        struct str file = flow__file_of(name);
        for (size_t i = 0; i < ARRAY_LEN(others); i++)
                if (str_glob(str_of(others[i]), file))
                        return false;
        return file.n > 0 && flow__site_rank(config, name) == 0 &&
               s3_replication_rule(&config->rules, name, NULL) != NULL;
}

struct err *flow__folders_add(json_t *folders, const struct site_config *config,
                              const struct changed_name *c)
{
        struct str folder = flow__folder_of(c->name);
        char key[17];
        if (!change_kind_deletes(c->kind) || !flow__is_checkpoint_file(config, c->name))
                return NULL;
        TRY(advance(folders, key_of(folder, FOLDER_ONLY, key), (int64_t)c->made));
        for (;; folder = flow__folder_of((struct str){ folder.p, folder.n - 1 })) {
                TRY(advance(folders, key_of(folder, WITH_SUBFOLDERS, key), (int64_t)c->made));
                if (folder.n == 0)
                        return NULL;
        }
}

struct err *flow__folders_merge(json_t *folders, json_t *other)
{
        const char *key;
        json_t *time;
        json_object_foreach (other, key, time)
                TRY(advance(folders, key, json_integer_value(time)));
        return NULL;
}

/* A marker that has been overwritten is a pointer such as "latest". The subfolders beside it
 * include older checkpoints, which it does not need. */
bool flow__folders_affect(const json_t *folders, const struct site_name *marker)
{
        const struct s3_transfer *v = marker->here.list, *end = v + marker->here.n;
        char key[17];
        while (v < end && v->marker)
                v++;
        ASSERT(v < end);
        bool pointer = v->number > 1 || v + 1 < end || flow__is_named_pointer(marker->name);
        key_of(flow__folder_of(marker->name), pointer ? FOLDER_ONLY : WITH_SUBFOLDERS, key);
        return MAX(site_number(folders, key), site_number(folders, ALL_FOLDERS)) > (int64_t)v->born;
}

static struct err *merge_oldest(json_t *record)
{
        const char *key, *oldest = NULL;
        int64_t least = INT64_MAX;
        json_t *time;
        json_object_foreach (record, key, time)
                if (json_integer_value(time) <= least && strcmp(key, ALL_FOLDERS) != 0) {
                        least = json_integer_value(time);
                        oldest = key;
                }
        json_object_del(record, oldest);
        return advance(record, ALL_FOLDERS, least);
}

static struct err *swap(struct node *n, uint64_t bid, json_t *folders)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *record = NULL;
        struct str old;
        char key[64];
        arena_init(&a, 1024, 0);
        snprintf(key, sizeof(key), TORN_DOC "%016lx", (unsigned long)bid);
        TRY(cluster_doc_get(n->cluster, str_of(key), &a, &old));
        TRY(json_parse(old.p != NULL ? old : STR("{}"), SIZE_MAX, &record));
        TRY(flow__folders_merge(record, folders));
        while (json_object_size(record) > KEYS_MAX)
                TRY(merge_oldest(record));
        AUTO_FREE char *text = json_dumps(record, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        return str_eq(old, str_of(text))
                       ? NULL
                       : cluster_doc_swap(n->cluster, str_of(key), old, str_of(text));
}

struct err *flow__torn_add(struct node *n, uint64_t bid, json_t *folders)
{
        unsigned tries = 0;
        struct err *e;
        if (json_object_size(folders) == 0)
                return NULL;
        do
                e = swap(n, bid, folders);
        while (cluster_doc_retry(n->cluster, &tries, &e));
        return e;
}

struct err *flow__torn_add_all(struct node *n, uint64_t bid)
{
        AUTO_JSON json_t *folders = json_object();
        int64_t now = cluster_time_ns(n->cluster);
        if (now == 0)
                return err_new(ERR_UNAVAILABLE, "this node has not heard from a primary yet");
        TRY(advance(folders, ALL_FOLDERS, now));
        return flow__torn_add(n, bid, folders);
}

uint64_t flow__torn_all_time(const json_t *folders)
{
        return (uint64_t)site_number(folders, ALL_FOLDERS);
}

struct err *flow__torn_get(const struct site_link *l, json_t **ret)
{
        return flow__bucket_doc_get(l->node, TORN_DOC, l->bucket->bid, ret);
}

struct err *flow__torn_error(void)
{
        return err_new(
                ERR_INVALID,
                "this commit marker is withheld, because a file in its folder was deleted "
                "before it was replicated, or may have been lost with a disk or node: delete "
                "the marker, or write it again if the checkpoint is complete");
}
