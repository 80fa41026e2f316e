//! Variations of what the gate tests on real nodes: an installation, a node that is off, two faults, and `watch`.

mod install_glusterfs;
mod join;
mod killed_watch;
mod lost_files;
mod node_off;
mod two_faults;
