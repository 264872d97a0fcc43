/* s3/grants.c: see grants.h. */
#include "s3/grants.h"

#include "base/xml.h"
#include "s3/read_priv.h"
#include "s3/write_priv.h"

#define GRANTS_MAX 100u
#define GROUP "http://acs.amazonaws.com/groups/"

static const char *const permissions[] = { "READ", "WRITE", "READ_ACP", "WRITE_ACP",
                                           "FULL_CONTROL" };
static const struct {
        const char *word, *uri;
} grantees[] = {
        [S3_TO_USER] = { "user", NULL },
        [S3_TO_ALL] = { "all", GROUP "global/AllUsers" },
        [S3_TO_AUTHENTICATED] = { "authenticated", GROUP "global/AuthenticatedUsers" },
        [S3_TO_LOGS] = { "log", GROUP "s3/LogDelivery" },
};

/* ---- the text ---- */

bool s3_grants_next(struct str *rest, struct s3_grant *ret)
{
        while (rest->n > 0) {
                struct str line = str_cut(rest, '\n'), permission = str_cut(&line, ' '),
                           to = str_cut(&line, ' ');
                for (unsigned i = 0; i < ARRAY_LEN(grantees); i++) {
                        if (str_eq(to, str_of(grantees[i].word))) {
                                *ret = (struct s3_grant){ permission, (enum s3_grantee)i, line };
                                return true;
                        }
                }
        }
        return false;
}

static enum s3_code add(struct buf *b, struct str permission, enum s3_grantee to, struct str user,
                        struct s3_fault *f)
{
        bool known = false;
        for (unsigned i = 0; i < ARRAY_LEN(permissions); i++)
                known = known || str_eq(permission, str_of(permissions[i]));
        if (!known)
                return s3_fault_set(f, S3_MALFORMED_ACL, NULL);
        if (to == S3_TO_USER && (user.n == 0 || str_find(user, '\n') >= 0))
                return s3_fault_set(f, S3_INVALID_ARGUMENT, "Invalid id");
        if (b->n > 0)
                buf_addc(b, '\n');
        buf_printf(b, STR_FMT " %s", STR_ARG(permission), grantees[to].word);
        if (to == S3_TO_USER)
                buf_printf(b, " " STR_FMT, STR_ARG(user));
        return S3_OK;
}

static enum s3_code add_group(struct buf *b, struct str permission, struct str uri,
                              struct s3_fault *f)
{
        for (unsigned i = S3_TO_ALL; i < ARRAY_LEN(grantees); i++)
                if (str_eq(uri, str_of(grantees[i].uri)))
                        return add(b, permission, (enum s3_grantee)i, STR_NONE, f);
        return s3_fault_set(f, S3_INVALID_ARGUMENT, "Invalid group uri");
}

/* ---- what they allow ---- */

static bool reads(enum s3_op op)
{
        return op == S3_OP_HEAD_BUCKET || op == S3_OP_LIST_OBJECTS || op == S3_OP_LIST_OBJECTS_V2 ||
               op == S3_OP_LIST_VERSIONS || op == S3_OP_LIST_UPLOADS || op == S3_OP_GET_OBJECT ||
               op == S3_OP_HEAD_OBJECT || op == S3_OP_GET_ATTRIBUTES;
}

static bool writes(enum s3_op op)
{
        return op == S3_OP_PUT_OBJECT || op == S3_OP_COPY_OBJECT || op == S3_OP_POST_OBJECT ||
               op == S3_OP_DELETE_OBJECT || op == S3_OP_DELETE_OBJECTS ||
               op == S3_OP_CREATE_UPLOAD || op == S3_OP_UPLOAD_PART ||
               op == S3_OP_UPLOAD_PART_COPY || op == S3_OP_COMPLETE_UPLOAD;
}

bool s3_acl_allows(enum s3_acl acl, enum s3_op op, bool authenticated)
{
        switch (acl) {
        case S3_ACL_PUBLIC_READ_WRITE:
                return reads(op) || writes(op);
        case S3_ACL_PUBLIC_READ:
                return reads(op);
        case S3_ACL_AUTHENTICATED_READ:
                return authenticated && reads(op);
        case S3_ACL_PRIVATE:
        case S3_ACL_BUCKET_OWNER_READ:
        case S3_ACL_BUCKET_OWNER_FULL_CONTROL:
        case S3_ACL_COUNT:
                break;
        }
        return false;
}

