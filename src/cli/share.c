/* cli/share.c: presigned links. Each link is tried before it is printed. */
#include <string.h>

#include "cli/profile.h"
#include "cli/gateway.h"
#include "cli/s3_call.h"
#include "os/clock.h"
#include "s3/sig.h"
#include "s3/when.h"

#define TEMPORARY_MIN_S ((int64_t)900)
#define TEMPORARY_MAX_S ((int64_t)12 * 3600)
#define WRONG_DIGEST "Content-MD5: AAAAAAAAAAAAAAAAAAAAAA=="

/* Exchanges the token for a temporary key. It expires no later than the token, which can shorten *life_s. */
static int temporary_key(const struct cli *c, struct arena *a, struct str token, int64_t *life_s,
                         struct cli_s3_key *ret)
{
        AUTO_BUF struct buf form = BUF_INIT;
        const struct xml_node *root = NULL;
        int64_t now_s = clock_wall_ns() / NS_PER_SEC;
        buf_printf(&form, "Action=AssumeRoleWithWebIdentity&DurationSeconds=%d&WebIdentityToken=",
                   (int)MAX(*life_s, TEMPORARY_MIN_S));
        buf_add_percent(&form, token, false);
        const struct orlop_call call = {
                .method = "POST",
                .path = "/s3/",
                .json = buf_cstr(&form),
                .header = { "Content-Type: application/x-www-form-urlencoded" }
        };
        int code = cli_s3_call(c, a, &call, &root);
        if (code && code != CLI_NOT_FOUND)
                return code;
        const struct xml_node *result =
                root ? xml_child(root, "AssumeRoleWithWebIdentityResult") : NULL;
        const struct xml_node *key = result ? xml_child(result, "Credentials") : NULL;
        if (!key)
                return cli__fail_err(
                        err_new(ERR_MALFORMED, "share: the server returned no temporary key"));
        *ret = (struct cli_s3_key){ xml_child_text(key, "AccessKeyId"),
                                    xml_child_text(key, "SecretAccessKey"),
                                    xml_child_text(key, "SessionToken") };
        int64_t expires_ns = 0;
        (void)s3_when_iso(xml_child_text(key, "Expiration"), &expires_ns);
        int64_t left_s = expires_ns / NS_PER_SEC - now_s;
        if (left_s + 60 < *life_s)
                cli__error("warning: the link expires early, together with your login");
        *life_s = MAX(MIN(*life_s, left_s), (int64_t)1);
        return CLI_OK;
}

static int choose_key(const struct cli *c, struct arena *a, struct str token, int64_t *life_s,
                      struct cli_s3_key *ret)
{
        if (str_find(token, ':') > 0) { /* ACCESS:SECRET */
                struct str access = str_cut(&token, ':');
                *ret = (struct cli_s3_key){ access, token, STR_NONE };
                return CLI_OK;
        }
        if (token.n > 0 && *life_s <= TEMPORARY_MAX_S)
                return temporary_key(c, a, token, life_s, ret);
        *ret = cli_s3_key_of_environment();
        if (token.n == 0 || ret->access.n > 0)
                return CLI_OK;
        cli__error("a link that lasts longer than 12h requires an S3 key in AWS_ACCESS_KEY_ID and "
                   "AWS_SECRET_ACCESS_KEY; \"orlop s3 key add\" creates one");
        return CLI_USAGE;
}

/* c->h has no token, like the recipient. An upload link is tried with a wrong digest, which the server refuses
 * after it has checked the permissions and before it commits. */
