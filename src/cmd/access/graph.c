/* graph - `moat access graph`, which shows who can reach what as text, JSON or a picture. */
#include "access/graph/picture.h"
#include "cmd/access/access.h"
#include "cmd/access/connect.h"
#include "cmd/access/input.h"

const char access_graph_about[] =
    "Shows each user's SSH keys and certificate, the endpoints that they lead to, and the key\n"
    "prefixes behind them. Reads FILE, or without FILE the cluster, with the connection settings\n"
    "of `moat ctl`. A cluster does not know SSH keys.\n\n"
    "  moat access graph access.yaml --svg > access.svg\n\n"
    "Exit status: 0 shown, 2 invalid file or command line, or the cluster cannot be read.";

const struct flag access_graph_flags[] = {
    ACCESS_CONNECTION_FLAGS,
    {"svg", FLAG_BOOL, NULL, "write an SVG image to standard output"},
    ACCESS_FORMAT_FLAG,
};

static bool read_file(const char *path, struct access_graph *out)
{
    AUTO(access_input_close) struct access_input in = {0};
    if (!access_input_open(&in, path))
        return false;
    *out = access_graph_of(&in.file.model, in.ssh, false);
    return true;
}

static bool read_cluster(const struct cli *cli, struct access_graph *out)
{
    AUTO(access_disconnect) struct access_connection c = {0};
    if (!access_connect(&c, cli))
        return false;
    struct access_model model = access_read_model(&c);
    *out = access_graph_of(&model, NULL, !c.cluster.auth_enabled);
    return true;
}

int moat_access_graph(struct cli *cli)
{
    AUTO(access_graph_fini) struct access_graph graph = {0};
    AUTO(buf_fini) struct buf out = {0};
    bool svg = flag_bool(&cli->flags, "svg");
    bool json = false;
    if (cli->args.n > 1)
        return cli_usage_error(cli, "expected at most one access file; the graph is written to "
                                    "standard output");
    if (!cmd_wants_json(cli, &json))
        return 2;
    if (svg && json)
        return cli_usage_error(cli, "--svg and --write-out=json cannot be used together");
    if (cli->args.n == 1 && flag_changed(&cli->flags, "endpoints"))
        return cli_usage_error(cli, "both a file and --endpoints are given; remove one of them");
    if (!(cli->args.n == 1 ? read_file(cli->args.v[0], &graph) : read_cluster(cli, &graph)))
        return 2;
    if (svg)
        access_picture(&graph, &out);
    else if (json)
        access_graph_json(&graph, &out);
    else
        access_graph_text(&graph, &out);
    cli_print(&out, stdout);
    return 0;
}
