/* api/admin/report_metadata.c: see report_metadata.h. */
#include "api/admin/report_metadata.h"

#include "cluster/condition.h"
#include "cluster/unreachable.h"

static void set_text(json_t *share, const char *key, const char *text)
{
        if (text != NULL && text[0] != '\0')
                json_object_set_new(share, key, json_string(text));
}

static const char *text_of(const json_t *share, const char *key)
{
        return json_string_value(json_object_get(share, key));
}

static bool has(const json_t *share, const char *key)
{
        return json_object_get(share, key) != NULL;
}

void report_metadata_share(struct cluster *c, json_t *share)
{
        struct cluster_condition condition;
        cluster_condition(c, &condition);
        set_text(share, condition.state_gone ? "state_gone" : "state_error", condition.state_error);
        if (cluster_log_is_lost(c))
                json_object_set_new(share, "raft_log_lost", json_true());
}

void report_metadata_judge(const struct cluster_member *m, const json_t *share, json_t *problems,
                           json_t *warnings)
{
        const char *cause = text_of(share, "state_error");
        if (cause != NULL)
                json_array_append_new(problems,
                                      json_sprintf("node %s cannot write to its state directory "
                                                   "(%s): free space on that disk, or repair it",
                                                   m->id, cause));
        if (has(share, "state_gone"))
                json_array_append_new(
                        warnings, json_sprintf("node %s has lost its state directory: it uses the "
                                               "copies on its other disks until it is restarted",
                                               m->id));
        if (has(share, "raft_log_lost"))
                json_array_append_new(
                        problems,
                        json_sprintf("node %s has no usable Raft log, which a voter requires: "
                                     "check the disk of its state directory, and restart the node",
                                     m->id));
}
