//! Notifies proposers and readers of a commit immediately. Other members learn of it with the next append or heartbeat,
//! which saves two messages per member and commit.

use std::collections::HashMap;

use raft::eraftpb::{Message, MessageType};
use raft::{RawNode, StateRole};

use crate::store::Store;

/// Members that wait: for which entries, from the first to the last.
#[derive(Default)]
pub struct Waiting(HashMap<u64, (u64, u64)>);

impl Waiting {
    fn add(&mut self, member: u64, first: u64, last: u64) {
        let entries = self.0.entry(member).or_insert((first, last));
        entries.0 = entries.0.min(first);
        entries.1 = entries.1.max(last);
    }

    /// The members that await an entry that is now committed. They keep waiting for later entries.
    fn take_due(&mut self, committed: u64) -> Vec<u64> {
        let mut due = Vec::new();
        self.0.retain(|member, (first, last)| {
            if *first <= committed {
                due.push(*member);
                *first = committed + 1;
            }
            first <= last
        });
        due
    }

    /// `last`: the last entry before the message was taken.
    pub fn note(&mut self, node: &RawNode<Store>, kind: MessageType, from: u64, last: u64) {
        let log = &node.raft.raft_log;
        if from == node.raft.id {
            return; // Its own, back from a leader that was.
        }
        match kind {
            MessageType::MsgPropose if log.last_index() > last => self.add(from, last + 1, log.last_index()),
            MessageType::MsgReadIndex => {
                let known = node.raft.prs().get(from).map(|progress| progress.committed_index);
                if known.is_some_and(|known| known < log.committed) {
                    self.add(from, log.committed, log.committed);
                }
            }
            _ => {}
        }
    }

    pub fn tell_committed(&mut self, node: &mut RawNode<Store>) {
        let raft = &mut node.raft;
        if raft.state != StateRole::Leader {
            return self.0.clear();
        }
        let committed = raft.raft_log.committed;
        for member in self.take_due(committed) {
            // A queued append carries the commit index too.
            let says = |message: &Message| {
                message.to == member && message.get_msg_type() == MessageType::MsgAppend && message.commit == committed
            };
            if !raft.msgs.iter().any(says) && raft.prs().get(member).is_some() {
                raft.send_append(member);
            }
        }
    }
}
