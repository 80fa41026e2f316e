"""The owner, the mode, the times and the extended attributes of a file, as far as both replicas share them."""

from uuid import UUID

from ..gluster.brick import SET_OWNER_AND_MODE, SET_TIMES, Brick, File

# The attributes that each brick keeps for itself.
LOCAL_ATTRIBUTES = (b"trusted.afr.", b"trusted.bit-rot.", b"trusted.pgfid.", b"trusted.SGI_", b"security.selinux")


def is_shared(key: bytes) -> bool:
    is_usage = key.startswith(b"trusted.glusterfs.quota.") and not key.startswith(b"trusted.glusterfs.quota.limit")
    return not is_usage and not key.startswith(LOCAL_ATTRIBUTES)


def attributes(brick: Brick, file: UUID) -> dict[bytes, bytes]:
    return {key: value for key, value in brick.attributes(file).items() if is_shared(key)}


def copy(source: Brick, sink: Brick, file: UUID, found: File) -> None:
    wanted = source.get(file)
    # A new owner clears the capabilities of a file, so the attributes come second.
    if wanted.permissions != found.permissions:
        sink.set_status(wanted, SET_OWNER_AND_MODE)
    new, old = attributes(source, file), attributes(sink, file)
    for key in old.keys() - new.keys():
        sink.remove_attribute(file, key)
    for key, value in new.items() - old.items():
        sink.set_attribute(file, key, value)
    if wanted.modified != found.modified:
        sink.set_status(wanted, SET_TIMES)
