//! An idle group rests: its members stop ticking, and the leader sends one heartbeat per period (decision 0108).
//!
//! Ticks only detect failures, so resting cannot affect safety. A request that gets no response wakes all members.

use std::collections::HashSet;
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use raft::eraftpb::{Message, MessageType};
use raft::{RawNode, StateRole};

use crate::driver::Input;
use crate::host::Host;
use crate::rounds::Rounds;
use crate::store::Store;
use crate::writer::send_all;

/// Between the heartbeats of a resting leader.
const PERIOD_TICKS: u32 = 40;
/// How long a member stays awake after any activity but reads. A lost proposal is noticed within this time.
const AWAKE_TICKS: u32 = 40;
/// A read without a response for this long wakes the group.
const READ_PATIENCE_TICKS: u32 = 2;
/// The ticks by which a leader's heartbeat may be late before this node's other groups are woken.
const LATE_HEARTBEAT_TICKS: usize = 2;

// Values of `reject_hint`, which Raft and earlier releases ignore in heartbeats and their responses.
/// In a heartbeat: the leader rests. In a response: the sender is ready to.
const RESTS: u64 = 1;
/// In an unsolicited response, to all members.
const WAKE_UP: u64 = 2;

pub struct Rest {
    host: Arc<dyn Host>,
    tick: Duration,
    /// Set while this member rests: when the leader's next heartbeat is due, or a follower stops waiting for it.
    until: Option<Instant>,
    active_at: Instant,
    /// On the leader: the members that have reported being ready since the last period began.
    ready: HashSet<u64>,
    /// The newest unanswered read, and since when no read was answered.
    read: Option<(u64, Instant)>,
}

/// The groups of this process, each with its node's number.
static GROUPS: Mutex<Vec<(u32, Sender<Input>)>> = Mutex::new(Vec::new());

pub fn register_group(member: u64, inputs: Sender<Input>) {
    let mut groups = GROUPS.lock().unwrap_or_else(|e| e.into_inner());
    groups.push((member as u32, inputs));
}

/// A silent node may lead several groups. A request that reads them in turn must not wait for an election in each.
fn wake_all_groups(member: u64) {
    let mut groups = GROUPS.lock().unwrap_or_else(|e| e.into_inner());
    groups.retain(|(node, inputs)| *node != member as u32 || inputs.send(Input::Wake).is_ok());
}

/// Half a period to one and a half from `now`. All groups of a process get the same times, so their heartbeats to a
/// node share packets.
fn next_period(now: Instant, period: Duration) -> Instant {
    static ORIGIN: OnceLock<Instant> = OnceLock::new();
    let latest = now + period + period / 2;
    let beyond = (latest - *ORIGIN.get_or_init(|| now)).as_nanos() % period.as_nanos();
    latest - Duration::from_nanos(beyond as u64)
}

impl Rest {
    pub fn new(host: Arc<dyn Host>, tick: Duration) -> Self {
        Rest {
            host,
            tick,
            until: None,
            active_at: Instant::now(),
            ready: HashSet::new(),
            read: None,
        }
    }

    pub fn read_began(&mut self, request: u64) {
        let since = self.read.map_or_else(Instant::now, |(_, since)| since);
        self.read = Some((request, since));
    }

    pub fn read_ended(&mut self, request: u64) {
        let later = self.read.filter(|(newest, _)| *newest > request);
        self.read = later.map(|(newest, _)| (newest, Instant::now()));
    }

    /// While resting: when the Raft thread must run next.
    pub fn until(&self) -> Option<Instant> {
        let until = self.until?;
        Some(self.read_is_late_at().map_or(until, |late| late.min(until)))
    }