static int share(const struct cli *c, struct arena *a, const char *base, const struct cli_uri *u,
                 const struct cli_s3_key *key, int64_t life_s, bool upload)
{
        struct orlop_call call = { .method = upload ? "PUT" : "GET",
                                   .path = cli_s3_path(a, &u->bucket, str_of(u->object)).p,
                                   .query = "",
                                   .json = upload ? "{}" : NULL,
                                   .header = { upload ? WRONG_DIGEST : "Range: bytes=0-0" } };
        struct orlop_error e;
        char when[32];
        bool is_signed = key->access.n > 0;
        struct orlop_call link = call;
        int code = cli_s3_presign(c, a, key, life_s, &call);
        if (!code)
                code = cli_s3_presign_for(base, a, key, life_s, &link);
        if (code)
                return code;
        if (orlop_call_stream(c->h, &call, NULL, NULL, NULL, &e) &&
            (upload ? !strstr(e.message, "Content-MD5") : e.code != ORLOP_RANGE)) {
                cli__error("share %s: the link does not work: %s", u->object, e.message);
                if (is_signed && e.code == ORLOP_DENIED)
                        cli__error("hint: the login or S3 key must belong to this cluster, and be "
                                   "allowed to %s the object",
                                   upload ? "write" : "read");
                else if (e.code == ORLOP_DENIED || (!is_signed && e.code == ORLOP_CONNECTION))
                        cli__error("hint: run \"orlop login USER --save\", or set "
                                   "AWS_ACCESS_KEY_ID and "
                                   "AWS_SECRET_ACCESS_KEY to a key of this cluster");
                return cli__exit_code(e.code);
        }
        struct str url =
                str_printf(a, "%s%s%s%s", base, link.path, is_signed ? "?" : "", link.query);
        cli__when(clock_wall_ns() + life_s * NS_PER_SEC, when);
        AUTO_JSON json_t *result =
                json_pack("{ss,ss?}", "url", url.p, "expires", is_signed ? when : NULL);
        if (!result)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (c->json)
                cli__json_line(result);
        else
                printf("%s\n", url.p);
        if (!is_signed)
                cli__error("warning: the object can be %s without credentials, so the link does "
                           "not expire",
                           upload ? "written" : "read");
        else if (!c->json && !c->quiet)
                cli__error("note: anyone with this link can %s the object until %s",
                           upload ? "write or replace" : "read", when);
        return CLI_OK;
}

/* A client certificate would authenticate an unsigned link for us, but not for its recipient. */
static void unset_certificate(void)
{
        unsetenv("ORLOP_CERT");
        unsetenv("ORLOP_CERT_KEY");
        unsetenv("AIS_CRT");
        unsetenv("AIS_CRT_KEY");
}

int cli__run_share(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        struct cli_uri u;
        struct cli_s3_key key = { 0 };
        struct orlop_info info;
        struct orlop_error error;
        int64_t life_ns = 0;
        arena_init(&arena, 0, 0);
        struct err *e = cli_opt_duration(a, "expires", 3600 * NS_PER_SEC, &life_ns);
        int64_t life_s = life_ns / NS_PER_SEC;
        if (!e && (life_s < 1 || life_s > (int64_t)S3_PRESIGNED_MAX_S))
                e = err_new(ERR_INVALID, "--expires: expected a duration from 1s to 7d");
        if (e)
                return cli__usage(a, e);
        int code = cli__uri_object(a->pos[0], &u);
        if (code)
                return code;
        bool upload = cli_has(a, "upload");
        if (upload && !cli__basename(u.object)[0])
                return cli__usage(a,
                                  err_new(ERR_INVALID,
                                          "--upload: a link writes one object, not a directory"));
        /* This also moves on to a node that responds, whose address the link gets. */
        if (orlop_head(c->h, &u.bucket, u.object, &info, &error) && !upload &&
            error.code != ORLOP_DENIED) /* an S3 key may be allowed */
                return cli__fail(&error, "share %s", a->pos[0]);
        if (!cli_s3_reaches(c, &u.bucket))
                return cli__fail_err(err_new(ERR_UNSUPPORTED,
                                             "share %s: an S3 link cannot name a bucket that has a "
                                             "namespace, or the name of another bucket",
                                             a->pos[0]));
        AUTO_FREE char *token = orlop_token(c->h);
        struct cli anonymous = *c;
        const struct orlop_options o = { .endpoint = orlop_endpoint(c->h),
                                         .ca_file = cli_opt(a, "ca-file"),
                                         .insecure = cli_has(a, "insecure") };
        cli_profile_unset_token();
        if (str_of(token).n == 0 && cli_s3_key_of_environment().access.n == 0)
                unset_certificate();
        if (orlop_open(&o, &anonymous.h, &error))
                return cli__fail(&error, "open");
        code = choose_key(&anonymous, &arena, str_of(token), &life_s, &key);
        /* Only this host reaches its gateway. */
        AUTO_JSON json_t *gateway = cli__own_json(c, CLI_GATEWAY_SELF);
        const char *base = gateway ? cli__field(gateway, "endpoint") : orlop_endpoint(anonymous.h);
        if (!code)
                code = share(&anonymous, &arena, base, &u, &key, life_s, upload);
        orlop_close(anonymous.h);
        return code;
}
