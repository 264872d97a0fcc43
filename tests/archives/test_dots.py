"""A sort does not merge members such as cat.7.jpg and cat.8.jpg, unless the user says that they are one sample."""

import hashlib
import io
import tarfile

import pytest

from lib.releases import AT_PREVIOUS_LEVEL

CATS = [f"cat.{n}.{extension}" for n in range(12) for extension in ("jpg", "cls")]
ROBOFLOW = [f"picture{n // 3}_jpg.rf.{hashlib.md5(b'%d' % n).hexdigest()}.jpg" for n in range(30)]
LATE = [f"{n}.jpg" for n in range(1500)] + CATS[:4]
DICOM = [f"1.2.840.{n}" for n in range(3)]


@pytest.fixture
def shuffle(folder_user, bucket):
    def run(names, *options, status=0):
        """The members of the new shard, or the error."""
        with tarfile.open(fileobj=(data := io.BytesIO()), mode="w") as tar:
            for name in names:
                tar.addfile(tarfile.TarInfo(name))
        home = f"ais://{bucket}/team"
        folder_user.orlop("put", "-", f"{home}/in.tar", stdin=data.getvalue())
        done = folder_user.orlop("shard", "sort", "--by=shuffle", "--seed=1", *options, f"{home}/in.tar", f"{home}/out-{{0..0}}.tar", status=status)
        return done.stderr if status else folder_user.orlop("shard", "ls", f"{home}/out-0.tar").stdout.split()

    return run


def test_the_user_chooses_a_dot(shuffle):
    for names in CATS, ROBOFLOW, LATE:
        assert "--dot last" in (error := shuffle(names, status=1)) and "--dot first" in error
    assert shuffle(CATS, "--dot=first") == CATS
    shuffled = shuffle(CATS, "--dot=last")
    assert shuffled != CATS and sorted(shuffled) == sorted(CATS)
    assert [name.replace("jpg", "cls") for name in shuffled[::2]] == shuffled[1::2]
    assert "must be first or last" in shuffle(CATS, "--dot=middle", status=1)


def test_the_last_dot_does_not_merge_files_without_an_extension(shuffle):
    assert "instead of an extension" in shuffle(DICOM, "--dot=last", status=1)
    assert len(shuffle([f"{name}.dcm" for name in DICOM], "--dot=last")) == 3


def test_ordinary_names_need_no_choice(shuffle):
    shuffled = shuffle([f"{n}.{extension}" for n in range(20) for extension in ("jpg", "seg.png")])
    assert [name.replace("jpg", "seg.png") for name in shuffled[::2]] == shuffled[1::2]


@pytest.mark.own_cluster(both=1, args=AT_PREVIOUS_LEVEL)
def test_the_last_dot_waits_for_the_upgrade(shuffle):
    assert "orlop cluster upgrade finish" in shuffle(CATS, "--dot=last", status=1)
    assert shuffle(CATS, "--dot=first") == CATS
