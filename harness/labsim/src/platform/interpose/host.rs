//! Hides the host from an [isolated](crate::Options::isolated) run: its environment, files, working directory and
//! process id. The crate's documentation lists what such a run sees in their place.
//!
//! Observers and the runtime still see the host, because they have no effect on the run.
//!
//! Invariant: as in [`syscalls`](super::syscalls), no function here unwinds or allocates from the run's heap.

use std::ffi::{CStr, c_char, c_int};
use std::ptr;
use std::sync::atomic::{AtomicPtr, Ordering};

use crate::sim::options::SHOWN;

use crate::platform::os::raw::{self, real, with_errno};
use crate::platform::runtime::resources::note_if_refused;
use crate::platform::runtime::runtime_ops::Inside;
use crate::platform::runtime::scope::eprint_raw;
use crate::platform::runtime::state::Host;
use crate::platform::runtime::thread::Thread;

/// The process id that every run sees.
const PROCESS_ID: libc::pid_t = 4242;

/// Libraries read these variables and files on their own, so the user gets no warning about them.
const OF_LIBRARIES: [&str; 6] = ["RUST_BACKTRACE", "RUST_LIB_", "RUST_TEST_", "TOKIO_", "/proc/", "/sys/"];

unsafe extern "C" {
    static mut environ: *mut *mut c_char;
}

/// The environment of the process while `environ` is [emptied](EmptyEnvironment).
static SAVED: AtomicPtr<*mut c_char> = AtomicPtr::new(ptr::null_mut());

/// The caller's entry into the runtime, if it is the program of an isolated run.
fn isolated() -> Option<Inside> {
    Thread::current().filter(|thread| thread.runtime.isolated && thread.quiet.get() == 0)?;
    Inside::enter()
}

/// Says once in a run that something is hidden from it, since the program may behave unlike its author expects.
fn warn(inside: &Inside, kind: &str, name: &CStr, remedy: &str) {
    let name = name.to_string_lossy();
    if !OF_LIBRARIES.iter().any(|prefix| name.starts_with(prefix))
        && inside.runtime().host.borrow_mut().warned.insert(name.to_string())
    {
        eprint_raw(&format!(
            "warning: a run does not see the {kind} {name}, so that its seed repeats it on every machine{remedy}\n"
        ));
    }
}

/// Empties `environ`, which `std::env::vars` reads without a call, until this is dropped. [`getenv`] keeps working.
pub(crate) struct EmptyEnvironment(());

impl EmptyEnvironment {
    /// # Safety
    /// No other thread reads or changes the environment during this call, or while the result is dropped.
    pub(crate) unsafe fn enter() -> EmptyEnvironment {
        static END: AtomicPtr<c_char> = AtomicPtr::new(ptr::null_mut());
        // SAFETY: the caller's promise. A list that begins with its end is valid.
        SAVED.store(unsafe { ptr::replace(&raw mut environ, END.as_ptr()) }, Ordering::Release);
        EmptyEnvironment(())
    }
}

impl Drop for EmptyEnvironment {
    fn drop(&mut self) {
        // SAFETY: the promise of `enter`.
        unsafe { environ = SAVED.swap(ptr::null_mut(), Ordering::AcqRel) };
    }
}

/// The value of a variable of the process.
fn lookup(name: &[u8]) -> Option<&'static CStr> {
    let saved = SAVED.load(Ordering::Acquire);
    // SAFETY: both lists are null or end with a null pointer, and their entries are C strings. As for libc's `getenv`,
    // a program must not change the environment while it is read.
    unsafe {
        let list = if saved.is_null() { environ } else { saved };
        let entries = (0..).map_while(|at| ptr::NonNull::new(*ptr::NonNull::new(list)?.add(at).as_ptr()));
        entries.map(|entry| CStr::from_ptr(entry.as_ptr())).find_map(|entry| {
            entry.to_bytes().strip_prefix(name)?.starts_with(b"=").then(|| &entry[name.len() + 1..])
        })
    }
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn getenv(name: *const c_char) -> *mut c_char {
    // SAFETY: the caller's C string.
    let name = unsafe { CStr::from_ptr(name) };
    let Some(value) = lookup(name.to_bytes()) else { return ptr::null_mut() };
    if let Some(inside) = isolated() {
        let shown = lookup(SHOWN.as_bytes()).unwrap_or_default().to_bytes();
        if !shown.split(|byte| *byte == b',').any(|it| it.trim_ascii() == name.to_bytes()) {
            warn(&inside, "variable", name, &format!(". {SHOWN}={} shows it", name.to_string_lossy()));
            return ptr::null_mut();
        }
    }
    value.as_ptr().cast_mut()
}

