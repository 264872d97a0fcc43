/* The CPU time of each bare step of a write or read of 140 MiB, with the data in the processor's cache.
 *
 *   cc -O2 -pthread -o steps steps.c -lisal -lcrypto
 *   steps FOLDER PORT
 *
 * It prints one line for each step: its name, a tab, and the milliseconds. */
#define _GNU_SOURCE
#define XXH_INLINE_ALL
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <isa-l/crc.h>
#include <isa-l/erasure_code.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <xxhash.h>

enum { RECORD = 16 << 10, BLOCK = 64 << 10, PIECE = 4 * BLOCK, HUGE = 2 << 20, SIZE = 140 << 20 };
#define MUST(ok) ((ok) ? (void)0 : err(1, "line %d", __LINE__))

static unsigned char *in, *out, tables[32 * 4 * 2];
static volatile unsigned long long result;
static EVP_CIPHER_CTX *cipher;
static int file, sender, receiver;

static double cpu_ms(void)
{
        struct timespec t;
        MUST(!clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t));
        return t.tv_sec * 1e3 + t.tv_nsec / 1e6;
}

static void measure(const char *name, void (*step)(void), int bytes)
{
        double before = cpu_ms();
        for (int done = 0; done < SIZE; done += bytes)
                step();
        printf("%s\t%f\n", name, cpu_ms() - before);
}

static void md5(void)
{
        MUST(EVP_Digest(in, PIECE, out, NULL, EVP_md5(), NULL));
}

static void xxh64(void)
{
        result = XXH64(in, PIECE, result);
}

static void crc32c(void)
{
        result = crc32_iscsi(in, BLOCK, 0);
}

static void aes_gcm(void)
{
        int n;
        MUST(EVP_EncryptInit_ex(cipher, NULL, NULL, NULL, in) &&
             EVP_EncryptUpdate(cipher, out, &n, in, RECORD) &&
             EVP_EncryptFinal_ex(cipher, out, &n));
}

static void parity(void)
{
        unsigned char *data[] = { in, in + BLOCK, in + 2 * BLOCK, in + 3 * BLOCK };
        ec_encode_data(BLOCK, 4, 2, tables, data, (unsigned char *[]){ out, out + BLOCK });
}

static void write_piece(void)
{
        MUST(write(file, in, HUGE) == HUGE);
}

static void read_piece(void)
{
        MUST(read(file, out, HUGE) == HUGE);
}

static void send_piece(void)
{
        MUST(send(sender, in, PIECE, 0) == PIECE);
}

static void receive_piece(void)
{
        MUST(recv(receiver, out, PIECE, MSG_WAITALL) == PIECE);
}

static void *send_all(void *unused)
{
        measure("send", send_piece, PIECE);
        return unused;
}

static void measure_tcp(int port)
{
        struct sockaddr_in a = { AF_INET, htons(port), { htonl(INADDR_LOOPBACK) } };
        int listener = socket(AF_INET, SOCK_STREAM, 0);
        pthread_t thread;
        MUST(!bind(listener, (struct sockaddr *)&a, sizeof(a)) && !listen(listener, 1));
        sender = socket(AF_INET, SOCK_STREAM, 0);
        MUST(!connect(sender, (struct sockaddr *)&a, sizeof(a)));
        MUST((receiver = accept(listener, NULL, NULL)) >= 0);
        MUST(!pthread_create(&thread, NULL, send_all, NULL));
        measure("receive", receive_piece, PIECE);
        MUST(!pthread_join(thread, NULL));
}

int main(int argc, char **argv)
{
        unsigned char matrix[6 * 4];
        if (argc != 3)
                errx(2, "usage: steps FOLDER PORT");
        MUST(in = aligned_alloc(HUGE, 2 * HUGE));
        madvise(in, 2 * HUGE, MADV_HUGEPAGE);
        memset(in, 1, 2 * HUGE);
        out = in + HUGE;
        MUST((cipher = EVP_CIPHER_CTX_new()) &&
             EVP_EncryptInit_ex(cipher, EVP_aes_128_gcm(), NULL, in, in));
        gf_gen_cauchy1_matrix(matrix, 6, 4);
        ec_init_tables(4, 2, matrix + 4 * 4, tables);
        MUST((file = open(argv[1], O_TMPFILE | O_RDWR | O_DIRECT, 0600)) >= 0 &&
             !fallocate(file, 0, 0, SIZE));

        measure("MD5", md5, PIECE);
        measure("XXH64", xxh64, PIECE);
        measure("CRC32C", crc32c, BLOCK);
        measure("AES-GCM", aes_gcm, RECORD);
        measure("parity", parity, PIECE);
        measure_tcp(atoi(argv[2]));
        measure("disk write", write_piece, HUGE);
        MUST(!fdatasync(file) && lseek(file, 0, SEEK_SET) == 0);
        measure("disk read", read_piece, HUGE);
}
