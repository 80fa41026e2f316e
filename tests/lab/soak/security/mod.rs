//! Tests access lists, TLS and the rotation of keys on real nodes.

mod access;
mod chain;
mod clients;
mod defaults;
mod faults;
