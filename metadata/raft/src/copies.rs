//! The log, mirrored across drives. Writes go to all copies, and reads use the first that works.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, RwLock};
use std::thread;

use raft::eraftpb::Entry;

use crate::change::Change;
use crate::copy::{Copy, Failure, Write, LOOKS_MAX, LOOK_PERIOD};

/// Drive events of the log. Called on the writing thread, before the write returns.
pub trait DriveEvents: Send + Sync {
    /// The drive's copy has failed. Returns false if its removal cannot be recorded, so that nothing may be
    /// acknowledged.
    fn lost(&self, drive: u16, why: &str) -> bool;
    /// The drive is full. Returns whether space was freed.
    fn full(&self, drive: u16) -> bool;
    /// Whether the log is stopping, and so no longer waits for a full drive.
    fn stopping(&self) -> bool;
}

pub struct Copies {
    file_bytes: u64,
    events: Arc<dyn DriveEvents>,
    /// The number of changes written. Locked during a write, and while a copy joins.
    writes: Mutex<u64>,
    all: RwLock<Vec<Arc<Copy>>>,
}

fn empty(directory: &Path) -> Result<(), String> {
    match fs::remove_dir_all(directory) {
        Err(e) if e.kind() != std::io::ErrorKind::NotFound => Err(e.to_string()),
        _ => Ok(()),
    }
}

/// A copy that is being written.
struct Writing {
    copy: Arc<Copy>,
    answer: Receiver<Result<(), Failure>>,
    /// Polls without a response since another copy completed the write.
    looks: u32,
}

/// A copy as it was found.
struct Found<'a> {
    copy: Arc<Copy>,
    directory: &'a Path,
    whole: bool,
}

/// The drive's copy, made the same as `newest`.
fn renewed(found: Found, newest: &Copy, file_bytes: u64) -> Result<Arc<Copy>, String> {
    let Found { copy, directory, whole } = found;
    if whole && (copy.is_same(newest) || copy.catch_up(newest)?) {
        return Ok(copy);
    }
    let drive = copy.drive;
    copy.close();
    empty(directory)?;
    let copy = Copy::open(drive, directory, file_bytes)?;
    copy.fill(newest)?;
    Ok(copy)
}

impl Copies {
    /// Recovers the log from its drives, skipping failed ones. Fails if none is left.
    pub fn open(drives: &[(u16, PathBuf)], file_bytes: u64, events: Arc<dyn DriveEvents>) -> Result<Copies, String> {
        let mut found = Vec::new();
        let mut failures = String::new();
        for (drive, directory) in drives {
            match Copy::open(*drive, directory, file_bytes) {
                Ok(copy) => {
                    let whole = copy.is_whole();
                    found.push(Found { copy, directory, whole });
                }
                Err(why) => failures += &format!("drive {}: {why}; ", drive + 1),
            }
        }
        // A lagging copy lost its tail or missed the last write. Only the newest is sure to be complete.
        found.sort_by_key(|it| std::cmp::Reverse((it.copy.writes(), it.whole)));
        let mut found = found.into_iter();
        let Some(Found {
            copy: newest, whole, ..
        }) = found.next()
        else {
            return Err(format!("no copy of the log can be read: {failures}"));
        };
        if !whole {
            // A retry must see the same copies, and would skip any that is still open.
            found.for_each(|it| it.copy.close());
            newest.close();
            return Err("the newest copies of the log are damaged".to_string());
        }
        let writes = newest.writes();
        let mut all = Vec::new();
        for other in found {
            // A copy that can't be renewed is as good as lost: the caller sees that it is missing.
            if let Ok(copy) = renewed(other, &newest, file_bytes) {
                all.push(copy);
            }
        }
        all.push(newest);
        Ok(Copies {
            file_bytes,
            events,
            writes: Mutex::new(writes),
            all: RwLock::new(all),
        })
    }

    pub fn drives(&self) -> Vec<u16> {
        self.list().iter().map(|copy| copy.drive).collect()
    }

    fn list(&self) -> Vec<Arc<Copy>> {
        self.all.read().unwrap_or_else(|e| e.into_inner()).clone()
    }

    /// Removes the drive's copy.
    pub fn drop_drive(&self, drive: u16) {
        let mut all = self.all.write().unwrap_or_else(|e| e.into_inner());
        all.iter()
            .filter(|copy| copy.drive == drive)
            .for_each(|copy| copy.give_up());
        all.retain(|copy| copy.drive != drive);
    }

