/* client/token.c: reads a handle's token file. */
#include "base/text.h"
#include "client/priv.h"
#include "os/file.h"
#include "os/secret.h"

#define TOKEN_FILE_MAX ((size_t)64 * 1024)

/* AIStore's clients store the token as {"token": "…"}. */
struct err *client__token_read(const char *path, char **ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        TRY_WRAP(secret_read(path, TOKEN_FILE_MAX, &b), "token file %s", path);
        struct str text = text_value(buf_str(&b));
        if (str_starts(text, STR("{"))) {
                TRY_WRAP(json_parse_file(text, TOKEN_FILE_MAX, &doc), "token file %s", path);
                text = json_str(json_object_get(doc, "token"));
        }
        *ret = text.n > 0 ? str_dup(text) : NULL;
        return text.n == 0 ? err_new(ERR_INVALID, "token file %s: it has no token", path) : *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

void client__token_reload(struct orlop *h)
{
        char *token = NULL;
        if (h->token_file)
                err_free(client__token_read(h->token_file, &token)); /* the server's refusal is the error to report */
        if (!token)
                return;
        LOCK_SCOPE(&h->lock);
        free(h->token);
        h->token = token;
}

char *orlop_token(struct orlop *h)
{
        LOCK_SCOPE(&h->lock);
        return str_dup(str_of(h->token ? h->token : ""));
}
