//! Root, working as another user or for one.

use std::fs::File;
use std::io;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

use rustix::fs::{AtFlags, fstat, statat};
use rustix::process::{Gid, Uid, getegid, geteuid, getgid, getuid};

/// While this exists, the thread has the rights of another user, and its new files belong to that user. Threads that it
/// starts in that time keep those rights.
#[derive(Debug)]
pub struct OtherUser {
    user: Uid,
    group: Gid,
    own_group: Gid,
}

impl OtherUser {
    /// Becomes the owner of a file. `None` unless root calls this on Linux, and the file belongs to somebody else.
    pub fn owner_of(path: &Path) -> Option<Self> {
        let file = path.metadata().ok().filter(|file| geteuid().is_root() && file.uid() != 0)?;
        let other = Self { user: Uid::from_raw(file.uid()), group: Gid::from_raw(file.gid()), own_group: getegid() };
        switch(other.user, other.group).ok().map(|()| other)
    }

    /// Does one step as root, such as listening on a port below 1024.
    pub fn as_root<T>(&self, step: impl FnOnce() -> T) -> io::Result<T> {
        switch(Uid::ROOT, self.own_group)?;
        let outcome = step();
        switch(self.user, self.group).map(|()| outcome)
    }
}

impl Drop for OtherUser {
    fn drop(&mut self) {
        // If this fails, the thread only has fewer rights.
        let _ = switch(Uid::ROOT, self.own_group);
    }
}

/// Does one step in a home directory. If root is working as another user, that step has the rights of the home's owner
/// instead: the other user may not enter root's home, and root must leave no file in somebody else's.
pub(crate) fn as_owner_of_home<T>(home: &Path, step: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let user = geteuid();
    let group = getegid();
    if user.is_root() || !getuid().is_root() {
        return step();
    }

    switch(Uid::ROOT, getgid())?;
    let owner = OtherUser::owner_of(home);
    let outcome = step();
    drop(owner);
    switch(user, group).and(outcome)
}

/// Gives a file that root has just made at `path` to the owner of `model`, which is in the same directory.
pub(crate) fn inherit_owner(new: &File, path: &Path, model: &Path) -> io::Result<()> {
    if !geteuid().is_root() {
        return Ok(());
    }

    // That user may replace a part of the path by a link at any moment. So both names use one directory handle.
    let directory = File::open(path.with_file_name("."))?;
    let look_up = |file: &Path| statat(&directory, file.file_name().unwrap_or_default(), AtFlags::SYMLINK_NOFOLLOW);
    let model = look_up(model)?;
    let named = look_up(path)?;
    let opened = fstat(new)?;

    if model.st_uid != 0 && named.st_dev == opened.st_dev && named.st_ino == opened.st_ino {
        fchown(new, Some(model.st_uid), Some(model.st_gid))?;
    }
    Ok(())
}

/// The real and the saved ids stay, which allows the way back.
#[cfg(target_os = "linux")]
fn switch(user: Uid, group: Gid) -> io::Result<()> {
    rustix::thread::set_thread_res_gid(None, group, None)?;
    Ok(rustix::thread::set_thread_res_uid(None, user, None)?)
}

#[cfg(not(target_os = "linux"))]
fn switch(_: Uid, _: Gid) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
