/* client/token.c: reads a handle's token file or saved login. */
#include <string.h>

#include "base/text.h"
#include "client/priv.h"
#include "client/profiles.h"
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
        if (text.n > 0 && (memchr(text.p, '\n', text.n) || memchr(text.p, '\r', text.n)))
                return err_new(ERR_INVALID, "token file %s: the token must be on one line", path);
        *ret = text.n > 0 ? str_dup(text) : NULL;
        return text.n == 0 ? err_new(ERR_INVALID, "token file %s: it has no token", path) : *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* *ret stays null if the entry has no token. */
static struct err *saved_token(const json_t *saved, char **ret)
{
        struct str token = json_str(json_object_get(saved, "token")),
                   file = json_str(json_object_get(saved, "token_file"));
        if (token.n == 0)
                return file.n > 0 ? client__token_read(file.p, ret) : NULL;
        *ret = str_dup(token);
        return *ret ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *client__login_use(struct orlop *h, const char *login, const json_t *saved)
{
        h->login = str_dup(str_of(login));
        TRY(h->login ? saved_token(saved, &h->token) : err_static(ERR_NO_MEMORY));
        h->has_token = h->token != NULL;
        return NULL;
}

static struct err *read_again(const struct orlop *h, char **ret)
{
        AUTO_JSON json_t *doc = NULL;
        if (!h->login)
                return h->token_file ? client__token_read(h->token_file, ret) : NULL;
        TRY(profiles_load(&doc));
        return saved_token(profiles_for_endpoint(doc, h->login), ret);
}

bool client__token_reload(struct orlop *h)
{
        char *token = NULL;
        err_free(read_again(h, &token)); /* the server's refusal is the error to report */
        if (!token)
                return false;
        LOCK_SCOPE(&h->lock);
        free(h->token);
        h->token = token;
        h->has_token = true;
        return true;
}

char *orlop_token(struct orlop *h)
{
        LOCK_SCOPE(&h->lock);
        return str_dup(str_of(h->token ? h->token : ""));
}
