//! The log's callbacks into the host process, as a trait.

use crate::copies::DriveEvents;

#[derive(Clone, Copy, Default, PartialEq)]
pub struct Standing {
    pub leads: bool,
    /// 0: none is known.
    pub leader: u64,
    pub term: u64,
}

pub struct Committed<'a> {
    pub index: u64,
    /// Empty where the entry changes nothing but the log.
    pub data: &'a [u8],
}

/// Threads: see each method. Calls must not block unless noted.
pub trait Host: DriveEvents {
    /// In order, each once. On a thread of its own; may wait.
    fn committed(&self, entries: &[Committed]);
    /// Replaces the state with the last fetched snapshot, and returns whether that succeeded. Called like `committed`.
    fn install(&self, index: u64) -> bool;
    /// All writes acknowledged before the request are at or below `index`.
    fn read_ready(&self, request: u64, index: u64);
    /// A message for the member. From any thread.
    fn send(&self, to: u64, message: Vec<u8>);
    fn standing_changed(&self, standing: Standing);
    /// Proposals were dropped: there is no leader to give them to, or its drives are too far behind.
    fn dropped(&self);
    /// A follower needs a snapshot. Respond with `offer_snapshot` or `withdraw_snapshot`.
    fn snapshot_wanted(&self);
    /// The leader offers a snapshot. Respond with `snapshot_fetched`.
    fn snapshot_offered(&self, from: u64, index: u64, name: &[u8]);
    fn tick(&self);
    /// The log has failed permanently.
    fn failed(&self, why: &str);
}
