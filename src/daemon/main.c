/* daemon/main.c: `orlopd`: reads the settings and serves, or runs an offline tool. Exit codes: 0 clean end, 1 failed, 2 usage, 3 an end
 * that was not waited for (ending.h), 4 the node has left its cluster for good (left.h). */
#include <string.h>
#include <unistd.h>

#include "daemon/serve.h"
#include "orlop_version.h"
#include "os/crash.h"

static int complain(struct err *e)
{
        char text[2048];
        int code = e->code == ERR_INVALID ? 2 : e->code == ERR_LEFT ? 4 : 1;
        fprintf(stderr, "orlopd: %s\n", err_text(e, text, sizeof(text)));
        err_free(e);
        return code;
}

static const struct {
        const char *name;
        int (*run)(int argc, char **argv);
} commands[] = {
        { "fsck", fsck_command }, { "control", control_command }, { "adopt", adopt_command }
};

/* One letter too many, too few, another one, or two in the wrong order. */
static bool is_near(const char *a, const char *b)
{
        while (*a && *a == *b) {
                a++;
                b++;
        }
        return strcmp(a, b + (*b != 0)) == 0 || strcmp(a + (*a != 0), b) == 0 ||
               (*a && *b && strcmp(a + 1, b + 1) == 0) ||
               (*a && *b && a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0);
}

/* A directory that is not there, with the name of a command but for a letter, is a command. */
static struct err *check_word(const char *word)
{
        for (size_t i = 0; i < ARRAY_LEN(commands); i++)
                if (is_near(word, commands[i].name) && access(word, F_OK) != 0)
                        return err_new(ERR_INVALID,
                                       "no command \"%s\": did you mean \"orlopd %s\"? A new "
                                       "directory of that name is ./%s", word, commands[i].name, word);
        return NULL;
}

static struct err *check(struct settings *s)
{
        TRY(serve_check(s));
        puts("the options are valid");
        return NULL;
}

int main(int argc, char **argv)
{
        crash_setup("orlopd", ORLOP_VERSION);
        for (size_t i = 0; i < ARRAY_LEN(commands); i++)
                if (argc > 1 && strcmp(argv[1], commands[i].name) == 0)
                        return commands[i].run(argc - 1, argv + 1);
        struct err *word = argc > 1 ? check_word(argv[1]) : NULL;
        if (word)
                return complain(word);
        struct settings s = { 0 };
        int code = 0;
        struct err *e = settings_read(&s, argc, argv);
        if (e == NULL && s.help)
                settings_usage(stdout);
        else if (e == NULL && s.version)
                puts("orlopd " ORLOP_VERSION);
        else if (e == NULL)
                e = s.check ? check(&s) : serve(&s);
        if (e != NULL)
                code = complain(e);
        settings_fini(&s);
        return code;
}
