//! Output that is collected and printed later as one block, because several clusters are worked on at the same time.

use std::io::{self, Write};
use std::sync::{Arc, Mutex, PoisonError};

/// The buffered standard output and standard error for one cluster, in the order of writing.
#[derive(Clone, Debug, Default)]
pub struct OutputBlock(Arc<Mutex<Vec<(Target, String)>>>);

/// The stream that buffered text belongs to: standard output (`Data`) or standard error (`Talk`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    Data,
    Talk,
}

impl OutputBlock {
    /// A writer that appends to this cluster's buffered standard output or standard error, as `target` selects.
    pub(super) fn writer(&self, target: Target) -> Box<dyn Write + Send> {
        Box::new(BlockWriter { block: self.clone(), target })
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
    }

    pub(super) fn take(&self) -> Vec<(Target, String)> {
        std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

struct BlockWriter {
    block: OutputBlock,
    target: Target,
}

impl Write for BlockWriter {
    /// Appends one text. `Ui` always writes whole texts, so no character is split.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(bytes).into_owned();
        self.block.0.lock().unwrap_or_else(PoisonError::into_inner).push((self.target, text));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
