/* jobs/kinds/inventory.c: create-inventory: keeps what a bucket that lives in a cloud lists. One target lists it:
 * the one that will own what is kept (flow/inventory.h). */
#include "flow/inventory.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/kinds/kinds.h"
#include "os/random.h"

struct args {
        struct str name, prefix;
        bool full;
};
static const struct json_field fields[] = {
        JSON_FIELD(struct args, "name", JSON_F_STR, name),
        JSON_FIELD(struct args, "prefix", JSON_F_STR, prefix),
        JSON_FIELD(struct args, "full", JSON_F_BOOL, full),
};

struct progress {
        struct job *job;
        uint64_t names, bytes;
};

static bool go_on(void *arg, uint64_t names, uint64_t bytes)
{
        struct progress *p = arg;
        job_progress(p->job, names - p->names, 0);
        p->names = names;
        p->bytes = bytes;
        return job_go_on(p->job);
}

static struct err *make(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        AUTO_SNAPSHOT const struct snapshot *snap = NULL, *same = NULL;
        AUTO_JSON json_t *doc = NULL;
        struct args g = { .full = false };
        struct progress done = { .job = j };
        char object[208];
        const struct bucket *of, *in;
        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &g, &doc));
        TRY(job__bucket(j, p->bid, &snap, &of));
        TRY(job__bucket(j, p->to_bid, &same, &in));
        if (!job__is_ours(same, in, str_of(flow_inventory_object(&of->bck, object))))
                return NULL;
        struct inventory_maker m = { .title = g.name, .prefix = g.prefix, .full = g.full, .go_on = go_on, .arg = &done };
        unsigned tries = 0;
        struct err *e;
        do
                e = flow_inventory_make(job_node(j), of, in, &m);
        while (done.names > 0 && job__try_again(j, &e, &tries)); /* the cloud responds, so the write has failed */
        return e;
}

struct err *job_start_inventory(struct jobs *js, const struct bucket *of, const struct bucket *in, struct str name,
                                struct str prefix, bool full, char ret_id[static 40])
{
        AUTO_BUF struct buf args = BUF_INIT;
        struct job_plan *p;
        struct json_w w;
        TRY(job__plan_new(jobs__kind(js, "create-inventory"), &p));
        p->bck = of->bck;
        p->bid = of->bid;
        p->to_bid = in->bid;
        if (name.n == 0) { /* wire: it is called like its job */
                memcpy(p->id, "inv-", 4);
                random_id(p->id + 4, 9);
                name = str_of(p->id);
        }
        jw_init(&w, &args, false);
        jw_object(&w, NULL);
        jw_str(&w, "name", name);
        jw_str(&w, "prefix", prefix);
        jw_bool(&w, "full", full);
        jw_object_end(&w);
        struct err *e = buf_err(&args);
        if (e == NULL)
                e = job__plan_text(p, buf_str(&args), &p->args);
        if (e != NULL) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

const struct job_work job_work_inventory = { .part = make, .id_prefix = "inv-", .recounts = true };
