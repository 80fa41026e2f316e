//! A stand-in for the lockstep daemon, until its port is merged.

use std::path::PathBuf;

use crate::error::{Result, fail};

pub struct VolumeMount {
    pub volume: String,
    pub directory: PathBuf,
    pub options: String,
    pub has_image: bool,
}

impl VolumeMount {
    pub fn start(&self) -> Result<()> {
        fail!("this build cannot mount volume {} in lockstep", self.volume)
    }

    pub fn stop(&self) -> Result<()> {
        self.start()
    }

    pub fn monitor(&self) -> Result<()> {
        self.start()
    }
}
