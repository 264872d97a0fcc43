"""A release as Argo CD deploys it: rendered without the cluster and applied, again and again. It also has the default user ID,
master keys, the machine's network, and a certificate that is renewed."""

from __future__ import annotations

import pathlib
import secrets
import ssl
from typing import Any

from bed import NODE, Bed, is_ready
from lib.orlop import ROOT, make_cert, until

NAMESPACE, POD = "rendered", "second-orlop-0"
VALUES = ["replicas=1", "image.pullPolicy=Never", "disks.size=1Gi", "existingSecret=keys", "tls.secretName=tls",
          "masterKeys.secretName=keys", "hostNetwork=true"]


def put_secret(bed: Bed, name: str, data: dict[str, str]) -> None:
    bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": NAMESPACE}, "stringData": data})


def issue(bed: Bed, folder: pathlib.Path) -> str:
    """Stores a new certificate, as cert-manager does, and returns it."""
    folder.mkdir()
    cert, key = make_cert(folder)
    put_secret(bed, "tls", {"tls.crt": cert.read_text(), "tls.key": key.read_text()})
    return str(cert.read_text().strip())


def sync(bed: Bed) -> str:
    manifests = bed.run("helm", "template", "second", ROOT / "dist/helm/orlop", "--namespace", NAMESPACE, "--set", ",".join(VALUES))
    bed.kubectl("apply", "--namespace", NAMESPACE, "-f", "-", stdin=manifests)
    return manifests


def try_rendered_release(bed: Bed, patience: float) -> None:
    def pod() -> Any:
        return bed.get(f"/api/v1/namespaces/{NAMESPACE}/pods/{POD}")

    def served() -> str:
        return ssl.get_server_certificate((NODE, 9000)).strip()

    bed.kubectl("create", "namespace", NAMESPACE)
    put_secret(bed, "keys", {key: secrets.token_hex(32 if key == "keys" else 16) for key in ("join", "token-key", "access-key", "secret-key", "keys")})
    first, manifests = issue(bed, bed.dir / "first"), sync(bed)
    until("a ready pod", lambda: is_ready(pod()), patience, 0.5)
    before = pod()["status"]["containerStatuses"][0]["containerID"]
    assert served() == first
    until("the check", lambda: bed.get(f"/apis/batch/v1/namespaces/{NAMESPACE}/jobs")["items"][0]["status"].get("succeeded"), patience, 0.5)
    assert sync(bed) == sync(bed) == manifests
    renewed = issue(bed, bed.dir / "renewed")
    until("the renewed certificate", lambda: served() == renewed, patience, 1)
    assert is_ready(pod()) and pod()["status"]["containerStatuses"][0]["containerID"] == before, "the node was restarted"
    bed.kubectl("delete", "--namespace", NAMESPACE, "-f", "-", stdin=manifests)
    until("no pod", lambda: not bed.get(f"/api/v1/namespaces/{NAMESPACE}/pods")["items"], patience, 0.5)
