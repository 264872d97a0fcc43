"""Packs what dist/portable/make has built into the wheels `orlop` and `orlop-server`.

    wheels.py VERSION CPU UNPACKED-ARCHIVE MODULE OUT
"""

import pathlib
import re
import subprocess
import sys
import tomllib
from typing import Any

from pyproject_metadata import StandardMetadata
from wheel.wheelfile import WheelFile

ROOT = pathlib.Path(__file__).resolve().parents[2]
GLIBC_MINOR = 28
Files = dict[str, pathlib.Path]


def below(folder: pathlib.Path, prefix: str) -> Files:
    return {f"{prefix}/{path.relative_to(folder)}": path for path in sorted(folder.rglob("*"))
            if path.is_file() and "__pycache__" not in path.parts}


def pack(project: dict[str, Any], tag: str, files: Files, licences: pathlib.Path,
         out: pathlib.Path) -> pathlib.Path:
    metadata = StandardMetadata.from_pyproject({"project": project}, ROOT)
    name = f"{project['name'].replace('-', '_')}-{project['version']}"
    path, info = out / f"{name}-{tag}.whl", f"{name}.dist-info"
    with WheelFile(path, "w") as wheel:
        for inside, file in (files | below(licences, f"{info}/licenses")).items():
            wheel.write(file, inside)
        wheel.writestr(f"{info}/METADATA", bytes(metadata.as_rfc822()))
        wheel.writestr(f"{info}/WHEEL",
                       f"Wheel-Version: 1.0\nGenerator: orlop\nRoot-Is-Purelib: false\nTag: {tag}\n")
        wheel.writestr(f"{info}/entry_points.txt", "".join(
            f"[{group}]\n" + "".join(f"{key} = {value}\n" for key, value in entries.items())
            for group, entries in metadata.entrypoints.items()))
    return path


def audit(wheel: pathlib.Path) -> None:
    said = subprocess.check_output([sys.executable, "-m", "auditwheel", "show", wheel], text=True)
    tag = re.search(r'following platform tag: "manylinux_2_(\d+)_', " ".join(said.split()))
    if not tag or int(tag[1]) > GLIBC_MINOR:
        wheel.unlink()
        sys.exit(f"{wheel.name} requires more than glibc 2.{GLIBC_MINOR}:\n{said}")


def main(version: str, cpu: str, *paths: str) -> None:
    archive, module, out = map(pathlib.Path, paths)
    platform, licences = f"manylinux_2_{GLIBC_MINOR}_{cpu}", archive / "share/doc/orlop"
    client = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"] | {"version": version}
    files = below(ROOT / "python/orlop", "orlop") | {f"orlop/{module.name}": module}
    audit(pack(client, f"cp314-abi3-{platform}", files, licences, out))

    # It does not require `orlop`: pip would look for that name on PyPI.
    server = {"name": "orlop-server", "description": "Orlop's daemon and command line",
              "version": version, "license": client["license"]}
    data = f"orlop_server-{version}.data/data"  # the prefix of the environment
    files = below(archive / "bin", f"{data}/bin") | below(archive / "lib/orlop", f"{data}/lib/orlop")
    audit(pack(server, f"py3-none-{platform}", files, licences, out))


if __name__ == "__main__":
    main(*sys.argv[1:])
