/* cli/bench/existing.c: a read-only run reads each object at most once, so that no test finds an
 * object in a cache because of another test. */
#include <string.h>

#include "cli/bench/bench.h"

#define OBJECTS_MAX ((size_t)100000)    /* of both sets; their names are held in memory */
#define BATCHED_MAX ((uint64_t)1 << 20) /* larger objects are read one by one */

struct listing {
        struct bench *bench;
        uint64_t bytes, small;
        bool no_memory;
};

static bool add_object(void *arg, const struct orlop_entry *entry)
{
        struct listing *l = arg;
        struct bench_set *sets = l->bench->sets;
        uint64_t count = sets[BENCH_SMALL].planned + sets[BENCH_LARGE].planned;
        if (count == OBJECTS_MAX || (count > 0 && l->bytes + entry->size > l->bench->size))
                return false;
        bool batched = entry->size <= BATCHED_MAX && l->small++ % 2 == 1;
        struct bench_set *set = &sets[batched ? BENCH_SMALL : BENCH_LARGE];
        char *name = strdup(entry->name);
        l->no_memory = name == NULL;
        if (l->no_memory)
                return false;
        set->existing[set->planned] = (struct bench_object){ name, entry->size };
        set->begun = ++set->planned;
        set->size = MAX(set->size, entry->size);
        l->bytes += entry->size;
        return !cli__interrupted();
}

int bench_existing_find(struct bench *b)
{
        struct listing l = { .bench = b };
        struct orlop_error e;
        char size[32], count[32];
        for (enum bench_kind k = 0; k < BENCH_CHECKPOINT; k++) {
                b->sets[k].size = 1;
                b->sets[k].existing = calloc(OBJECTS_MAX, sizeof(struct bench_object));
                if (b->sets[k].existing == NULL)
                        return cli__fail_err(err_static(ERR_NO_MEMORY));
        }
        enum orlop_code code = orlop_list(b->cli->h, &b->at.bucket, b->at.object, NULL,
                                          ORLOP_LIST_RECURSIVE, add_object, &l, &e);
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        if (l.no_memory)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (code && code != ORLOP_CANCELLED)
                return cli__fail(&e, "bench: list %s", b->uri);
        uint64_t found = b->sets[BENCH_SMALL].planned + b->sets[BENCH_LARGE].planned;
        if (found == 0) {
                cli__error("bench: %s has no objects to read", b->uri);
                return CLI_NOT_FOUND;
        }
        cli__say(b->cli, "%s at most %s object%s with %s below %s, each once, %u at a time\n",
                 b->cli->dry ? "would read" : "reading", cli__count(found, count),
                 found == 1 ? "" : "s", cli__bytes(l.bytes, size), b->uri,
                 b->sets[BENCH_LARGE].jobs);
        if (b->cli->dry && b->cli->json) {
                AUTO_JSON json_t *plan =
                        json_pack("{s:s, s:I, s:I}", "prefix", b->uri, "max_bytes",
                                  (json_int_t)l.bytes, "max_objects", (json_int_t)found);
                cli__json_line(plan);
        }
        return CLI_OK;
}

void bench_existing_free(struct bench *b)
{
        for (struct bench_set *set = b->sets; set < b->sets + BENCH_KINDS; set++) {
                for (uint64_t i = 0; set->existing != NULL && i < set->planned; i++)
                        free(set->existing[i].name);
                free(set->existing);
        }
}
