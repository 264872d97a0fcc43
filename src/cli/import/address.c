/* cli/import/address.c: the addresses by which the source is told apart from other services. */
#include "cli/import/import.h"
#include "net/http_client.h"

static struct err *add_address(struct import *m, struct str url)
{
        struct http_endpoint at;
        char text[IMPORT_SERVICE_MAX + 1];
        TRY_WRAP(http_endpoint_parse(url, &at), "expecting the source's URL, such as http://minio:9000");
        if (at.base.n > 0 && !str_eq(at.base, STR("/s3"))) /* as Orlop and AIStore have it */
                return err_new(ERR_INVALID, "the source's URL must not have a path; name buckets after it");
        if (snprintf(text, sizeof(text), STR_FMT ":%u", STR_ARG(at.host), (unsigned)at.port) >= (int)sizeof(text))
                return err_new(ERR_INVALID, "the source's host name is too long");
        buf_add_lstr(&m->addresses, str_of(text));
        return buf_err(&m->addresses);
}

struct err *import_addresses_read(struct import *m)
{
        TRY(add_address(m, str_of(m->args->pos[0])));
        for (struct str old = str_of(cli_opt(m->args, "old-url")); old.n > 0;)
                TRY_WRAP(add_address(m, str_cut(&old, ',')), "--old-url");
        struct buf_reader r = buf_reader_of(buf_str(&m->addresses));
        m->service = buf_get_lstr(&r);
        return NULL;
}

bool import_is_service(const struct import *m, struct str address)
{
        for (struct buf_reader r = buf_reader_of(buf_str(&m->addresses)); r.p != r.end;)
                if (str_eq_nocase(buf_get_lstr(&r), address))
                        return true;
        return false;
}

bool import_is_source(const struct import_bucket *b, struct str source)
{
        struct str service = str_cut(&source, '/');
        return str_eq(source, str_of(b->from)) && import_is_service(b->import, service);
}
