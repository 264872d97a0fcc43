/* cli/fail.c: what went wrong, and what to do about it. */
#include "cli/fail.h"

#include <stdlib.h>
#include <string.h>

#include "cli/hosts.h"
#include "cli/priv.h"
#include "cli/suggest.h"

static bool profile_in_use;

void cli__hint_for_profile(bool in_use)
{
        profile_in_use = in_use;
}

const char *cli__certificate_hint(const char *message)
{
        const char *cause = strstr(message, "certificate:");
        if (cause == NULL)
                return NULL;
        if (strstr(cause, "hostname mismatch") || strstr(cause, "IP address mismatch"))
                return "use a name that the server's certificate contains, or give the server a "
                       "certificate with this name";
        if (strstr(cause, "has expired") || strstr(cause, "is not yet valid"))
                return "check this machine's clock, or renew the server's certificate";
        return "give the server's certificate, or its CA certificate, with --ca-file or "
               "ORLOP_CA_FILE";
}

int cli__exit_code(enum orlop_code code)
{
        switch (code) {
        case ORLOP_OK:
                return CLI_OK;
        case ORLOP_NOT_FOUND:
                return CLI_NOT_FOUND;
        case ORLOP_CONNECTION:
        case ORLOP_TIMEOUT:
                return CLI_CONNECTION;
        case ORLOP_CANCELLED:
                return cli__interrupted() ? CLI_INTERRUPTED : CLI_FAILED;
        default:
                return CLI_FAILED;
        }
}

#define ENABLE_PROVIDER \
        "an administrator must enable the provider first, for example: orlop config set backend='{\"aws\": {}}'"

/* S3 clients call the cluster's own buckets s3://NAME, so cli__hint_bucket() looks for one before it gives advice. */
static bool is_missing_s3_bucket(const struct orlop_error *e)
{
        return e->code == ORLOP_NOT_FOUND && strstr(e->tcode, "BckNotFound") && strstr(e->message, "bucket \"s3://");
}

/* Administrators get these refusals, so logging in does not help. */
static bool is_refused_for_everybody(const struct orlop_error *e)
{
        return strstr(e->message, "may have the only administrators") ||
               strstr(e->message, "must remain an administrator") ||
               strstr(e->message, "cannot disable yourself") ||
               strstr(e->message, "\" is built-in");
}

