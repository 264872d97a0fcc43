"""nginx terminates TLS in front of a cluster, configured as docs/deploy/networking.md says."""

import http.client
import json
import shutil
import socket
import ssl
import subprocess

import pytest
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from conftest import client
from lib.node import ROOT, until
from lib.orlop import Cluster, free_port, make_cert
from test_teams import Site, policy, says

OFFICE, STRANGER = "127.0.0.7", "127.0.0.8"  # nginx itself connects from 127.0.0.1
CONFIG = """daemon off; master_process off; pid {dir}/pid; error_log {dir}/log; events {{}}
http {{
    access_log off; client_body_temp_path {dir}; proxy_temp_path {dir}; fastcgi_temp_path {dir}; uwsgi_temp_path {dir}; scgi_temp_path {dir};
    upstream nodes {{ {servers} keepalive 4; }}
    server {{
        listen 127.0.0.1:{secure} ssl; listen 127.0.0.1:{plain};
        ssl_certificate {cert}; ssl_certificate_key {key};
        location / {{ proxy_pass http://nodes; {documented} }}
    }}
}}"""


class Front:
    def __init__(self, site, folder, secure, plain, cert):
        self.site, self.folder, self.secure, self.plain, self.cert = site, folder, secure, plain, cert
        self.key = site.key("root")

    def ask(self, method, path, body=None, source=OFFICE, tls=True, signed=True, **headers):
        port, options = self.secure if tls else self.plain, {"source_address": (source, 0), "timeout": 60}
        if signed:
            request = AWSRequest(method, f"http://127.0.0.1:{port}{path}", data=body)
            S3SigV4Auth(Credentials(*self.key), "s3", "us-east-1").add_auth(request)
            headers = {**request.headers, **headers}
        c = (http.client.HTTPSConnection("127.0.0.1", port, context=ssl.create_default_context(cafile=self.cert), **options) if tls
             else http.client.HTTPConnection("127.0.0.1", port, **options))
        c.request(method, path, body, headers)
        r = c.getresponse()
        r.body = r.read()
        c.close()
        return r


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture(scope="module")
def front(tmp_path_factory):
    folder, secure, plain = tmp_path_factory.mktemp("nginx"), free_port(), free_port()
    cert, key = make_cert(folder)
    documented = [line for line in (ROOT / "docs/deploy/networking.md").read_text().splitlines() if line.startswith(("    proxy_", "    client_max"))]
    with Cluster(2, 2, args=["--trusted-proxies", "127.0.0.1"], faults=False) as c:
        c.rebalanced()
        site = Site(c.proxies[0].port).close()
        servers = " ".join(f"server {p.host}:{p.port};" for p in c.proxies)
        (folder / "conf").write_text(CONFIG.format(dir=folder, servers=servers, secure=secure, plain=plain, cert=cert, key=key, documented=" ".join(documented)))
        with subprocess.Popen([shutil.which("nginx") or "/usr/sbin/nginx", "-e", folder / "log", "-c", folder / "conf"]) as nginx:
            try:
                until("nginx", lambda: listens(plain))
                yield Front(site, folder, secure, plain, cert)
            finally:
                nginx.terminate()


def test_policies_see_the_client(front):
    front.site.bucket("office", *map(str, range(4)))
    rules = policy(says("Deny", "s3:GetObject", "office/*", Principal="*", Condition={"NotIpAddress": {"aws:SourceIp": OFFICE}}),
                   says("Deny", "s3:GetObject", "office/*", Principal="*", Condition={"Bool": {"aws:SecureTransport": False}}))
    front.site.owner.put_bucket_policy(Bucket="office", Policy=json.dumps(rules))
    forged = {"X-Forwarded-For": OFFICE, "X-Forwarded-Proto": "https"}
    token = {"signed": False, "Authorization": "Bearer " + front.site.root}
    for name in range(4):  # through both nodes, and to both targets
        for path, how, good in (f"/s3/office/{name}", {}, (200,)), (f"/v1/objects/office/{name}", token, (301, 307)):
            assert front.ask("GET", path, **how).status in good
            assert front.ask("GET", path, source=STRANGER, **how, **forged).status == 403
            assert front.ask("GET", path, tls=False, **how, **forged).status == 403


def test_uploads_and_their_location(front):
    front.site.bucket("large")
    data = bytes(range(256)) * 8192
    assert front.ask("PUT", "/s3/large/a%20b%2Bc", data).status == 200 and front.ask("GET", "/s3/large/a%20b%2Bc").body == data
    upload = front.site.owner.create_multipart_upload(Bucket="large", Key="parts")["UploadId"]
    etag = front.ask("PUT", f"/s3/large/parts?partNumber=1&uploadId={upload}", b"x").headers["ETag"]
    parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    done = front.ask("POST", f"/s3/large/parts?uploadId={upload}", parts.encode()).body.decode()
    assert f"<Location>https://127.0.0.1:{front.secure}/" in done
    link = client(f"http://127.0.0.1:{front.plain}/s3", *front.key, signature_version="s3v4").generate_presigned_url("get_object", {"Bucket": "large", "Key": "parts"})
    assert front.ask("GET", link[link.index("/s3/"):], tls=False, signed=False).body == b"x"


def test_a_stranger_locks_nobody_out(front):
    front.site.user("ann")

    def login(source, password):
        return front.ask("POST", "/v1/authn/users/ann", json.dumps({"password": password}), source=source, signed=False).status

    assert 429 in (login(STRANGER, "wrong") for _ in range(25))  # each node counts for itself
    assert [login(OFFICE, "secret word") for _ in range(2)] == [200, 200]
