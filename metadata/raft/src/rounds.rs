//! Tracks the write backlog of this member's drives, and handles a leader that lags.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use raft::eraftpb::MessageType;
use raft::{RawNode, StateRole};

use crate::store::{Store, UNWRITTEN_BYTES_MAX};

/// How far a leader's drives may lag. It accepts proposals until the backlog is too large, and proposers time out after
/// ten seconds.
const LEADER_LAG_MAX: Duration = Duration::from_secs(3);

/// With more rounds waiting for the drives, heartbeat responses are dropped.
const UNDER_WAY_MAX: usize = 1_000;

/// The rounds submitted to the writer.
#[derive(Default)]
pub struct Rounds {
    pub given: u64,
    pub written: u64,
    /// The last that replaced entries of another.
    pub replacing: u64,
    /// The last that began a term.
    pub new_term: u64,
    /// The submission time of each unwritten round.
    under_way: VecDeque<(u64, Instant)>,
    /// When leadership was last offered to another, because the drives here are behind.
    offered_to_lead: Option<Instant>,
}

impl Rounds {
    pub fn give(&mut self, number: u64) {
        self.given = number;
        self.under_way.push_back((number, Instant::now()));
    }

    pub fn written(&mut self, number: u64) {
        self.written = self.written.max(number);
        while self.under_way.front().is_some_and(|(given, _)| *given <= number) {
            self.under_way.pop_front();
        }
    }

    /// The age of the oldest unwritten round.
    pub fn waiting(&self) -> Duration {
        self.under_way
            .front()
            .map_or(Duration::ZERO, |(_, given)| given.elapsed())
    }

    /// Like all follower messages, heartbeat responses wait for the drives, so they accumulate. Raft treats dropped
    /// ones as lost.
    pub fn drop_late_answers(&self, node: &mut RawNode<Store>) {
        if self.under_way.len() > UNDER_WAY_MAX {
            let messages = &mut node.raft.msgs;
            messages.retain(|message| message.get_msg_type() != MessageType::MsgHeartbeatResponse);
        }
    }

    /// A leader with slow or hung drives transfers leadership to a voter that has persisted more.
    pub fn transfer_if_lagging(&mut self, node: &mut RawNode<Store>) {
        let raft = &node.raft;
        let offered = self.offered_to_lead.is_some_and(|at| at.elapsed() < LEADER_LAG_MAX);
        if raft.state != StateRole::Leader || offered || self.waiting() < LEADER_LAG_MAX {
            return;
        }
        let voters = &node.store().members.voters;
        let others = voters.iter().filter(|id| **id != raft.id);
        let there = others.filter_map(|id| Some((raft.prs().get(*id).filter(|it| it.recent_active)?.matched, *id)));
        let there: Vec<_> = there.collect();
        // The others need a majority without this member, whose vote would wait for its drives.
        if 2 * there.len() <= voters.len() {
            return;
        }
        let ahead = there.into_iter().max().filter(|it| it.0 > raft.raft_log.persisted);
        if let Some((_, id)) = ahead {
            self.offered_to_lead = Some(Instant::now());
            node.transfer_leader(id);
        }
    }
}

pub fn has_too_much_to_write(node: &RawNode<Store>) -> bool {
    let taken = node.raft.raft_log.unstable.entries_size;
    taken + node.store().unwritten_bytes() > UNWRITTEN_BYTES_MAX
}