/// A run can read only the files that it has created or emptied, and devices of random bytes, which then come
/// from its seed.
///
/// # Safety
/// As in libc. The register of a missing `mode` is readable, and the kernel ignores it.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn open64(path: *const c_char, flags: c_int, mode: libc::mode_t) -> c_int {
    let open = |path: *const c_char, flags: c_int| {
        let args = [libc::AT_FDCWD as usize, path as usize, flags as usize, mode as usize, 0, 0];
        // SAFETY: the caller's arguments, or another C string in place of the path.
        unsafe { raw::syscall(libc::SYS_openat, args) }
    };
    let Some(inside) = isolated() else { return with_errno(open(path, flags)) as c_int };
    // SAFETY: the caller's C string.
    let name = unsafe { CStr::from_ptr(path) };
    let is_random = [c"/dev/urandom", c"/dev/random"].contains(&name);
    let host = &inside.runtime().host;
    let is_readable = is_random || name == c"/dev/null" || host.borrow().written.contains(name);
    // SAFETY: only looks for the file.
    let is_of_host =
        !is_readable && flags & libc::O_TRUNC == 0 && unsafe { libc::access(path, libc::F_OK) } == 0;
    if flags & libc::O_ACCMODE == libc::O_RDONLY && !is_readable {
        if is_of_host {
            warn(&inside, "file", name, "");
        }
        return with_errno(-libc::ENOENT as isize) as c_int;
    }
    let flags = if is_of_host { flags & !libc::O_ACCMODE | libc::O_WRONLY } else { flags };
    let result = open(if is_random { c"/dev/null".as_ptr() } else { path }, flags);
    inside.count_file(result);
    let file = with_errno(result) as c_int;
    if file >= 0 && !is_readable && !is_of_host {
        host.borrow_mut().written.insert(name.to_owned());
    }
    // The number may have belonged to a file that was closed since.
    let Host { random_files, disk_files, .. } = &mut *host.borrow_mut();
    for (files, belongs) in [(random_files, is_random), (disk_files, !name.to_bytes().starts_with(b"/dev/"))]
    {
        files.retain(|known| *known != file);
        files.extend(belongs.then_some(file));
    }
    file
}

/// Calls `write`, which returns the kernel's result. If that writes to a file of an isolated run, the bytes count.
pub(super) fn count_write(file: c_int, bytes: usize, write: impl FnOnce() -> isize) -> isize {
    let is_on_disk = |inside: &Inside| inside.runtime().host.borrow().disk_files.contains(&file);
    let Some(inside) = (file > libc::STDERR_FILENO).then(isolated).flatten().filter(is_on_disk) else {
        return write();
    };
    inside.claim_disk(bytes);
    let result = write();
    note_if_refused(result);
    result
}

/// A file stays readable, or hidden, under its new name.
///
/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn rename(from: *const c_char, to: *const c_char) -> c_int {
    // SAFETY: the caller's arguments, passed on.
    let result = unsafe { libc::renameat(libc::AT_FDCWD, from, libc::AT_FDCWD, to) };
    if let Some(inside) = (result == 0).then(isolated).flatten() {
        // SAFETY: the caller's C strings.
        let (from, to) = unsafe { (CStr::from_ptr(from), CStr::from_ptr(to)) };
        let written = &mut inside.runtime().host.borrow_mut().written;
        let is_own = written.remove(from);
        written.remove(to);
        written.extend(is_own.then(|| to.to_owned()));
    }
    result
}

/// Fills `buffer` if `file` stands for a device of random bytes. Returns whether it does.
///
/// # Safety
/// `buffer` has room for `count` bytes.
pub(super) unsafe fn read_random(file: c_int, buffer: *mut u8, count: usize) -> bool {
    let is_random =
        |inside: &Inside| count > 0 && inside.runtime().host.borrow().random_files.contains(&file);
    // SAFETY: the caller's promise.
    let fill = |inside: Inside| inside.random(unsafe { std::slice::from_raw_parts_mut(buffer, count) });
    isolated().filter(is_random).map(fill).is_some()
}

/// `std::env::current_exe` reads a link.
///
/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn readlink(path: *const c_char, buffer: *mut c_char, size: usize) -> isize {
    if isolated().is_some() {
        return with_errno(-libc::ENOENT as isize) as isize;
    }
    let args = [libc::AT_FDCWD as usize, path as usize, buffer as usize, size, 0, 0];
    // SAFETY: the caller's arguments, passed on.
    with_errno(unsafe { raw::syscall(libc::SYS_readlinkat, args) }) as isize
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn opendir(path: *const c_char) -> *mut libc::DIR {
    if let Some(inside) = isolated() {
        // SAFETY: the caller's C string.
        warn(&inside, "directory", unsafe { CStr::from_ptr(path) }, "");
        raw::set_errno(libc::ENOENT);
        return ptr::null_mut();
    }
    let real = real!(opendir: unsafe extern "C" fn(*const c_char) -> *mut libc::DIR);
    // SAFETY: the caller's argument, passed on.
    unsafe { real(path) }
}

/// The working directory of a run is called `.`, so paths that are built from it still work.
///
/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn getcwd(buffer: *mut c_char, size: usize) -> *mut c_char {
    if !buffer.is_null() && size >= 2 && isolated().is_some() {
        // SAFETY: the caller's buffer has room for both bytes.
        unsafe { buffer.copy_from(c".".as_ptr(), 2) };
        return buffer;
    }
    let real = real!(getcwd: unsafe extern "C" fn(*mut c_char, usize) -> *mut c_char);
    // SAFETY: the caller's arguments, passed on.
    unsafe { real(buffer, size) }
}

#[unsafe(no_mangle)]
pub(crate) extern "C" fn getpid() -> libc::pid_t {
    if isolated().is_some() {
        return PROCESS_ID;
    }
    // SAFETY: no arguments.
    unsafe { raw::syscall(libc::SYS_getpid, [0; 6]) as libc::pid_t }
}
