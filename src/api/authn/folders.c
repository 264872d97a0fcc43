/* api/authn/folders.c: see folders.h.
 *
 * Allow statements only propose folders. Each is then authorized like a request, so a Deny and a
 * key's policy count without being shown. */
#include "api/authn/folders.h"

#include "api/request/access.h"
#include "s3/policy_folders.h"

#define FOLDERS_MAX 10000u
#define READING (ACCESS_GET | ACCESS_LIST)
#define WRITING (ACCESS_PUT | ACCESS_DELETE_OBJ)

struct search {
        struct api_req *r;
        struct json_w *w;
        json_t *seen;              /* as keys, "BUCKET/PREFIX" */
        const struct bucket *host; /* whose policy is being read; null: that of an identity */
};

/* One name stands for the folder, because a Deny of a part of it leaves the rest usable. */
static uint64_t rights_in(struct api_req *r, const struct bck *b, struct str prefix)
{
        static const uint64_t of_objects[] = { ACCESS_GET, ACCESS_PUT, ACCESS_DELETE_OBJ };
        uint64_t rights = api_may_prefix(r, b, prefix, ACCESS_LIST) ? ACCESS_LIST : 0;
        for (size_t i = 0; i < ARRAY_LEN(of_objects); i++)
                if (api_may(r, b, prefix.n > 0 ? prefix : STR("-"), of_objects[i]))
                        rights |= of_objects[i];
        return rights;
}

static bool find_bucket(const struct search *s, struct str name, struct bck *ret)
{
        const struct bucket *b =
                s->host != NULL ? s->host : snapshot_bucket_s3_named(s->r->snap, name);
        if (b != NULL) {
                *ret = b->bck;
                return str_eq(name, str_of(ret->name));
        }
        AUTO_ERR struct err *invalid = bck_make(name, STR("ais"), STR_NONE, ret);
        return invalid == NULL;
}

static void write_folder(void *search, struct str bucket, struct str prefix)
{
        const struct search *s = search;
        AUTO_BUF struct buf key = BUF_INIT, access = BUF_INIT;
        struct bck bck;
        char uri[192];
        if (prefix.n > S3_KEY_MAX || !find_bucket(s, bucket, &bck))
                return;
        buf_printf(&key, "%s/" STR_FMT, bck_text(&bck, uri), STR_ARG(prefix));
        if (json_object_size(s->seen) == FOLDERS_MAX || json_object_get(s->seen, buf_cstr(&key)) ||
            json_object_set(s->seen, buf_cstr(&key), json_true()) != 0)
                return;
        uint64_t rights = rights_in(s->r, &bck, prefix);
        if (rights == 0)
                return;
        if (rights == READING || rights == (READING | WRITING))
                buf_adds(&access, rights == READING ? STR("ro") : STR("rw"));
        else
                access_text(rights, &access);
        jw_object(s->w, NULL);
        jw_cstr(s->w, "bucket", uri);
        jw_str(s->w, "prefix", prefix);
        jw_str(s->w, "access", buf_str(&access));
        jw_object_end(s->w);
}

/* An unreadable policy refuses every request, so it opens no folder. */
static void write_invitations(struct search *s, const struct s3_ask *ask)
{
        const struct snapshot *snap = s->r->snap;
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct s3_policy *policy;
                s->host = snapshot_bucket_at(snap, i);
                if (bck_is_removed(&s->host->bck))
                        continue;
                AUTO_ERR struct err *e = policies_of_bucket(s->r, s->host, &policy);
                if (e == NULL)
                        s3_policy_invitations(policy, ask, write_folder, s);
        }
}

static void write_all(struct search *s, const struct auth_grant *grant)
{
        const struct auth_grant *g = grant->whole != NULL ? grant->whole : grant;
        const struct s3_ask ask = { .user = str_of(grant->user),
                                    .roles = g->roles,
                                    .nroles = g->nroles,
                                    .assumed = g->assumed,
                                    .claims = json_object_get(grant->external, AUTH_CLAIM_JWT) };
        s3_policy_folders(grant->limit, &ask, write_folder, s);
        for (unsigned i = 0; i < g->npolicies; i++)
                s3_policy_folders(g->policies[i].policy, &ask, write_folder, s);
        write_invitations(s, &ask);
}

struct err *authn_write_folders(struct api_req *r, struct json_w *w)
{
        AUTO_JSON json_t *seen = json_object();
        if (seen == NULL)
                return err_static(ERR_NO_MEMORY);
        jw_array(w, "folders");
        if (r->grant != NULL && !r->grant->admin)
                write_all(&(struct search){ .r = r, .w = w, .seen = seen }, r->grant);
        jw_array_end(w);
        return NULL;
}
