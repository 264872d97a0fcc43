"""Clouds as others emulate them: programs of npm, Go and conda-forge, which lie in build/cloud-emulators."""

from __future__ import annotations

import http.client
import json
import os
import pathlib
import shutil
import subprocess
import time
from base64 import b64encode
from email.utils import formatdate

import azure_double
from lib.node import ROOT, scratch, until
from lib.signer import Request as Signed

BUILT = ROOT / "build" / "cloud-emulators"


class Absent(Exception):
    """A program that can not be had here, and why."""


def install(tool: str, program: pathlib.Path, *args: object, **env: str) -> pathlib.Path:
    """The program, which this tool makes unless it is there."""
    if program.exists():
        return program
    if not (found := shutil.which(tool)):
        raise Absent(f"there is no {tool} here")
    BUILT.mkdir(parents=True, exist_ok=True)
    print(f"installing {program.name}", flush=True)
    done = subprocess.run([found, *map(str, args)], cwd=BUILT, env={**os.environ, **env}, capture_output=True, text=True, check=False)
    if done.returncode or not program.exists():
        raise Absent(f"{tool} can not install {program.name}: {done.stderr[-300:].strip()}")
    return program


class Emulator:
    """One program on loopback. `known_by`: what a node is told to reach it at another port, where a relay listens."""

    provider = ""

    def __init__(self, port: int) -> None:
        self.port, self.folder = port, scratch("orlop-emulator-")
        self.process: subprocess.Popen[bytes] | None = None
        try:
            self.start()
        except BaseException:
            self.stop()
            raise

    def command(self) -> list[object]:
        raise NotImplementedError

    def environment(self) -> dict[str, str]:
        return {}

    def known_by(self, port: int) -> dict[str, str]:
        raise NotImplementedError

    def make(self, bucket: str) -> int:
        raise NotImplementedError

    def spawn(self, command: list[object]) -> subprocess.Popen[bytes]:
        env = {**os.environ, "HOME": str(self.folder), **self.environment()}
        with (self.folder / "log").open("ab") as log:
            return subprocess.Popen([str(c) for c in command], cwd=self.folder, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start(self) -> None:
        self.process = self.spawn(self.command())
        until(f"{type(self).__name__} listens", lambda: self.ask("GET", "/")[0] > 0)

    def stop(self) -> None:
        if self.process is not None:
            self.process.terminate()
            self.process.wait()

    def close(self) -> None:
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def ask(self, method: str, path: str, body: bytes = b"", headers: dict[str, str] | None = None) -> tuple[int, bytes]:
        conn = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            conn.request(method, path, body or None, headers or {})
            reply = conn.getresponse()
            return reply.status, reply.read()
        finally:
            conn.close()


class Azurite(Emulator):
    provider = "azure"

    def command(self) -> list[object]:
        program = install("npm", BUILT / "node_modules" / ".bin" / "azurite-blob", "install", "--prefix", ".", "--no-audit", "--no-fund", "azurite@3.35.0")
        return [program, "--blobHost", "127.0.0.1", "--blobPort", self.port, "--location", self.folder, "--disableTelemetry", "--silent"]

    def environment(self) -> dict[str, str]:
        return {"AZURITE_ACCOUNTS": f"{azure_double.ACCOUNT}:{b64encode(azure_double.KEY).decode()}"}

    def known_by(self, port: int) -> dict[str, str]:
        return {"AZURE_STORAGE_ACCOUNT": azure_double.ACCOUNT, "AZURE_STORAGE_KEY": b64encode(azure_double.KEY).decode(),
                "AZURE_STORAGE_SERVICE_ENDPOINT": f"http://127.0.0.1:{port}/{azure_double.ACCOUNT}"}

    def make(self, bucket: str) -> int:
        path, h = f"/{azure_double.ACCOUNT}/{bucket}?restype=container", {"x-ms-date": formatdate(time.time(), usegmt=True), "x-ms-version": "2023-11-03"}
        return self.ask("PUT", path, b"", {**h, "Content-Length": "0", "Authorization": azure_double.shared_key("PUT", path, h)})[0]


class FakeGcs(Emulator):
    provider = "gcp"

    def command(self) -> list[object]:
        program = install("go", BUILT / "bin" / "fake-gcs-server", "install", "github.com/fsouza/fake-gcs-server@v1.56.1", GOBIN=str(BUILT / "bin"))
        here = f"127.0.0.1:{self.port}"
        # Without a port in its public name it is found through a relay, too.
        return [program, "-scheme", "http", "-host", "127.0.0.1", "-port", self.port, "-public-host", "127.0.0.1", "-external-url", f"http://{here}",
                "-backend", "memory", "-log-level", "error"]

    def known_by(self, port: int) -> dict[str, str]:
        return {"STORAGE_EMULATOR_HOST": f"http://127.0.0.1:{port}", "GOOGLE_CLOUD_PROJECT": "p"}

    def make(self, bucket: str) -> int:
        return self.ask("POST", "/storage/v1/b?project=p", json.dumps({"name": bucket}).encode(), {"Content-Type": "application/json"})[0]


class Minio(Emulator):
    provider = "aws"
    keys = ("first-user", "first-secret")

    def command(self) -> list[object]:
        program = install("micromamba", BUILT / "conda" / "bin" / "minio", "create", "-y", "-q", "-p", BUILT / "conda", "-c", "conda-forge", "minio-server")
        (self.folder / "data").mkdir(exist_ok=True)
        return [program, "server", "--quiet", "--address", f"127.0.0.1:{self.port}", "--console-address", "127.0.0.1:0", self.folder / "data"]

    def environment(self) -> dict[str, str]:
        return {"MINIO_ROOT_USER": self.keys[0], "MINIO_ROOT_PASSWORD": self.keys[1], "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}

    def known_by(self, port: int) -> dict[str, str]:
        self.write_keys()
        return {"AWS_SHARED_CREDENTIALS_FILE": str(self.folder / "credentials"), "AWS_CONFIG_FILE": str(self.folder / "none"),
                "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}"}

    def write_keys(self) -> None:
        (self.folder / "credentials").write_text(f"[default]\naws_access_key_id = {self.keys[0]}\naws_secret_access_key = {self.keys[1]}\n")

    def make(self, bucket: str) -> int:
        rq = Signed(f"http://127.0.0.1:{self.port}", "PUT", f"/{bucket}").sign(*self.keys)
        return self.ask("PUT", f"/{bucket}", b"", rq.headers)[0]


class Moto(Emulator):
    """It looks at no signature."""

    provider = "aws"

    def command(self) -> list[object]:
        venv = BUILT / "venv"
        if not (found := shutil.which("moto_server")):
            subprocess.run(["python3", "-m", "venv", str(venv)], check=True)
            found = str(install(str(venv / "bin" / "pip"), venv / "bin" / "moto_server", "install", "-q", "moto[server,s3]==5.2.7"))
        return [found, "-H", "127.0.0.1", "-p", self.port]

    def known_by(self, port: int) -> dict[str, str]:
        return {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": "any", "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}"}

    def make(self, bucket: str) -> int:
        return self.ask("PUT", f"/{bucket}")[0]
