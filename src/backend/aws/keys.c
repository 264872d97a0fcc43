/* backend/aws/keys.c: where a profile's keys come from, in botocore's order, and the cache of those that are temporary. */
#include "backend/aws/aws.h"

#include "os/sandbox.h"

#define CHAIN_MAX 8u /* roles that are assumed one after the other */

enum source { SOURCE_NONE, SOURCE_KEYS, SOURCE_ROLE, SOURCE_WEB, SOURCE_SSO, SOURCE_PROCESS, SOURCE_CONTAINER, SOURCE_MACHINE };

static enum source source_of(const struct profile *p)
{
        if (p->role.n > 0)
                return p->token_file.n > 0 ? SOURCE_WEB : SOURCE_ROLE;
        if (p->sso_account.n > 0 || p->sso_role.n > 0)
                return SOURCE_SSO;
        if (p->access_key.n > 0)
                return SOURCE_KEYS;
        if (p->process.n > 0)
                return SOURCE_PROCESS;
        return p->container_url.n > 0 ? SOURCE_CONTAINER : p->metadata_url.n > 0 ? SOURCE_MACHINE : SOURCE_NONE;
}

bool aws_has_keys(const struct profile *p)
{
        return source_of(p) != SOURCE_NONE;
}

/* Finds the identity that assumes the profile's role. */
static struct err *parent_of(const struct backend_options *o, const struct identity *id, const struct profile *p, struct profile *ret)
{
        const struct profile *named = p->source.n > 0 ? profiles_find(&id->files, p->source) : NULL;
        *ret = (struct profile){ .name = p->credential_source };
        if (named != NULL) {
                *ret = *named;
                ret->container_url = ret->metadata_url = STR(""); /* only credential_source selects these */
                if (ret->access_key.n > 0 && ret->token_file.n == 0) /* so a profile can be its own source */
                        ret->role = STR("");
        } else if (str_eq_nocase(p->credential_source, STR("Environment"))) {
                ret->access_key = o->access_key;
                ret->secret_key = o->secret_key;
                ret->session_token = o->session_token;
        } else if (str_eq_nocase(p->credential_source, STR("EcsContainer"))) {
                ret->container_url = o->container_url;
        } else if (str_eq_nocase(p->credential_source, STR("Ec2InstanceMetadata"))) {
                if (o->metadata.n == 0)
                        return err_new(ERR_INVALID, "credential_source Ec2InstanceMetadata requires --cloud-identity aws");
                ret->metadata_url = o->metadata;
        }
        if (aws_has_keys(ret))
                return NULL;
        return err_new(ERR_INVALID, "role " STR_FMT " needs a source_profile or credential_source that has keys; \"" STR_FMT "\" has none",
                       STR_ARG(p->role), STR_ARG(backend__first(p->source, p->credential_source)));
}

static struct err *check_one(const struct backend_options *o, const struct profile *p)
{
        enum source s = source_of(p);
        if (p->problem.n > 0)
                return err_new(ERR_INVALID, STR_FMT, STR_ARG(p->problem));
        if (s == SOURCE_ROLE && p->mfa_serial.n > 0)
                return err_new(ERR_INVALID, "mfa_serial is not supported: a node cannot ask for a code");
        if (s == SOURCE_NONE && p->login_session.n > 0)
                return err_new(ERR_INVALID, "login_session is not supported: write the keys to ~/.aws/credentials instead");
        if (s == SOURCE_PROCESS && sandbox_is_entered() && !aws_helper_runs(o->helper, p->process))
                return err_new(ERR_INVALID, "credential_process was added or changed after the node started: restart the node");
        if (s == SOURCE_SSO && (p->sso_account.n == 0 || p->sso_role.n == 0 || p->sso_region.n == 0 || p->sso_start_url.n == 0))
                return err_new(ERR_INVALID, "SSO requires sso_account_id, sso_role_name, sso_region and sso_start_url");
        if (s == SOURCE_KEYS && p->secret_key.n == 0)
                return err_new(ERR_INVALID, "the access key has no secret key");
        return NULL;
}

