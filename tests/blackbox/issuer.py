"""An OpenID Connect issuer, as far as servers ask one: its description and its keys, by https."""

import contextlib
import functools
import http.server
import json
import select
import socket
import socketserver
import ssl
import subprocess
import threading
import time
import urllib.parse

from lib.tokens import b64


def new_key():
    """The PEM text and the modulus of an RSA key."""
    pem = subprocess.run(["openssl", "genrsa", "2048"], check=True, capture_output=True).stdout
    modulus = subprocess.run(["openssl", "rsa", "-noout", "-modulus"], input=pem, check=True, capture_output=True).stdout
    return pem, bytes.fromhex(modulus.decode().strip().split("=")[1])


@functools.cache
def shared_key(number):
    return new_key()


class Tunnel(socketserver.ThreadingTCPServer):
    """An HTTP proxy that connects every caller to the issuer, unless it refuses."""
    daemon_threads = True

    def __init__(self, issuer):
        super().__init__(("127.0.0.1", 0), None)
        self.to, self.heads, self.refuses = issuer.server.server_address, [], False
        self.url = f"http://me:secret@127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with request.makefile("rb", 0) as lines:
            self.heads.append(b"".join(iter(lambda: lines.readline().rstrip(), b"")))
        request.sendall(b"HTTP/1.1 403 No\r\nContent-Length: 0\r\n\r\n" if self.refuses else b"HTTP/1.1 200 OK\r\n\r\n")
        if self.refuses:
            return
        with socket.create_connection(self.to) as there, contextlib.suppress(OSError):
            while data := (ready := select.select([request, there], [], [])[0][0]).recv(65536):
                (there if ready is request else request).sendall(data)

    def __exit__(self, *args):
        self.shutdown()
        self.server_close()


class Issuer:
    def __init__(self, folder, cert, tls_key):
        self.folder, self.asked, self.keys = folder, [], {}
        self.posts = {}  # path: what answers its form, as (status, JSON)
        self.more = {}  # of its description
        self.proofs = []  # who sent forms
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):
                issuer.asked.append(self.path)
                answer = issuer.answers().get(self.path)
                self.answer(200 if answer else 404, answer)

            def do_POST(self):
                form = self.rfile.read(int(self.headers["Content-Length"])).decode()
                issuer.proofs.append(self.headers["Authorization"])
                self.answer(*issuer.posts[self.path](dict(urllib.parse.parse_qsl(form, strict_parsing=True))))

            def answer(self, status, answer):
                body = json.dumps(answer).encode()
                self.send_response(status)
                self.send_header("Access-Control-Allow-Origin", "*")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *args):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(cert, tls_key)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"https://127.0.0.1:{self.server.server_port}/realm"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def answers(self):
        ends = {"device_authorization_endpoint": self.url + "/device", "token_endpoint": self.url + "/token"} if self.posts else {}
        return {"/realm/.well-known/openid-configuration": {"issuer": self.url, "jwks_uri": self.url + "/keys", **ends, **self.more},
                "/realm/keys": {"keys": [k["jwk"] for k in self.keys.values()]}}

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def add_key(self, kid, shared=False):
        """Generating a key is slow. With `shared`, all issuers of this process have the same first key, the same second key, and so on."""
        pem, n = shared_key(len(self.keys)) if shared else new_key()
        (path := self.folder / f"{kid}.pem").write_bytes(pem)
        self.keys[kid] = {"path": path, "jwk": {"kty": "RSA", "use": "sig", "alg": "RS256", "kid": kid, "n": b64(n), "e": "AQAB"}}

    def token(self, kid, named=None, alg="RS256", **claims):
        claims = {"iss": self.url, "sub": "alice", "exp": int(time.time()) + 600, **claims}
        text = b64(json.dumps({"alg": alg, "kid": named or kid}).encode()) + "." + b64(json.dumps(claims).encode())
        padding = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] if alg.startswith("PS") else []
        signed = subprocess.run(["openssl", "dgst", f"-sha{alg[2:]}", *padding, "-sign", self.keys[kid]["path"]], input=text.encode(), check=True,
                                capture_output=True).stdout
        return text + "." + b64(signed)
