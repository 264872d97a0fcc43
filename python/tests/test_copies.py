"""A frozen table is readable from a backup or a copy of its bucket, and never from other data."""

import json
import pickle
import re

import in_a_folder
import pytest
from corpora import jsonl, keep_versions

import orlop
from orlop.__main__ import main
from orlop.corpus import load

bucket = in_a_folder.bucket
ROWS = [{"id": n, "text": f"{n:04}" * 25} for n in range(1000)]


def upload_in_parts(node, bucket, rows):
    wire, path = node.wire(), f"/s3/{bucket.uri[6:]}/f/a%20b.jsonl"
    upload = re.search(rb"<UploadId>(.*)</UploadId>", wire.expect(wire.request("POST", f"{path}?uploads"))[2])[1].decode()
    headers = wire.expect(wire.request("PUT", f"{path}?partNumber=1&uploadId={upload}", jsonl(rows)))[1]
    etag = {key.lower(): value for key, value in headers.items()}["etag"]
    parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    wire.expect(wire.request("POST", f"{path}?uploadId={upload}", parts.encode()))
    assert not bucket.info("f/a b.jsonl").checksum


def freeze(bucket):
    return orlop.freeze(f"{bucket.uri}/f", f"{bucket.uri}/f.frozen", unit="lines", replace=True, **bucket._options)


def edited():
    """The same size and fingerprint."""
    return [{**row, "text": "x" * 100} if row["id"] == 250 else row for row in ROWS]


@pytest.mark.parametrize("way", ["backup", "backup with an earlier version", "copy"])
def test_a_file_in_parts_is_recognized_in_a_copy(site, bucket, tmp_path, way):
    keep_versions(site, bucket) if "version" in way else None
    upload_in_parts(site, bucket, ROWS)
    digest, name = load(freeze(bucket))._order.digest, f"{bucket.whole.uri[6:]}-copy"
    if "version" in way:
        upload_in_parts(site, bucket, edited())
    if way == "copy":
        site.user.orlop("cp", "-r", f"{bucket.uri}/", f"{site.folder(name).uri}/")
    else:
        site.admin.orlop("backup", bucket.whole.uri, tmp_path / "backup", "--no-state")
        site.admin.orlop("restore", tmp_path / "backup", f"{bucket.whole.uri}=ais://{name}")
        site.allow(name)
    copy = in_a_folder.Folder(orlop.Bucket(f"ais://{name}"))
    table = orlop.Frozen(f"{copy.uri}/f.frozen", bucket=copy.whole.uri, endpoint=site.url)
    assert list(load(table)) == ROWS and load(table)._order.digest == digest
    if "version" not in way:
        upload_in_parts(site, copy, edited())
        with pytest.raises(orlop.Changed):
            list(load(table))


def test_an_earlier_set_accepts_a_fingerprint_only_on_request(site, bucket, monkeypatch, capsys):
    upload_in_parts(site, bucket, ROWS)
    with monkeypatch.context() as patch:
        patch.setattr("orlop.frozen._record_s3_etags", lambda *arguments: None)
        earlier = freeze(bucket)
    copy = site.folder(f"{bucket.whole.uri[6:]}-copy")
    site.user.orlop("cp", "-r", f"{bucket.uri}/", f"{copy.uri}/")
    again = freeze(bucket)
    assert again.digest != earlier.digest and load(again)._order.digest == load(earlier)._order.digest
    bucket.delete("f/a b.jsonl")

    uri = f"{copy.uri}/f.frozen"
    with pytest.raises(orlop.Changed, match="accept_fingerprints=True"):
        list(load(uri, endpoint=site.url))
    accepting = pickle.loads(pickle.dumps(orlop.Frozen(uri, accept_fingerprints=True, endpoint=site.url)))
    assert list(load(accepting)) == ROWS
    assert main(["check", uri, "--endpoint", site.url, "--accept-fingerprints", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["current"] == 1
    upload_in_parts(site, copy, ROWS[::-1])
    with pytest.raises(orlop.Changed, match="restore it"):
        list(load(accepting))
