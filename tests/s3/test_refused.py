"""What S3 has and we do not: refused by name, never taken for the plain operation."""

import pytest

from conftest import ACCESS, SECRET
from lib.signer import Request

# sub-resource, methods; of buckets, then of objects
BUCKET = {"accelerate": "P", "analytics": "GPD", "inventory": "GPD", "intelligent-tiering": "GPD", "metadataConfiguration": "GOD", "metadataTable": "GOD",
          "metadataInventoryTable": "P", "metadataJournalTable": "P", "metrics": "GPD", "abac": "GP",
          "requestPayment": "P", "session": "G", "website": "PD", "default-storage-class": "GP"}
OBJECT = {"restore": "O", "select": "O", "torrent": "G", "encryption": "P", "annotation": "GPD", "part": "G"}
METHODS = {"G": "GET", "P": "PUT", "O": "POST", "D": "DELETE"}
HEADERS = ["x-amz-mfa",
           "x-amz-server-side-encryption-context"]


@pytest.fixture
def ask(endpoint, s3, bucket):
    s3.put_object(Bucket=bucket, Key="it", Body=b"stays")
    base, _, mount = endpoint.removeprefix("http://").partition("/")

    def send(method, key, query=None, headers=None):
        return Request("http://" + base, method, f"/{mount}/{bucket}{key}".replace("//", "/"), query, headers).sign(ACCESS, SECRET).send()[:2]

    yield send
    assert s3.get_object(Bucket=bucket, Key="it")["Body"].read() == b"stays"


def test_sub_resources(ask):
    rows = [(METHODS[m], "", name) for name, methods in BUCKET.items() for m in methods]
    rows += [(METHODS[m], "/it", name) for name, methods in OBJECT.items() for m in methods]
    answers = {row: ask(row[0], row[1], {row[2]: ""}) for row in rows}
    assert {row: a for row, a in answers.items() if a != (501, "NotImplemented")} == {}


def test_headers(ask):
    answers = {name: ask("PUT", "/it", headers={name: "1"}) for name in HEADERS}
    assert {name: a for name, a in answers.items() if a != (501, "NotImplemented")} == {}
    assert ask("PUT", "/it", headers={"x-amz-server-side-encryption": "aws:kms:dsse"}) == (501, "NotImplemented")
    assert ask("PUT", "/it", headers={"x-amz-storage-class": "GLACIER"}) == (400, "InvalidStorageClass")
