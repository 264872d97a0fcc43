/* cli/run/hub.c: decides whether a program reaches the Hugging Face Hub through the gateway.
 *
 * It does unless the cluster says that it has no backend hf. Clients send their token to any
 * endpoint, so a program with Orlop's credentials in that token is never left to the public Hub. */
#include <limits.h>
#include <string.h>

#include "cli/run/run.h"
#include "client/profiles.h"

#define PROBE_MS 5000
#define TOKEN_BYTES 16384

/* The cluster gives this refusal before it looks at the path or the caller. It refuses the path
 * otherwise, so the request never reaches the Hub. */
static bool is_disabled(const char *url)
{
        const struct orlop_options options = { .endpoint = url, .timeout_ms = PROBE_MS };
        const struct orlop_call call = { .method = "GET", .path = "/hf/api" };
        struct orlop *h = NULL;
        struct orlop_error e = { .status = 0 };
        if (orlop_open(&options, &h, &e) != ORLOP_OK)
                return false;
        orlop_set_retry(h, 0, 0);
        (void)orlop_call_stream(h, &call, NULL, NULL, NULL, &e);
        orlop_close(h);
        return e.status == 400 && strstr(e.message, "the backend hf is not enabled") != NULL;
}

/* An access key has a colon, and a login is a JWT. The Hub's own tokens begin with "hf_". */
static bool has_orlop_credentials(const char *token)
{
        return token && (strchr(token, ':') || strstr(token, "+eyJ") ||
                         str_starts(str_trim(str_of(token)), STR("eyJ")));
}

/* Looks where huggingface_hub does. */
static bool token_file_has_orlop_credentials(void)
{
        static const char *const places[][2] = { { "HF_TOKEN_PATH", "" },
                                                 { "HF_HOME", "/token" },
                                                 { "XDG_CACHE_HOME", "/huggingface/token" },
                                                 { "HOME", "/.cache/huggingface/token" } };
        for (size_t i = 0; i < ARRAY_LEN(places); i++) {
                const char *start = profiles_variable(places[i][0]);
                if (!start)
                        continue;
                char path[PATH_MAX], token[TOKEN_BYTES] = "";
                snprintf(path, sizeof(path), "%s%s", start, places[i][1]);
                FILE *file = fopen(path, "re");
                if (!file)
                        return false;
                bool found = has_orlop_credentials(fgets(token, sizeof(token), file));
                (void)fclose(file);
                return found;
        }
        return false;
}

/* As in "env HF_TOKEN=… PROGRAM", or in a script for "sh -c". */
static bool sets_other_token(const char *const *argv)
{
        for (; *argv; argv++) {
                const char *found = strstr(*argv, "HF_TOKEN=");
                if (found && !str_starts(str_of(found), STR("HF_TOKEN=hf_")))
                        return true;
        }
        return false;
}

bool run_hub_is_redirected(const char *url, const char *const *argv)
{
        if (!is_disabled(url))
                return true;
        if (!has_orlop_credentials(getenv("HF_TOKEN")) &&
            !has_orlop_credentials(getenv("HUGGING_FACE_HUB_TOKEN")) &&
            !token_file_has_orlop_credentials() && !sets_other_token(argv))
                return false;
        cli__error("warning: the program cannot reach the Hugging Face Hub. The cluster has no "
                   "backend hf, but HF_ENDPOINT names the gateway, because HF_TOKEN or its file "
                   "may have Orlop's credentials. Use only the Hub's token there, or have an "
                   "operator enable the backend");
        return true;
}
