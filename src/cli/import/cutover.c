/* cli/import/cutover.c: refuses a run that would undo what clients have done in Orlop.
 *
 * A stored object shows in the listing, but a delete or a changed tag looks like work that the import has yet to do. So a run with
 * --final leaves digests of the bucket in the cluster. A later run checks them, sets them to null while it works, and renews them.
 * Their keys are SETTINGS and "SOURCE PREFIX", because commands for other sources and prefixes can run at the same time. */
#include "base/hash.h"
#include "cli/backup/calls.h"
#include "cli/import/range.h"

#define SETTINGS "settings"

struct err *import_digests(struct import *m, const struct orlop_bucket *b, const json_t *changes,
                           json_t **ret)
{
        struct orlop_error error;
        if (b == NULL)
                return import_call(m,
                                   (struct orlop_call){ .method = "POST",
                                                        .path = "/v1/orlop",
                                                        .action = "import-digests" },
                                   changes, ret);
        return import_error(
                call_bucket(m->cli->h, "POST", b, "import-digests", changes, ret, &error), &error);
}

struct err *import_digest_add(json_t *digests, const char *key, json_t *item)
{
        AUTO_FREE char *text = json_dumps(item, JSON_COMPACT | JSON_SORT_KEYS);
        json_decref(item);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        uint64_t sum = cli__number(digests, key) + hash_xxh64(text, strlen(text), 0);
        return json_object_set_new(digests, key, json_integer((json_int_t)(sum & INT64_MAX))) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

/* Selects the recorded digests that this run can affect. */
static struct err *read_recorded(struct import_bucket *b, json_t *ret)
{
        AUTO_JSON json_t *all = NULL;
        AUTO_BUF struct buf own = BUF_INIT;
        const char *key;
        json_t *digest;
        buf_add_percent(&own, b->import->prefix, false);
        TRY(buf_err(&own));
        TRY(import_digests(b->import, &b->to, NULL, &all));
        json_object_foreach (all, key, digest) {
                struct str prefix = str_of(key), source = str_cut(&prefix, ' ');
                bool overlaps =
                        str_starts(prefix, buf_str(&own)) || str_starts(buf_str(&own), prefix);
                if ((strcmp(key, SETTINGS) == 0 || (overlaps && import_is_source(b, source))) &&
                    json_object_set(ret, key, digest) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

static struct err *measure_settings(struct import_bucket *b, json_t *ret)
{
        AUTO_JSON json_t *about = NULL;
        struct orlop_error error;
        TRY(import_error(
                call_bucket(b->import->cli->h, "GET", &b->to, "backup-show", NULL, &about, &error),
                &error));
        const json_t *props = json_object_get(about, "props");
        return import_digest_add(ret, SETTINGS,
                                 json_pack("[O?, O?, O?, O?]", json_object_get(about, "s3"),
                                           json_object_get(about, "quota"),
                                           json_object_get(props, "versions"),
                                           json_object_get(props, "object_lock")));
}

/* Adds the present value of each recorded digest that `ret` lacks. */
static struct err *measure(struct import_bucket *b, json_t *recorded, json_t *ret)
{
        const char *key;
        json_t *unused;
        TRY(measure_settings(b, ret));
        json_object_foreach (recorded, key, unused) {
                AUTO_ARENA struct arena a;
                AUTO_JSON json_t *found = json_pack("{s:i}", key, 0);
                struct str prefix = str_of(key);
                arena_init(&a, 1024, 0);
                if (json_object_get(ret, key) != NULL)
                        continue;
                (void)str_cut(&prefix, ' ');
                TRY(str_percent_decode(&a, prefix, false, &prefix));
                TRY(import_range_survey(b, prefix, found, NULL));
                if (json_object_update(ret, found) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

/* *ret stays null if clients have done nothing. */
static struct err *find_change(struct import_bucket *b, const char **ret)
{
        AUTO_JSON json_t *recorded = json_object(), *now = json_object();
        bool written = false;
        const char *key;
        json_t *digest;
        TRY(read_recorded(b, recorded));
        bool cut_over = json_object_size(recorded) > 1;
        TRY(import_range_survey(b, b->import->prefix, cut_over ? now : NULL, &written));
        if (written)
                *ret = "written to";
        if (written || !cut_over)
                return NULL;
        TRY(measure(b, recorded, now));
        json_object_foreach (recorded, key, digest)
                if (!json_is_null(digest) && !json_equal(digest, json_object_get(now, key)))
                        *ret = strcmp(key, SETTINGS) == 0
                                       ? "changed the settings of"
                                       : "deleted, expired or changed objects in";
        return NULL;
}

struct err *import_cutover_check(struct import_bucket *b)
{
        const char *change = NULL;
        struct err *e = find_change(b, &change);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e);
        if (change == NULL)
                return NULL;
        return err_new(ERR_CONFLICT,
                       "clients have %s ais://%s since its import, so nothing was changed. Another "
                       "run would bring back what "
                       "they deleted, and reset tags, locks, settings and keys. --dry-run counts "
                       "the objects, and --in-use accepts that",
                       change, b->to.name);
}

struct err *import_cutover_begin(struct import_bucket *b)
{
        AUTO_JSON json_t *recorded = json_object();
        const char *key;
        json_t *unused;
        if (b->import->dry_run)
                return NULL;
        TRY(read_recorded(b, recorded));
        json_object_foreach (recorded, key, unused)
                json_object_set(recorded, key, json_null());
        return json_object_size(recorded) > 0 ? import_digests(b->import, &b->to, recorded, NULL)
                                              : NULL;
}

struct err *import_cutover_end(struct import_bucket *b)
{
        AUTO_JSON json_t *recorded = json_object(), *now = json_object();
        struct import *m = b->import;
        if (m->dry_run || import_stopped(m))
                return NULL;
        TRY(read_recorded(b, recorded));
        if (m->final || json_object_size(recorded) > 1)
                TRY(import_range_survey(b, m->prefix, now, NULL));
        else if (json_object_size(recorded) == 0)
                return NULL;
        TRY(measure(b, recorded, now));
        return import_digests(m, &b->to, now, NULL);
}
