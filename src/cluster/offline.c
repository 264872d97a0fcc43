/* cluster/offline.c: a stopped voter's state directory: its identity says which voter it is, the ordered state where it
 * was reached. */
#include "cluster/offline.h"
#include "cluster/raft/mark.h"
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

static struct err *consider_copy(struct offline_voter *v, const char *dir, const char *sub)
{
        AUTO_FD int fd = -1;
        char path[sizeof(v->copy)];
        struct identity id;
        uint64_t index;
        if ((size_t)snprintf(path, sizeof(path), "%s%s", dir, sub) >= sizeof(path))
                return err_static(ERR_INVALID);
        TRY(file_open_dir(AT_FDCWD, path, &fd));
        TRY(cluster__identity_read(fd, &id));
        TRY(cluster__state_index(fd, &index));
        if (strcmp(id.member, v->member) == 0 && strcmp(id.uuid, v->cluster) == 0 && index > v->copy_index) {
                v->copy_index = index;
                memcpy(v->copy, path, sizeof(path));
        }
        return NULL;
}

/* The other disks are ahead if the state directory could not be written. Any of them may be lost. */
static void find_newest_copy(struct offline_voter *v, int control)
{
        struct state s = { .created_ns = 0 };
        struct local local;
        err_free(consider_copy(v, v->control, ""));
        err_free(consider_copy(v, v->control, "/" PLACES_COPY));
        err_free(cluster__local_read(control, v->cluster, &local, &s));
        for (size_t i = 0; i < s.mountpath_count; i++)
                err_free(consider_copy(v, s.mountpaths[i].path, "/orlop/control"));
        cluster__state_fini(&s);
}

/* A running node locks its state directory and its mountpaths, even if it has no log. */
static struct err *check_stopped(int control)
{
        AUTO_FD int fd = -1;
        TRY(file_open(control, cluster__places_has(control, "lock") ? "lock" : "..", O_RDONLY, 0, &fd));
        return file_lock(fd);
}

/* Targets and standalone nodes never have a log. */
static bool is_proxy_of_cluster(int control)
{
        struct identity id;
        AUTO_ERR struct err *e = cluster__identity_read(control, &id);
        return !e && id.proxy[0] != '\0' && cluster__places_has(control, "keys.json");
}

static struct err *inspect_log(struct offline_voter *v, int control)
{
        /* Any address will do for looking: the one that counts is in what is looked at. */
        static const char nowhere[] = "127.0.0.1:1";
        bool lost;
        TRY(raft__mark_lost(control, v->dir, &lost));
        if (lost || !cluster__places_has(control, "../raft"))
                return err_new(ERR_NOT_FOUND, "%s is missing or outdated", v->dir);
        return raft_inspect(v->dir, v->id, nowhere, &v->now);
}

struct err *cluster_offline_inspect(const char *state_dir, struct offline_voter *ret)
{
        AUTO_FD int control = -1;
        *ret = (struct offline_voter){ .id = 0 };
        TRY(read_identity(state_dir, ret));
        int n = snprintf(ret->dir, sizeof(ret->dir), "%s/orlop/raft", state_dir);
        if (n < 0 || (size_t)snprintf(ret->control, sizeof(ret->control), "%s/orlop/control", state_dir) >= sizeof(ret->control))
                return err_new(ERR_INVALID, "the directory's name is too long");
        TRY(file_open_dir(AT_FDCWD, ret->control, &control));
        TRY_WRAP(check_stopped(control), "state directory %s", state_dir);
        find_newest_copy(ret, control);
        struct err *e = inspect_log(ret, control);
        bool unusable = err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_CORRUPT || err_code(e) == ERR_IO;
        if (e && (!unusable || !is_proxy_of_cluster(control) || ret->copy_index == 0))
                return e;
        if (e)
                err_text(e, ret->log_error, sizeof(ret->log_error));
        err_free(e);
        for (unsigned i = 0; i < ret->now.voters; i++)
                if (ret->now.voter[i].id == ret->id)
                        str_copy(ret->address, sizeof(ret->address), str_of(ret->now.voter[i].address));
        return NULL;
}

static struct err *export_copy(const struct offline_voter *v, struct err *(*visit)(void *arg, const struct doc *d), void *arg)
{
        AUTO_FD int dir = -1;
        struct docs table = { .n = 0 };
        struct state s = { .created_ns = 0 };
        enum state_engine engine;
        uint64_t index;
        bool old;
        TRY(file_open_dir(AT_FDCWD, v->copy, &dir));
        struct err *e = cluster__state_read(dir, NULL, &table, &index, &engine, &s, &old);
        for (size_t i = 0; !e && i < table.n; i++) {
                const struct doc_ref *d = cluster__docs_at(&table, i);
                e = visit(arg, &(struct doc){ d->key, d->body, d->modified });
        }
        cluster__docs_fini(&table);
        cluster__state_fini(&s);
        return e;
}

struct err *cluster_offline_export(const struct offline_voter *v,
                                   struct err *(*visit)(void *arg, const struct doc *d), void *arg)
{
        if (v->copy_index > v->now.last_index)
                return export_copy(v, visit, arg);
        return raft_export(v->dir, v->id, v->address[0] ? v->address : "127.0.0.1:1", visit, arg);
}

struct err *cluster_offline_recover(const struct offline_voter *v)
{
        AUTO_FD int control = -1;
        /* A voter that is removed never receives that entry, so its log still lists it. It then follows the cluster
         * metadata without that log. */
        if (v->address[0] && v->copy_index <= v->now.last_index)
                return raft_recover_alone(v->dir, v->id, v->address);
        TRY(file_open_dir(AT_FDCWD, v->control, &control));
        return file_replace(control, PROMOTE_FILE, STR("\n"), 0600);
}