static const char *advice(const struct orlop_error *e)
{
        if (strstr(e->message, "backend is not configured") && strstr(e->message, "hf://"))
                return "an administrator must enable the provider first: orlop config set "
                       "backend='{\"hf\": {}}', together with any other providers";
        if (strstr(e->message, "backend is not configured") && strstr(e->message, "ais://@"))
                return "no cluster is attached under this alias "
                       "(docs/use/cloud-buckets.md#other-clusters)";
        if (strstr(e->message, "backend is not configured") && !is_missing_s3_bucket(e))
                return ENABLE_PROVIDER;
        if (strstr(e->message, "no usable credentials"))
                return "give every node the cloud's credentials (docs/use/cloud-buckets.md); \"orlop log\" shows why a node cannot use them";
        if (strstr(e->message, "invalid xaction (job) kind"))
                return "\"orlop job start --help\" lists the kinds that can be started";
        if (strstr(e->message, "is already running - not starting another"))
                return "\"orlop job wait ID\" waits for that job; the user who started it, or an "
                       "administrator, can stop it";
        if (strstr(e->message, "etl job \"") && strstr(e->message, "is not running"))
                return "its owner or an administrator can start it with \"orlop etl start NAME\"";
        if (strstr(e->message, "etl job \"") && strstr(e->message, "already exists"))
                return "all users share the names of ETLs: choose another name, or remove the ETL "
                       "first if it is yours";
        if (strstr(e->message, "etl job \"") && strstr(e->message, "does not exist"))
                return "\"orlop etl list\" lists the ETLs";
        if (strstr(e->message, "EC configuration") && strstr(e->message, "requires at least"))
                return "ec.enabled needs D+P targets and one spare; add targets, use fewer slices, or skip the spare with \"bucket props set --force\"";
        if (strstr(e->message, "node ID") && strstr(e->message, "is too short"))
                return "\"orlop cluster nodes\" lists the node IDs";
        if (strstr(e->message, "fetch the issuer's keys") && strstr(e->message, "certificate:"))
                return "if the issuer has a private CA, give its certificate with --issuer-ca";
        switch (e->code) {
        case ORLOP_CONNECTION:
                if (strstr(e->message, "certificate:"))
                        return cli__certificate_hint(e->message);
                if (strstr(e->message, "speaks no TLS"))
                        return NULL;
                if (strstr(e->message, "TLS: ")) /* a reset can overtake the alert that names the cause */
                        return "the server closed the connection; if it requires a client certificate, set ORLOP_CERT and ORLOP_CERT_KEY to one that it trusts, "
                               "or save it with \"orlop profile set --cert --key\"";
                if (getenv("SLURM_STEP_ID") && strstr(e->message, "127.0.0.1"))
                        return "no gateway runs at this address on this host: start each task with "
                               "\"srun orlop run -- PROGRAM\"";
                if (profile_in_use)
                        return "check the nodes that \"orlop profile ls\" shows; a profile can name several, as in "
                               "\"orlop profile set NAME URL1,URL2\"";
                return "is the server running? Start one with \"orlopd DIR\", or give its URL with --endpoint or ORLOP_ENDPOINT";
        case ORLOP_TIMEOUT:
                return "the server did not respond in time; --timeout sets how long to wait";
        case ORLOP_DENIED:
                if (strstr(e->message, "which would undo"))
                        return "\"orlop replication show\" lists the replicas";
                if (strstr(e->message, "blocks uploads that use SSE-C"))
                        return "copy it with an S3 client, and give that client the source's key";
                if (strstr(e->message, "is encrypted"))
                        return "read it with an S3 client, and give that client the key";
                if (strstr(e->message, "protected by object lock"))
                        return "\"orlop versions ls\" shows the locks; \"orlop hold rm\" removes a hold, and "
                               "--bypass-governance of \"orlop versions rm\" or \"orlop retention\" overrides governance retention";
                if (strstr(e->message, " access denied (allowed: "))
                        return "the bucket's \"access\" property excludes this for everybody; an "
                               "administrator "
                               "can allow all operations with \"orlop bucket props set BUCKET "
                               "access=su\"";
                if (strstr(e->message, "the object is archived"))
                        return "restore it with the cloud's own tools, such as \"aws s3api "
                               "restore-object\"";
                if (strstr(e->message, " responded with 4") || strstr(e->message, " returned no "))
                        return "the cloud refused the node's request; an Orlop token does not change that";
                if (strstr(e->message, " is a read-only replica"))
                        return "\"orlop replication show\" lists the replicas; a token does not make one writable";
                if (strstr(e->message, "invalid credentials"))
                        return "check the user name and the password";
                if (strstr(e->message, "user ") && strstr(e->message, " is disabled"))
                        return "ask an administrator to run \"orlop user enable\"";
                if (strstr(e->message, "through a gateway"))
                        return "give the address of a node with --endpoint";
                if (strstr(e->message, "only its owner can apply it"))
                        return "every user can apply an ETL that an administrator has defined";
                if (strstr(e->message, " in the --etl file"))
                        return "ask an administrator to allow it in the file that every node reads with \"orlopd --etl FILE\"";
                if (strstr(e->message, "env: ") && strstr(e->message, " cannot be set"))
                        return "leave that variable out: it can make a program run other code";
                if (strstr(e->message, "only administrators can define an ETL"))
                        return "ask an administrator to define this ETL; every user can then apply it";
                if (strstr(e->message, " is the only administrator"))
                        return "\"orlop user add NAME --admin\" creates an administrator";
                if (is_refused_for_everybody(e))
                        return NULL;
                if (strstr(e->message, "has no permission for"))
                        return "\"orlop whoami\" shows your permissions; an administrator can see the deciding rule with \"orlop can\"";
                return "run \"orlop login USER --save\" (without USER for single sign-on), "
                       "or give a token with --token-file or ORLOP_TOKEN; "
                       "\"orlop whoami\" shows its permissions, and the bucket's \"access\" "
                       "property also applies";
        case ORLOP_NO_SPACE:
                if (strstr(e->message, "the quota of "))
                        return "delete something, or have an administrator raise it: orlop quota set";
                return "free space, or have an administrator attach a disk with \"orlop mountpath "
                       "attach\"";
        case ORLOP_BUSY:
                if (strstr(e->message, "the cloud at ") && strstr(e->message, ": certificate: "))
                        return "the node does not accept the cloud's certificate; check the "
                               "endpoint, the "
                               "bucket's extra.aws.addressing_style, and \"orlopd --cloud-ca\"";
                return e->status == 503 ? "try again in a moment; if the error persists, \"orlop health\" shows what is down" : "try again in a moment";
        default:
                return NULL;
        }
}

