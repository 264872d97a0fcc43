"""One worker for a class that a client has sent (aistore's Etl.init_class). The node runs it by `python3 -c`.

It handles one object at a time, so the node knows which object a crash or a hang belongs to. Standard input and output
carry the protocol of caller.h. A class that needs its web server gets it, on a port of this worker's own.
"""

import base64
import contextlib
import faulthandler
import importlib.metadata
import os
import re
import shutil
import socket
import struct
import subprocess
import sys
import threading
import time
import traceback
import urllib.parse
from typing import Any, BinaryIO, NoReturn

PROGRAMS = "/tmp/bin"
HEAD = struct.Struct("=QII")  # struct etl_question and struct etl_answer
DROP = b"orlop:drop"  # ORLOP_ETL_DROP


def fail(why: str) -> NoReturn:
    print(why, flush=True)
    sys.exit(1)


def check_python() -> None:
    """A class travels as bytecode, which crashes an interpreter of another version."""
    image, own = os.environ["ORLOP_IMAGE"], "{}.{}".format(*sys.version_info)
    sent = re.search(r":(\d+\.\d+)", image)
    if sent and sent[1] != own:
        fail(
            f"The class was sent by Python {sent[1]}, and this node runs it with Python {own}. Send it from "
            f'Python {own}, or add the interpreter to "images" in the --etl file, under the name "{image}".'
        )


def check_requirement(text: str, extra: str = "") -> None:
    from packaging.requirements import InvalidRequirement, Requirement

    try:
        wanted = Requirement(text)
    except InvalidRequirement:
        fail(f'"{text}" is not a Python requirement, such as pillow>=10')
    if wanted.marker and not wanted.marker.evaluate({"extra": extra}):
        return
    try:
        installed = importlib.metadata.distribution(wanted.name)
    except importlib.metadata.PackageNotFoundError:
        fail(f"The Python package {text} is not installed on this node")
    if not wanted.specifier.contains(installed.version, prereleases=True):
        fail(f"The class requires {text}, and this node has {wanted.name} {installed.version}")
    for name in wanted.extras - {extra}:
        for other in installed.requires or []:
            if "extra" in other.partition(";")[2]:
                check_requirement(other, name)


def listed(name: str) -> list[str]:
    """A comma inside a requirement, as in a[b,c]>=1,<2, separates nothing."""
    words = re.split(r",(?!\s*[<>=!~])(?![^\[]*\])", os.environ.get(name, ""))
    return [word.strip() for word in words if word.strip()]


def output_of(*command: str) -> str:
    path = os.environ["PATH"] + ":/usr/bin:/usr/sbin:/sbin"
    program = shutil.which(command[0], path=path)
    return subprocess.run([program, *command[1:]], capture_output=True, text=True, check=False).stdout if program else ""


def programs_of(package: str) -> list[str]:
    """A name that dpkg does not know may be a program or a library that was installed in another way."""
    name, _, pin = package.partition("=")
    states = output_of("dpkg-query", "-W", "-f", "${db:Status-Status} ${Version}\n", "--", name)
    versions = re.findall(r"^installed (\S+)", states, re.MULTILINE)
    if pin and not any(re.fullmatch(re.escape(pin).replace(r"\*", ".*"), v) for v in versions):
        fail(f"The class requires {package}, and this node has {' '.join(versions) or 'no such Debian package'}")
    files = output_of("dpkg-query", "-L", "--", name).splitlines() if versions else []
    found = [f for f in files if re.search(r"/s?bin/[^/]+$", f)]
    if program := shutil.which(name):
        found.insert(0, program)
    library = re.compile(rf"^\s*{re.escape(name)}\.so", re.MULTILINE | re.IGNORECASE)
    if not versions and not found and not library.search(output_of("ldconfig", "-p")):
        fail(f"The system package {package} is not installed on this node")
    return found


def show_programs() -> None:
    """Of the system's programs the class finds those of the packages that it has listed."""
    os.makedirs(PROGRAMS, exist_ok=True)
    for package in listed("OS_PACKAGES"):
        for program in programs_of(package):
            with contextlib.suppress(FileExistsError):
                os.symlink(program, f"{PROGRAMS}/{os.path.basename(program)}")
    os.environ["PATH"] = PROGRAMS


