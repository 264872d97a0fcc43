/* api/users/last_use.c: see last_use.h. */
#include "api/users/last_use.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/users/docs.h"
#include "base/hash.h"
#include "cluster/document.h"
#include "flow/own/teams.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/date.h"

#define USED_DOC "authn/used:" /* and the first digit of the hashes in it: {HASH: seconds} */
#define SLOTS 8192u
#define PROBES 32u
#define PERIOD_NS (600 * NS_PER_SEC)
#define PRECISION_S 3000

struct last_use {
        struct {
                _Atomic uint64_t hash; /* 0: free */
                _Atomic int64_t time_s;
        } slots[SLOTS];
        atomic_uint_fast64_t *generation;
        struct cluster *cluster;
        struct task task;
};

static uint64_t hash_of(struct str name)
{
        return hash_xxh64(name.p, name.n, 0) | 1;
}

static const char *hex(uint64_t hash, char buf[static 17])
{
        snprintf(buf, 17, "%016llx", (unsigned long long)hash);
        return buf;
}

static int64_t seconds(const json_t *times, const char *hash)
{
        return json_integer_value(json_object_get(times, hash));
}

void last_use_note(struct last_use *u, struct str name)
{
        uint64_t hash = hash_of(name);
        for (unsigned i = 0; i < PROBES; i++) {
                size_t at = (hash / 2 + i) % SLOTS;
                uint64_t found = atomic_load_explicit(&u->slots[at].hash, memory_order_relaxed);
                if (found == 0 &&
                    atomic_compare_exchange_strong(&u->slots[at].hash, &found, hash)) {
                        atomic_store(&u->slots[at].time_s, date_now_ns() / NS_PER_SEC);
                        return;
                }
                if (found == hash)
                        return;
        }
}

json_t *last_use_recent(struct last_use *u)
{
        json_t *times = json_object();
        char text[17];
        for (unsigned i = 0; i < SLOTS; i++) {
                int64_t time_s = atomic_load(&u->slots[i].time_s);
                if (time_s != 0)
                        json_object_set_new(times, hex(atomic_load(&u->slots[i].hash), text),
                                            json_integer(time_s));
        }
        return times;
}

struct err *last_use_add(json_t *times, struct str text)
{
        AUTO_JSON json_t *more = NULL;
        const char *hash;
        json_t *time;
        TRY(json_parse(text, SIZE_MAX, &more));
        json_object_foreach (more, hash, time)
                if (json_integer_value(time) > seconds(times, hash))
                        json_object_set(times, hash, time);
        return NULL;
}

static struct err *add_document(void *times, struct str key, struct str body)
{
        (void)key;
        return last_use_add(times, body);
}

struct err *last_use_add_stored(struct cluster *c, json_t *times)
{
        return cluster_doc_each(c, STR(USED_DOC), add_document, times);
}

int64_t last_use_of(const json_t *times, struct str name)
{
        char text[17];
        return seconds(times, hex(hash_of(name), text)) * NS_PER_SEC;
}

/* ---- storing ---- */

static struct err *add_existing(void *hashes, struct str key, struct str body)
{
        char text[17];
        (void)body;
        (void)str_cut(&key, str_starts(key, STR("authn/")) ? ':' : '/');
        return json_object_set(hashes, hex(hash_of(key), text), json_true()) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

static struct err *store_part(struct cluster *c, char digit, json_t *existing, const json_t *recent)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *stored = NULL, *next = json_object();
        char key[sizeof(USED_DOC) + 1];
        const char *hash;
        json_t *unused;
        struct str old;
        arena_init(&a, 0, 0);
        snprintf(key, sizeof(key), USED_DOC "%c", digit);
        TRY(cluster_doc_get(c, str_of(key), &a, &old));
        TRY(json_parse(old.p != NULL ? old : STR("{}"), SIZE_MAX, &stored));
        json_object_foreach (existing, hash, unused) {
                bool due = seconds(recent, hash) > seconds(stored, hash) + PRECISION_S;
                if (hash[0] == digit)
                        json_object_set(next, hash, json_object_get(due ? recent : stored, hash));
        }
        AUTO_FREE char *text = json_dumps(next, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        return json_equal(next, stored) ? NULL
                                        : cluster_doc_swap(c, str_of(key), old, str_of(text));
}

static struct err *store(struct cluster *c, const json_t *recent)
{
        static const char *const kinds[] = { "s3key/", USERS_S3KEY_DOC, PERSON_DOC };
        AUTO_JSON json_t *existing = json_object();
        for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
                TRY(cluster_doc_each(c, str_of(kinds[i]), add_existing, existing));
        for (const char *digit = "0123456789abcdef"; *digit != '\0'; digit++)
                TRY(store_part(c, *digit, existing, recent));
        return NULL;
}

static struct err *end_period(void *arg)
{
        struct last_use *u = arg;
        AUTO_JSON json_t *recent = last_use_recent(u);
        unsigned tries = 0;
        struct err *e;
        char text[17];
        if (json_object_size(recent) == 0)
                return TASK_SKIPPED;
        do
                e = store(u->cluster, recent);
        while (cluster_doc_retry(u->cluster, &tries, &e));
        TRY(e);
        for (unsigned i = 0; i < SLOTS; i++)
                if (seconds(recent, hex(atomic_load(&u->slots[i].hash), text)) != 0 &&
                    atomic_exchange(&u->slots[i].time_s, 0) != 0)
                        atomic_store(&u->slots[i].hash, 0);
        atomic_fetch_add(u->generation, 1);
        return NULL;
}

/* ---- life ---- */

struct last_use *last_use_new(atomic_uint_fast64_t *generation)
{
        struct last_use *u = calloc(1, sizeof(*u));
        if (u != NULL)
                u->generation = generation;
        return u;
}

struct err *last_use_start(struct last_use *u, struct cluster *c)
{
        u->cluster = c;
        return task_start(&u->task, "last-use", PERIOD_NS, end_period, u);
}

void last_use_stop(struct last_use *u)
{
        task_stop(&u->task);
}

void last_use_free(struct last_use *u)
{
        if (u != NULL)
                last_use_stop(u);
        free(u);
}
