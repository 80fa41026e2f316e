//! Checks the promises in `docs/compatibility.md`: what a release offered or stored keeps working.

mod fixtures;
mod newer;
mod surface;