static const char *needed(enum s3_op op)
{
        switch ((int)op) {
        case S3_OP_GET_BUCKET_ACL:
        case S3_OP_GET_OBJECT_ACL:
                return "READ_ACP";
        case S3_OP_PUT_BUCKET_ACL:
        case S3_OP_PUT_OBJECT_ACL:
                return "WRITE_ACP";
        default:
                break;
        }
        if (s3_acl_allows(S3_ACL_PUBLIC_READ, op, true))
                return "READ";
        return s3_acl_allows(S3_ACL_PUBLIC_READ_WRITE, op, true) ? "WRITE" : NULL;
}

bool s3_grants_allow(struct str grants, struct str user, enum s3_op op)
{
        const char *want = needed(op);
        struct s3_grant g;
        while (want != NULL && s3_grants_next(&grants, &g)) {
                bool him = g.to == S3_TO_ALL || (g.to == S3_TO_AUTHENTICATED && user.p != NULL) ||
                           (g.to == S3_TO_USER && user.p != NULL && str_eq(g.user, user));
                if (him && (str_eq(g.permission, str_of(want)) ||
                            str_eq(g.permission, STR("FULL_CONTROL"))))
                        return true;
        }
        return false;
}

bool s3_grants_public(struct str grants)
{
        struct s3_grant g;
        while (s3_grants_next(&grants, &g))
                if (g.to == S3_TO_ALL || g.to == S3_TO_AUTHENTICATED)
                        return true;
        return false;
}

/* ---- documents ---- */

static enum s3_code read_grant(const struct xml_node *n, struct buf *b, struct s3_fault *f)
{
        const struct xml_node *to = xml_child(n, "Grantee");
        struct str permission = str_trim(xml_child_text(n, "Permission"));
        if (to == NULL)
                return s3_fault_set(f, S3_MALFORMED_ACL, NULL);
        if (xml_child(to, "EmailAddress") != NULL) /* users have none here */
                return s3_fault_set(f, S3_UNRESOLVABLE_GRANT, NULL);
        if (xml_child(to, "URI") != NULL)
                return add_group(b, permission, str_trim(xml_child_text(to, "URI")), f);
        return add(b, permission, S3_TO_USER, str_trim(xml_child_text(to, "ID")), f);
}

/* The canned ACL that says the same, if one does. */
static bool is_canned(struct str grants, struct str owner, enum s3_acl *ret)
{
        enum { OWNER = 1, ALL_READ = 2, ALL_WRITE = 4, SOME_READ = 8, OTHER = 16 };
        struct s3_grant g;
        unsigned bits = 0;
        while (s3_grants_next(&grants, &g)) {
                bool reads = str_eq(g.permission, STR("READ")),
                     writes = str_eq(g.permission, STR("WRITE"));
                bool full = str_eq(g.permission, STR("FULL_CONTROL"));
                bits |= g.to == S3_TO_USER && full && str_eq(g.user, owner) ? OWNER
                        : g.to == S3_TO_ALL && reads                        ? ALL_READ
                        : g.to == S3_TO_ALL && writes                       ? ALL_WRITE
                        : g.to == S3_TO_AUTHENTICATED && reads              ? SOME_READ
                                                                            : OTHER;
        }
        *ret = bits == (OWNER | ALL_READ)               ? S3_ACL_PUBLIC_READ
               : bits == (OWNER | ALL_READ | ALL_WRITE) ? S3_ACL_PUBLIC_READ_WRITE
               : bits == (OWNER | SOME_READ)            ? S3_ACL_AUTHENTICATED_READ
                                                        : S3_ACL_PRIVATE;
        return *ret != S3_ACL_PRIVATE || bits == OWNER;
}

