//! A stand-in until the port of `image` is merged.

pub mod extents;