/* ---- a bucket that does not exist ---- */

static _Atomic(char *) missing; /* the first one, "ais://name" */
static atomic_bool without_backend; /* its provider is not enabled */

/* Notes it; whether it was told before: many objects may have been meant for it. */
static bool missing_again(const struct orlop_error *e)
{
        struct str rest = str_of(e->message), uri;
        char *none = NULL;
        bool disabled = strstr(e->message, "backend is not configured") != NULL;
        if (e->code != ORLOP_NOT_FOUND || !strstr(e->tcode, "BckNotFound") ||
            ((disabled || strstr(e->message, "no usable credentials")) && !is_missing_s3_bucket(e)))
                return false;
        if (disabled)
                atomic_store(&without_backend, true);
        str_cut(&rest, '"');
        uri = str_cut(&rest, '"');
        const char *first = atomic_load(&missing);
        if (first)
                return str_eq(str_of(first), uri);
        char *copy = str_dup(uri);
        if (atomic_compare_exchange_strong(&missing, &none, copy))
                return false;
        free(copy);
        return str_eq(str_of(none), uri);
}

bool cli__bucket_missing(void)
{
        return atomic_load(&missing) != NULL;
}

static bool try_bucket(void *arg, const struct orlop_bucket *b)
{
        char uri[256];
        cli_nearest_try(arg, str_of(orlop_uri_text(b, NULL, uri, sizeof(uri))));
        return true;
}

/* False if the user's roles are known to have no rule that allows creating buckets. It prints nothing. */
static bool may_create_buckets(const struct cli *c)
{
        AUTO_JSON json_t *me = NULL;
        struct orlop_reply *reply;
        if (orlop_call(c->h, &(struct orlop_call){ .method = "GET", .path = "/v1/authn/whoami" },
                       &reply, NULL))
                return true;
        err_free(json_parse(str_of(orlop_reply_body(reply, NULL)), SIZE_MAX, &me));
        orlop_reply_free(reply);
        const json_t *rules = json_object_get(me, "rules");
        for (size_t i = 0; i < json_array_size(rules); i++) {
                const json_t *rule = json_array_get(rules, i);
                if (!cli__field(rule, "bucket")[0] &&
                    strstr(cli__field(rule, "access"), "CREATE-BUCKET"))
                        return true;
        }
        return !json_is_false(json_object_get(me, "admin"));
}

static bool has_other_name(void *name, const struct orlop_bucket *b)
{
        return strcmp(b->name, name) != 0;
}

bool cli__sees_bucket(const struct cli *c, struct orlop_bucket b)
{
        return orlop_bucket_list(c->h, b.provider, has_other_name, b.name, NULL) == ORLOP_CANCELLED;
}

/* Suggests ais://NAME for s3://NAME, if the user can see such a bucket. */
static bool hint_own_namesake(const struct cli *c, const char *uri)
{
        AUTO_FREE char *props = NULL;
        struct cli_uri u;
        if (!str_starts(str_of(uri), STR("s3://")) || orlop_uri_parse(uri, &u.bucket, u.object, NULL))
                return false;
        str_copy(u.bucket.provider, sizeof(u.bucket.provider), STR("ais"));
        enum orlop_code code = orlop_bucket_props(c->h, &u.bucket, &props, NULL);
        if (code && !(code == ORLOP_DENIED && cli__sees_bucket(c, u.bucket)))
                return false;
        cli__error("hint: did you mean ais://%s? S3 clients call that bucket s3://%s, but here s3:// means a bucket in a cloud",
                   u.bucket.name, u.bucket.name);
        return true;
}

static _Atomic(char *) refused; /* the first s3://NAME for which the user had no permission */

static void note_refused(const struct orlop_error *e)
{
        const char *at = e->code == ORLOP_DENIED ? strstr(e->message, "has no permission for s3://") : NULL;
        if (!at)
                return;
        const char *name = strstr(at, "//") + 2;
        char *none = NULL, *uri = str_dup((struct str){ name - strlen("s3://"), strlen("s3://") + strcspn(name, "/: ") });
        if (!atomic_compare_exchange_strong(&refused, &none, uri))
                free(uri);
}

