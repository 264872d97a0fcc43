"""Clients that are programs: of Debian, of conda-forge, and made from the folders beside this file."""

import os
import pathlib
import shutil

import in_python

from common import HERE, ROOT, Absent, Place, check_signed, need, run

BUILT = ROOT / "build" / "s3-clients"


def no_path(at: Place) -> None:
    if at.url.endswith("/s3"):
        raise Absent("it knows no path in an endpoint")


# ---- Debian ----

def s3cmd(at: Place) -> None:
    no_path(at)
    tls = [f"--ca-certs={at.ca}"] if at.ca else ["--no-ssl"]
    config = at.back.parent / "s3cfg"
    config.write_text(f"[default]\nsignurl_use_https = {bool(at.ca)}\n")  # the one thing that has no flag
    base = [need("s3cmd"), f"--host={at.host}", f"--host-bucket={at.host}", "--region=us-east-1", "-c", config, *tls,
            f"--access_key={os.environ['AWS_ACCESS_KEY_ID']}", f"--secret_key={os.environ['AWS_SECRET_ACCESS_KEY']}"]
    run(*base, "mb", f"s3://{at.bucket}")
    run(*base, "--multipart-chunk-size-mb=5", "sync", f"{at.files}/", f"s3://{at.bucket}/t/")
    run(*base, "cp", f"s3://{at.bucket}/t/a", f"s3://{at.bucket}/copy")
    check_signed(run(*base, "signurl", f"s3://{at.bucket}/t/sub/ü.txt", "+600"), at.files / "sub/ü.txt")
    run(*base, "sync", f"s3://{at.bucket}/t/", f"{at.back}/")
    run(*base, "rb", "--force", "--recursive", f"s3://{at.bucket}")


def rclone(at: Place) -> None:
    # It refuses a bundle of certificates in the environment.
    env = {**{k: v for k, v in os.environ.items() if k != "AWS_CA_BUNDLE"}, "RCLONE_CONFIG": "/dev/null", "RCLONE_CONFIG_O_TYPE": "s3", "RCLONE_CONFIG_O_PROVIDER": "Other",
           "RCLONE_CONFIG_O_ENV_AUTH": "true", "RCLONE_CONFIG_O_ENDPOINT": at.url}
    cli = need("rclone")
    run(cli, "mkdir", f"o:{at.bucket}", env=env)
    run(cli, "sync", "--s3-upload-cutoff", "5M", "--s3-chunk-size", "5M", at.files, f"o:{at.bucket}/t", env=env)
    run(cli, "check", at.files, f"o:{at.bucket}/t", env=env)
    run(cli, "sync", f"o:{at.bucket}/t", at.back, env=env)
    check_signed(run(cli, "link", f"o:{at.bucket}/t/sub/ü.txt", env=env), at.files / "sub/ü.txt")
    run(cli, "purge", f"o:{at.bucket}", env=env)


# ---- conda-forge ----

def of_conda(program: str) -> str:
    """A program of conda-forge's, which micromamba puts into the build folder."""
    found = BUILT / "conda" / "bin" / program
    if not found.exists():
        run(need("micromamba"), "create", "-y", "-q", "-p", BUILT / "conda", "-c", "conda-forge", "awscli>=2", "minio-client", "restic")
    return str(found)


def aws2(at: Place) -> None:
    in_python.aws(at, of_conda("aws"))


def mc(at: Place) -> None:
    no_path(at)
    env = {**os.environ, "MC_CONFIG_DIR": str(at.back.parent / "mc")}
    if at.ca:
        trusted = at.back.parent / "mc" / "certs" / "CAs"
        trusted.mkdir(parents=True)
        shutil.copy(at.ca, trusted / "server.crt")
    cli = of_conda("mc")
    run(cli, "alias", "set", "o", at.url, os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"], env=env)
    run(cli, "mb", f"o/{at.bucket}", env=env)
    run(cli, "mirror", at.files, f"o/{at.bucket}/t", env=env)
    run(cli, "ilm", "rule", "add", "--expire-days", "30", f"o/{at.bucket}", env=env)
    run(cli, "ilm", "rule", "ls", f"o/{at.bucket}", env=env)
    run(cli, "mirror", f"o/{at.bucket}/t", at.back, env=env)
    run(cli, "rb", "--force", f"o/{at.bucket}", env=env)


def restic(at: Place) -> None:
    env = {**os.environ, "RESTIC_REPOSITORY": f"s3:{at.url}/{at.bucket}/r", "RESTIC_PASSWORD": "x", "RESTIC_CACHE_DIR": str(at.back.parent / "restic"),
           **({"RESTIC_CACERT": at.ca} if at.ca else {})}
    no_path(at)
    cli = of_conda("restic")
    run(cli, "init", env=env)
    run(cli, "backup", ".", env=env, cwd=at.files)
    run(cli, "check", "--read-data", env=env)
    run(cli, "restore", "latest", "--target", at.back, env=env)
    run(cli, "forget", "latest", "--prune", env=env)
    run(in_python.VENV / "bin" / "aws", "s3", "rb", "--force", f"s3://{at.bucket}")


# ---- made here ----

def ask(at: Place, *program: object) -> None:
    run(*program, at.url, at.bucket, at.files, at.back)


def go(kind: str, at: Place) -> None:
    program = BUILT / "go-clients"
    run(need("go"), "build", "-o", program, ".", cwd=HERE / "go")
    ask(at, program, kind)


def go_sdk(at: Place) -> None:
    go("sdk", at)


def go_minio(at: Place) -> None:
    no_path(at)
    go("minio", at)


def js(kind: str, at: Place) -> None:
    folder = BUILT / "js"
    folder.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json", "main.mjs"):
        shutil.copy(HERE / "js" / name, folder / name)
    if not (folder / "node_modules").exists():
        run(need("npm"), "ci", "--no-audit", "--no-fund", cwd=folder)
    ask(at, need("node"), folder / "main.mjs", kind)


def js_sdk(at: Place) -> None:
    js("sdk", at)


def js_minio(at: Place) -> None:
    no_path(at)
    js("minio", at)


def java(kind: str, at: Place) -> None:
    folder = BUILT / "java"
    path = folder / "classpath"
    if not (folder / "Clients.class").exists():
        folder.mkdir(parents=True, exist_ok=True)
        run(need("mvn"), "-q", "-B", "validate", "dependency:build-classpath", f"-Dmdep.outputFile={path}", cwd=HERE / "java")
        run(need("javac"), "-cp", path.read_text(), "-d", folder, HERE / "java" / "src/main/java/Clients.java")
    options: list[object] = []
    if at.ca:
        store = at.back.parent / "trusted"
        run(need("keytool"), "-importcert", "-noprompt", "-file", at.ca, "-keystore", store, "-storepass", "changeit", "-alias", "server")
        options = [f"-Djavax.net.ssl.trustStore={store}", "-Djavax.net.ssl.trustStorePassword=changeit"]
    ask(at, need("java"), *options, "-cp", f"{folder}{os.pathsep}{pathlib.Path(path).read_text()}", "Clients", kind)


def java_sdk(at: Place) -> None:
    java("sdk", at)


def java_minio(at: Place) -> None:
    no_path(at)
    java("minio", at)


def s3a(at: Place) -> None:
    java("s3a", at)


ALL = (s3cmd, rclone, aws2, mc, restic, go_sdk, go_minio, js_sdk, js_minio, java_sdk, java_minio, s3a)
