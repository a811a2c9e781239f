//! The messages of read barriers: as few as confirm the leader, and none that waits for a drive.

use std::collections::HashSet;
use std::time::Duration;

use raft::eraftpb::{Message, MessageType};
use raft::{RawNode, StateRole};

use crate::host::Host;
use crate::rounds::Rounds;
use crate::store::Store;
use crate::writer::send_all;

/// Raft sends a heartbeat to every member for each read. A response to the last one confirms all earlier reads too,
/// and only voters count. Call it before the tick, so that the periodic heartbeats stay as they are.
pub fn thin_heartbeats(node: &mut RawNode<Store>) {
    let is_of_read =
        |message: &Message| message.get_msg_type() == MessageType::MsgHeartbeat && !message.context.is_empty();
    if !node.raft.msgs.iter().any(is_of_read) {
        return;
    }
    let mut left: HashSet<u64> = node.raft.prs().conf().voters().ids().iter().collect();
    let messages = &mut node.raft.msgs;
    messages.reverse();
    messages.retain(|message| !is_of_read(message) || left.remove(&message.to));
    messages.reverse();
}

/// A follower's messages wait for its log to be synced. A read request and the response to a heartbeat promise
/// nothing about entries, so they go at once if the term is on the drives. They do wait if a write has taken longer
/// than a tick: a member whose drives hang must fall silent.
pub fn send_early(node: &mut RawNode<Store>, host: &dyn Host, rounds: &Rounds, tick: Duration) {
    let raft = &node.raft;
    let has_term = raft.term == node.store().hard.term && rounds.written >= rounds.new_term;
    if raft.state != StateRole::Follower || !has_term || rounds.waiting() > tick || raft.msgs.is_empty() {
        return;
    }
    let is_early = |message: &Message| {
        matches!(
            message.get_msg_type(),
            MessageType::MsgReadIndex | MessageType::MsgHeartbeatResponse
        )
    };
    let (early, others) = std::mem::take(&mut node.raft.msgs).into_iter().partition(is_early);
    node.raft.msgs = others;
    send_all(host, early);
}