void cli__hint_bucket(const struct cli *c)
{
        AUTO_FREE char *uri = atomic_exchange(&missing, NULL);
        AUTO_FREE char *denied = atomic_exchange(&refused, NULL);
        struct cli_nearest near;
        if (denied && !uri && c->h)
                hint_own_namesake(c, denied);
        if (!uri || !c->h || hint_own_namesake(c, uri))
                return;
        cli_nearest_init(&near, str_of(uri));
        near.distance = MIN(near.distance, 3u); /* the scheme is part of both */
        if (atomic_load(&without_backend))
                cli__error("hint: this cluster's own buckets are named ais://NAME; for a bucket in a cloud, " ENABLE_PROVIDER);
        else if (!orlop_bucket_list(c->h, NULL, try_bucket, &near, NULL) && near.word[0])
                cli__error("hint: did you mean %s?", near.word);
        else if (!str_starts(str_of(uri), STR("ais://")))
                cli__error("hint: \"orlop bucket ls --all\" lists the buckets of the clouds; create new ones with the cloud's own tools");
        else if (!may_create_buckets(c))
                cli__error("hint: \"orlop ls\" lists the buckets; an administrator can create this "
                           "one");
        else
                cli__error("hint: \"orlop ls\" lists the buckets, \"orlop bucket create %s\" creates this one", uri);
}

/* ---- nodes in a message ---- */

static _Atomic(char *) about_nodes; /* the first message of the server that may name some */

static void note_nodes(const struct orlop_error *e)
{
        char *none = NULL, *copy = e->status == 409 || e->status >= 500 ? strdup(e->message) : NULL;
        if (!atomic_compare_exchange_strong(&about_nodes, &none, copy))
                free(copy);
}

char *cli_take_node_error(void)
{
        return atomic_exchange(&about_nodes, NULL);
}

/* ---- calls, and the command line ---- */

/* The message without a leading "URI: " that `what` already ends with. */
static const char *without_subject(const char *what, const char *message)
{
        const char *uri = strrchr(what, ' ');
        size_t n = uri != NULL ? strlen(++uri) : 0;
        return n > 0 && strstr(uri, "://") && strncmp(message, uri, n) == 0 && strncmp(message + n, ": ", 2) == 0 ? message + n + 2 : message;
}

/* Whether this run has not printed the hint yet. Hints are constants, so their addresses identify them. */
static bool is_new_hint(const char *hint)
{
        static _Atomic(const char *) printed[16];
        for (size_t i = 0; i < ARRAY_LEN(printed); i++) {
                const char *other = NULL;
                if (atomic_compare_exchange_strong(&printed[i], &other, hint))
                        return true;
                if (other == hint)
                        return false;
        }
        return true;
}

int cli__fail(const struct orlop_error *e, const char *fmt, ...)
{
        char what[1200];
        va_list ap;
        va_start(ap, fmt);
        vsnprintf(what, sizeof(what), fmt, ap);
        va_end(ap);
        if (e->code == ORLOP_CANCELLED && cli__interrupted())
                return CLI_INTERRUPTED;
        if (missing_again(e))
                return CLI_NOT_FOUND;
        cli__error("%s: %s", what, e->message[0] ? without_subject(what, e->message) : orlop_code_text(e->code));
        note_nodes(e);
        note_refused(e);
        const char *hint = advice(e);
        if (hint && is_new_hint(hint))
                cli__error("hint: %s", hint);
        return cli__exit_code(e->code);
}

int cli__fail_err(struct err *e)
{
        char text[1200];
        int code = err_code(e) == ERR_INVALID || err_code(e) == ERR_INVALID_NAME ? CLI_USAGE : CLI_FAILED;
        cli__error("%s", err_text(e, text, sizeof(text)));
        err_free(e);
        return code;
}

int cli__usage(const struct cli_args *a, struct err *e)
{
        char text[1200];
        cli__error("%s", err_text(e, text, sizeof(text)));
        err_free(e);
        if (a->command)
                fprintf(stderr, "usage: orlop %s %s\nTry \"orlop %s --help\".\n", a->command->name, a->command->synopsis, a->command->name);
        else
                fprintf(stderr, "Try \"orlop %s%s--help\".\n", a->group ? a->group : "", a->group ? " " : "");
        return CLI_USAGE;
}
