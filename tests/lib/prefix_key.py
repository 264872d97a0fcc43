"""A client that has rights on prefixes only, and so lacks HEAD-BUCKET."""

import pathlib
import re
import subprocess

from lib.orlop import BINARY, scratch_until_exit


def restrict(url: str, *prefixes: str) -> pathlib.Path:
    """Makes an open node require tokens. Returns a token file for these prefixes."""

    def run(*words: object) -> str:
        command = [pathlib.Path(BINARY).with_name("orlop"), "--endpoint", url, *map(str, words)]
        return subprocess.check_output(command, text=True)

    file = scratch_until_exit("orlop-token-") / "secret"
    file.touch(0o600)
    file.write_text("the password of root")
    run("user", "add", "root", "--admin", "--password-file", file)
    file.write_text(run("login", "root", "--password-file", file))
    run("--token-file", file, "config", "set", "auth.client_auth_required=true")
    key = run("--token-file", file, "s3", "key", "add", "team", "--yes", *(f"--prefix={p}=rw" for p in prefixes))
    file.write_text(":".join(re.findall(r"^(?:access|secret) key\S* +(\S+)", key, re.M)))
    return file
