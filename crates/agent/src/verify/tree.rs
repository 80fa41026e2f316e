//! Finds the files of one replica by their paths, while programs change them.

use brick::{Name, ROOT};
use rustix::io::Errno;
use uuid::Uuid;

use super::names::Names;
use super::replica::{Found, Replica};
use crate::error::{Outcome, Result, fail};

const GONE: &[Errno] = &[Errno::NOENT, Errno::STALE, Errno::NOTDIR, Errno::LOOP, Errno::NODATA];
/// A name that now belongs to another type of file causes these errors.
const REPLACED: &[Errno] = &[Errno::INVAL, Errno::ISDIR, Errno::SPIPE, Errno::NXIO];

/// `None` if a change of the file explains the error. Any other error ends the job.
pub fn unless_changed<T>(path: &Names, result: Result<T>) -> Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.is(GONE) || error.is(REPLACED) => Ok(None),
        Err(error) => fail!("{path} cannot be read on every brick: {error}"),
    }
}

/// A path, with the id of its directory if that is known.
pub struct Place {
    pub path: Names,
    pub directory: Option<Uuid>,
}

impl Place {
    /// Each lookup begins at the root again, because a directory may have been renamed.
    pub fn of(path: &Names) -> Self {
        Self { path: path.clone(), directory: None }
    }
}

pub struct Tree {
    pub host: String,
    /// The attribute by which the other replicas blame this one.
    pub blame_key: String,
    /// The domain in which the clients lock a file.
    pub lock_domain: String,
    /// False for an arbiter.
    pub has_data: bool,
    pub replica: Box<dyn Replica>,
}

impl Clone for Tree {
    fn clone(&self) -> Self {
        let (host, blame_key, lock_domain) = (self.host.clone(), self.blame_key.clone(), self.lock_domain.clone());
        Self { host, blame_key, lock_domain, has_data: self.has_data, replica: self.replica.duplicate() }
    }
}

impl Tree {
    fn find_name(&self, name: &Name, most_bytes: u64) -> Result<Option<Found>> {
        Ok(self.replica.find(name, &self.lock_domain, most_bytes).unless(GONE)?.flatten())
    }

    /// `None` if its directory is gone. The way there never leads through a user's symbolic link.
    fn name_of(&self, place: &Place) -> Result<Option<Name>> {
        let Some((last, above)) = place.path.0.split_last() else { return Ok(Some(Name::new(ROOT, ""))) };
        let mut directory = place.directory.unwrap_or(ROOT);
        for name in above.iter().filter(|_| place.directory.is_none()) {
            let found = self.find_name(&Name::new(directory, name.clone()), 0)?;
            let Some(found) = found.filter(|it| it.entry.kind.is_dir()) else { return Ok(None) };
            directory = found.entry.id;
        }
        Ok(Some(Name::new(directory, last.clone())))
    }

    fn status(&self, place: &Place, most_bytes: u64) -> Result<Option<Found>> {
        self.name_of(place)?.map_or(Ok(None), |name| self.find_name(&name, most_bytes))
    }

    /// Leaves out the target of a link.
    pub fn find(&self, path: &Names) -> Result<Option<Found>> {
        self.status(&Place::of(path), 0)
    }

    /// Includes the target of a link, and the contents of a file of at most `most_bytes`.
    pub fn look_up(&self, place: &Place, most_bytes: u64) -> Result<Option<Found>> {
        let mut found = self.status(place, if self.has_data { most_bytes } else { 0 })?;
        if let Some(Found { entry, .. }) = found.as_mut().filter(|it| it.entry.kind.is_symlink()) {
            entry.target = self.replica.read_link(entry.id)?;
        }
        Ok(found)
    }

    /// The id of a regular file.
    pub fn open(&self, path: &Names) -> Result<Uuid> {
        let entry = self.find(path)?.ok_or(Errno::NOENT)?.entry;
        if entry.kind.is_file() { Ok(entry.id) } else { Err(Errno::INVAL.into()) }
    }

    /// `directory` is the id of `path`.
    pub fn children(&self, path: Names, directory: Uuid) -> Result<impl Iterator<Item = Result<Place>>> {
        let place = move |name| Place { path: path.child(name), directory: Some(directory) };
        let places = self.replica.names(directory)?.map(move |name| name.map(&place));
        Ok(places.filter(|it| !it.as_ref().is_ok_and(|it| it.path.is_internal())))
    }

    pub fn unlink(&self, path: &Names) -> Result<()> {
        self.replica.unlink(&self.name_of(&Place::of(path))?.ok_or(Errno::NOENT)?)
    }
}
