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

static json_t *voters_of(struct cluster *c, const struct snapshot *s)
{
        json_t *voters = json_object();
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (m->proxy[0] != '\0' && cluster_member_votes(c, m))
                        json_object_set_new(voters, m->id,
                                            json_boolean(!cluster_voter_is_stuck(c, s, m)));
        return voters;
}

void report_metadata_share(struct cluster *c, const struct snapshot *s, json_t *share)
{
        struct cluster_condition condition;
        cluster_condition(c, &condition);
        set_text(share, condition.state_gone ? "state_gone" : "state_error", condition.state_error);
        set_text(share, "state_hangs", cluster_hung_state_directory(c));
        set_text(share, "vote_hindrance", condition.hindrance);
        set_text(share, "stale", cluster_staleness(c));
        if (condition.differs_at != 0)
                json_object_set_new(share, "state_differs",
                                    json_sprintf("%llu", (unsigned long long)condition.differs_at));
        if (cluster_is_leader(c))
                json_object_set_new(share, "voters", voters_of(c, s));
        if (cluster_log_is_lost(c))
                json_object_set_new(share, "raft_log_lost", json_true());
}

const json_t *report_voters(const json_t *shares)
{
        for (size_t i = 0; i < json_array_size(shares); i++)
                if (has(json_array_get(shares, i), "voters"))
                        return json_object_get(json_array_get(shares, i), "voters");
        return NULL;
}

static const char *hindrance_of(const struct snapshot *s, const json_t *shares, unsigned i)
{
        const char *own = text_of(json_array_get(shares, i), "vote_hindrance");
        if (own == NULL && json_is_false(json_object_get(report_voters(shares), s->members[i].id)))
                return "it has stopped storing the entries of the Raft log";
        return own;
}

bool report_can_vote(const struct snapshot *s, const json_t *shares, unsigned i)
{
        const json_t *share = json_array_get(shares, i);
        return s->members[i].proxy[0] != '\0' && json_is_object(share) &&
               !has(share, "raft_log_lost") && !has(share, "state_error") &&
               !has(share, "state_gone") && hindrance_of(s, shares, i) == NULL;
}

#define SAY(list, ...) json_array_append_new(list, json_sprintf(__VA_ARGS__))

void report_metadata_judge(const struct snapshot *s, const json_t *shares, unsigned i,
                           json_t *problems, json_t *warnings)
{
        const json_t *share = json_array_get(shares, i);
        const char *id = s->members[i].id, *hindrance = hindrance_of(s, shares, i);
        if (has(share, "state_error"))
                SAY(problems,
                    "node %s cannot write to its state directory (%s): free space on that disk, or "
                    "repair it",
                    id, text_of(share, "state_error"));
        if (has(share, "state_gone"))
                SAY(warnings,
                    "node %s has lost its state directory: it uses the copies on its other disks "
                    "until it is restarted",
                    id);
        if (has(share, "raft_log_lost"))
                SAY(problems,
                    "node %s has no usable Raft log, which a voter requires: check the disk of its "
                    "state directory, and restart the node (if most voters then still have no "
                    "log, see \"orlop control recover --help\")",
                    id);
        else if (hindrance != NULL)
                SAY(problems,
                    "node %s cannot vote, because %s: check the disk of its state directory, and "
                    "restart the node if that disk works and has space",
                    id, hindrance);
        if (has(share, "stale"))
                SAY(problems, "node %s refuses requests, because %s", id, text_of(share, "stale"));
        if (has(share, "state_differs"))
                SAY(problems,
                    "the cluster metadata of node %s differs from that of another voter at entry "
                    "%s: start all voters, so that a majority can decide",
                    id, text_of(share, "state_differs"));
}
