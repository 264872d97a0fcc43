/* cluster/state/unused.c: who lies in a directory, before it starts; and whether it was ever given anything to keep. */
#include <unistd.h>

#include "cluster/offline.h"
#include "cluster/state/files.h"
#include "os/file.h"

static struct err *open_identity(const char *state_dir, int *ret_dir, struct identity *ret)
{
        AUTO_FD int top = -1;
        TRY(file_open_dir(AT_FDCWD, state_dir, &top));
        TRY(file_open_dir(top, "orlop/control", ret_dir));
        return cluster__identity_read(*ret_dir, ret);
}

struct err *cluster_ids(const char *state_dir, char ret[3][NODE_ID_MAX + 1])
{
        AUTO_FD int dir = -1;
        struct identity id;
        TRY(open_identity(state_dir, &dir, &id));
        str_copy(ret[0], NODE_ID_MAX + 1, str_of(id.member));
        str_copy(ret[1], NODE_ID_MAX + 1, str_of(id.proxy));
        str_copy(ret[2], NODE_ID_MAX + 1, str_of(id.target));
        return NULL;
}

/* In a cluster of one no bucket has had a number yet. */
static struct err *look(const char *state_dir, char ret_uuid[static CLUSTER_UUID_MAX + 1], bool *ret)
{
        AUTO_FD int dir = -1;
        AUTO_JSON json_t *j = NULL;
        struct identity id;
        struct docs docs = { .n = 0 };
        struct state old = { .next_bid = 0 };
        enum state_engine engine;
        uint64_t index;
        bool is_old = false;
        TRY(open_identity(state_dir, &dir, &id));
        struct err *e = cluster__state_read(dir, &id, &docs, &index, &engine, &old, &is_old);
        const struct doc_ref *doc = e ? NULL : cluster__docs_get(&docs, STR("cluster"));
        if (doc && !is_old && engine == STATE_FILE_ENGINE)
                e = json_parse(doc->body, SIZE_MAX, &j);
        *ret = !e && str_eq(json_str(json_object_get(j, "next_bid")), STR("1"));
        str_copy(ret_uuid, CLUSTER_UUID_MAX + 1, str_of(id.uuid));
        cluster__docs_fini(&docs);
        cluster__state_fini(&old);
        return e;
}

bool cluster_is_unused(const char *state_dir, char ret_uuid[static CLUSTER_UUID_MAX + 1])
{
        bool unused = false;
        err_free(look(state_dir, ret_uuid, &unused)); /* what is wrong there is told by the start */
        return unused;
}

bool cluster_offline_host(const char *state_dir, char ret[static 256])
{
        AUTO_FD int dir = -1;
        AUTO_JSON json_t *j = NULL;
        AUTO_BUF struct buf key = BUF_INIT;
        struct identity id;
        struct docs docs = { .n = 0 };
        struct state old = { .next_bid = 0 };
        enum state_engine engine;
        uint64_t index;
        bool is_old = false;
        AUTO_ERR struct err *e = open_identity(state_dir, &dir, &id);
        if (e)
                return false;
        buf_printf(&key, "member/%s", id.member);
        e = cluster__state_read(dir, &id, &docs, &index, &engine, &old, &is_old);
        const struct doc_ref *doc = e ? NULL : cluster__docs_get(&docs, buf_str(&key));
        if (doc)
                e = json_parse(doc->body, SIZE_MAX, &j);
        cluster__docs_fini(&docs);
        cluster__state_fini(&old);
        struct str host = json_str(json_object_get(j, "host"));
        return host.n > 0 && str_copy(ret, 256, host);
}