static struct err *check_chain(const struct backend_options *o, const struct identity *id, struct profile at)
{
        for (unsigned i = 0; i <= CHAIN_MAX; i++) {
                struct profile parent;
                TRY(check_one(o, &at));
                if (source_of(&at) != SOURCE_ROLE)
                        return NULL;
                TRY(parent_of(o, id, &at, &parent));
                at = parent;
        }
        return err_new(ERR_INVALID, "source_profile forms a loop, or a chain of more than %u roles", CHAIN_MAX);
}

struct err *aws_check_profile(const struct backend_options *o, const struct identity *id, const struct profile *p)
{
        return err_wrap(check_chain(o, id, *p), "AWS profile \"" STR_FMT "\"", STR_ARG(p->name));
}

/* ---- temporary keys ---- */

static struct err *fetch(void *arg, struct buf *ret_text, int64_t *ret_seconds)
{
        struct aws_fetch *q = arg;
        struct profile parent, keys;
        switch (source_of(q->who)) {
        case SOURCE_ROLE:
                TRY(parent_of(&q->be->o, q->id, q->who, &parent));
                TRY(aws_keys(q->be, q->id, &parent, &q->arena, &keys));
                return aws_role_keys(q, &keys, ret_text, ret_seconds);
        case SOURCE_WEB:
                return aws_role_keys(q, NULL, ret_text, ret_seconds);
        case SOURCE_SSO:
                return aws_sso_keys(q, ret_text, ret_seconds);
        case SOURCE_PROCESS:
                return aws_process_keys(q, ret_text, ret_seconds);
        case SOURCE_CONTAINER:
                return aws_container_keys(q, ret_text, ret_seconds);
        default:
                return aws_machine_keys(q, ret_text, ret_seconds);
        }
}

static bool is_temporary(const struct profile *p)
{
        return source_of(p) != SOURCE_NONE && source_of(p) != SOURCE_KEYS;
}

uint64_t aws_source_digest(const struct profile *p)
{
        const struct str all[] = { p->name, p->role, p->external_id, p->source, p->credential_source, p->token_file, p->process, p->sso_session,
                                   p->sso_start_url, p->sso_account, p->sso_role, p->container_url, p->metadata_url };
        uint64_t h = 0;
        for (size_t i = 0; i < ARRAY_LEN(all); i++)
                h = hash_xxh64(all[i].n > 0 ? all[i].p : "", all[i].n, h);
        return h;
}

static struct err *find_role(struct aws *aws, const struct profile *p, struct role **ret)
{
        uint64_t digest = aws_source_digest(p);
        LOCK_SCOPE(&aws->lock);
        for (unsigned i = 0; i < aws->nroles; i++)
                if (aws->roles[i]->digest == digest) {
                        *ret = aws->roles[i];
                        return NULL;
                }
        struct role *one = aws->nroles < ROLES_MAX ? calloc(1, sizeof(*one)) : NULL;
        if (one == NULL)
                return err_new(ERR_NO_MEMORY, "too many roles (%u are in use)", aws->nroles);
        one->digest = digest;
        token_init(&one->token);
        aws->roles[aws->nroles++] = *ret = one;
        return NULL;
}

struct err *aws_keys(struct backends *be, const struct identity *id, const struct profile *p, struct arena *a, struct profile *ret)
{
        struct aws_fetch q = { .be = be, .id = id, .who = p };
        struct role *role;
        struct str text;
        TRY(aws_check_profile(&be->o, id, p));
        *ret = *p;
        if (!is_temporary(p))
                return NULL;
        TRY(find_role(be->aws, p, &role));
        arena_init(&q.arena, 4096, 0);
        struct err *e = token_get(&role->token, fetch, &q, a, &text);
        arena_fini(&q.arena);
        TRY(e);
        ret->access_key = str_cut(&text, '\n');
        ret->secret_key = str_cut(&text, '\n');
        ret->session_token = text;
        return NULL;
}

bool aws_keys_refused(struct aws *aws, const struct profile *source, const struct profile *keys, bool certain)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct role *role;
        if (!is_temporary(source))
                return false;
        AUTO_ERR struct err *e = find_role(aws, source, &role); /* the entry exists, because the request was signed with its keys */
        if (e == NULL)
                e = aws_pack_keys(keys->access_key, keys->secret_key, keys->session_token, &text);
        return e == NULL && (certain ? token_refused : token_doubted)(&role->token, buf_str(&text));
}
