"""How many connections a command opens, and what a restore does when its endpoint is gone."""

import http.server
import json
import threading

OBJECTS = 300


def accepted(admin, cluster):
    total = 0
    for member in cluster.members:
        with admin.wire(member) as w:
            lines = w.expect(w.request("GET", "/metrics"))[2].decode().splitlines()
        total += sum(int(line.split()[-1]) for line in lines if line.startswith("orlop_http_connections_accepted_total"))
    return total


def test_small_uploads_share_their_connections(admin, folder_user, cluster, bucket, tmp_path):
    """Two of three uploads are redirected. A node closes the connection if it redirects a body that was only announced."""
    for i in range(OBJECTS):
        (tmp_path / str(i)).write_text(str(i))
    before = accepted(admin, cluster)
    folder_user.orlop("put", "-r", "-j", "2", tmp_path, f"ais://{bucket}/team/")
    assert 0 < accepted(admin, cluster) - before < OBJECTS / 3
    with folder_user.folder_wire() as w:
        assert len(w.names(bucket)) == OBJECTS


class ListsOnly(http.server.BaseHTTPRequestHandler):
    """Lists deleted objects, and closes the connection of every restore without a response."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        history = [{"version": "2", "modified": "2020-03-01T00:00:00Z", "delete_marker": True},
                   {"version": "1", "modified": "2020-01-01T00:00:00Z", "size": 1}]
        entries = [{"name": f"{i:04}", **entry} for i in range(OBJECTS) for entry in history]
        body = json.dumps({"versioning": "enabled", "versions": entries} if "/versions/" in self.path else {}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.close_connection = True

    def log_message(self, *_):
        pass


def test_a_restore_stops_when_its_endpoint_is_gone(admin):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), ListsOnly) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        done = admin.orlop("--endpoint", f"http://127.0.0.1:{server.server_port}", "versions", "restore", "-r", "-j", "2",
                           "--at", "2020-02-01", "ais://data/", status=5)
        server.shutdown()
    assert 0 < done.stderr.count("orlop: restore ais://") < OBJECTS / 3
    assert done.stderr.count("stopping") == 1 and "to continue:" in done.stderr and f"{OBJECTS} failed" in done.stdout
