/* A transformer for a pod: answers a PUT with its body in capitals, and prints each request.
 * It ends with status 3 at an object named "fatal". One request for each connection. */
#define _GNU_SOURCE
#include <ctype.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void serve(FILE *in, FILE *out)
{
        char line[4096];
        long size = 0;
        if (fgets(line, sizeof(line), in) == NULL)
                return;
        fputs(line, stderr);
        if (strstr(line, "/fatal ") != NULL)
                exit(3);
        while (fgets(line, sizeof(line), in) != NULL && line[0] != '\r')
                if (strncasecmp(line, "Content-Length:", 15) == 0)
                        size = strtol(line + 15, NULL, 10);
        char *body = malloc((size_t)size + 1);
        size_t n = body != NULL ? fread(body, 1, (size_t)size, in) : 0;
        fprintf(out, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n", n);
        for (size_t i = 0; i < n; i++)
                fputc(toupper((unsigned char)body[i]), out);
        free(body);
}

int main(void)
{
        struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(8000) };
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        signal(SIGPIPE, SIG_IGN);
        if (bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 || listen(fd, 64) != 0)
                return 1;
        for (int client; (client = accept(fd, NULL, NULL)) >= 0;) {
                FILE *in = fdopen(client, "r"), *out = fdopen(dup(client), "w");
                serve(in, out);
                fclose(out);
                fclose(in);
        }
        return 1;
}
