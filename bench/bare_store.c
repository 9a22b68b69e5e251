/* bare_store - a minimal server that stores puts with nghttp2, a checksummed log and LMDB.
 *
 *     bare_store DIRECTORY PORT REQUESTS_PER_SYNC
 *
 * One thread assembles each gRPC request, checksums it once, and copies it into a log batch and
 * into an LMDB transaction. The reply is an empty message, which is sent when the log is synced.
 * There is no parsing, index, consensus or recovery: each batch overwrites the one before.
 * When standard input ends, the program commits, and prints the number of stored requests. */
#include "core/base/crc32c.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <lmdb.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#define PAGE_BYTES    4096
#define REQUEST_BYTES (1 << 20)
#define GROUP_MAX     128
#define VALUE_BYTES   (16 * PAGE_BYTES - 16) /* with its header, it fills whole pages */
#define IO_BYTES      (256 << 10)
#define WINDOW_BYTES  (16 << 20)
#define COMMIT_BYTES  (4 << 20)
#define MAP_BYTES     (8ull << 30)
#define EVENTS_MAX    64
#define PATIENCE_MS   5 /* before an incomplete group is synced */
#define GRPC_HEAD     5
#define FIELD(name, value)                                                                         \
    {                                                                                              \
        (uint8_t *)(name), (uint8_t *)(value), sizeof(name) - 1, sizeof(value) - 1,                \
            NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE                           \
    }

struct connection {
    int fd;
    nghttp2_session *session;
};

struct request {
    struct request *next_unused;
    size_t n;
    uint8_t bytes[REQUEST_BYTES];
};

static struct request *unused;

/* The requests that wait for a sync. */
static struct {
    int fd;
    size_t group, count, n;
    struct connection *connections[GROUP_MAX];
    int32_t streams[GROUP_MAX];
    _Alignas(PAGE_BYTES) uint8_t bytes[GROUP_MAX * REQUEST_BYTES];
} batch;

static struct {
    MDB_env *env;
    MDB_txn *txn;
    MDB_cursor *cursor;
    MDB_val room; /* the unused part of the last value */
    size_t values, requests;
} db;

static void require(bool ok, const char *what)
{
    if (!ok) {
        fprintf(stderr, "bare_store: cannot %s\n", what);
        exit(1);
    }
}

static void next_transaction(void)
{
    MDB_dbi table;
    require((!db.txn || mdb_txn_commit(db.txn) == 0) &&
                mdb_txn_begin(db.env, NULL, 0, &db.txn) == 0 &&
                mdb_dbi_open(db.txn, NULL, MDB_INTEGERKEY, &table) == 0 &&
                mdb_cursor_open(db.txn, table, &db.cursor) == 0,
            "commit");
    int fd;
    require(mdb_env_get_fd(db.env, &fd) == 0 &&
                posix_fallocate(fd, (off_t)(db.values * VALUE_BYTES), 2 * COMMIT_BYTES) == 0,
            "extend the database");
}

static void next_value(void)
{
    if (++db.values % (COMMIT_BYTES / VALUE_BYTES) == 0)
        next_transaction();
    MDB_val key = {sizeof(db.values), &db.values};
    db.room.mv_size = VALUE_BYTES;
    require(mdb_cursor_put(db.cursor, &key, &db.room, MDB_APPEND | MDB_RESERVE) == 0,
            "add a value");
}

