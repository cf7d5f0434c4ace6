//! Packs an event log for the [timeline page](suite_protocol::page).

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use miniz_oxide::deflate::compress_to_vec_zlib;

/// The compression level. The lines of a log are very similar, so a higher level hardly makes the page smaller.
const EFFORT: u8 = 4;

/// Makes the page for an event log (`harness/failure-report/event-log.md`). `title` is the title of the browser's tab.
pub fn timeline_page(title: &str, log: &str) -> String {
    suite_protocol::page::with_log(title, &pack(log))
}

pub(crate) fn pack(log: &str) -> String {
    BASE64_STANDARD.encode(compress_to_vec_zlib(log.as_bytes(), EFFORT))
}
