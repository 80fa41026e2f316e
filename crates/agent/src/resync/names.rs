//! Makes one name on the stale replica the same as on the current one. The caller has the lock of its directory.

use std::sync::Mutex;

use brick::{Brick, File, Name, ROOT};
use rustix::io::Errno;
use uuid::Uuid;

use super::marks;
use super::replica::{Replica, is_internal};
use crate::error::{Result, fail};
use crate::system::files;

/// Two names can belong to one file, and one directory can be in another.
static FILE_LOCKS: [Mutex<()>; 256] = [const { Mutex::new(()) }; 256];
static DIRECTORY_LOCK: Mutex<()> = Mutex::new(());
static PARKING_LOCK: Mutex<()> = Mutex::new(());

fn lock_of(file: &File) -> &'static Mutex<()> {
    if file.is_directory() { &DIRECTORY_LOCK } else { &FILE_LOCKS[usize::from(file.id.as_bytes()[15])] }
}

/// Returns the file that has got the name.
pub fn heal(replica: &Replica, name: &Name) -> Result<Option<File>> {
    if is_internal(name) {
        return Ok(None);
    }
    let (wanted, found) = (replica.own.find(name)?, replica.peer.find(name)?);
    if wanted.as_ref().map(|it| it.id) == found.as_ref().map(|it| it.id) {
        return Ok(None);
    }
    if let Some(found) = found {
        let _lock = lock_of(&found).lock();
        // Another thread may have moved it, or removed one of its links.
        if let Some(found) = replica.peer.find(name)? {
            remove(replica, name, &found)?;
        }
    }
    if let Some(wanted) = &wanted {
        let _lock = lock_of(wanted).lock();
        add(replica, name, wanted)?;
    }
    Ok(wanted)
}

fn make_parking(replica: &Replica) -> Result<()> {
    let _lock = PARKING_LOCK.lock();
    replica.make_parking(&replica.peer)
}

/// Parks what may have moved, so that its contents need not be copied again.
fn remove(replica: &Replica, name: &Name, file: &File) -> Result<()> {
    if !file.is_directory() && (file.links > 1 || replica.locate(file.id)?.is_none()) {
        return Ok(replica.peer.unlink(name)?);
    }
    make_parking(replica)?;
    Ok(replica.peer.rename(name, &replica.parked(file.id))?)
}

fn add(replica: &Replica, name: &Name, file: &File) -> Result<()> {
    let (peer, blame) = (&replica.peer, || marks::blame(replica, file.id, marks::everything(file.kind())));
    let Some(found) = peer.find_id(file.id)? else {
        blame()?;
        return create(replica, name, file);
    };
    if file.is_directory() {
        // A listing of all files can miss a directory that is being renamed.
        blame()?;
        // A rename that fails would cost the directory its handle.
        if name.directory != ROOT && peer.path_of(name.directory)?.iter().any(|it| it.directory == file.id) {
            fail!("it has not left its former parent yet");
        }
        return Ok(peer.rename(peer.path_of(file.id)?.last().ok_or(Errno::NOENT)?, name)?);
    }
    if peer.find_id(replica.parking)?.is_some() && peer.find(&replica.parked(file.id))?.is_some() {
        return Ok(peer.rename(&replica.parked(file.id), name)?);
    }
    // A crash can leave a handle without a name. Such a file is in no listing, so nothing has compared it.
    if found.links == 0 {
        blame()?;
    }
    // A crash can also leave the attribute `gfid2path` of a lost name. A link to that name then fails, but not a rename.
    make_parking(replica)?;
    let unused = replica.parked(Uuid::new_v4());
    peer.link(file.id, &unused)?;
    Ok(peer.rename(&unused, name)?)
}

fn create(replica: &Replica, name: &Name, file: &File) -> Result<()> {
    if file.is_directory() {
        replica.peer.make_directory(name, file.id)?;
    } else if file.kind().is_symlink() {
        replica.peer.make_symlink(name, file.id, &files::read_link(&replica.handle(file.id))?)?;
    } else {
        replica.peer.make_node(name, file)?;
    }
    Ok(())
}

/// With `keeps_live`, it spares the files that the current replica still has.
pub fn empty_parking(replica: &Replica, brick: &Brick, keeps_live: bool) -> Result<()> {
    if brick.find(&replica.parking_name)?.is_some() {
        for (name, file) in brick.entries(replica.parking)?.collect::<brick::Result<Vec<_>>>()? {
            if !(keeps_live && replica.locate(file.id)?.is_some()) {
                brick.remove_tree(name)?;
            }
        }
    }
    Ok(())
}