enum s3_code s3_read_acl(struct arena *a, struct str text, struct str owner, enum s3_acl *ret,
                         struct str *ret_grants, struct s3_fault *f)
{
        static const char *const names[] = { "Owner", "AccessControlList", NULL },
                                 *const inner[] = { "Grant", NULL };
        const struct xml_node *root, *list;
        AUTO_BUF struct buf b = BUF_INIT;
        enum s3_code c = s3__read_root(a, text, "AccessControlPolicy", S3_READ_MAX, &root, f);
        if (c == S3_MALFORMED_XML || (c == S3_OK && (c = s3__read_only(root, names, f)) != S3_OK))
                return s3_fault_set(f, S3_MALFORMED_ACL, NULL);
        if (c != S3_OK)
                return c;
        if ((list = xml_child(root, "AccessControlList")) == NULL ||
            s3__read_only(list, inner, f) != S3_OK || list->count > GRANTS_MAX)
                return s3_fault_set(f, S3_MALFORMED_ACL, NULL);
        const struct xml_node *o = xml_child(root, "Owner");
        struct str id = o != NULL ? str_trim(xml_child_text(o, "ID")) : STR_NONE;
        if (id.n != 0 && !str_eq(id, owner))
                return s3_fault_set(f, S3_ACCESS_DENIED, NULL);
        for (const struct xml_node *g = list->first; g != NULL; g = g->next)
                if ((c = read_grant(g, &b, f)) != S3_OK)
                        return c;
        *ret_grants = STR_NONE;
        if (is_canned(buf_str(&b), owner, ret))
                return S3_OK;
        *ret_grants = str_arena(a, b.n > 0 ? buf_str(&b) : STR("none"));
        return b.bad || ret_grants->p == NULL ? s3_fault_set(f, S3_SLOW_DOWN, NULL) : S3_OK;
}

/* ---- headers ---- */

/* 'id="ann", uri="http://…"': quotes are optional. */
static enum s3_code read_header(struct buf *b, struct str permission, struct str value,
                                struct s3_fault *f)
{
        enum s3_code c = S3_OK;
        while (c == S3_OK && value.n > 0) {
                struct str who = str_trim(str_cut(&value, ',')),
                           kind = str_trim(str_cut(&who, '='));
                who = str_trim(who);
                if (who.n >= 2 && who.p[0] == '"' && who.p[who.n - 1] == '"')
                        who = (struct str){ who.p + 1, who.n - 2 };
                if (str_eq_nocase(kind, STR("id")))
                        c = add(b, permission, S3_TO_USER, who, f);
                else if (str_eq_nocase(kind, STR("uri")))
                        c = add_group(b, permission, who, f);
                else if (str_eq_nocase(kind, STR("emailAddress")))
                        c = s3_fault_set(f, S3_UNRESOLVABLE_GRANT, NULL);
                else
                        c = s3_fault_set(f, S3_INVALID_ARGUMENT, "Argument format not recognized");
        }
        return c;
}

enum s3_code s3_grants_of_headers(struct arena *a, const struct s3_target *t, struct str *ret,
                                  struct s3_fault *f)
{
        const struct str headers[] = { STR("x-amz-grant-read"), STR("x-amz-grant-write"), STR("x-amz-grant-read-acp"),
                                       STR("x-amz-grant-write-acp"), STR("x-amz-grant-full-control") };
        AUTO_BUF struct buf b = BUF_INIT;
        *ret = STR_NONE;
        for (unsigned i = 0; i < ARRAY_LEN(headers); i++) {
                struct str value = s3_target_find(t, headers[i]);
                enum s3_code c = value.n > 0 ? read_header(&b, str_of(permissions[i]), value, f) : S3_OK;
                if (c != S3_OK)
                        return c;
        }
        if (b.n == 0)
                return S3_OK;
        *ret = str_arena(a, buf_str(&b));
        return b.bad || ret->p == NULL ? s3_fault_set(f, S3_SLOW_DOWN, NULL) : S3_OK;
}

/* ---- answers ---- */

void s3_write_grants(struct buf *b, const struct s3_owner *owner, struct str grants,
                     struct s3_owner (*named)(void *arg, struct str user), void *arg)
{
        struct s3_grant g;
        s3__write_begin(b, "AccessControlPolicy");
        s3__write_owner(b, "Owner", owner);
        xml_open(b, "AccessControlList");
        while (s3_grants_next(&grants, &g)) {
                const struct s3_owner to = g.to == S3_TO_USER
                                                   ? named(arg, g.user)
                                                   : (struct s3_owner){ STR_NONE, STR_NONE };
                s3__write_grant(b, &to, grantees[g.to].uri, g.permission);
        }
        xml_close(b, "AccessControlList");
        xml_close(b, "AccessControlPolicy");
}

struct s3_acl_list s3_acl_of_text(struct str text)
{
        struct s3_acl_list l = { .canned = S3_ACL_PRIVATE };
        if (!s3_acl_parse(text, &l.canned)) {
                l.canned = S3_ACL_PRIVATE;
                l.grants = text;
        }
        return l;
}
