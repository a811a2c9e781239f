//! The thread that hands committed entries on, in order.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{sync_channel, Receiver, Sender, SyncSender};
use std::sync::Arc;

use raft::eraftpb::{Entry, EntryType};
use raft::{GetEntriesContext, Storage};

use crate::driver::Input;
use crate::host::{Committed, Host};
use crate::store::Store;

/// The size limit of one job. A single entry may exceed it.
pub const COMMITTED_BYTES_AT_ONCE: u64 = 4 << 20;
/// With the job size, this limits the memory of entries awaiting apply to 64 MiB.
const JOBS_AHEAD_MAX: usize = 16;

pub enum Job {
    Entries(Vec<Entry>),
    /// Replaces the state with a snapshot after all earlier jobs, then responds.
    Install(u64, SyncSender<bool>),
}

/// Queues jobs for the applier. Entries beyond the limit stay only in the log, however far the state lags.
pub struct Feeder {
    jobs: Sender<Job>,
    /// Jobs of entries that were given and are not done.
    ahead: usize,
    /// The last queued entry and the last committed one. Entries in between are read from the log.
    pub given: u64,
    committed: u64,
    ended: Arc<AtomicBool>,
}

impl Drop for Feeder {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::Relaxed);
    }
}

impl Feeder {
    /// `ended` becomes true with the feeder's end.
    pub fn new(jobs: Sender<Job>, applied: u64, ended: Arc<AtomicBool>) -> Feeder {
        Feeder {
            jobs,
            ended,
            ahead: 0,
            given: applied,
            committed: applied,
        }
    }

    /// The next entries, which the log has.
    pub fn commit(&mut self, entries: Vec<Entry>) {
        let Some(last) = entries.last() else { return };
        let none_left_out = self.given == self.committed;
        self.committed = last.index;
        if none_left_out && self.ahead < JOBS_AHEAD_MAX {
            self.give(entries);
        }
    }

    /// Called when a job is done. Queues the entries that were held back.
    pub fn done(&mut self, log: &Store) -> Result<(), String> {
        self.ahead -= 1;
        while self.given < self.committed && self.ahead < JOBS_AHEAD_MAX {
            let (low, high) = (self.given + 1, self.committed + 1);
            let entries = log
                .entries(low, high, COMMITTED_BYTES_AT_ONCE, GetEntriesContext::empty(false))
                .map_err(|e| e.to_string())?;
            if entries.is_empty() {
                return Err(format!("entry {low} is gone"));
            }
            self.give(entries);
        }
        Ok(())
    }

    fn give(&mut self, entries: Vec<Entry>) {
        self.given = entries.last().map_or(self.given, |last| last.index);
        self.ahead += 1;
        let _ = self.jobs.send(Job::Entries(entries));
    }

    /// Blocks until the snapshot, which covers all skipped entries, is installed. False on failure.
    pub fn install(&mut self, index: u64) -> bool {
        self.given = index;
        self.committed = index;
        let (answer, installed) = sync_channel(1);
        let _ = self.jobs.send(Job::Install(index, answer));
        installed.recv() == Ok(true)
    }
}

/// Runs until the feeder sets `ended`. Queued jobs are left to the next start, since a lagging state could take minutes
/// to apply them.
pub fn run(host: Arc<dyn Host>, jobs: Receiver<Job>, raft: Sender<Input>, ended: Arc<AtomicBool>) {
    while let Ok(job) = jobs.recv() {
        if ended.load(Ordering::Relaxed) {
            return;
        }
        match job {
            Job::Entries(entries) => {
                let committed: Vec<Committed> = entries
                    .iter()
                    .map(|entry| Committed {
                        index: entry.index,
                        data: match entry.get_entry_type() {
                            EntryType::EntryNormal => &entry.data,
                            _ => &[],
                        },
                    })
                    .collect();
                host.committed(&committed);
                let _ = raft.send(Input::Applied);
            }
            Job::Install(index, done) => {
                let _ = done.send(host.install(index));
            }
        }
    }
}
