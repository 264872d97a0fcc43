/* cli/bench/survey.c: the checks before and after a run. They need only the permissions that an
 * ordinary user of the bucket has. */
#include <string.h>

#include "base/xml.h"
#include "cli/bench/bench.h"
#include "cli/bench/s3.h"
#include "cli/hosts.h"
#include "cli/settings.h"
#include "client/folder.h"
#include "os/sock.h"

static const char LOCKED[] = "has Object Lock, which can prevent deleting the test data";
static const char VERSIONED[] = "has S3 versioning, which would retain the deleted test data";

static int refuse(const struct bench *b, const char *reason)
{
        char bucket[256];
        cli__error("bench: %s %s", orlop_uri_text(&b->at.bucket, NULL, bucket, sizeof(bucket)),
                   reason);
        if (b->other_store)
                cli__error("hint: use a new bucket without versioning and Object Lock");
        else if (strcmp(b->at.bucket.provider, "aws") == 0)
                cli__error("hint: the bucket that S3 clients call %s is ais://%s here, if it is "
                           "the cluster's own",
                           bucket, b->at.bucket.name);
        else
                cli__error("hint: use a plain bucket, such as a new one from \"orlop bucket create "
                           "ais://bench\"");
        return CLI_FAILED;
}

/* Suspended versioning keeps no versions, but each delete leaves a marker. */
static bool is_suspended(const struct bench *b)
{
        AUTO_JSON json_t *page = NULL;
        struct orlop_error unused;
        return !cli__next_versions(b->cli, &b->at.bucket, b->at.object, &page, &unused) &&
               strcmp(cli__field(page, "versioning"), "suspended") == 0;
}

/* For a user who may not read the properties. Object Lock implies versioning. */
static int check_folder(struct bench *b, const char *cloud, const struct orlop_error *refusal)
{
        struct client_folder folder;
        struct orlop_error error;
        if (client_folder_show(b->cli->h, &b->at.bucket, b->at.object, &folder, &error))
                return cli__fail(error.code == ORLOP_INVALID ? refusal : &error,
                                 "bench: read the bucket's properties");
        if (folder.cached)
                return refuse(b, cloud);
        if (!b->read_only && (folder.keeps_versions || is_suspended(b)))
                return refuse(b, VERSIONED);
        str_copy(b->redundancy, sizeof(b->redundancy), STR("unknown"));
        return CLI_OK;
}

static int check_properties(struct bench *b)
{
        const char *cloud =
                b->read_only ? "is stored in a cloud or another cluster, so a run would fetch its "
                               "objects from there"
                             : "is stored in a cloud or another cluster, which would get all the "
                               "test data";
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *props = NULL;
        struct orlop_error error;
        if (strcmp(b->at.bucket.provider, "ais") != 0 || b->at.bucket.namespace_[0] == '@')
                return refuse(b, cloud);
        if (orlop_bucket_props(b->cli->h, &b->at.bucket, &text, &error))
                return error.status == 403
                               ? check_folder(b, cloud, &error)
                               : cli__fail(&error, "bench: read the bucket's properties");
        struct err *e = json_parse(str_of(text), SIZE_MAX, &props);
        if (e)
                return cli__fail_err(err_wrap(e, "the bucket's properties"));
        if (cli__field(json_object_get(props, "backend_bck"), "name")[0])
                return refuse(b, cloud);
        if (!b->read_only && cli__field(props, "object_lock")[0])
                return refuse(b, LOCKED);
        if (!b->read_only && cli__field(props, "versions")[0])
                return refuse(b, VERSIONED);
        const char *redundancy = cli__field(props, "redundancy");
        str_copy(b->redundancy, sizeof(b->redundancy), str_of(redundancy[0] ? redundancy : "1"));
        return CLI_OK;
}

/* Whoever may list a folder may ask whether its writes have arrived at the other site. */
static int check_replication(const struct bench *b)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        struct orlop_error e;
        char folder[sizeof(b->at.object)]; /* ends in a slash, as the prefixes of roles do */
        snprintf(folder, sizeof(folder), "%.*s", (int)b->folder_n, b->at.object);
        cli__target_of("replicated", &b->at.bucket, "", NULL, &t);
        cli__target_add(&t, "prefix", folder);
        const struct orlop_call call = { .method = "GET",
                                         .path = t.path,
                                         .query = buf_cstr(&t.query) };
        if (!orlop_call_stream(b->cli->h, &call, NULL, NULL, NULL, &e))
                return refuse(b, "is replicated, so the other site would get all the test data");
        if (e.code == ORLOP_INVALID && strstr(e.message, " is not replicated"))
                return CLI_OK;
        return cli__fail(&e, "bench: check whether the bucket is replicated");
}

