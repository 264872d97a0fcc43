/* cli/bench/command.c: plans a run from the options, runs its tests in order, and cleans up. */
#include <string.h>

#include "cli/bench/bench.h"
#include "cli/bench/s3.h"
#include "cli/handle.h"
#include "os/clock.h"
#include "os/random.h"

#define SIZE_DEFAULT ((uint64_t)4 << 30)
#define SMALL_DEFAULT ((uint64_t)16 << 10)
#define LARGE_DEFAULT ((uint64_t)16 << 20)
#define OBJECT_SIZE_MAX ((uint64_t)1 << 30)
#define OBJECTS_MAX ((uint64_t)10000000) /* of a set; its order of reads is held in memory */
#define PART_SIZE ((uint64_t)16 << 20)   /* as in the Python package */
#define PARTS_MAX ((uint64_t)10000)
#define STREAMS_DEFAULT 4
#define TIME_DEFAULT_NS (8 * NS_PER_SEC)
#define DAY_NS (86400 * NS_PER_SEC)
#define FOLDER_MAX (ORLOP_OBJECT_MAX - 64) /* leaves room for the names below it */

static const struct bench_test tests[] = {
        { "small write", BENCH_SMALL, BENCH_WRITE },
        { "small read", BENCH_SMALL, BENCH_REPEAT },
        { "small batches", BENCH_SMALL, BENCH_BATCH },
        { "large write", BENCH_LARGE, BENCH_WRITE },
        { "large read", BENCH_LARGE, BENCH_READ },
        { "large reread", BENCH_LARGE, BENCH_REPEAT },
        { "checkpoint write", BENCH_CHECKPOINT, BENCH_WRITE },
        { "checkpoint read", BENCH_CHECKPOINT, BENCH_READ },
};
static const struct bench_test read_only_tests[] = {
        { "existing read", BENCH_LARGE, BENCH_READ },
        { "existing batches", BENCH_SMALL, BENCH_BATCH },
};
static const struct bench_test deletes[BENCH_KINDS] = {
        { "small delete", BENCH_SMALL, BENCH_DELETE },
        { "large delete", BENCH_LARGE, BENCH_DELETE },
        { "checkpoint delete", BENCH_CHECKPOINT, BENCH_DELETE },
};
/* A set's name, and how many eighths of --size it gets. */
static const struct {
        const char *name;
        unsigned eighths;
} kinds[BENCH_KINDS] = { { "small", 1 }, { "large", 5 }, { "checkpoint", 2 } };

/* ---- the plan ---- */

static struct err *plan_objects(const struct cli_args *a, enum bench_kind kind, uint64_t bytes,
                                struct bench_set *set)
{
        const char *option = kinds[kind].name;
        char size[32], share[32];
        TRY(cli__jobs(a, &set->jobs));
        TRY(cli_opt_size(a, option, kind == BENCH_SMALL ? SMALL_DEFAULT : LARGE_DEFAULT,
                         &set->size));
        if (set->size == 0 || set->size > OBJECT_SIZE_MAX)
                return err_new(ERR_INVALID, "--%s: expected a size from 1 byte to 1GiB", option);
        if (set->size > bytes)
                return err_new(ERR_INVALID,
                               "--size leaves %s for %s objects of %s: raise it, or lower --%s",
                               cli__bytes(bytes, share), option, cli__bytes(set->size, size),
                               option);
        set->planned = MIN(bytes / set->size, OBJECTS_MAX);
        return NULL;
}

static struct err *plan_checkpoint(uint64_t bytes, struct bench_set *set)
{
        uint64_t streams; /* orlop_open() has refused a value that is out of range */
        if (bytes == 0)
                return err_new(ERR_INVALID, "--size leaves nothing for the checkpoint");
        if (!str_u64(str_of(getenv("ORLOP_STREAMS")), &streams))
                streams = STREAMS_DEFAULT;
        set->jobs = (unsigned)streams;
        set->size = MIN(bytes, PART_SIZE);
        set->planned = MIN(bytes / set->size, PARTS_MAX);
        return NULL;
}

static uint64_t share_of(const struct bench *b, enum bench_kind kind)
{
        return cli_has(b->args, "only") ? b->size : b->size / 8 * kinds[kind].eighths;
}