    /// Call it when a tick is due. Returns whether to skip Raft's tick.
    pub fn skips_tick(&mut self, node: &mut RawNode<Store>, rounds: &Rounds, now: Instant) -> bool {
        let raft = &node.raft;
        let is_read_late = self.read_is_late_at().is_some_and(|late| late <= now);
        let is_leader_silent = match self.until {
            Some(_) => is_read_late,
            None => raft.election_elapsed == raft.heartbeat_timeout() + LATE_HEARTBEAT_TICKS,
        };
        if is_leader_silent && raft.state == StateRole::Follower {
            wake_all_groups(raft.id);
        }
        if is_read_late {
            self.read = None;
            self.wake(node);
        }
        if self.until.is_some_and(|until| now < until) {
            return true;
        }
        if node.raft.state == StateRole::Leader {
            self.until = self
                .all_are_ready(node, rounds)
                .then(|| next_period(now, self.tick * PERIOD_TICKS));
            if self.until.is_some() {
                self.ready.clear();
                node.ping();
            }
        } else if self.until.is_some() {
            self.wake(node);
        }
        self.until.is_some()
    }

    /// A follower tells the others, because the leader may be dead and an election needs their ticks.
    pub fn wake(&mut self, node: &RawNode<Store>) {
        self.active_at = Instant::now();
        if self.until.take().is_none() || node.raft.state == StateRole::Leader {
            return;
        }
        let raft = &node.raft;
        let others = raft.prs().iter().filter(|(id, _)| **id != raft.id);
        let calls = others.map(|(id, _)| Message {
            msg_type: MessageType::MsgHeartbeatResponse,
            to: *id,
            from: raft.id,
            term: raft.term,
            reject_hint: WAKE_UP,
            ..Default::default()
        });
        send_all(&*self.host, calls.collect());
    }

    /// Call it before Raft sees the message. Returns false if the message is not for Raft.
    pub fn note(&mut self, node: &RawNode<Store>, rounds: &Rounds, message: &Message) -> bool {
        let raft = &node.raft;
        let is_current = message.term == raft.term;
        match message.get_msg_type() {
            MessageType::MsgHeartbeatResponse if message.reject_hint == WAKE_UP => {
                self.wake(node);
                return false;
            }
            MessageType::MsgHeartbeatResponse if is_current && message.reject_hint == RESTS => {
                self.ready.insert(message.from);
            }
            MessageType::MsgHeartbeatResponse if is_current && raft.state == StateRole::Leader => {
                self.ready.remove(&message.from);
                self.until = None;
            }
            MessageType::MsgHeartbeat if is_current && message.from == raft.leader_id => {
                let rests = message.reject_hint == RESTS && self.is_ready(rounds);
                self.until = rests.then(|| Instant::now() + 2 * self.tick * PERIOD_TICKS);
            }
            MessageType::MsgReadIndex | MessageType::MsgReadIndexResp if message.term <= raft.term => {}
            _ => self.wake(node),
        }
        true
    }

    /// Marks the heartbeats and responses that are about to be sent.
    pub fn announce(&self, node: &mut RawNode<Store>, rounds: &Rounds) {
        let (kind, rests) = match node.raft.state {
            StateRole::Leader => (MessageType::MsgHeartbeat, self.until.is_some()),
            _ => (MessageType::MsgHeartbeatResponse, self.is_ready(rounds)),
        };
        for message in &mut node.raft.msgs {
            if rests && message.get_msg_type() == kind {
                message.reject_hint = RESTS;
            }
        }
    }

    fn read_is_late_at(&self) -> Option<Instant> {
        self.read.map(|(_, since)| since + self.tick * READ_PATIENCE_TICKS)
    }

    fn is_ready(&self, rounds: &Rounds) -> bool {
        rounds.given == rounds.written && self.active_at.elapsed() >= self.tick * AWAKE_TICKS
    }

    /// Every member has responded, and knows that the whole log is committed.
    fn all_are_ready(&self, node: &RawNode<Store>, rounds: &Rounds) -> bool {
        let raft = &node.raft;
        let mut others = raft.prs().iter().filter(|(id, _)| **id != raft.id);
        self.is_ready(rounds)
            && others.all(|(id, progress)| {
                self.ready.contains(id)
                    && progress.recent_active
                    && progress.committed_index == raft.raft_log.last_index()
            })
    }
}
