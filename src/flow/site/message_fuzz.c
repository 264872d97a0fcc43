/* Messages of another site, one per line as "KIND JSON", at a real node that cannot reach any
 * service. The line "promote" promotes the bucket. A sender that is no administrator must never
 * change an account. */
#include <fcntl.h>
#include <stdlib.h>

#include "flow/accounts/accounts.h"
#include "flow/own/owner.h"
#include "flow/site/message.h"
#include "os/file.h"

#define LINES_MAX 6u

static struct node node;
static char dir[] = "/tmp/orlop-site-fuzz-XXXXXX";

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
__typeof__(backend_s3_call) __wrap_backend_s3_call;
struct err *__wrap_backend_s3_call(struct backends *be, const struct bucket *b,
                                   const struct backend_s3_call *rq, struct arena *a,
                                   struct http_reply **ret)
{
        return (void)be, (void)b, (void)rq, (void)a, (void)ret, err_static(ERR_UNAVAILABLE);
}

__typeof__(backends_reload) __wrap_backends_reload;
struct err *__wrap_backends_reload(struct backends *be)
{
        return (void)be, NULL;
}

static _Thread_local bool fuzzing;
void __real_clock_sleep_ns(int64_t ns), __wrap_clock_sleep_ns(int64_t ns);
void __wrap_clock_sleep_ns(int64_t ns)
{
        __real_clock_sleep_ns(fuzzing ? 1 : ns);
}

int __wrap_fsync(int fd), __wrap_fdatasync(int fd);
int __wrap_fsync(int fd)
{
        return (void)fd, 0;
}

int __wrap_fdatasync(int fd)
{
        return (void)fd, 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static const struct bck name = { .provider = PROVIDER_AIS, .name = "data" };

static void stop(void)
{
        flow_stop(&node);
        store_close(node.store);
        cluster_close(node.cluster);
        err_free(file_remove_tree(AT_FDCWD, dir));
}

static void start(void)
{
        struct cluster_opts options = { .state_dir = dir };
        const char *paths[] = { dir };
        ASSERT(mkdtemp(dir) != NULL);
        for (unsigned i = 0; i < CLUSTER_NETS; i++)
                options.addr[i] = (struct cluster_addr){ "127.0.0.1", "1", "http://127.0.0.1:1" };
        ASSERT(cluster_open(&options, &node.cluster) == NULL);
        ASSERT(cluster_bucket_create(node.cluster, &name, NULL, NULL) == NULL);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(node.cluster);
        const struct store_options disks = { .paths = paths,
                                             .npaths = 1,
                                             .cluster_uuid = s->uuid,
                                             .target_id = s->target->id,
                                             .node = 1 };
        ASSERT(store_open(&disks, &node.store) == NULL && flow_start(&node) == NULL);
        fuzzing = true;
        atexit(stop);
}

static bool may(void *arg, enum s3_op op)
{
        return (void)arg, (void)op, true;
}

/* Returns how many there were. */
static size_t remove_accounts(void)
{
        AUTO_JSON json_t *accounts = json_object();
        const char *key;
        json_t *value;
        ASSERT(flow_accounts_get(&node, ACCOUNTS_STORED, accounts) == NULL);
        json_object_foreach (accounts, key, value)
                ASSERT(cluster_doc_put(node.cluster, str_of(key), STR_NONE) == NULL);
        return json_object_size(accounts);
}

static void receive(const struct bucket *b, struct str line, bool admin)
{
        AUTO_JSON json_t *message = NULL, *response = NULL;
        struct str kind = str_cut(&line, ' ');
        if (str_eq(kind, STR("promote")))
                err_free(flow_replica_promote(&node, b));
        AUTO_ERR struct err *e = json_parse(line, SITE_MESSAGE_MAX, &message);
        if (e == NULL)
                e = flow_site_receive(&node, b, &(struct site_sender){ admin, may, NULL },
                                      STR("other/1"), kind, message, &response);
        ASSERT(e != NULL || json_is_object(response));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        if (node.cluster == NULL)
                start();
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(node.cluster);
        const struct bucket *b = snapshot_bucket(s, &name);
        for (unsigned admin = 0; admin < 2; admin++) {
                struct str rest = { (const char *)data, size };
                ASSERT(flow__replica_end(&node, b) == NULL);
                ASSERT(flow_replica_admit(&node, b, STR("other/1"), true) == NULL);
                for (unsigned i = 0; i < LINES_MAX && rest.n > 0; i++)
                        receive(b, str_cut(&rest, '\n'), admin);
                ASSERT(remove_accounts() == 0 || admin);
        }
        return 0;
}
