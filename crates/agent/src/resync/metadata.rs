//! The owner, the mode, the times and the extended attributes of a file, as far as both replicas share them.

use brick::{Attributes, Brick, Fields, File};
use uuid::Uuid;

use crate::error::Result;
use crate::layout::DAMAGE_KEY;

/// The attributes that each brick keeps for itself.
const LOCAL_ATTRIBUTES: [&[u8]; 6] = [
    b"trusted.afr.",
    b"trusted.bit-rot.",
    b"trusted.pgfid.",
    b"trusted.SGI_",
    b"security.selinux",
    DAMAGE_KEY.as_bytes(),
];

pub fn is_shared(key: &[u8]) -> bool {
    let is_usage = key.starts_with(b"trusted.glusterfs.quota.") && !key.starts_with(b"trusted.glusterfs.quota.limit");
    !is_usage && !LOCAL_ATTRIBUTES.iter().any(|it| key.starts_with(it))
}

fn shared_attributes(brick: &Brick, file: Uuid) -> Result<Attributes> {
    Ok(brick.attributes(file)?.into_iter().filter(|(key, _)| is_shared(key)).collect())
}

/// `found` is the status on the sink.
pub fn copy(source: &Brick, sink: &Brick, file: Uuid, found: &File) -> Result<()> {
    let wanted = source.get_id(file)?;
    // A new owner clears the capabilities of a file, so the attributes come second.
    if (wanted.owner, wanted.mode) != (found.owner, found.mode) {
        sink.set_status(&wanted, Fields::OwnerAndMode)?;
    }
    let (new, old) = (shared_attributes(source, file)?, shared_attributes(sink, file)?);
    for key in old.keys().filter(|key| !new.contains_key(*key)) {
        sink.remove_attribute(file, key)?;
    }
    for (key, value) in new.iter().filter(|(key, value)| old.get(*key) != Some(value)) {
        sink.set_attribute(file, key, value)?;
    }
    if wanted.modified != found.modified {
        sink.set_status(&wanted, Fields::Times)?;
    }
    Ok(())
}
