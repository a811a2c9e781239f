//! The log's status, published for other threads.

use std::sync::Mutex;

use raft::{ProgressState, RawNode, StateRole};

use crate::host::Standing;
use crate::store::Store;

#[derive(Clone, Copy)]
pub struct Member {
    pub id: u64,
    pub voter: bool,
    /// Leader only: the member's match index, and whether it was recently active.
    pub matched: u64,
    pub active: bool,
    pub needs_snapshot: bool,
    /// The last entry of its pending snapshot. 0: none.
    pub snapshot: u64,
}

#[derive(Default)]
pub struct Status {
    pub standing: Standing,
    pub committed: u64,
    pub first: u64,
    pub last: u64,
    pub failed: bool,
    pub members: Vec<Member>,
}

fn member_list(node: &RawNode<Store>) -> Vec<Member> {
    let leads = node.raft.state == StateRole::Leader;
    let members = &node.store().members;
    let listed = |ids: &[u64], voter: bool| -> Vec<Member> {
        ids.iter()
            .map(|&id| {
                let progress = node.raft.prs().get(id).filter(|_| leads);
                Member {
                    id,
                    voter,
                    matched: progress.map_or(0, |it| it.matched),
                    active: id == node.raft.id || progress.is_some_and(|it| it.recent_active),
                    needs_snapshot: progress.is_some_and(|it| it.state == ProgressState::Snapshot),
                    snapshot: progress.map_or(0, |it| it.pending_snapshot),
                }
            })
            .collect()
    };
    let mut all = listed(&members.voters, true);
    all.extend(listed(&members.learners, false));
    all
}

pub fn publish(status: &Mutex<Status>, node: &RawNode<Store>, standing: Standing) {
    let members = member_list(node);
    let mut status = status.lock().unwrap_or_else(|e| e.into_inner());
    status.standing = Standing {
        term: node.raft.term,
        ..standing
    };
    status.committed = node.raft.raft_log.committed;
    status.first = node.store().first();
    status.last = node.store().last();
    status.members = members;
}
