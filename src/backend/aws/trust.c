/* backend/aws/trust.c: one HTTP client for each ca_bundle, so that a profile's CA vouches for no other
 * profile's endpoint. A file that has changed gets a new client. */
#include <stdlib.h>

#include "backend/aws/aws.h"
#include "os/file.h"
#include "os/tls.h"

struct aws_trust {
        struct aws_trust *next;
        struct stat file;
        struct tls_ctx *tls;
        struct http_client *client;
};

void aws_trusts_free(struct aws_trust *t)
{
        for (struct aws_trust *next; t != NULL; t = next) {
                next = t->next;
                http_client_free(t->client);
                tls_ctx_free(t->tls);
                free(t);
        }
}

static struct http_client *find(struct aws *aws, const struct stat *file)
{
        LOCK_SCOPE(&aws->lock);
        for (const struct aws_trust *t = aws->trusts; t != NULL; t = t->next)
                if (t->file.st_dev == file->st_dev && t->file.st_ino == file->st_ino &&
                    t->file.st_mtim.tv_sec == file->st_mtim.tv_sec &&
                    t->file.st_mtim.tv_nsec == file->st_mtim.tv_nsec)
                        return t->client;
        return NULL;
}

static struct err *open_client(const struct backends *be, const char *path, struct aws_trust *t)
{
        struct http_client_options options = be->trusted_options;
        TRY(tls_client_new(NULL, false, &t->tls));
        TRY(tls_client_trust(t->tls, path));
        if (be->o.ca.n > 0)
                TRY(tls_client_trust(t->tls, be->o.ca.p));
        options.tls = t->tls;
        return http_client_new(&options, &t->client);
}

static struct err *client_for(struct backends *be, const char *path, struct http_client **ret)
{
        struct stat file;
        TRY(file_stat_at(AT_FDCWD, path, &file));
        *ret = find(be->aws, &file);
        if (*ret != NULL)
                return NULL;
        struct aws_trust *t = calloc(1, sizeof(*t));
        if (t == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = open_client(be, path, t);
        if (e != NULL) {
                aws_trusts_free(t);
                return e;
        }
        LOCK_SCOPE(&be->aws->lock);
        t->file = file;
        t->next = be->aws->trusts;
        be->aws->trusts = t;
        *ret = t->client;
        return NULL;
}

struct err *aws_client(struct backends *be, const struct profile *p, struct http_client **ret)
{
        *ret = be->trusted;
        if (p->ca_bundle.n == 0)
                return NULL;
        AUTO_FREE char *path = str_dup(p->ca_bundle);
        struct err *e = path != NULL ? client_for(be, path, ret) : err_static(ERR_NO_MEMORY);
        return e != NULL ? err_recode(e, ERR_INVALID, "ca_bundle of profile \"" STR_FMT "\"",
                                      STR_ARG(p->name))
                         : NULL;
}