/* Deleting a name that does not exist shows the permission, and changes nothing. */
static int check_deletes(const struct bench *b)
{
        char name[ORLOP_OBJECT_MAX + 16];
        struct orlop_error e;
        snprintf(name, sizeof(name), "%sprobe", b->at.object);
        if (b->s3) {
                struct err *refused = bench_s3_delete(b->s3, 0, name);
                return refused ? cli__fail_err(err_wrap(
                                         refused, "bench: check that the test data can be deleted"))
                               : CLI_OK;
        }
        enum orlop_code code = orlop_remove(b->cli->h, &b->at.bucket, name, &e);
        if (code && code != ORLOP_NOT_FOUND)
                return cli__fail(&e, "bench: check that the test data can be deleted");
        return CLI_OK;
}

/* Targets with the same host share its memory. */
static uint64_t memory_of_targets(const struct bench *b)
{
        const struct orlop_call call = { .method = "GET",
                                         .path = "/v1/cluster",
                                         .query = "what=sysinfo" };
        AUTO_JSON json_t *nodes = NULL;
        struct orlop_reply *reply;
        if (orlop_call(b->cli->h, &call, &reply, NULL))
                return 0;
        err_free(json_parse(str_of(orlop_reply_body(reply, NULL)), SIZE_MAX, &nodes));
        orlop_reply_free(reply);
        uint64_t total = 0;
        const char *id;
        json_t *target;
        AUTO_JSON json_t *counted = json_object();
        json_object_foreach (json_object_get(nodes, "target"), id, target) {
                const char *host = cli_host_of_target(b->cli, id);
                if (sock_is_loopback(str_of(host))) /* all such addresses are one machine */
                        host = "localhost";
                if (!host[0] || !json_object_get(counted, host))
                        total += cli__number(json_object_get(target, "mem"), "Total");
                json_object_set_new(counted, host, json_true());
        }
        return total;
}

/* Refuses the bucket if the setting has this member. A store may lack the setting altogether. */
static int check_s3_setting(const struct bench *b, const char *query, const char *root,
                            const char *member, const char *reason)
{
        AUTO_ARENA struct arena a;
        const struct xml_node *setting;
        int status = 0;
        arena_init(&a, 4096, 0);
        const struct backend_s3_call call = { .method = "GET",
                                              .query = str_of(query),
                                              .root = root,
                                              .ret_xml = &setting,
                                              .ret_status = &status };
        struct err *e = bench_s3_call(b->s3, 0, &call, &a);
        if (e == NULL)
                return xml_child_text(setting, member).n > 0 ? refuse(b, reason) : CLI_OK;
        if (status == 404 || status == 501) {
                err_free(e);
                return CLI_OK;
        }
        int code = cli__fail_err(err_wrap(e, "bench: read the bucket's %s", root));
        if (status == 403)
                cli__error("hint: put a key that may read this setting into AWS_ACCESS_KEY_ID and "
                           "AWS_SECRET_ACCESS_KEY");
        return code;
}

static int check_other_store(struct bench *b)
{
        str_copy(b->redundancy, sizeof(b->redundancy), STR("unknown"));
        int code = check_s3_setting(b, "object-lock=", "ObjectLockConfiguration",
                                    "ObjectLockEnabled", LOCKED);
        return code ? code
                    : check_s3_setting(b, "versioning=", "VersioningConfiguration", "Status",
                                       VERSIONED);
}

int bench_survey(struct bench *b)
{
        if (b->other_store) {
                int code = check_other_store(b);
                return code ? code : check_deletes(b);
        }
        int code = check_properties(b);
        if (b->read_only)
                return code;
        if (!code)
                code = check_replication(b);
        if (!code)
                code = check_deletes(b);
        if (!code)
                b->memory = memory_of_targets(b);
        return code;
}

static bool stop_listing(void *arg, const struct orlop_entry *entry)
{
        (void)arg;
        (void)entry;
        return false;
}

bool bench_is_clean(const struct bench *b)
{
        if (b->other_store) {
                char first[ORLOP_OBJECT_MAX + 1];
                AUTO_ERR struct err *e = bench_s3_first_name(b->s3, b->at.object, "", first);
                return e == NULL && first[0] == '\0';
        }
        return orlop_list(b->cli->h, &b->at.bucket, b->at.object, NULL,
                          ORLOP_LIST_RECURSIVE | ORLOP_LIST_FEW, stop_listing, NULL,
                          NULL) == ORLOP_OK;
}
