//! The Raft thread, which owns the consensus state. Drives and apply have their own threads.

use std::panic::{catch_unwind, AssertUnwindSafe};
use std::sync::mpsc::{sync_channel, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use protobuf::Message as _;
use raft::eraftpb::{ConfChange, ConfChangeType, Entry, EntryType, HardState, Message, MessageType, Snapshot};
use raft::{RawNode, ReadState, StateRole};

use crate::change::{key, Change};
use crate::copy::panic_text;
use crate::host::{Host, Standing};
use crate::rest::Rest;
use crate::rounds::{has_too_much_to_write, Rounds};
use crate::snapshots::Snapshots;
use crate::status::{self, Status};
use crate::store::{history_of, Store};
use crate::told::Waiting;
use crate::writer::{send_all, Round};
use crate::{applier, reads, writer};

pub enum Input {
    Propose(Vec<Bytes>),
    Read(u64),
    Message(Vec<u8>),
    /// No member of that number can be reached.
    Unreachable(u64),
    /// Another group of this node has a silent leader.
    Wake,
    Change(ConfChangeType, u64),
    Transfer(u64),
    Compact(u64),
    SnapshotMade(u64, Vec<u8>),
    SnapshotGone,
    SnapshotFetched(bool),
    SnapshotRefused(u64),
    /// The applier has done a job.
    Applied,
    Written(u64, u64),
    Failed(String),
    Stop,
}

/// The size limit of one append, equal to Raft's message limit.
pub const MESSAGE_BYTES_MAX: usize = 1 << 20;
/// Inputs taken between two rounds, so that a flood does not hold back the messages they lead to.
const INPUTS_PER_ROUND: usize = 4096;

const OLDER_THAN_ACKNOWLEDGED: &str =
    "this node's metadata is older than what it has acknowledged, as when an old copy \
    was put back: stop this node, move `meta` away on each of its drives, and start it again";

pub struct Driver {
    pub node: RawNode<Store>,
    pub host: Arc<dyn Host>,
    pub inputs: Receiver<Input>,
    pub writer: Sender<writer::Job>,
    pub applier: applier::Feeder,
    pub status: Arc<Mutex<Status>>,
    pub tick: Duration,
    /// Distinguishes this process's reads from those of an earlier start.
    pub start: u64,
    pub rounds: Rounds,
    pub rest: Rest,
    pub standing: Standing,
    pub snapshots: Snapshots,
    /// Proposed together, so that they travel together.
    pub proposals: Vec<Bytes>,
    /// Used only on the leader.
    pub waiting: Waiting,
    /// The commit index that is on drives, and whether a tick has passed since it was written.
    pub commit_written: u64,
    pub commit_is_due: bool,
}

impl Driver {
    pub fn run(mut self) {
        let host = self.host.clone();
        let ended = catch_unwind(AssertUnwindSafe(|| self.serve()));
        // Raft panics if its invariants are broken, for example by a log that has lost its tail.
        let result = ended.unwrap_or_else(|payload| Err(panic_text(payload)));
        if let Err(why) = result {
            let mut status = self.status.lock().unwrap_or_else(|e| e.into_inner());
            status.failed = true;
            status.standing = Standing::default();
            drop(status);
            host.failed(&why);
        }
    }

    fn serve(&mut self) -> Result<(), String> {
        let mut next_tick = Instant::now() + self.tick;
        self.publish();
        loop {
            let due = self.rest.until().map_or(next_tick, |until| until.max(next_tick));
            let wait = due.saturating_duration_since(Instant::now());
            match self.inputs.recv_timeout(wait) {
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
                Err(RecvTimeoutError::Timeout) => {}
                Ok(input) => {
                    let mut input = Some(input);
                    for _ in 0..INPUTS_PER_ROUND {
                        match input.take() {
                            None => break,
                            Some(Input::Stop) => return Ok(()),
                            Some(taken) => self.take(taken)?,
                        }
                        input = self.inputs.try_recv().ok();
                    }
                    if let Some(Input::Stop) = input {
                        return Ok(());
                    } else if let Some(left) = input {
                        self.take(left)?;
                    }
                }
            }
            self.propose();
            reads::thin_heartbeats(&mut self.node);
            let now = Instant::now();
            if now >= next_tick {
                // Skip missed ticks, so that a long pause does not trigger an election.
                next_tick = (next_tick + self.tick).max(now);
                if self.rest.skips_tick(&mut self.node, &self.rounds, now) {
                    next_tick = now + self.tick;
                } else {
                    self.node.tick();
                }
                self.snapshots.poll(&mut self.node, &*self.host);
                self.rounds.transfer_if_lagging(&mut self.node);
                self.host.tick();
                self.publish();
                self.commit_is_due = true;
            }
            self.waiting.tell_committed(&mut self.node);
            self.rounds()?;
            self.tell_standing();
        }
    }

    fn take(&mut self, input: Input) -> Result<(), String> {
        if matches!(input, Input::Propose(_) | Input::Change(..) | Input::Transfer(_)) {
            self.rest.wake(&self.node);
        }
        match input {
            Input::Propose(entries) => self.proposals.extend(entries),
            Input::Read(request) => {
                let mut context = self.node.raft.id.to_le_bytes().to_vec();
                context.extend(self.start.to_le_bytes());
                context.extend(request.to_le_bytes());
                self.node.read_index(context);
                self.rest.read_began(request);
            }
            Input::Message(bytes) => self.step(&bytes)?,
            Input::Unreachable(node) => self.unreachable(node),
            Input::Wake => self.rest.wake(&self.node),
            Input::Change(kind, member) => {
                let mut change = ConfChange::default();
                change.set_change_type(kind);
                change.node_id = member;
                // Rejected while another change is pending. The caller checks the members and retries.
                let _ = self.node.propose_conf_change(Vec::new(), change);
            }
            Input::Transfer(to) => self.node.transfer_leader(to),
            Input::Compact(index) => {
                let index = index.min(self.applier.given);
                if let Some(change) = self.node.mut_store().compact(index)? {
                    self.write_beside(change);
                    let _ = self.writer.send(writer::Job::Purge);
                }
            }
            Input::SnapshotMade(index, name) => self.snapshots.made(self.node.mut_store(), index, name),
            Input::SnapshotGone => self.snapshots.gone(self.node.mut_store()),
            Input::SnapshotFetched(fetched) => {
                if let Some(message) = self.snapshots.end_fetch().filter(|_| fetched) {
                    let _ = self.node.step(message);
                    // Installed before another can be fetched over it.
                    self.rounds()?;
                }
                self.snapshots.fetch_next(&mut self.node, &*self.host);
            }
            Input::SnapshotRefused(member) => self.snapshots.failed(&mut self.node, member),
            Input::Applied => self.applier.done(self.node.store())?,
            Input::Written(number, last_index) => {
                self.rounds.written(number);
                // The entries that an older round wrote may have been overwritten since.
                if number >= self.rounds.replacing {
                    self.node.mut_store().written(last_index);
                }
                self.node.on_persist_ready(number);
            }
            Input::Failed(why) => return Err(why),
            Input::Stop => {}
        }
        Ok(())
    }

    fn propose(&mut self) {
        if self.proposals.is_empty() {
            return;
        }
        let mut dropped = false;
        let mut batch = Vec::new();
        let mut bytes = 0;
        for data in std::mem::take(&mut self.proposals) {
            if !batch.is_empty() && bytes + data.len() > MESSAGE_BYTES_MAX {
                dropped |= !self.propose_batch(std::mem::take(&mut batch));
                bytes = 0;
            }
            bytes += data.len();
            batch.push(Entry {
                data,
                ..Default::default()
            });
        }
        dropped |= !self.propose_batch(batch);
        if dropped {
            self.host.dropped();
        }
    }

    /// Each entry keeps its own index: the order of versions is that of the log.
    fn propose_batch(&mut self, entries: Vec<Entry>) -> bool {
        let mut message = Message::default();
        message.set_msg_type(MessageType::MsgPropose);
        message.from = self.node.raft.id;
        message.set_entries(entries.into());
        self.node.raft.step(message).is_ok()
    }

    fn step(&mut self, bytes: &[u8]) -> Result<(), String> {
        let Ok(message) = Message::parse_from_bytes(bytes) else {
            return Ok(());
        };
        // A wiped node has a new member id, and ignores messages for its old one.
        if message.to != self.node.raft.id || !self.is_of_history(message.term) {
            return Ok(());
        }
        if !self.rest.note(&self.node, &self.rounds, &message) {
            return Ok(());
        }
        match message.get_msg_type() {
            MessageType::MsgSnapshot => {
                self.snapshots.fetch(&mut self.node, &*self.host, message);
                return Ok(());
            }
            // Drop it as if lost. Each heartbeat response lets the leader send beyond its in-flight limit.
            MessageType::MsgAppend if !message.entries.is_empty() && has_too_much_to_write(&self.node) => return Ok(()),
            // The proposer retries when it learns of the new leader. If it has stopped since, or rejoined as another
            // member, newer writes may already have been acknowledged.
            MessageType::MsgPropose
                if self.node.raft.state != StateRole::Leader || self.node.raft.prs().get(message.from).is_none() =>
            {
                return Ok(())
            }
            // Has this member stand for election at once, even before the first round of a start: see `round`.
            MessageType::MsgTimeoutNow => self.rounds()?,
            // A leader's commit index never exceeds what this member acknowledged. Raft would panic.
            MessageType::MsgHeartbeat
                if message.term >= self.node.raft.term && message.commit > self.node.raft.raft_log.last_index() =>
            {
                return Err(OLDER_THAN_ACKNOWLEDGED.to_string());
            }
            _ => {}
        }
        let (kind, from) = (message.get_msg_type(), message.from);
        let last = self.node.raft.raft_log.last_index();
        let _ = self.node.step(message);
        self.waiting.note(&self.node, kind, from, last);
        Ok(())
    }

    /// Members of different recovery generations ignore each other, or one would overwrite the other's acknowledged
    /// entries. An empty log may adopt a later generation. Messages forwarded to a leader have no term.
    fn is_of_history(&self, term: u64) -> bool {
        let (theirs, own) = (history_of(term), history_of(self.node.raft.term));
        term == 0 || theirs == own || (theirs > own && self.node.store().last() == 0)
    }

    fn unreachable(&mut self, node: u64) {
        let members: Vec<u64> = self.node.raft.prs().iter().map(|(id, _)| *id).collect();
        for member in members {
            if member & u64::from(u32::MAX) == node {
                self.rest.wake(&self.node);
                self.node.report_unreachable(member);
                self.snapshots.failed(&mut self.node, member);
            }
        }
    }

    fn send(&mut self, messages: Vec<Message>) {
        self.snapshots.note_sent(&messages);
        send_all(&*self.host, messages);
    }

    fn rounds(&mut self) -> Result<(), String> {
        self.rounds.drop_late_answers(&mut self.node);
        self.rest.announce(&mut self.node, &self.rounds);
        reads::send_early(&mut self.node, &*self.host, &self.rounds, self.tick);
        while self.node.has_ready() {
            self.round()?;
        }
        Ok(())
    }

    fn round(&mut self) -> Result<(), String> {
        let mut ready = self.node.ready();
        self.write_own_term(ready.hs())?;
        self.send(ready.take_messages());
        let snapshot = ready.snapshot().clone();
        if !snapshot.is_empty() {
            self.install(&snapshot)?;
        }
        self.answer_reads(ready.take_read_states());
        self.commit(ready.take_committed_entries())?;

        let mut change = Change::default();
        if let Some(hard) = ready.hs() {
            if hard.term != self.node.store().hard.term {
                self.rounds.new_term = ready.number();
            }
            self.node.mut_store().hard = hard.clone();
        }
        // A restarted node learns the commit index from its peers: write it at most once per tick.
        let commit = self.node.store().hard.commit;
        if ready.must_sync() || (self.commit_is_due && commit != self.commit_written) {
            change.put(key::HARD, &self.node.store().hard)?;
            self.commit_written = commit;
            self.commit_is_due = false;
        }
        change.entries = ready.take_entries();
        if change
            .entries
            .first()
            .is_some_and(|entry| entry.index <= self.node.store().last())
        {
            self.rounds.replacing = ready.number();
        }
        self.node.mut_store().append(&change.entries);
        let round = Round {
            number: ready.number(),
            last_index: self.node.store().last(),
            sync: ready.must_sync(),
            messages: ready.take_persisted_messages(),
            change,
        };
        self.node.advance_append_async(ready);
        if !snapshot.is_empty() {
            return self.end_install(round);
        }
        // The state may lag far behind, but Raft only needs to know which membership changes are in effect, and
        // `commit` applied those. Before an election it would load all unapplied entries at once to search for more.
        self.node.advance_apply();
        if self.rounds.given == self.rounds.written && round.change.is_empty() {
            self.node.on_persist_ready(round.number);
            self.send(round.messages);
            return Ok(());
        }
        // Raft is notified with the next round that is written.
        if round.change.is_empty() && round.messages.is_empty() {
            return Ok(());
        }
        self.rounds.give(round.number);
        let _ = self.writer.send(writer::Job::Round(round));
        Ok(())
    }

    /// A leader sends messages without waiting for its drives, but must never reuse a term. A sole voter sends no vote
    /// request, which would have persisted the term first.
    fn write_own_term(&mut self, hard: Option<&HardState>) -> Result<(), String> {
        let known = self.node.store().hard.term;
        let Some(hard) = hard.filter(|hard| hard.term != known && self.node.raft.state == StateRole::Leader) else {
            return Ok(());
        };
        let mut change = Change::default();
        change.put(key::HARD, hard)?;
        self.write_now(change)
    }

    /// All earlier writes are complete, because the install waited for them.
    fn end_install(&mut self, round: Round) -> Result<(), String> {
        if !round.change.is_empty() {
            self.write_now(round.change)?;
        }
        self.node.on_persist_ready(round.number);
        self.node.advance_apply();
        self.send(round.messages);
        self.publish();
        Ok(())
    }

    /// Written in order with the rounds, but not awaited.
    fn write_beside(&mut self, change: Change) {
        let (answer, _) = sync_channel(1);
        let _ = self.writer.send(writer::Job::Now(change, answer));
    }

    fn write_now(&mut self, change: Change) -> Result<(), String> {
        let (answer, written) = sync_channel(1);
        let _ = self.writer.send(writer::Job::Now(change, answer));
        written.recv().map_err(|_| "the log's writer has ended".to_string())?
    }

    /// Recorded first, so that the next start finishes an interrupted installation.
    fn install(&mut self, snapshot: &Snapshot) -> Result<(), String> {
        let mut pending = Change::default();
        pending.put(key::PENDING, snapshot.get_metadata())?;
        self.write_now(pending)?;
        let index = snapshot.get_metadata().index;
        if !self.applier.install(index) {
            return Err(format!("the snapshot of entry {index} could not be taken"));
        }
        let mut change = self.node.mut_store().begin_after(snapshot.get_metadata())?;
        self.keep_number(&mut change);
        self.write_now(change)
    }

    fn answer_reads(&mut self, states: Vec<ReadState>) {
        for state in states {
            let context = &state.request_ctx;
            if context.len() != 24 || context[8..16] != self.start.to_le_bytes() {
                continue;
            }
            let mut request = [0; 8];
            request.copy_from_slice(&context[16..]);
            let request = u64::from_le_bytes(request);
            self.rest.read_ended(request);
            self.host.read_ready(request, state.index);
        }
    }

    fn commit(&mut self, entries: Vec<Entry>) -> Result<(), String> {
        for entry in &entries {
            if entry.get_entry_type() == EntryType::EntryConfChange {
                self.change_members(entry)?;
            }
        }
        self.applier.commit(entries);
        Ok(())
    }

    /// Persisted before the state: a start that finds the entry applied must find its effect too.
    fn change_members(&mut self, entry: &Entry) -> Result<(), String> {
        if entry.index <= self.node.store().members_index {
            return Ok(());
        }
        let change = ConfChange::parse_from_bytes(&entry.data).map_err(|e| e.to_string())?;
        // If Raft rejects the change, it does so on all members.
        if let Ok(members) = self.node.apply_conf_change(&change) {
            let mut change = self.node.mut_store().set_members(entry.index, members)?;
            self.keep_number(&mut change);
            self.write_now(change)?;
            self.publish();
        }
        Ok(())
    }

    /// The member id may not be persisted yet: see `Engine::renumber`.
    fn keep_number(&self, change: &mut Change) {
        let (id, members) = (self.node.raft.id, &self.node.store().members);
        if members.voters.contains(&id) || members.learners.contains(&id) {
            change.puts.push((key::MEMBER, id.to_le_bytes().to_vec()));
        }
    }

    /// 0 if no leader was seen recently. A learner never starts an election, so Raft would keep reporting its last
    /// leader forever.
    fn leader(&self) -> u64 {
        let raft = &self.node.raft;
        let leads = raft.state == StateRole::Leader;
        if !leads && raft.election_elapsed >= 2 * raft.election_timeout() {
            return 0;
        }
        raft.leader_id
    }

    fn publish(&self) {
        status::publish(&self.status, &self.node, self.standing);
    }

    fn tell_standing(&mut self) {
        let standing = Standing {
            leads: self.node.raft.state == StateRole::Leader,
            leader: self.leader(),
            term: self.node.raft.term,
        };
        if standing != self.standing {
            self.standing = standing;
            if !standing.leads {
                self.snapshots.forget_sent();
            }
            self.publish();
            self.host.standing_changed(standing);
        }
    }
}