static struct err *plan_sets(struct bench *b)
{
        const struct cli_args *a = b->args;
        const char *only = cli_opt(a, "only");
        bool any = false;
        TRY(cli_opt_size(a, "size", SIZE_DEFAULT, &b->size));
        for (enum bench_kind k = 0; k < BENCH_KINDS; k++) {
                uint64_t bytes = share_of(b, k);
                if (only && strcmp(only, kinds[k].name) != 0)
                        continue;
                TRY(k == BENCH_CHECKPOINT ? plan_checkpoint(bytes, &b->sets[k])
                                          : plan_objects(a, k, bytes, &b->sets[k]));
                any = true;
        }
        if (!any)
                return err_new(ERR_INVALID,
                               "--only: expected small, large or checkpoint, not \"%s\"", only);
        for (enum bench_kind k = 0; k < BENCH_CHECKPOINT; k++)
                if (b->sets[k].planned == 0 && cli_has(a, kinds[k].name))
                        return err_new(ERR_INVALID, "--%s has no effect with --only %s",
                                       kinds[k].name, only);
        if (b->sets[BENCH_SMALL].planned + b->sets[BENCH_LARGE].planned == 0 && cli_has(a, "jobs"))
                return err_new(ERR_INVALID,
                               "--jobs does not apply to the checkpoint: set ORLOP_STREAMS");
        return NULL;
}

static struct err *plan_times(struct bench *b)
{
        uint64_t start_s;
        TRY(cli_opt_duration(b->args, "time", TIME_DEFAULT_NS, &b->time_ns));
        if (b->time_ns <= 0 || b->time_ns > DAY_NS)
                return err_new(ERR_INVALID, "--time: expected a duration above 0, up to 24h");
        TRY(cli_opt_number(b->args, "start", 1, UINT32_MAX, 0, &start_s));
        b->start_ns = (int64_t)start_s * NS_PER_SEC;
        int64_t wait_ns = b->start_ns - clock_wall_ns();
        if (start_s > 0 && (wait_ns < 0 || wait_ns > DAY_NS))
                return err_new(ERR_INVALID,
                               "--start: by this host's clock, that time %s; give Unix seconds, "
                               "such as $(($(date +%%s) + 30))",
                               wait_ns < 0 ? "has passed" : "is more than a day away");
        return NULL;
}

static struct err *plan_read_only(struct bench *b, const struct cli_uri *folder)
{
        static const char *const for_writes[] = { "only", "small", "large", "yes" };
        struct str name = str_of(folder->object);
        for (size_t i = 0; i < ARRAY_LEN(for_writes); i++)
                if (cli_has(b->args, for_writes[i]))
                        return err_new(ERR_INVALID, "--%s has no effect with --read-only",
                                       for_writes[i]);
        snprintf(b->at.object, sizeof(b->at.object), "%.*s%s", FOLDER_MAX, folder->object,
                 name.n == 0 || str_ends(name, STR("/")) ? "" : "/");
        orlop_uri_text(&b->at.bucket, b->at.object, b->uri, sizeof(b->uri));
        TRY(cli_opt_size(b->args, "size", SIZE_DEFAULT, &b->size));
        TRY(cli__jobs(b->args, &b->sets[BENCH_SMALL].jobs));
        b->sets[BENCH_LARGE].jobs = b->sets[BENCH_SMALL].jobs;
        return plan_times(b);
}

static struct err *plan_api(struct bench *b)
{
        const char *api = cli_opt(b->args, "api");
        b->uses_s3 = api != NULL && strcmp(api, "s3") == 0;
        b->other_store = cli_has(b->args, "s3-endpoint");
        if (api != NULL && !b->uses_s3 && strcmp(api, "native") != 0)
                return err_new(ERR_INVALID, "--api: expected native or s3, not \"%s\"", api);
        struct str url = str_of(cli_opt(b->args, "s3-endpoint"));
        if (b->other_store && !str_starts(url, STR("https://")) && !str_starts(url, STR("http://")))
                return err_new(
                        ERR_INVALID,
                        "--s3-endpoint: expected a URL that begins with https:// or http://");
        if (b->other_store && (!b->uses_s3 || strcmp(b->at.bucket.provider, "aws") != 0))
                return err_new(ERR_INVALID,
                               "--s3-endpoint requires --api s3 and a bucket s3://NAME");
        if (b->uses_s3 && (b->read_only || cli_has(b->args, "insecure")))
                return err_new(ERR_INVALID, "--api s3 cannot be combined with --%s",
                               b->read_only ? "read-only" : "insecure");
        if (b->uses_s3 && b->at.bucket.namespace_[0])
                return err_new(ERR_INVALID, "--api s3 cannot reach a bucket in a namespace");
        return NULL;
}