def load() -> Any:
    payload = os.environ.pop("ETL_CLASS_PAYLOAD", "")
    if not payload:
        fail("ETL_CLASS_PAYLOAD is not set")
    try:
        import cloudpickle

        return cloudpickle.loads(base64.b64decode(payload))
    except Exception as e:  # whatever its modules raise
        fail(f"Failed to deserialize ETL class: {type(e).__name__}: {e}")


def is_a(server: Any, name: str) -> bool:
    return any(base.__name__ == name for base in type(server).__mro__)


def needs_server(server: Any) -> bool:
    """Whether calling transform() would skip something that the class or its ETL relies on."""
    bases = type(server).__mro__
    library = {name for base in bases if base.__module__.startswith("aistore.") for name in vars(base)}
    own = {name for base in bases if not base.__module__.startswith("aistore.") for name in vars(base)}
    replaced = {name for name in library & own if not name.startswith(("__", "_abc_"))}
    app = getattr(server, "app", None)
    hooks = ("user_middleware", "before_request_funcs", "after_request_funcs")
    return bool(
        os.environ["ORLOP_BY_HTTP"] == "true"
        or replaced - {"get_mime_type"} != {"transform"}
        or any(getattr(app, hook, None) for hook in hooks)
        or len(getattr(getattr(app, "router", None), "on_startup", ())) > 1
    )


def serve_http(server: Any, answers: BinaryIO) -> None:
    transform = server.transform

    def transform_or_drop(*args: Any) -> Any:
        result = transform(*args)
        if result is None:
            answers.write(b"d")
            answers.flush()
        return b"" if result is None else result

    def announce() -> None:
        while True:
            with contextlib.suppress(OSError), socket.create_connection((server.host, server.port)):
                break
            time.sleep(0.02)
        answers.write(b"h" + struct.pack("=H", server.port))
        answers.flush()

    server.transform = transform_or_drop
    with socket.socket() as reserved:  # keeps the port from other workers
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        server.host, server.port = reserved.getsockname()
        threading.Thread(target=announce, daemon=True).start()
        if is_a(server, "FastAPIServer"):
            import uvicorn

            uvicorn.run(server.app, host=server.host, port=server.port, access_log=False)
        else:
            server.start()


def transform_one(server: Any, data: bytes, path: str, args: str) -> tuple[bool, bytes, bytes]:
    """Returns whether it failed, the content type, and the result or the reason."""
    try:
        result = server.transform(data, path, args)
        if result is None:
            return True, b"", DROP
        if not isinstance(result, bytes):
            result = result.encode() if isinstance(result, str) else bytes(memoryview(result))
        return False, server.get_mime_type().encode()[:255], result
    except MemoryError:
        raise  # earlier objects may have used the memory, so the node tries a new worker
    except Exception as e:
        traceback.print_exc()
        return True, b"", f"{type(e).__name__}: {e}".encode(errors="replace")


def serve_pipes(server: Any, questions: BinaryIO, answers: BinaryIO) -> None:
    raw_paths = is_a(server, "HTTPMultiThreadedServer")
    answers.write(b"r")
    answers.flush()
    while head := questions.read(HEAD.size):
        size, name_size, args_size = HEAD.unpack(head)
        data, name = questions.read(size), questions.read(name_size)[:-1]
        args = questions.read(args_size)[:-1].decode(errors="replace").strip()
        path = "/" + urllib.parse.quote(name) if raw_paths else name.decode(errors="replace")
        failed, content_type, result = transform_one(server, data, path, args)
        answers.write(HEAD.pack(len(result), failed, len(content_type)) + content_type)
        answers.write(result)
        answers.flush()
        del data, result


def main() -> None:
    with open(os.dup(0), "rb") as questions, open(os.dup(1), "wb", 1 << 16) as answers:
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        # A C stack would push the class's own output and traceback out of the error message.
        brief = {"c_stack": False} if hasattr(faulthandler, "dump_c_stack") else {}
        faulthandler.enable(all_threads=False, **brief)
        check_python()
        for requirement in listed("PACKAGES"):
            check_requirement(requirement)
        show_programs()
        server = load()()
        if needs_server(server):
            serve_http(server, answers)
        else:
            serve_pipes(server, questions, answers)


main()
