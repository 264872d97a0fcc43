"""A cloud that is a double, and a node that has it as its backend."""

from __future__ import annotations

import json
import pathlib
import random
import ssl
import subprocess
from base64 import b64encode
from urllib.parse import quote

import aws_double
import azure_double
import gcs_double
import oci_double
from double import Blob, Double, Request
from lib.orlop import Node, Wire, free_port, scratch_until_exit
from lib.values import Bytes


def make_key() -> tuple[str, int]:
    """A private key, and the modulus by which a double knows it."""
    key = subprocess.run(["openssl", "genrsa", "2048"], check=True, capture_output=True, text=True).stdout
    modulus = subprocess.run(["openssl", "rsa", "-noout", "-modulus"], input=key, check=True, capture_output=True, text=True).stdout
    return key, int(modulus.strip().partition("=")[2], 16)


def oci_environment(port: int) -> dict[str, str]:
    """A user, as the file of Oracle's tools has him."""
    folder = scratch_until_exit("orlop-oci-")
    key, oci_double.Oci.modulus = make_key()
    tenancy, user, fingerprint = oci_double.KEY_ID.split("/")
    (folder / "key.pem").write_text(key)
    (folder / "config").write_text(f"[DEFAULT]\nuser={user}\ntenancy = {tenancy}\nregion=eu-frankfurt-1\n"
                                   f"key_file=~/key.pem\n\n[OTHER]\nfingerprint={fingerprint}\n")
    return {"HOME": str(folder), "OCI_CLI_CONFIG_FILE": str(folder / "config"), "OCI_CLI_PROFILE": "OTHER",
            "OCI_CLI_ENDPOINT": f"http://127.0.0.1:{port}"}


def gcp_environment(port: int) -> dict[str, str]:
    """A service account with a key of its own, whose tokens the double gives."""
    folder = scratch_until_exit("orlop-gcp-")
    key, gcs_double.Gcs.modulus = make_key()
    (folder / "key.json").write_text(json.dumps({
        "type": "service_account", "project_id": "proj-a", "private_key_id": "k1", "private_key": key,
        "client_email": "svc@proj-a.iam.gserviceaccount.com", "token_uri": f"http://127.0.0.1:{port}/token"}))
    return {"GOOGLE_APPLICATION_CREDENTIALS": str(folder / "key.json"), "CLOUDSDK_API_ENDPOINT_OVERRIDES_STORAGE": f"http://127.0.0.1:{port}/storage/v1/"}


def azure_environment(port: int) -> dict[str, str]:
    return {"AZURE_STORAGE_ACCOUNT": azure_double.ACCOUNT, "AZURE_STORAGE_KEY": b64encode(azure_double.KEY).decode(),
            "AZURE_STORAGE_SERVICE_ENDPOINT": f"http://127.0.0.1:{port}/{azure_double.ACCOUNT}"}


KINDS = {"azure": (azure_double.Azure, azure_environment), "gcp": (gcs_double.Gcs, gcp_environment),
         "oci": (oci_double.Oci, oci_environment)}


class Place:
    """One cloud, a node that has it as its backend, and a bucket in both."""

    def __init__(self, provider: str, seed: int, other: type[Request] | None = None, env: dict[str, str] | None = None) -> None:
        """other: a double that does some of it in its own way. env: variables that replace the usual ones."""
        handler, environment = (aws_double.Aws, self.aws_environment) if provider == "aws" else KINDS[provider]
        self.provider, self.rng, self.bytes = provider, random.Random(seed), Bytes(seed)
        port = free_port()
        self.cloud = Double(port, other or handler, seed)
        self.node = Node(2, env={**environment(port), **(env or {})}).start()
        self.wire: Wire = self.node.wire()
        self.wire.expect(self.wire.action("PUT", "/v1/cluster", "set-config", {"backend": {provider: {}}}))

    def aws_environment(self, port: int) -> dict[str, str]:
        keys = aws_double.give(self.cloud, "e")
        return {"HOME": str(scratch_until_exit("orlop-aws-")), "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_ACCESS_KEY_ID": keys["AccessKeyId"],
                "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"], "AWS_SESSION_TOKEN": keys["SessionToken"]}

    def close(self) -> None:
        self.node.stop()
        self.node.remove()
        self.cloud.close()

    def bucket(self, name: str) -> dict[str, Blob]:
        return self.cloud.buckets.setdefault(name, {})

    def at(self, bucket: str, name: str, more: str = "") -> str:
        return f"/v1/objects/{bucket}/{quote(name, safe='/')}?provider={self.provider}{more}"

    def of(self, bucket: str) -> str:
        return f"/v1/buckets/{bucket}?provider={self.provider}"

    def evict(self, bucket: str) -> None:
        self.wire.expect(self.wire.action("DELETE", self.of(bucket) + "&keep_bck_md=true", "evict-remote-bck"))

    def listed(self, bucket: str, token: str = "", **msg: object) -> list[str]:
        out: list[str] = []
        while True:
            asked = {"props": "name,size", "continuation_token": token, **msg}
            page = json.loads(self.wire.expect(self.wire.action("GET", self.of(bucket), "list", asked))[2])
            out += [e["name"] for e in page["entries"] or []]
            token = page["continuation_token"]
            if not token:
                return out


def of_store(port: int) -> dict[str, str]:
    """Where objects lie, and no word of who we are. Who asks for that where he should not finds the same double."""
    here = f"http://127.0.0.1:{port}"
    return {**of_machine(port), "HOME": str(scratch_until_exit("orlop-nobody-")), "AWS_ENDPOINT_URL": here, "GOOGLE_CLOUD_PROJECT": "proj-a",
            "CLOUDSDK_API_ENDPOINT_OVERRIDES_STORAGE": here, "AZURE_STORAGE_ACCOUNT": azure_double.ACCOUNT,
            "AZURE_STORAGE_SERVICE_ENDPOINT": f"{here}/{azure_double.ACCOUNT}", "OCI_CLI_ENDPOINT": here}


def of_machine(port: int) -> dict[str, str]:
    """All metadata addresses there are: none is left to its default."""
    here = f"http://127.0.0.1:{port}"
    return {"AWS_EC2_METADATA_SERVICE_ENDPOINT": here + "/", "GCE_METADATA_HOST": f"127.0.0.1:{port}", "AZURE_POD_IDENTITY_AUTHORITY_HOST": here,
            "OCI_METADATA_BASE_URL": here + "/opc/v2", "OCI_SDK_AUTH_CLIENT_REGION_URL": here}


def use(provider: str, w: Wire) -> int:
    w.expect(w.action("PUT", "/v1/cluster", "set-config", {"backend": {provider: {}}}))
    return w.request("PUT", f"/v1/objects/b/o?provider={provider}", b"1")[0]


def by_tls(cert: pathlib.Path, key: pathlib.Path) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert, key)
    return context
