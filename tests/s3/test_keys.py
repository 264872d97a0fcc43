"""Keys in the cluster's state: made and removed by the command, good and bad at every node at once."""

import json
import subprocess

from conftest import ACCESS, anonymous, client, refusal
from lib.orlop import ROOT, Node, until

ORLOP = ROOT / "build/release/orlop"


def orlop(native, *args, secret=None, fails=0):
    p = subprocess.run([ORLOP, "--endpoint", native, "--json", "s3", "key", *args], capture_output=True, text=True, input=secret)
    assert p.returncode == fails, p.stderr
    return [json.loads(line) for line in p.stdout.splitlines()] if args[0] == "ls" else json.loads(p.stdout or "null")


def test_a_key_holds_at_all_nodes(cluster):
    first, second = (f"http://{p.host}:{p.port}" for p in cluster.proxies)
    made = orlop(first, "add", "ann", "--display-name", "Ann of the lab")
    assert made["user"] == "ann" and len(made["secret_key"]) == 40
    for native in (first, second):
        s3 = client(native + "/s3", made["access_key"], made["secret_key"])
        assert s3.list_buckets()["Owner"]["DisplayName"] == "Ann of the lab"
        wrong = client(native + "/s3", made["access_key"], made["secret_key"] + "x")
        assert refusal(wrong.list_buckets) == ("SignatureDoesNotMatch", 403)
        assert [k["access_key"] for k in orlop(native, "ls", "ann")] == [made["access_key"]]
    orlop(second, "rm", made["access_key"])
    for native in (first, second):
        s3 = client(native + "/s3", made["access_key"], made["secret_key"])
        assert refusal(s3.list_buckets) == ("InvalidAccessKeyId", 403)


def test_pairs_that_are_given(cluster):
    native = f"http://127.0.0.1:{cluster.proxies[0].port}"
    orlop(native, "add", "bob", "--access-key", "BOB", "--secret-file", "-", secret="correct horse\n")
    assert client(native + "/s3", "BOB", "correct horse").list_buckets()["Owner"]["ID"] == "bob"
    assert "secret" not in json.dumps(orlop(native, "ls"))
    orlop(native, "add", "eve", "--access-key", "BOB", fails=1)
    orlop(native, "add", "not a name", fails=1)
    orlop(native, "add", "bob", "--secret-file", "-", secret="short", fails=1)
    orlop(native, "rm", "BOB")
    orlop(native, "rm", "BOB", fails=3)
    orlop(native, "rm", ACCESS, fails=3)  # of the nodes' environment


def test_no_key_is_no_open_door(monkeypatch):
    """Nobody is asked before there is a key; everybody is when the last one has gone."""
    monkeypatch.delenv("ORLOP_ACCESS_KEY")
    monkeypatch.delenv("ORLOP_SECRET_KEY")
    with Node() as server:
        nobody = anonymous(server.url + "/s3")
        nobody.create_bucket(Bucket="open")
        made = orlop(server.url, "add", "ann")
        assert refusal(nobody.list_buckets) == ("AccessDenied", 403)
        orlop(server.url, "rm", made["access_key"])
        assert refusal(nobody.list_buckets) == ("AccessDenied", 403)


def kept(server, secret):
    """Which copies of the cluster's state on the node's disk hold this text. A slow disk gets its copy after the answer."""
    return [secret.encode() in f.read_bytes() for f in sorted(server.base.rglob("state.json"))]


def test_secrets_are_sealed(monkeypatch, tmp_path):
    """With a file of keys; one that was made before is taken as it is, and sealed with the next change."""
    monkeypatch.delenv("ORLOP_ACCESS_KEY")
    monkeypatch.delenv("ORLOP_SECRET_KEY")
    file = tmp_path / "seal"
    file.write_text("5a" * 32)
    file.chmod(0o600)
    with Node() as server:
        old = orlop(server.url, "add", "old")
        until("the state in both places", lambda: kept(server, old["secret_key"]) == [True, True])
        server.stop()
        server.args = ["--s3-seal-keys", str(file)]
        server.start()
        client(server.url + "/s3", old["access_key"], old["secret_key"]).list_buckets()
        new = orlop(server.url, "add", "new")
        until("the new key in both places", lambda: kept(server, new["access_key"]) == [True, True])
        for made in (old, new):
            assert kept(server, made["secret_key"]) == [False, False]
            client(server.url + "/s3", made["access_key"], made["secret_key"]).list_buckets()
        server.stop()
        file.write_text("a5" * 32)  # another file: nobody gets in, and the log says why
        server.start()
        assert refusal(client(server.url + "/s3", old["access_key"], old["secret_key"]).list_buckets) == ("InvalidAccessKeyId", 403)
        assert "no key of --s3-seal-keys opens it" in server.log()


def test_owners_are_named(cluster):
    """What a guest lists and uploads is the bucket's owner's; who began an upload is told beside."""
    native = f"http://127.0.0.1:{cluster.proxies[0].port}"
    made = {who: orlop(native, "add", who, "--display-name", who.title()) for who in ("host", "guest")}
    host, guest = (client(native + "/s3", m["access_key"], m["secret_key"]) for m in made.values())
    host.create_bucket(Bucket="hosted")
    allow = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "s3:*", "Resource": ["arn:aws:s3:::hosted", "arn:aws:s3:::hosted/*"]}
    host.put_bucket_policy(Bucket="hosted", Policy=json.dumps({"Version": "2012-10-17", "Statement": [allow]}))
    guest.put_object(Bucket="hosted", Key="o", Body=b"1")
    assert guest.list_objects(Bucket="hosted")["Contents"][0]["Owner"]["ID"] == "host"
    begun = {name: s3.create_multipart_upload(Bucket="hosted", Key=name)["UploadId"] for name, s3 in (("host", host), ("guest", guest))}
    for s3 in (host, guest):
        for upload in s3.list_multipart_uploads(Bucket="hosted")["Uploads"]:
            assert (upload["Initiator"]["ID"], upload["Owner"]["ID"]) == (upload["Key"], "host")
            parts = s3.list_parts(Bucket="hosted", Key=upload["Key"], UploadId=upload["UploadId"])
            assert (parts["Initiator"]["DisplayName"], parts["Owner"]["DisplayName"]) == (upload["Key"].title(), "Host")
    part = guest.upload_part(Bucket="hosted", Key="guest", UploadId=begun["guest"], PartNumber=1, Body=b"2")
    guest.complete_multipart_upload(Bucket="hosted", Key="guest", UploadId=begun["guest"],
                                    MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    assert [u["Key"] for u in host.list_multipart_uploads(Bucket="hosted")["Uploads"]] == ["host"]
    host.abort_multipart_upload(Bucket="hosted", Key="host", UploadId=begun["host"])
