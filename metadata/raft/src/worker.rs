//! A worker thread for recurring background jobs.

use std::panic::{catch_unwind, AssertUnwindSafe};
use std::sync::mpsc::{channel, sync_channel, Receiver, Sender};
use std::thread;

type Job = Box<dyn FnOnce() + Send>;

/// The thread exits after its queued jobs. It is never joined, because a job may hang.
#[derive(Clone)]
pub struct Worker(Sender<Job>);

impl Worker {
    pub fn start(name: &str) -> std::io::Result<Worker> {
        let (jobs, given) = channel::<Job>();
        let run = move || {
            for job in given {
                // After a panic, the waiter sees a disconnected channel.
                let _ = catch_unwind(AssertUnwindSafe(job));
            }
        };
        thread::Builder::new().name(name.into()).spawn(run)?;
        Ok(Worker(jobs))
    }

    /// The result is sent after the job has dropped its captures.
    pub fn give<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> Receiver<T> {
        let (answer, answered) = sync_channel(1);
        let _ = self.0.send(Box::new(move || {
            let result = job();
            let _ = answer.send(result);
        }));
        answered
    }
}
