//! The one error of this program. Its text is for the user, and its kind for the caller.

use std::path::Path;
use std::{fmt, io};

use rustix::io::Errno;
use serde::{Deserialize, Serialize};

pub type Result<T> = std::result::Result<T, Error>;

/// The errors of a path whose file, or one of its directories, no longer exists.
pub const NO_SUCH_PATH: &[Errno] = &[Errno::NOENT, Errno::NOTDIR];
/// The errors with which a file system reports a failed disk, or damage.
pub const DAMAGE: &[Errno] = &[Errno::IO, Errno::BADMSG, Errno::UCLEAN];

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Error {
    pub kind: Kind,
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// This node's kernel has returned this error number.
    Local(i32),
    /// A brick has answered one request with this error number.
    Answer(i32),
    /// The connection to a brick is unusable.
    Link,
    /// A client has kept its lock for minutes.
    LockTimeout,
    /// Only the user can choose between an I/O error and older data.
    Undecided,
    /// No wait brings the data back.
    Lost,
    /// Going on could destroy data.
    Refused,
    /// The contents of an image keep it from being mounted.
    Unmountable,
    /// A later attempt can succeed.
    Busy,
    /// Another program has failed with this exit status, and has printed why.
    Reported(u8),
    Other,
}

impl Kind {
    pub fn because(self, text: impl fmt::Display) -> Error {
        Error { kind: self, text: text.to_string() }
    }
}

/// Returns from the function with an error of [`Kind::Other`], or of the named kind.
macro_rules! fail {
    ($kind:ident: $($text:tt)+) => { return Err($crate::error::Kind::$kind.because(format_args!($($text)+))) };
    ($($text:tt)+) => { $crate::error::fail!(Other: $($text)+) };
}
pub(crate) use fail;

impl Error {
    pub fn is(&self, errnos: &[Errno]) -> bool {
        matches!(self.kind, Kind::Local(number) | Kind::Answer(number) if errnos.iter().any(|it| it.raw_os_error() == number))
    }

    /// Whether no further request to that brick can succeed.
    pub fn is_of_link(&self) -> bool {
        matches!(self.kind, Kind::Link | Kind::LockTimeout)
    }

    pub fn exit_status(&self) -> u8 {
        match self.kind {
            Kind::Refused | Kind::Unmountable => 3,
            Kind::Busy => 75,
            Kind::Reported(status) => status,
            _ => 1,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The text of an error, without the number that Rust appends.
fn reason(error: &impl ToString) -> String {
    error.to_string().split(" (os error ").next().unwrap_or_default().to_owned()
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        error.raw_os_error().map_or(Kind::Other, Kind::Local).because(reason(&error))
    }
}

impl From<Errno> for Error {
    fn from(errno: Errno) -> Self {
        io::Error::from(errno).into()
    }
}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Kind::Other.because(error)
    }
}

impl From<brick::Error> for Error {
    fn from(error: brick::Error) -> Self {
        match error {
            brick::Error::Refused(errno) => Kind::Answer(errno.raw_os_error()).because(reason(&error)),
            brick::Error::Link(_) => Kind::Link.because(error),
            brick::Error::LockTimeout(_) => Kind::LockTimeout.because(error),
        }
    }
}

pub trait Outcome<T>: Sized {
    /// Names the file in the text of an error.
    fn at(self, path: impl AsRef<Path>) -> Result<T>;

    /// Turns the expected errors into `None`.
    fn unless(self, expected: &[Errno]) -> Result<Option<T>>;

    /// Separates the failure of one attempt, which is the inner error, from the loss of a connection.
    fn attempt(self) -> Result<Result<T>>;
}

impl<T, E: Into<Error>> Outcome<T> for std::result::Result<T, E> {
    fn at(self, path: impl AsRef<Path>) -> Result<T> {
        self.map_err(Into::into)
            .map_err(|error| error.kind.because(format_args!("{}: {error}", path.as_ref().display())))
    }

    fn unless(self, expected: &[Errno]) -> Result<Option<T>> {
        match self.map_err(Into::into) {
            Err(error) if error.is(expected) => Ok(None),
            other => other.map(Some),
        }
    }

    fn attempt(self) -> Result<Result<T>> {
        match self.map_err(Into::into) {
            Err(error) if error.is_of_link() => Err(error),
            other => Ok(other),
        }
    }
}
