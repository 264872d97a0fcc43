"""A mount that ends as it does when its host crashes."""

import contextlib
import subprocess

from lib.mounts import require_fuse
from lib.node import until


@contextlib.contextmanager
def mounted(user, uri, path):
    require_fuse()
    path.mkdir(parents=True)
    with subprocess.Popen(["orlop", "mount", uri, path, "--foreground"], env=user.env()) as mount:
        try:
            until("the mount", path.is_mount)
            yield mount
        finally:
            mount.kill()
            subprocess.run(["fusermount3", "-uz", path], check=False)
