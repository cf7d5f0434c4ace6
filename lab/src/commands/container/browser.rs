//! Opens timelines and the page of `play` in the user's browser.
//!
//! A container has no browser. There, the program writes its request to a shared file, and the program outside opens
//! the page.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::{env, fs, io};

use super::{OUTSIDE, is_inside};
use crate::system::files::write_whole;

const REQUEST: &str = "open";

/// Opens a timeline in the directory of the reports. Does not wait for the browser.
pub(crate) fn open_timeline(path: &Path) -> io::Result<()> {
    open(path.as_os_str())
}

/// Opens an address of this machine, unless the user sits at another one.
pub(crate) fn open_address(address: &str) -> io::Result<()> {
    if is_inside() || has_screen() { open(address.as_ref()) } else { Ok(()) }
}

fn has_screen() -> bool {
    let is_set = |name| env::var_os(name).is_some();
    (!cfg!(target_os = "linux") || is_set("DISPLAY") || is_set("WAYLAND_DISPLAY"))
        && !is_set("SSH_CONNECTION")
}

fn open(page: &OsStr) -> io::Result<()> {
    match env::var_os(OUTSIDE) {
        Some(directory) => write_whole(&Path::new(&directory).join(REQUEST), page.as_encoded_bytes()),
        None => open::that_detached(page),
    }
}

/// Outside the container, opens the page that the program inside has asked for in `directory`, if there is one.
pub(super) fn serve(directory: &Path, reports: &Path, port: u16) {
    let taken = directory.join("taken");
    let request = fs::rename(directory.join(REQUEST), &taken).and_then(|()| fs::read_to_string(&taken));
    let port = has_screen().then_some(port);
    if let Some(page) = request.ok().and_then(|request| page(&request, reports, port)) {
        // The program inside has the terminal, and shows the page's name in any case.
        let _ = open::that_detached(page);
    }
}

/// The page for a request. Only reports and our own port are allowed, because the system would also open a program.
fn page(request: &str, reports: &Path, port: Option<u16>) -> Option<OsString> {
    let is_plain = |name: &str| name.chars().all(|letter| letter.is_alphanumeric() || "-_.".contains(letter));
    if let Some(address) = request.strip_prefix("http://") {
        let ticket = address.strip_prefix(&format!("127.0.0.1:{}/", port?))?.strip_suffix('/')?;
        return is_plain(ticket).then(|| request.into());
    }
    let name = request.rsplit('/').next().filter(|name| is_plain(name) && name.ends_with(".html"))?;
    let path = reports.join(name);
    path.symlink_metadata().ok()?.is_file().then(|| path.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stand_in::put;

    #[test]
    fn only_reports_and_our_own_port_are_opened() {
        let place = tempfile::tempdir().unwrap();
        let reports = place.path().join("reports");
        for name in ["reports/a.html", "reports/a.command", "b.html"] {
            put(place.path(), name, "");
        }
        let page = |request| page(request, &reports, Some(8000));
        assert_eq!(page("/lab/target/lab-reports/a.html").unwrap(), reports.join("a.html"));
        assert!(page("http://127.0.0.1:8000/12ab/").is_some());
        for request in
            ["a.command", "../b.html", "http://127.0.0.1:80001/a/", "http://127.0.0.1:8000/a&b/", ""]
        {
            assert_eq!(page(request), None, "{request}");
        }
    }
}