/* The requests are packed into values of one size, so that no space is wasted. */
static void store_batch(void)
{
    ssize_t n = (ssize_t)(batch.n + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
    require(pwrite(batch.fd, batch.bytes, (size_t)n, 0) == n && fdatasync(batch.fd) == 0,
            "write the log");
    for (size_t at = 0, part; at < batch.n; at += part) {
        if (db.room.mv_size == 0)
            next_value();
        part = MIN(batch.n - at, db.room.mv_size);
        db.room.mv_data = mempcpy(db.room.mv_data, batch.bytes + at, part);
        db.room.mv_size -= part;
    }
    db.requests += batch.count;
}

static void flush(const struct connection *c)
{
    static uint8_t out[IO_BYTES];
    const uint8_t *frame;
    size_t used = 0;
    for (ssize_t n; (n = nghttp2_session_mem_send(c->session, &frame)) != 0; used += (size_t)n) {
        require(n > 0 && used + (size_t)n <= sizeof(out), "encode a frame");
        memcpy(out + used, frame, (size_t)n);
    }
    if (used > 0) /* a client that has left is noticed by the next read */
        (void)send(c->fd, out, used, MSG_NOSIGNAL);
}

static ssize_t read_reply(nghttp2_session *session, int32_t stream, uint8_t *to, size_t room,
                          uint32_t *flags, nghttp2_data_source *source, void *arg)
{
    static const nghttp2_nv status = FIELD("grpc-status", "0");
    (void)source;
    (void)arg;
    require(room >= GRPC_HEAD && nghttp2_submit_trailer(session, stream, &status, 1) == 0, "reply");
    memset(to, 0, GRPC_HEAD);
    *flags = NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return GRPC_HEAD;
}

static void finish_batch(void)
{
    static const nghttp2_nv head[] = {FIELD(":status", "200"),
                                      FIELD("content-type", "application/grpc")};
    static const nghttp2_data_provider body = {.read_callback = read_reply};
    store_batch();
    for (size_t i = 0; i < batch.count; i++)
        require(nghttp2_submit_response(batch.connections[i]->session, batch.streams[i], head, 2,
                                        &body) == 0,
                "reply");
    for (size_t i = 0; i < batch.count; i++)
        flush(batch.connections[i]);
    batch.count = batch.n = 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t n, void *arg)
{
    struct request *r = nghttp2_session_get_stream_user_data(session, stream);
    (void)flags;
    (void)arg;
    if (!r) {
        r = unused ? unused : calloc(1, sizeof(*r));
        require(r && nghttp2_session_set_stream_user_data(session, stream, r) == 0, "allocate");
        unused = r->next_unused;
        r->n = 0;
    }
    require(r->n + n + sizeof(uint32_t) <= REQUEST_BYTES, "hold so large a request");
    memcpy(r->bytes + r->n, data, n);
    r->n += n;
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    if (frame->hd.type != NGHTTP2_DATA || !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        return 0;
    struct request *r = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    require(r && batch.count < GROUP_MAX, "add a request to the batch");
    uint32_t crc = crc32c(0, slice_of(r->bytes, r->n));
    memcpy(mempcpy(batch.bytes + batch.n, r->bytes, r->n), &crc, sizeof(crc));
    batch.n += r->n + sizeof(crc);
    batch.connections[batch.count] = arg;
    batch.streams[batch.count++] = frame->hd.stream_id;
    r->next_unused = unused;
    unused = r;
    return 0;
}

static void watch(int epoll, struct connection *c)
{
    struct epoll_event e = {.events = EPOLLIN, .data.ptr = c};
    require(epoll_ctl(epoll, EPOLL_CTL_ADD, c->fd, &e) == 0, "watch a socket or standard input");
}

static struct connection *connection_new(int fd)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}};
    struct connection *c = calloc(1, sizeof(*c));
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *options;
    require(c && nghttp2_session_callbacks_new(&callbacks) == 0 &&
                nghttp2_option_new(&options) == 0,
            "allocate");
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_option_set_no_closed_streams(options, 1);
    nghttp2_option_set_no_http_messaging(options, 1);
    require(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0 &&
                nghttp2_session_server_new2(&c->session, callbacks, c, options) == 0 &&
                nghttp2_submit_settings(c->session, 0, settings, 2) == 0 &&
                nghttp2_session_set_local_window_size(c->session, 0, 0, WINDOW_BYTES) == 0,
            "accept a connection");
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(options);
    c->fd = fd;
    return c;
}

static void receive(struct connection *c)
{
    static uint8_t in[IO_BYTES];
    ssize_t n = recv(c->fd, in, sizeof(in), 0);
    if (n <= 0) {
        close(c->fd);
        c->fd = -1;
        return;
    }
    require(nghttp2_session_mem_recv(c->session, in, (size_t)n) == n, "parse a frame");
    flush(c);
}

static void serve(uint16_t port)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct connection listener = {.fd = socket(AF_INET, SOCK_STREAM, 0)};
    struct connection input = {.fd = STDIN_FILENO};
    require(bind(listener.fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
                listen(listener.fd, SOMAXCONN) == 0,
            "listen");
    int epoll = epoll_create1(0);
    watch(epoll, &listener);
    watch(epoll, &input);
    puts("ready");
    fflush(stdout);
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int n = epoll_wait(epoll, events, EVENTS_MAX, batch.count > 0 ? PATIENCE_MS : -1);
        for (int e = 0; e < n; e++) {
            struct connection *c = events[e].data.ptr;
            if (c == &input)
                return;
            if (c == &listener)
                watch(epoll, connection_new(accept(listener.fd, NULL, NULL)));
            else
                receive(c);
        }
        if (n == 0 || batch.count >= batch.group)
            finish_batch();
    }
}

int main(int argc, char **argv)
{
    if (argc != 4) {
        fputs("usage: bare_store DIRECTORY PORT REQUESTS_PER_SYNC\n", stderr);
        return 2;
    }
    require(chdir(argv[1]) == 0, "enter the directory");
    batch.group = strtoul(argv[3], NULL, 10);
    batch.fd = open("log", O_WRONLY | O_CREAT | O_EXCL | O_DIRECT, 0600);
    require(batch.fd >= 0 && mdb_env_create(&db.env) == 0 &&
                mdb_env_set_mapsize(db.env, MAP_BYTES) == 0 &&
                mdb_env_open(db.env, ".",
                             MDB_NOTLS | MDB_NORDAHEAD | MDB_NOMETASYNC | MDB_NOMEMINIT, 0600) == 0,
            "create the files");
    /* A reader prevents the reuse of pages, for which Linux would count whole folios as written. */
    MDB_txn *reader;
    require(mdb_txn_begin(db.env, NULL, MDB_RDONLY, &reader) == 0, "begin a transaction");
    next_transaction();
    serve((uint16_t)atoi(argv[2]));
    next_transaction();
    printf("%zu\n", db.requests);
    return 0;
}
