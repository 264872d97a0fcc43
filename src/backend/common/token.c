/* backend/common/token.c: see token.h. */
#include "backend/common/token.h"

#include "base/json.h"
#include "os/clock.h"

#define EARLY_NS (5 * 60 * NS_PER_SEC) /* so long before its end a new one is asked for */
#define LIFE_MAX_S INT64_C(86400)
#define FRESH_NS (5 * NS_PER_SEC)
#define ANSWER_MAX ((size_t)64 * 1024)
#define SILENCE_NS (10 * NS_PER_SEC)

void token_init(struct token *t)
{
        *t = (struct token){ .text = BUF_INIT };
        mutex_init(&t->lock, "token", RANK_LEAF);
        cond_init(&t->changed);
}

static void wipe(struct buf *b)
{
        if (b->n > 0)
                explicit_bzero(b->p, b->n);
        buf_fini(b);
        *b = (struct buf)BUF_INIT;
}

void token_fini(struct token *t)
{
        wipe(&t->text);
        cond_fini(&t->changed);
        mutex_fini(&t->lock);
}

/* Waits while another thread fetches a token and no valid token exists. *ret_mine is true if the caller must fetch one. */
static struct err *wait_turn(struct token *t, bool *ret_mine)
{
        LOCK_SCOPE(&t->lock);
        unsigned failures = t->failures;
        while (t->asking && clock_mono_ns() >= t->ends_ns && t->failures == failures)
                cond_wait(&t->changed, &t->lock);
        if (t->failures != failures && clock_mono_ns() >= t->ends_ns)
                return err_new(t->last_code, "%s", t->last_text);
        *ret_mine = !t->asking && clock_mono_ns() + EARLY_NS >= t->ends_ns;
        t->asking |= *ret_mine;
        return NULL;
}

static struct err *renew(struct token *t, token_fetch_fn *fetch, void *arg)
{
        struct buf text = BUF_INIT;
        int64_t seconds = 0, now = clock_mono_ns();
        struct err *e = fetch(arg, &text, &seconds);
        if (err_code(e) == ERR_NOT_FOUND) /* a missing file must not look like a missing object */
                e = err_recode(e, ERR_FORBIDDEN, "no credentials");
        seconds = MIN(MAX(seconds, 0), LIFE_MAX_S);
        LOCK_SCOPE(&t->lock);
        if (e == NULL) {
                wipe(&t->text);
                t->text = text;
                t->had_ns = now;
                t->ends_ns = now + seconds * NS_PER_SEC;
        } else {
                wipe(&text);
                t->failures++;
                t->last_code = e->code;
                err_text(e, t->last_text, sizeof(t->last_text));
        }
        t->asking = false;
        cond_broadcast(&t->changed);
        if (e != NULL && now < t->ends_ns) { /* there is time to ask again */
                err_free(e);
                return NULL;
        }
        return e;
}

struct err *token_get(struct token *t, token_fetch_fn *fetch, void *arg, struct arena *a,
                      struct str *ret)
{
        bool mine = false;
        TRY(wait_turn(t, &mine));
        if (mine)
                TRY(renew(t, fetch, arg));
        LOCK_SCOPE(&t->lock);
        *ret = str_arena(a, buf_str(&t->text));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

bool token_refused(struct token *t, struct str text)
{
        LOCK_SCOPE(&t->lock);
        if (!str_eq(buf_str(&t->text), text))
                return true; /* there is another one already */
        t->ends_ns = 0;
        return clock_mono_ns() - t->had_ns > FRESH_NS;
}

bool token_doubted(struct token *t, struct str text)
{
        mutex_lock(&t->lock);
        bool fresh = str_eq(buf_str(&t->text), text) && clock_mono_ns() - t->had_ns <= FRESH_NS;
        mutex_unlock(&t->lock);
        return !fresh && token_refused(t, text);
}

/* ---- OAuth ---- */

static struct err *read_answer(const json_t *doc, int status, struct str url, struct buf *ret_text,
                               int64_t *ret_seconds)
{
        struct str token = json_str(json_object_get(doc, "access_token"));
        const json_t *ends = json_object_get(doc, "expires_in");
        struct str why = json_str(json_object_get(doc, "error_description"));
        if (why.n == 0)
                why = json_str(json_object_get(doc, "error"));
        if (status == 408 || status == 429 || status >= 500)
                return err_new(ERR_UNAVAILABLE, STR_FMT " responded with %d", STR_ARG(url), status);
        if (status != 200 || token.n == 0)
                return err_new(ERR_FORBIDDEN, STR_FMT " returned no token: %d " STR_FMT, STR_ARG(url), status,
                               STR_ARG(why));
        *ret_seconds = json_integer_value(ends);
        if (json_is_string(ends) && !str_i64(json_str(ends), ret_seconds))
                return err_new(ERR_MALFORMED, STR_FMT ": the token has no expiry time", STR_ARG(url));
        buf_adds(ret_text, token);
        return buf_err(ret_text);
}

static struct err *ask(struct http_client *c, struct str url, struct http_client_request *rq,
                       struct buf *ret_text, int64_t *ret_seconds)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        rq->replay_any = true;
        rq->total_timeout_ns = SILENCE_NS;
        arena_init(&a, 1024, 0);
        TRY(http_url_split(&a, url, &rq->endpoint, &rq->target));
        struct err *e = http_client_send(c, rq, &r);
        if (e == NULL)
                e = http_reply_read_all(r, ANSWER_MAX, &text);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, STR_FMT " returned no token", STR_ARG(url));
        err_free(json_parse(buf_str(&text), ANSWER_MAX, &doc)); /* an error may be a page */
        e = read_answer(doc, http_reply_status(r), url, ret_text, ret_seconds);
        if (text.n > 0)
                explicit_bzero(text.p, text.n);
        return e;
}

struct err *token_post(struct http_client *c, struct str url, struct str form, struct buf *ret_text,
                       int64_t *ret_seconds)
{
        struct http_client_request rq = {
                .method = "POST",
                .head = STR("Content-Type: application/x-www-form-urlencoded\r\nAccept: application/json\r\n"),
                .body = form,
        };
        return ask(c, url, &rq, ret_text, ret_seconds);
}

struct err *token_of_machine(struct http_client *c, struct str url, struct str line,
                             struct buf *ret_text, int64_t *ret_seconds)
{
        return ask(c, url, &(struct http_client_request){ .method = "GET", .head = line }, ret_text, ret_seconds);
}