static struct err *plan(struct bench *b, const struct cli_uri *folder)
{
        char id[BENCH_ID_LENGTH + 1];
        struct str name = str_of(folder->object);
        if (name.n > FOLDER_MAX)
                return err_new(ERR_INVALID, "the folder's name may have at most %d bytes",
                               FOLDER_MAX);
        random_id(id, BENCH_ID_LENGTH);
        b->at.bucket = folder->bucket;
        TRY(plan_api(b));
        if (b->read_only)
                return plan_read_only(b, folder);
        const char *slash = name.n == 0 || str_ends(name, STR("/")) ? "" : "/";
        b->folder_n = name.n + strlen(slash);
        snprintf(b->at.object, sizeof(b->at.object), "%.*s%s" BENCH_FOLDER "%s/", FOLDER_MAX,
                 folder->object, slash, id);
        orlop_uri_text(&b->at.bucket, b->at.object, b->uri, sizeof(b->uri));
        random_bytes(b->pool.bytes, sizeof(b->pool.bytes));
        TRY(plan_sets(b));
        return plan_times(b);
}

/* Reduces a set to its share of b->size, and to this many objects. False: nothing is left. */
static bool cut_set(struct bench *b, enum bench_kind kind, uint64_t objects)
{
        struct bench_set *set = &b->sets[kind];
        const struct bench_set before = *set;
        uint64_t bytes = share_of(b, kind);
        if (kind == BENCH_CHECKPOINT)
                set->size = MAX(MIN(set->size, bytes), 1u);
        set->planned = MIN(set->planned, bytes / set->size);
        if (kind != BENCH_CHECKPOINT || objects == 0)
                set->planned = MIN(set->planned, objects);
        b->cut = b->cut || set->planned < before.planned || set->size < before.size;
        return set->planned > 0;
}

/* Limits the plan to half of the room, and the writes in flight to a window (room.c). */
static int fit_into_room(struct bench *b)
{
        uint64_t objects = b->room.objects / 2;
        char room[32];
        if (b->room.limited)
                b->size = MIN(b->size, b->room.at_start / 2);
        for (enum bench_kind k = BENCH_KINDS; k-- > 0;) {
                struct bench_set *set = &b->sets[k];
                bool shares = k == BENCH_LARGE && b->sets[BENCH_SMALL].planned > 0;
                if (set->planned == 0)
                        continue;
                uint64_t most = shares ? objects / 2 : objects;
                if (!cut_set(b, k, most)) {
                        if (most == 0)
                                cli__error("bench: a quota allows too few further objects: "
                                           "choose another bucket, or have the quota raised");
                        else
                                cli__error("bench: only %s fit below space.highwm and the quotas, "
                                           "and half of that is too little for the %s tests: free "
                                           "space, or choose smaller objects with --small, "
                                           "--large and --only",
                                           cli__bytes(b->room.at_start, room), kinds[k].name);
                        return CLI_FAILED;
                }
                objects -= k == BENCH_CHECKPOINT ? 1 : set->planned;
                set->write_jobs = set->jobs;
                if (b->room.limited)
                        set->write_jobs = (unsigned)MIN(MAX(b->room.window / set->size, 1u),
                                                        (uint64_t)set->jobs);
        }
        return CLI_OK;
}

/* ---- the run ---- */

/* With --start, all hosts begin their n-th test together. A test gets a quarter more than its
 * time, for the requests that are in flight at its end. */
static void await_turn(const struct bench *b, unsigned n)
{
        int64_t due_ns = b->start_ns + n * (b->time_ns + b->time_ns / 4);
        while (b->start_ns > 0 && !cli__interrupted()) {
                int64_t left_ns = due_ns - clock_wall_ns();
                if (left_ns <= 0)
                        break;
                clock_sleep_ns(MIN(left_ns, NS_PER_SEC / 10));
        }
}

/* Runs a test, and prints its result with the nodes' view of it. */
static int run_test(struct bench *b, const struct bench_test *test, struct bench_notes *notes)
{
        struct bench_result result;
        AUTO_JSON json_t *before = bench_nodes_read(b);
        int code = cli__interrupted() && test->action != BENCH_DELETE
                           ? CLI_INTERRUPTED
                           : bench_load(b, test, &result);
        if (code)
                return code;
        AUTO_JSON json_t *after = bench_nodes_read(b);
        bench_nodes_judge(before, after, test, &result);
        bench_report_result(b, test, &result, notes);
        json_decref(result.outliers);
        return CLI_OK;
}

static int run_tests(struct bench *b, struct bench_notes *notes)
{
        const struct bench_test *list = b->read_only ? read_only_tests : tests;
        size_t count = b->read_only ? ARRAY_LEN(read_only_tests) : ARRAY_LEN(tests);
        unsigned n = 0;
        bool measured = false;
        for (size_t i = 0; i < count; i++) {
                const struct bench_set *set = &b->sets[list[i].kind];
                if (set->planned == 0 || (b->s3 && list[i].action == BENCH_BATCH))
                        continue;
                await_turn(b, n++);
                if (list[i].action != BENCH_WRITE && set->begun == 0)
                        continue; /* there was no room */
                int code = run_test(b, &list[i], notes);
                if (code)
                        return code;
                measured = measured || set->begun > 0;
        }
        await_turn(b, n);
        if (!measured)
                cli__error("bench: nothing was measured, because other clients have used the room");
        return measured ? CLI_OK : CLI_FAILED;
}

