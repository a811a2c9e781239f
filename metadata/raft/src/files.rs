//! The files of one copy, as raft-engine sees them.

use std::fs;
use std::io::{Error, Read, Result, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::Arc;

use raft_engine::env::{DefaultFileSystem, FileSystem, Handle, Permission, WriteExt};

type DiskHandle = <DefaultFileSystem as FileSystem>::Handle;
type DiskReader = <DefaultFileSystem as FileSystem>::Reader;
type DiskWriter = <DefaultFileSystem as FileSystem>::Writer;

const CLOSED: u8 = 1;
const GIVEN_UP: u8 = 2;

/// How the files of raft-engine's two queues are named, after a number of fixed width.
const QUEUES: [&str; 2] = [".raftlog", ".rewrite"];
/// Enough of a file to see whether its header, which begins with a text, was written.
const HEADER_START_BYTES: u64 = 16;

/// Removes the file that a full drive had no space to begin. raft-engine leaves it, goes on in the one before, and at
/// the next start takes that one's unwritten end for damage, because it is not the last. Entries follow a header that
/// was synced, so nothing is lost.
pub fn remove_unbegun(directory: &Path) -> Result<()> {
    for queue in QUEUES {
        let mut files = Vec::new();
        for file in fs::read_dir(directory)? {
            let path = file?.path();
            if path.to_string_lossy().ends_with(queue) {
                files.push(path);
            }
        }
        files.sort();
        if let [.., _, last] = files.as_slice()
            && !is_begun(last)?
        {
            fs::remove_file(last)?;
        }
    }
    Ok(())
}

fn is_begun(file: &Path) -> Result<bool> {
    let mut start = Vec::new();
    fs::File::open(file)?.take(HEADER_START_BYTES).read_to_end(&mut start)?;
    Ok(start.iter().any(|&byte| byte != 0))
}

/// How a copy ends. raft-engine's destructors change its files and sync them, one after another, and panic where a sync
/// fails: the second time that would be the end of the process.
#[derive(Clone, Default)]
pub struct Ending(Arc<AtomicU8>);

impl Ending {
    /// From now on syncs may fail. The next open syncs the files again.
    pub fn close(&self) {
        self.0.store(CLOSED, Ordering::Release);
    }

    /// Has no effect after `close`. Later changes to the files are skipped and report success: they would fail, or
    /// modify files that the copy no longer owns.
    pub fn give_up(&self) {
        let _ = self
            .0
            .compare_exchange(0, GIVEN_UP, Ordering::AcqRel, Ordering::Acquire);
    }

    fn is(&self, ending: u8) -> bool {
        self.0.load(Ordering::Acquire) == ending
    }

    fn unless_given_up(&self, change: impl FnOnce() -> Result<()>) -> Result<()> {
        if self.is(GIVEN_UP) {
            return Ok(());
        }
        change()
    }
}

pub struct CopyFiles {
    disk: DefaultFileSystem,
    ending: Ending,
}

impl CopyFiles {
    pub fn new(ending: Ending) -> CopyFiles {
        CopyFiles {
            disk: DefaultFileSystem,
            ending,
        }
    }

    fn file(&self, disk: DiskHandle) -> CopyFile {
        CopyFile {
            disk: Arc::new(disk),
            ending: self.ending.clone(),
        }
    }
}

impl FileSystem for CopyFiles {
    type Handle = CopyFile;
    type Reader = DiskReader;
    type Writer = CopyWriter;

    fn create<P: AsRef<Path>>(&self, path: P) -> Result<CopyFile> {
        if self.ending.is(GIVEN_UP) {
            return Err(Error::other("the copy was given up"));
        }
        Ok(self.file(self.disk.create(path)?))
    }

    fn open<P: AsRef<Path>>(&self, path: P, permission: Permission) -> Result<CopyFile> {
        Ok(self.file(self.disk.open(path, permission)?))
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> Result<()> {
        self.ending.unless_given_up(|| self.disk.delete(path))
    }

    fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> Result<()> {
        self.ending.unless_given_up(|| self.disk.rename(from, to))
    }

    fn new_reader(&self, file: Arc<CopyFile>) -> Result<DiskReader> {
        self.disk.new_reader(file.disk.clone())
    }

    fn new_writer(&self, file: Arc<CopyFile>) -> Result<CopyWriter> {
        Ok(CopyWriter {
            disk: self.disk.new_writer(file.disk.clone())?,
            ending: self.ending.clone(),
        })
    }
}

pub struct CopyFile {
    disk: Arc<DiskHandle>,
    ending: Ending,
}

impl Handle for CopyFile {
    fn truncate(&self, offset: usize) -> Result<()> {
        self.ending.unless_given_up(|| self.disk.truncate(offset))
    }

    fn file_size(&self) -> Result<usize> {
        self.disk.file_size()
    }

    fn sync(&self) -> Result<()> {
        let synced = self.ending.unless_given_up(|| self.disk.sync());
        if self.ending.is(CLOSED) {
            return Ok(());
        }
        synced
    }
}

pub struct CopyWriter {
    disk: DiskWriter,
    ending: Ending,
}

impl Write for CopyWriter {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        // For example, a write that resumes after its drive hung.
        if self.ending.is(GIVEN_UP) {
            return Ok(bytes.len());
        }
        self.disk.write(bytes)
    }

    fn flush(&mut self) -> Result<()> {
        self.disk.flush()
    }
}

impl Seek for CopyWriter {
    fn seek(&mut self, position: SeekFrom) -> Result<u64> {
        self.disk.seek(position)
    }
}

impl WriteExt for CopyWriter {
    fn truncate(&mut self, offset: usize) -> Result<()> {
        let CopyWriter { disk, ending } = self;
        ending.unless_given_up(|| disk.truncate(offset))
    }

    fn allocate(&mut self, offset: usize, size: usize) -> Result<()> {
        let CopyWriter { disk, ending } = self;
        ending.unless_given_up(|| disk.allocate(offset, size))
    }
}
