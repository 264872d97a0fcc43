"""A user's ETL gets no data of other users, because its owner controls its code and reads its log."""

import json
import subprocess

import pytest

from teams.objects import fill

REFUSAL = "only its owner can apply it"


@pytest.fixture
def owner(admin, bucket, define):
    return admin.add_user(f"--bucket={bucket}=rw", "--etl")


def test_only_the_owner_applies_it(cluster, admin, owner, colleague, bucket, define):
    uri, shared = f"ais://{bucket}", define("cat")
    owner.orlop("etl", "add", "private", "cat")
    fill(owner, bucket, {"raw/a.txt": b"a"})
    owner.orlop("shard", "create", f"{uri}/raw/", f"{uri}/shards/%d.tar")
    path = f"/v1/objects/{bucket}/raw/a.txt"
    requests = [("GET", f"{path}?etl_name=private"), ("GET", f"{path}?etl_name={shared}&etl_pipeline=private"),
                ("PUT", f"{path}?etl_name=private&object_to=ais/@%23/{bucket}/copy"),
                ("GET", f"/v1/objects/{bucket}/shards/0.tar?etl_name=private&archpath=a.txt"),
                ("GET", f"/s3/{bucket}/raw/a.txt?x-orlop-etl=private")]
    for member in cluster.members:
        wires = [account.wire(member) for account in (owner, colleague, admin)]
        for method, target in requests:
            assert [wire.request(method, target, b"")[0] for wire in wires] == [200, 403, 403], target
        assert [wire.request(*requests[0], None, {"Orlop-Relay": "always"})[0] for wire in wires] == [200, 403, 403]
    for words in (("get-batch", "--etl=private", uri, "-", "raw/a.txt"),
                  ("get-batch", "--etl=private", "--missing-ok", uri, "-", "raw/a.txt"),
                  ("etl", "run", f"{shared},private", f"{uri}/raw/", f"{uri}/clean/"),
                  ("etl", "run", "private", f"{uri}/shards/", f"{uri}/small/", "--members=txt")):
        assert REFUSAL in colleague.orlop(*words, status=1).stderr
        owner.orlop(*words)
    download = {"type": "single", "bucket": {"name": bucket, "provider": "ais"}, "object_name": "health",
                "link": f"{cluster.members[0].node.url}/v1/health", "etl_name": "private"}
    assert REFUSAL in admin.wire().request("POST", "/v1/download", json.dumps(download).encode())[2].decode()


def test_event_loops_check_the_owner_too(owner, colleague, bucket, library):
    """They call a C function themselves after it has responded quickly several times."""
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=b"char *orlop_transform(void *e) { return 0; }", check=True)
    owner.orlop("etl", "add", "quick", library)
    fill(owner, bucket, {"a": b"a"})
    wires = owner.wire(), colleague.wire()
    for _ in range(60):
        assert [wire.request("GET", f"/v1/objects/{bucket}/a?etl_name=quick")[0] for wire in wires] == [200, 403]


def test_the_next_owner_of_a_name_sees_no_earlier_errors(admin, owner, bucket, define):
    name = define("sh", "-c", "cat >&2; exit 1")
    fill(admin, bucket, {"a": b"confidential"})
    admin.orlop("cat", f"--etl={name}", f"ais://{bucket}/a", status=1)
    assert "confidential" in admin.orlop("etl", "show", name).stdout
    admin.orlop("etl", "rm", name)
    owner.orlop("etl", "add", name, "cat")
    assert owner.json("etl", "show", name)["obj_errors"] == []
