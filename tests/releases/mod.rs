//! Checks the promises in `docs/compatibility.md`: what a release offered or stored keeps working.

mod build_id;
mod fixtures;
mod newer;
mod surface;
