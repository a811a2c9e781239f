//! The metadata log of a cluster: raft-rs decides, raft-engine keeps, and the process around it sends and applies.
//!
//! The C ABI is in `ffi.rs`, its header in include/firn_raft.h. Entries are opaque to this crate.

mod applier;
mod change;
mod copies;
mod copy;
mod driver;
mod engine;
mod ffi;
mod files;
mod host;
mod reads;
mod rest;
mod rounds;
mod snapshots;
mod status;
mod store;
mod told;
mod worker;
mod writer;