    /// Gives the drive the whole log, and writes to it from then on.
    pub fn add_drive(&self, drive: u16, directory: &Path) -> Result<(), String> {
        let first = || self.list().first().cloned().ok_or("no drive has the log any more");
        empty(directory)?;
        let copy = Copy::open(drive, directory, self.file_bytes)?;
        // Copy most of the log while writes continue.
        copy.take_committed(&*first()?)?;
        let _writes = self.writes.lock().unwrap_or_else(|e| e.into_inner());
        let found = Found {
            copy,
            directory,
            whole: true,
        };
        let copy = renewed(found, &*first()?, self.file_bytes)?;
        let mut all = self.all.write().unwrap_or_else(|e| e.into_inner());
        all.retain(|copy| copy.drive != drive);
        all.push(copy);
        Ok(())
    }

    /// Writes to every drive, and syncs if requested. Failed drives are removed before it returns.
    pub fn write(&self, change: Change, sync: bool) -> Result<(), String> {
        let mut writes = self.writes.lock().unwrap_or_else(|e| e.into_inner());
        *writes += 1;
        let number = *writes;
        let write = Arc::new(Write { change, number, sync });
        let begin = |copy: Arc<Copy>| Writing {
            answer: copy.begin_write(write.clone()),
            copy,
            looks: 0,
        };
        let mut under_way: VecDeque<_> = self.list().into_iter().map(begin).collect();
        let mut full = Ok(());
        while let Some(mut writing) = under_way.pop_front() {
            let drive = writing.copy.drive;
            match self.look(&write, &mut writing) {
                None => under_way.push_back(writing),
                Some(Ok(())) => {}
                // Only during a stop. The next start catches this copy up.
                Some(Err(Failure::Full(why))) => full = Err(format!("drive {}: {why}", drive + 1)),
                Some(Err(Failure::Broken(why))) => {
                    self.drop_drive(drive);
                    if !self.events.lost(drive, &why) {
                        return Err(format!("drive {} could not be recorded as gone: {why}", drive + 1));
                    }
                }
            }
        }
        full?;
        if self.list().is_empty() {
            return Err("no drive has the log any more".to_string());
        }
        Ok(())
    }

    /// Polls a write, and returns None while it is pending. Waits for a full drive. A hung drive times out only if
    /// another has responded, so the last copy is never abandoned.
    fn look(&self, write: &Arc<Write>, writing: &mut Writing) -> Option<Result<(), Failure>> {
        let copy = &writing.copy;
        match writing.answer.recv_timeout(LOOK_PERIOD) {
            Ok(Err(Failure::Full(_))) if self.events.full(copy.drive) => {}
            // The copy was removed meanwhile. The others have the write.
            Ok(Err(_)) | Err(_) if !self.has(copy) => return Some(Ok(())),
            Ok(Err(Failure::Full(why))) if self.events.stopping() => return Some(Err(Failure::Full(why))),
            // Entries that other nodes acknowledged are safe. This node waits for space.
            Ok(Err(Failure::Full(_))) => thread::sleep(LOOK_PERIOD),
            Ok(result) => return Some(result),
            Err(RecvTimeoutError::Disconnected) => return Some(Err(Failure::Broken("its writer died".to_string()))),
            Err(RecvTimeoutError::Timeout) => {
                self.read_last(copy);
                let mut others = self.list().into_iter().filter(|it| !Arc::ptr_eq(it, copy));
                writing.looks += u32::from(others.any(|it| it.writes() == write.number));
                return (writing.looks == LOOKS_MAX).then(|| Err(Failure::hangs()));
            }
        }
        writing.looks = 0;
        writing.answer = copy.begin_write(write.clone());
        None
    }

    fn has(&self, copy: &Arc<Copy>) -> bool {
        self.list().iter().any(|it| Arc::ptr_eq(it, copy))
    }

    /// The others are read first from now on.
    fn read_last(&self, copy: &Arc<Copy>) {
        let mut all = self.all.write().unwrap_or_else(|e| e.into_inner());
        all.sort_by_key(|it| Arc::ptr_eq(it, copy));
    }

    pub fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.list().first().and_then(|copy| copy.get(key))
    }

    pub fn last_index(&self) -> u64 {
        self.list().first().map_or(0, |copy| copy.last_index())
    }

    pub fn entries(&self, low: u64, high: u64, bytes: Option<usize>) -> Result<Vec<Entry>, String> {
        let mut failure = "no drive has the log any more".to_string();
        for copy in self.list() {
            match copy.entries(low, high, bytes) {
                Ok(entries) => return Ok(entries),
                Err(why) => failure = format!("drive {}: {why}", copy.drive + 1),
            }
        }
        Err(failure)
    }

    /// Frees the space of compacted entries. A full drive keeps them until the next purge.
    pub fn purge(&self) {
        self.list().iter().for_each(Copy::begin_purge);
    }

    /// Closes the files, for the next to open them.
    pub fn close(self) {
        for copy in self.all.into_inner().unwrap_or_else(|e| e.into_inner()) {
            copy.close();
        }
    }
}
