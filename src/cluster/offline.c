/* cluster/offline.c: a stopped voter's state directory: its identity says which voter it is, the ordered state where it
 * was reached. */
#include "cluster/offline.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/state.h"

#include <fcntl.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/json.h"
#include "os/file.h"

#define IDENTITY_MAX 65536

struct identity_doc {
        struct str cluster, member;
        uint64_t voter;
};

/* The JSON document of a framed file (docs/format/control.md). */
static struct err *unframe(struct str all, struct str *ret)
{
        struct str body = all, line = str_cut(&body, '\n'), sum = line;
        uint64_t want;
        while (str_find(sum, ' ') >= 0)
                (void)str_cut(&sum, ' ');
        if (!str_hex64(sum, &want) || hash_xxh64(body.p, body.n, 0) != want)
                return err_new(ERR_CORRUPT, "identity.json is damaged");
        *ret = body;
        return NULL;
}

static struct err *read_identity(const char *state_dir, struct offline_voter *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct identity_doc, "cluster", JSON_F_STR, cluster),
                JSON_FIELD(struct identity_doc, "member", JSON_F_STR, member),
                JSON_FIELD(struct identity_doc, "voter", JSON_F_U64S, voter),
        };
        AUTO_BUF struct buf path = BUF_INIT, text = BUF_INIT;
        AUTO_JSON json_t *j = NULL;
        struct identity_doc d = { .voter = 0 };
        struct str body;
        buf_printf(&path, "%s/orlop/control/identity.json", state_dir);
        TRY(buf_err(&path));
        TRY_WRAP(file_read_all(AT_FDCWD, buf_cstr(&path), IDENTITY_MAX, &text), "state directory %s", state_dir);
        TRY(unframe(buf_str(&text), &body));
        TRY(json_parse(body, IDENTITY_MAX, &j));
        TRY(json_decode(j, fields, ARRAY_LEN(fields), false, "identity", &d));
        if (d.voter == 0)
                return err_new(ERR_NOT_FOUND, "%s belongs to a standalone node: it has no Raft state", state_dir);
        ret->id = d.voter;
        str_copy(ret->cluster, sizeof(ret->cluster), d.cluster);
        str_copy(ret->member, sizeof(ret->member), d.member);
        return NULL;
}

/* A voter that is removed never receives that entry, so its log still lists it. It then follows the cluster metadata
 * without that log. */
static bool log_is_outdated(const struct offline_voter *v)
{
        AUTO_FD int control = -1;
        uint64_t index = 0;
        AUTO_ERR struct err *e = file_open_dir(AT_FDCWD, v->control, &control);
        if (!e)
                e = cluster__state_index(control, &index);
        return !e && index > v->now.last_index;
}

struct err *cluster_offline_inspect(const char *state_dir, struct offline_voter *ret)
{
        /* Any address will do for looking: the one that counts is in what is looked at. */
        static const char nowhere[] = "127.0.0.1:1";
        *ret = (struct offline_voter){ .id = 0 };
        TRY(read_identity(state_dir, ret));
        int n = snprintf(ret->dir, sizeof(ret->dir), "%s/orlop/raft", state_dir);
        if (n < 0 || (size_t)snprintf(ret->control, sizeof(ret->control), "%s/orlop/control", state_dir) >= sizeof(ret->control))
                return err_new(ERR_INVALID, "the directory's name is too long");
        TRY(raft_inspect(ret->dir, ret->id, nowhere, &ret->now));
        for (unsigned i = 0; i < ret->now.voters; i++)
                if (ret->now.voter[i].id == ret->id)
                        str_copy(ret->address, sizeof(ret->address), str_of(ret->now.voter[i].address));
        return NULL;
}

struct err *cluster_offline_export(const struct offline_voter *v,
                                   struct err *(*visit)(void *arg, const struct doc *d), void *arg)
{
        return raft_export(v->dir, v->id, v->address[0] ? v->address : "127.0.0.1:1", visit, arg);
}

struct err *cluster_offline_recover(const struct offline_voter *v)
{
        AUTO_FD int control = -1;
        if (v->address[0] && !log_is_outdated(v))
                return raft_recover_alone(v->dir, v->id, v->address);
        TRY(file_open_dir(AT_FDCWD, v->control, &control));
        return file_replace(control, PROMOTE_FILE, STR("\n"), 0600);
}
