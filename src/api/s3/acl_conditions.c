/* api/s3/acl_conditions.c: see acl_conditions.h. */
#include "api/s3/acl_conditions.h"

#include "api/s3/conditions.h"
#include "api/s3/headers.h"
#include "s3/grants.h"

#define ACL_KEYS                                                                                   \
        (S3_C_BIT(ACL) | S3_C_BIT(GRANT_READ) | S3_C_BIT(GRANT_WRITE) | S3_C_BIT(GRANT_READ_ACP) | \
         S3_C_BIT(GRANT_WRITE_ACP) | S3_C_BIT(GRANT_FULL_CONTROL))

/* One value of a condition key. */
struct form {
        const struct form *next;
        enum s3_condition key;
        struct str value;
};

struct forms {
        struct arena *arena;
        const struct policies_question *sent;
        const struct form *first;
};

static struct err *add(struct forms *all, enum s3_condition key, struct str value)
{
        struct form *f = arena_new(all->arena, struct form);
        if (f == NULL || value.p == NULL)
                return err_static(ERR_NO_MEMORY);
        *f = (struct form){ all->first, key, value };
        all->first = f;
        return NULL;
}

static struct err *add_grant(struct forms *all, const struct s3_grant *g)
{
        static const char *const permissions[S3_C_COUNT] = {
                [S3_C_GRANT_READ] = "READ",
                [S3_C_GRANT_WRITE] = "WRITE",
                [S3_C_GRANT_READ_ACP] = "READ_ACP",
                [S3_C_GRANT_WRITE_ACP] = "WRITE_ACP",
                [S3_C_GRANT_FULL_CONTROL] = "FULL_CONTROL",
        };
        static const char *const groups[] = {
                [S3_TO_ALL] = "http://acs.amazonaws.com/groups/global/AllUsers",
                [S3_TO_AUTHENTICATED] = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers",
                [S3_TO_LOGS] = "http://acs.amazonaws.com/groups/s3/LogDelivery",
        };
        const char *kind = g->to == S3_TO_USER ? "id" : "uri";
        struct str who = g->to == S3_TO_USER ? g->user : str_of(groups[g->to]);
        bool full = str_eq(g->permission, STR("FULL_CONTROL"));
        for (enum s3_condition key = 0; key < S3_C_COUNT; key++) {
                if (permissions[key] == NULL ||
                    (!full && !str_eq(g->permission, str_of(permissions[key]))))
                        continue;
                TRY(add(all, key, str_printf(all->arena, "%s=" STR_FMT, kind, STR_ARG(who))));
                TRY(add(all, key,
                        str_printf(all->arena, "%s=\"" STR_FMT "\"", kind, STR_ARG(who))));
                if (key == S3_C_GRANT_READ && g->to == S3_TO_ALL)
                        TRY(add(all, S3_C_ACL, STR("public-read")));
                if (key == S3_C_GRANT_WRITE && g->to == S3_TO_ALL)
                        TRY(add(all, S3_C_ACL, STR("public-read-write")));
                if (key == S3_C_GRANT_READ && g->to == S3_TO_AUTHENTICATED)
                        TRY(add(all, S3_C_ACL, STR("authenticated-read")));
        }
        return NULL;
}

/* A key has the values of all forms, and then the header as it was sent. */
static bool value(void *arg, enum s3_condition key, struct str tag, unsigned i, struct str *ret)
{
        const struct forms *all = arg;
        for (const struct form *f = all->first; f != NULL; f = f->next) {
                if (f->key != key)
                        continue;
                *ret = f->value;
                if (i == 0)
                        return true;
                i--;
        }
        return all->sent->value(all->sent->arg, key, tag, i, ret);
}

static bool takes_document(enum s3_op op)
{
        return op == S3_OP_PUT_OBJECT_ACL || op == S3_OP_PUT_BUCKET_ACL;
}

static struct err *read_grants(struct s3_req *q, struct str owner, struct str *ret)
{
        static const char *const canned[S3_ACL_COUNT] = {
                [S3_ACL_PUBLIC_READ] = "READ all",
                [S3_ACL_PUBLIC_READ_WRITE] = "READ all\nWRITE all",
                [S3_ACL_AUTHENTICATED_READ] = "READ authenticated",
        };
        struct s3_acl_list l;
        struct str text;
        bool in_headers;
        TRY(s3_acl_of_request(q, &l, &in_headers));
        if (!in_headers && takes_document(q->t.op)) {
                TRY(s3_read_ahead(q, &text));
                TRY(s3_judge(
                        q, s3_read_acl(q->r->arena, text, owner, &l.canned, &l.grants, &q->fault)));
        }
        *ret = l.grants.n > 0 ? l.grants : str_of(canned[l.canned]);
        return NULL;
}

struct err *s3_acl_apply_denials(struct s3_req *q, const struct policies_question *question,
                                 struct auth_decision *decision)
{
        enum s3_op op = q->t.op;
        bool creates = op == S3_OP_PUT_OBJECT || op == S3_OP_COPY_OBJECT ||
                       op == S3_OP_CREATE_UPLOAD || op == S3_OP_CREATE_BUCKET;
        bool needed = false;
        /* A write can be allowed although nothing allows its ACL: see judge_headers(). */
        if (creates ? !auth_is_denied(decision->reason)
                    : takes_document(op) && auth_is_yes(decision->reason))
                TRY(policies_ask_for(q->r, question, ACL_KEYS, &needed));
        if (!needed)
                return NULL;

        const struct bucket_guards *guards = question->guards;
        struct str owner = guards != NULL && guards->owner.n > 0 ? guards->owner : q->user, grants;
        struct forms all = { .arena = q->r->arena, .sent = question };
        struct s3_grant g;
        TRY(read_grants(q, owner, &grants));
        while (s3_grants_next(&grants, &g))
                if (g.to != S3_TO_USER ||
                    !str_eq(g.user, owner)) /* private ACLs name the owner too */
                        TRY(add_grant(&all, &g));
        if (all.first == NULL)
                return NULL;

        struct policies_question again = *question;
        struct auth_decision d;
        again.value = value;
        again.arg = &all;
        TRY(policies_decide(q->r, &again, &d, NULL));
        if (auth_is_denied(d.reason))
                *decision = d;
        return NULL;
}
