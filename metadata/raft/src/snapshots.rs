//! Snapshot transfers: those offered to this member, and those it offers as leader.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use raft::eraftpb::{Message, MessageType};
use raft::{RawNode, SnapshotStatus};

use crate::host::Host;
use crate::store::Store;

/// A follower is offered another snapshot if it has not responded to the last for this long.
const SNAPSHOT_PATIENCE: Duration = Duration::from_secs(120);

#[derive(Default)]
pub struct Snapshots {
    /// Members that were sent a snapshot, and when.
    sent: HashMap<u64, Instant>,
    /// The message whose snapshot is being fetched.
    fetching: Option<Message>,
    /// The last snapshot offer that arrived meanwhile. Its sender awaits a response, and may be another leader.
    offered: Option<Message>,
    /// The host is making a snapshot.
    asked: bool,
}

impl Snapshots {
    /// Fetches the files first. Raft sees the snapshot message once they have arrived.
    pub fn fetch(&mut self, node: &mut RawNode<Store>, host: &dyn Host, message: Message) {
        let metadata = message.get_snapshot().get_metadata();
        if self.fetching.is_some() {
            self.offered = Some(message);
            return;
        }
        if metadata.index <= node.raft.raft_log.committed {
            // Committed entries need no snapshot. Raft reports that to the leader.
            let _ = node.step(message);
            return;
        }
        let (from, index) = (message.from, metadata.index);
        let name = message.get_snapshot().data.clone();
        self.fetching = Some(message);
        host.snapshot_offered(from, index, &name);
    }

    /// Returns the message whose snapshot was being fetched.
    pub fn end_fetch(&mut self) -> Option<Message> {
        self.fetching.take()
    }

    /// Continues with the offer that arrived during the last fetch, unless its term has ended.
    pub fn fetch_next(&mut self, node: &mut RawNode<Store>, host: &dyn Host) {
        let term = node.raft.term;
        if let Some(message) = self.offered.take().filter(|offer| offer.term >= term) {
            self.fetch(node, host, message);
        }
    }

    pub fn made(&mut self, store: &mut Store, index: u64, name: Vec<u8>) {
        self.asked = false;
        store.offer_snapshot(index, name);
    }

    pub fn gone(&mut self, store: &mut Store) {
        self.asked = false;
        store.withdraw_snapshot();
    }

    pub fn note_sent(&mut self, messages: &[Message]) {
        for message in messages {
            if message.get_msg_type() == MessageType::MsgSnapshot {
                self.sent.insert(message.to, Instant::now());
            }
        }
    }

    pub fn forget_sent(&mut self) {
        self.sent.clear();
    }

    pub fn failed(&mut self, node: &mut RawNode<Store>, member: u64) {
        if self.sent.remove(&member).is_some() {
            node.report_snapshot(member, SnapshotStatus::Failure);
        }
    }

    pub fn poll(&mut self, node: &mut RawNode<Store>, host: &dyn Host) {
        let late: Vec<u64> = self
            .sent
            .iter()
            .filter(|(_, sent)| sent.elapsed() > SNAPSHOT_PATIENCE)
            .map(|(member, _)| *member)
            .collect();
        for member in late {
            self.failed(node, member);
        }
        if node.store().snapshot_wanted.get() && !self.asked {
            self.asked = true;
            host.snapshot_wanted();
        }
    }
}
