"""AIStore's Python SDK uploads streams and empty files, by every path to a cluster.

Over HTTPS it first sends a PUT without a body, which must never be stored."""

import contextlib
import shutil
import socket
import subprocess

import pytest
from aistore.sdk import Client

from lib.node import ROOT, until
from lib.orlop import Node, free_port

NGINX = """daemon off; master_process off; pid {dir}/pid; error_log {dir}/log; events {{}}
http {{
    access_log off; client_body_temp_path {dir}; proxy_temp_path {dir};
    fastcgi_temp_path {dir}; uwsgi_temp_path {dir}; scgi_temp_path {dir};
    upstream nodes {{ {servers} keepalive 4; }}
    server {{
        listen 127.0.0.1:{port} ssl; ssl_certificate {cert}; ssl_certificate_key {key};
        location / {{ proxy_pass {scheme}://nodes; {documented} }}
    }}
}}"""


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def tls_proxy(folder, cluster, urls):
    """nginx with the manual's settings, which takes the nodes in turn."""
    manual = "".join(page.read_text() for page in (ROOT / "docs/deploy").glob("*.md")).splitlines()
    documented = {line for line in manual if line.startswith(("    proxy_", "    client_max"))}
    cert, key = (cluster.args[cluster.args.index(option) + 1] for option in ("--tls-cert", "--tls-key"))
    port = free_port()
    (folder / "conf").write_text(NGINX.format(
        dir=folder, port=port, cert=cert, key=key, documented=" ".join(documented), scheme=urls[0].split(":")[0],
        servers=" ".join(f"server {url.split('//')[1]};" for url in urls)))
    command = [shutil.which("nginx") or "/usr/sbin/nginx", "-e", folder / "log", "-c", folder / "conf"]
    with subprocess.Popen(command) as nginx:
        try:
            until("nginx", lambda: listens(port))
            yield f"https://127.0.0.1:{port}"
        finally:
            nginx.terminate()


@pytest.fixture
def sdk(user, monkeypatch):
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", user.ca_file)
    return lambda url, token=user.token: Client(url, ca_cert=user.ca_file, token=token, timeout=(10, 60))


def check_uploads(bucket, folder):
    """The names have several owners, and some of them need escaping."""
    (empty := folder / "empty").touch()
    pieces = [bytes([n]) * 100_000 for n in range(3)]
    for name in (f"team/{stem}{n}" for stem in ("o", "a b") for n in range(4)):
        writer, read = bucket.object(name).get_writer(), lambda name=name: bucket.object(name).get_reader().read_all()
        writer.put_content(b"old")
        assert read() == b"old"
        writer.put_content(iter(pieces))
        assert read() == b"".join(pieces), "a generator"
        writer.put_file(empty)
        assert read() == b"", "an empty file"
        with subprocess.Popen(["printf", "piped"], stdout=subprocess.PIPE) as source:
            writer.put_content(source.stdout)
        assert read() == b"piped"
        writer.put_content(b"")
        assert read() == b""
    writer = bucket.object("team/appended").get_writer()
    writer.append_content(b"", writer.append_content(iter([b"b"]), writer.append_content(b"a")), flush=True)
    upload = bucket.object("team/parts").multipart_upload().create()
    upload.add_part(1).put_content(iter(pieces))
    upload.add_part(2).put_content(b"end")
    upload.complete()
    bucket.object("team/appended").copy(bucket.object("team/copy"))
    assert bucket.object("team/copy").get_reader().read_all() == b"ab"
    assert bucket.object("team/parts").get_reader().read_all() == b"".join(pieces) + b"end"


def test_at_a_node(cluster, folder_user, sdk, bucket, tmp_path):
    check_uploads(sdk(cluster.members[0].node.url, folder_user.token).bucket(bucket), tmp_path)


@pytest.mark.parametrize("trusted", [False, True])
def test_at_a_gateway(add_gateway, sdk, bucket, tmp_path, trusted):
    check_uploads(sdk(add_gateway(trusted).start().node.url).bucket(bucket), tmp_path)


def test_behind_a_proxy_that_ends_tls(cluster, sdk, bucket, tmp_path):
    with tls_proxy(tmp_path, cluster, [m.node.url for m in cluster.members]) as url:
        check_uploads(sdk(url).bucket(bucket), tmp_path)


def test_a_node_without_tls_behind_such_a_proxy(cluster, sdk, tmp_path):
    with Node() as node, tls_proxy(tmp_path, cluster, [node.url]) as url:
        check_uploads(sdk(url, None).bucket("plain").create(), tmp_path)


@pytest.mark.own_cluster(secure=False, faults=False)
def test_without_tls(cluster, tmp_path):
    """The SDK sends no probe here, but cannot repeat a stream after a redirect."""
    check_uploads(Client(cluster.members[0].node.url).bucket("plain").create(), tmp_path)


def test_a_probe_stores_and_permits_nothing(user, bucket, cluster):
    with user.wire() as w:
        w.expect(w.put(bucket, "o", b"old"))
        w.conn.request("PUT", w.path(bucket, "o"), b"", {"User-Agent": "ais/python/2.3.0"})
        with w.conn.getresponse() as probe:
            assert (probe.status, probe.read()) == (307, b"")
        target = probe.headers["Location"].removeprefix(cluster.members[0].node.url)
        w.conn.request("PUT", target, b"", {"User-Agent": "ais/python/2.3.0"})
        with w.conn.getresponse() as without_token:
            assert without_token.status == 401, without_token.read()
        w.close()
        assert w.get(bucket, "o")[2] == b"old"
        w.expect(w.put(bucket, "o", b""))
        assert w.expect(w.get(bucket, "o"))[2] == b"", "another client's empty object"