/* `notes` is null if the run has failed. Otherwise the deletes of small objects are reported as a test. */
static bool clean_up(struct bench *b, struct bench_notes *notes)
{
        bool deleted = true;
        for (enum bench_kind k = 0; k < BENCH_KINDS; k++) {
                struct bench_result result;
                if (b->sets[k].begun == 0)
                        continue;
                if (notes && k == BENCH_SMALL ? run_test(b, &deletes[k], notes)
                                              : bench_load(b, &deletes[k], &result))
                        deleted = false;
        }
        /* After Ctrl-C, a listing would get only one attempt. */
        if ((cli__interrupted() ? deleted : bench_is_clean(b)) && !b->upload_left)
                return true;
        if (b->other_store) {
                cli__error("test data may be left: delete the objects and uploads below %s",
                           b->uri);
                return false;
        }
        cli__error("test data may be left: delete it with \"orlop rm -r %s\", and an unfinished "
                   "upload with \"orlop uploads rm -r %s\"",
                   b->uri, b->uri);
        return false;
}

static int run(struct bench *b)
{
        struct bench_notes notes = { BUF_INIT, BUF_INIT, BUF_INIT, BUF_INIT, BUF_INIT, BUF_INIT };
        cli__signals_with_cleanup();
        bench_report_heads(b);
        int code = run_tests(b, &notes);
        if (code == CLI_INTERRUPTED && !b->read_only)
                cli__error("interrupted: deleting the test data; a second Ctrl-C would leave it");
        bool clean = b->read_only || clean_up(b, code ? NULL : &notes);
        if (!code && clean)
                bench_report_notes(b, &notes);
        else if (clean && !b->read_only)
                cli__error("no test data is left");
        buf_fini(&notes.client_limited);
        buf_fini(&notes.host_busy);
        buf_fini(&notes.fits_memory);
        buf_fini(&notes.retried);
        buf_fini(&notes.from_disks);
        buf_fini(&notes.out_of_room);
        return code || clean ? code : CLI_PARTIAL;
}

/* Each further handle begins with another endpoint, and fails over to the rest. */
static int open_handles(struct bench *b)
{
        AUTO_FREE char *all = orlop_endpoints(b->cli->h);
        if (!all)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        b->handles[b->handle_count++] = b->cli->h;
        for (const char *comma = strchr(all, ','); comma && b->handle_count < BENCH_ENDPOINTS_MAX;
             comma = strchr(comma + 1, ',')) {
                AUTO_BUF struct buf list = BUF_INIT;
                buf_printf(&list, "%s,%.*s", comma + 1, (int)(comma - all), all);
                int code = list.bad ? cli__fail_err(buf_err(&list))
                                    : cli__open(b->args, buf_cstr(&list),
                                                &b->handles[b->handle_count]);
                if (code)
                        return code;
                b->handle_count++;
        }
        return CLI_OK;
}

static int prepare_writes(struct bench *b)
{
        bench_room_measure(b);
        int code = fit_into_room(b);
        if (code)
                return code;
        bench_report_plan(b);
        json_decref(bench_nodes_read(b)); /* warns of an unhealthy cluster */
        return bench_check_bystanders(b);
}

int cli__run_bench(struct cli *c, const struct cli_args *a)
{
        struct cli_uri folder;
        int code = cli__uri(a->pos[0], &folder);
        if (code)
                return code;
        AUTO_FREE struct bench *b = calloc(1, sizeof(*b));
        if (!b)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        b->cli = c;
        b->args = a;
        b->read_only = cli_has(a, "read-only");
        struct err *e = plan(b, &folder);
        if (e)
                return cli__usage(a, e);
        code = open_handles(b);
        e = !code && b->uses_s3 ? bench_s3_open(b) : NULL;
        if (e)
                code = cli__fail_err(e);
        if (!code)
                code = bench_survey(b);
        if (!code)
                code = b->read_only ? bench_existing_find(b) : prepare_writes(b);
        if (!code && !c->dry)
                code = run(b);
        for (unsigned i = 1; i < b->handle_count; i++)
                orlop_close(b->handles[i]);
        bench_s3_close(b->s3);
        bench_existing_free(b);
        return code;
}
