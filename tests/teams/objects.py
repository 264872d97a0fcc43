"""Writes and reads all objects of a folder."""


def fill(account, bucket, objects):
    wire = account.wire()
    for name, data in objects.items():
        wire.expect(wire.put(bucket, name, data))


def contents(account, bucket, folder=""):
    wire = account.wire()
    return {name.removeprefix(folder): wire.expect(wire.get(bucket, name))[2] for name in wire.names(bucket) if name.startswith(folder)}
