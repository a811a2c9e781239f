//! Snapshot transfers: those offered to this member, and those it offers as leader.

use std::time::Duration;

use raft::eraftpb::Message;
use raft::SnapshotStatus;

use crate::driver::Driver;

/// A follower is offered another snapshot if it has not responded to the last for this long.
const SNAPSHOT_PATIENCE: Duration = Duration::from_secs(120);

impl Driver {
    /// Fetches the files first. Raft sees the snapshot message once they have arrived.
    pub fn fetch(&mut self, message: Message) {
        let metadata = message.get_snapshot().get_metadata();
        if self.fetching.is_some() {
            self.offered = Some(message);
            return;
        }
        if metadata.index <= self.node.raft.raft_log.committed {
            // Committed entries need no snapshot. Raft reports that to the leader.
            let _ = self.node.step(message);
            return;
        }
        let (from, index) = (message.from, metadata.index);
        let name = message.get_snapshot().data.clone();
        self.fetching = Some(message);
        self.host.snapshot_offered(from, index, &name);
    }

    pub fn snapshot_failed(&mut self, member: u64) {
        if self.snapshots_sent.remove(&member).is_some() {
            self.node.report_snapshot(member, SnapshotStatus::Failure);
        }
    }

    pub fn look_at_snapshots(&mut self) {
        let late: Vec<u64> = self
            .snapshots_sent
            .iter()
            .filter(|(_, sent)| sent.elapsed() > SNAPSHOT_PATIENCE)
            .map(|(member, _)| *member)
            .collect();
        for member in late {
            self.snapshot_failed(member);
        }
        if self.node.store().snapshot_wanted.get() && !self.snapshot_asked {
            self.snapshot_asked = true;
            self.host.snapshot_wanted();
        }
    }
}
