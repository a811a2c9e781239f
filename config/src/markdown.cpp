#include <string>

#include "firn/config/settings.h"

namespace firn::config {
namespace {

constexpr std::string_view kHead = R"(# Configuration

Every setting of `firnd`, wherever it is given. A flag prevails over the `FIRN_` variable, that over MinIO's variable, that over the
YAML file named by `--config`, that over the default. An empty variable counts as not given. A `FIRN_` variable that is not in this
table may be misspelt: a warning at the start names it. This page is written by `firnd --help-markdown`; a test compares it with the
table in `config`.

| flag | variable | MinIO's | in the file | default | |
|---|---|---|---|---|---|
)";

constexpr std::string_view kTail = R"(
- `data` and `drives` exclude each other. If they come from different places, the stronger place decides: `--drives` over `FIRN_DATA`.
- `firnd server DIR...` and MinIO's other flags and variables are described in [from-minio.md](from-minio.md).
- Missing directories are created. A directory that has other contents, or a drive of another cluster, is rejected by name.
- `{1...4}` stands for 1, 2, 3, 4, also several times in one pattern; `{01...12}` keeps its width. Quote it: some shells expand braces.
- The defaults of `write_memory`, `metadata_cache`, `body_cache`, `connections_max` and `io_threads` are lowered to fit the limits of the
  cgroup and the process ([deploying.md](deploying.md#resource-limits)).
- An upload takes of `write_memory` once its first bytes have come. While others wait for some, clients that send less than 4 KiB a second are
  cut after 3 seconds, and SDKs try again; otherwise 1 KiB a second is enough. XML documents that clients send share another 64 MiB.
- Root user and password have no flag: a process list would show them. Without them the first start makes a pair, shows
  it once on a terminal, or else writes it to the file `root-credentials` (mode 0600) on the first drive, which the banner names.
- The process may have as many files open as its hard limit says (`LimitNOFILE=`, `ulimit -Hn`). What drives and metadata need is set
  aside; `connections_max` is lower where the rest does not suffice, which the log says. A limit that is too low for the drives is refused.
- `nodes` makes a cluster, and then the cluster key, root user and password must be given, the same on every node. A node knows itself
  by `node-id`, by the address of `listen`, by the machine's name (`firn-0` is `firn-0.firn`), or by where the names lead. Without `listen`
  it serves on all addresses, IPv4 and IPv6, on its own port of the list. `drives` (or MINIO_VOLUMES) may name nodes and directories at once:
  `http://firn-{0...3}.firn:9000/data{1...4}`.

```yaml
drives: [ "/mnt/disk{1...6}" ]
erasure: 4+2
listen: 127.0.0.1:9000
domain: s3.example.com
tls_cert: /etc/firn/tls.pem
tls_key: /etc/firn/tls.key
```

## Values

| kind | examples | notes |
|---|---|---|
| size | `1048576`, `512Mi`, `1.5GiB`, `1G` | K, M, G and T are powers of 1000. Ki, Mi, Gi and Ti are powers of 1024. Letter case is ignored. |
| duration | `600`, `30s`, `1h30m`, `90d`, `2w` | A bare number is seconds. `1M` is rejected because it may mean a month. |
| boolean | `true`, `True`, `on`, `yes`, `1` | The opposites are `false`, `off`, `no` and `0`. |
| list | `/a /b`, `/a,/b`, `"/a b" "/c d"` | In the YAML file, also a sequence. |
| path | `~/firn`, `${HOME}/firn`, `"/mnt/disk1/"` | Surrounding white space, quotes and a trailing slash are removed. A pattern such as `{1..4}` or `*` is rejected. |
| secret | `FIRN_ROOT_PASSWORD_FILE=/run/secrets/password` | Surrounding white space is removed. Quotes in a variable or a secret file are part of the secret, with a warning. |

Each of the four secrets (root user, root password, metrics token, cluster key) can come from a file: append `_FILE` to the variable's name.
A relative file name is looked up in `/run/secrets` first.

The YAML file, `MINIO_CONFIG_ENV_FILE` and secret files may be UTF-8 or UTF-16, with or without a byte order mark, with LF, CRLF or CR line
ends, up to 1 MiB. Setting names in them ignore letter case. In the YAML file and the environment file, `${NAME}` and `${NAME:-default}` are
expanded, an unset variable is an error, and `$${` is a literal `${`. A second YAML document, or a key repeated with a different value, is an error.

## Drives created by Firn 0.1.0

Firn 0.1.0 used every value exactly as written. Its drives keep that reading, and each case below logs a warning that names the setting.

| on drives of 0.1.0 | result |
|---|---|
| A drive exists under the literal path, such as `./~/firn` or a name that ends in CR | That path is used. |
| A secret has white space or `${NAME}` in it, or a `_FILE` variable differs from it | The literal secret is used. |
| A cluster's node has `--address` or `--certs-dir` only in `MINIO_OPTS` | They are ignored, so that it matches the other nodes. Use `FIRN_LISTEN` and `FIRN_TLS_CERT`. |
| A setting that 0.1.0 accepted or ignored is an error, such as a repeated key | All settings are read as 0.1.0 read them. |

A node with empty drives tries the literal cluster key if the other nodes reject the normalised one.
)";

/// A table cell: a bar would end it.
std::string cell(std::string_view text) {
  std::string out;
  for (const char c : text) out += c == '|' ? std::string("\\|") : std::string(1, c);
  return out;
}

std::string code(std::string_view text) { return text.empty() ? "" : "`" + cell(text) + "`"; }

}  // namespace

std::string settings_markdown() {
  std::string page(kHead);
  for (const auto& row : kSettings) {
    std::string flag = row.flag.empty() ? "" : "--" + std::string(row.flag);
    if (!flag.empty() && !row.placeholder.empty()) flag += " " + std::string(row.placeholder);
    page += "| " + code(flag) + " | " + code(row.variable) + " | " + code(row.minio) + " | " + code(row.yaml) + " | " +
            code(row.fallback) + " | " + cell(row.help) + " |\n";
  }
  return page + std::string(kTail);
}

}  // namespace firn::config
