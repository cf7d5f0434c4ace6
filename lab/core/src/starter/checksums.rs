//! The list of the files that the labs wrote into a tree, each with its checksum. An update compares them to
//! find the files that a student has changed.

/// The name of the file with the list.
pub const LIST: &str = ".course-files";

const HEAD: &str =
    "# What the labs wrote here. `lab update` reads it to see what you changed: leave it as it is.\n";

/// The text of a list for these files.
pub(crate) fn write<'a>(files: impl Iterator<Item = (&'a str, &'a [u8])>) -> String {
    let lines = files.map(|(name, contents)| format!("{} {name}\n", checksum(contents)));
    HEAD.to_owned() + &lines.collect::<String>()
}

/// The CRC-32 of a file without carriage returns, because git changes line ends on some systems.
pub fn checksum(contents: &[u8]) -> String {
    let mut sum = crc32fast::Hasher::new();
    // `watch` checks megabytes after each save. `contains` is fast even in this unoptimised crate, and `split` is not.
    if contents.contains(&b'\r') {
        contents.split(|byte| *byte == b'\r').for_each(|part| sum.update(part));
    } else {
        sum.update(contents);
    }
    format!("{:08x}", sum.finalize())
}
