"""No way to delete an object destroys the snapshots of an Azure blob, and each reports the refusal."""

import contextlib
import json

import pytest
from botocore.exceptions import ClientError

import azure_double
from double import Blob, Double
from lib.cluster import Cluster
from lib.node import free_port
from place import azure_environment

CAUSE = "409 SnapshotsPresent: the blob has snapshots"


@pytest.fixture(scope="module")
def cloud():
    with contextlib.closing(Double(free_port(), azure_double.Azure, 1)) as double:
        yield double


@pytest.fixture(scope="module")
def shared_cluster(cloud):
    with pytest.MonkeyPatch.context() as patch:
        for name, value in azure_environment(cloud.port).items():
            patch.setenv(name, value)
        with Cluster(0, 0, both=2, mountpaths=1, secure=True, faults=False) as started:
            started.admin("set-config", {"backend": {"azure": {}}})
            yield started.rebalanced()


def native(admin, name):
    with admin.wire() as w:
        status, _, body = w.request("DELETE", f"/v1/objects/{name}/saved?provider=azure")
    assert status == 403
    return body.decode()


def job(admin, name):
    with admin.wire() as w:
        message = json.dumps({"action": "delete-listrange", "value": {"objnames": ["saved"]}})
        started = w.expect(w.request("DELETE", f"/v1/buckets/{name}?provider=azure", message))[2].decode()
    return failure(admin, "job", "wait", started)


def s3_object(admin, name):
    with pytest.raises(ClientError, match="AccessDenied") as refusal:
        admin.s3().delete_object(Bucket=name, Key="saved")
    return str(refusal.value)


def s3_objects(admin, name):
    result = admin.s3().delete_objects(Bucket=name, Delete={"Objects": [{"Key": "saved"}, {"Key": "plain"}]})
    assert [deleted["Key"] for deleted in result["Deleted"]] == ["plain"]
    return result["Errors"][0]["Message"]


def folder(admin, name):
    return failure(admin, "rm", "-r", f"az://{name}/")


def rename(admin, name):
    return failure(admin, "mv", f"az://{name}/saved", f"az://{name}/moved")


def failure(admin, *words):
    done = admin.orlop(*words, status=None)
    assert done.returncode != 0, done
    return done.stdout + done.stderr


@pytest.mark.parametrize("delete", [native, job, s3_object, s3_objects, folder, rename])
def test_snapshots_survive(cloud, admin, delete):
    name = delete.__name__.replace("_", "-")
    cloud.buckets[name], cloud.modes["snapshots"] = {}, {"saved"}
    for key in "saved", "plain":
        cloud.put(name, key, Blob(b"data"))
    admin.orlop("bucket", "create", f"az://{name}")
    assert admin.orlop("cat", f"az://{name}/saved").stdout == "data"

    assert CAUSE in delete(admin, name)
    assert cloud.modes["snapshots"] == {"saved"}
    assert admin.orlop("cat", f"az://{name}/saved").stdout == "data"

    cloud.modes["snapshots"].clear()
    admin.orlop("rm", f"az://{name}/saved")
    assert "saved" not in cloud.buckets[name]
