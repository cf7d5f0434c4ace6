//! Finds the addresses at which lines of the sources begin, in the executable's own debug information (DWARF).
//!
//! Every address is the start of an instruction in [the code](super::machine_code::text), so it may get a breakpoint.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use gimli::{AttributeValue, EndianSlice, NativeEndian};
use rustc_hash::{FxHashMap, FxHashSet};

use super::machine_code;
use crate::sim::coverage::{Line, Wanted};

type Reader<'a> = EndianSlice<'a, NativeEndian>;
type Unit<'a> = gimli::UnitRef<'a, Reader<'a>>;

/// The lines that begin at each address. There are several if functions were inlined, the outermost first.
pub(crate) type Addresses = BTreeMap<usize, Vec<Line>>;

/// With `all_rows`, it also finds the addresses at which a line continues. The error says why the table cannot be read.
pub(crate) fn read(wanted: Wanted<'_>, all_rows: bool) -> Result<Addresses, &'static str> {
    let file = fs::read("/proc/self/exe").map_err(|_| "the test program cannot read its own file")?;
    let ((code, _), (_, base)) =
        machine_code::text().zip(machine_code::headers()).ok_or("the machine code was not found")?;
    let mut search = Search { wanted, all_rows, files: FxHashMap::default(), found: BTreeMap::new() };
    let unreadable = "the debug information cannot be read, as when the linker has --compress-debug-sections";
    search.program(&file).map_err(|_| unreadable)?;
    let in_memory = search.found.into_iter().map(|(at, lines)| (base.wrapping_add(at as usize), lines));
    let found: Addresses = in_memory.filter(|(at, _)| code.as_ptr_range().contains(&(*at as _))).collect();
    if found.is_empty() {
        Err("the test program has no line tables for it, as when it is built with --release")
    } else {
        Ok(found)
    }
}

/// The contents of a section of a 64-bit ELF file.
fn section<'a>(file: &'a [u8], name: &str) -> Option<&'a [u8]> {
    let number = |at: usize, bytes: usize| {
        Some(file.get(at..at + bytes)?.iter().rfold(0, |number, byte| number << 8 | usize::from(*byte)))
    };
    let (table, size, count) = (number(0x28, 8)?, number(0x3a, 2)?, number(0x3c, 2)?);
    let contents = |header: usize| file.get(number(header + 0x18, 8)?..)?.get(..number(header + 0x20, 8)?);
    let names = contents(table + number(0x3e, 2)? * size)?;
    let name_of = |header| names.get(number(header, 4)?..)?.split(|byte| *byte == 0).next();
    (0..count).map(|at| table + at * size).find(|it| name_of(*it) == Some(name.as_bytes())).and_then(contents)
}

struct Search<'a> {
    wanted: Wanted<'a>,
    all_rows: bool,
    /// The answers of `wanted`.
    files: FxHashMap<PathBuf, Option<File>>,
    /// By the addresses in the file.
    found: BTreeMap<u64, Vec<Line>>,
}

/// The caller's number for a file, and its wanted lines.
type File = (usize, BTreeSet<u32>);

impl Search<'_> {
    fn program(&mut self, file: &[u8]) -> gimli::Result<()> {
        let load = |id: gimli::SectionId| -> gimli::Result<_> {
            Ok(Reader::new(section(file, id.name()).unwrap_or_default(), NativeEndian))
        };
        let dwarf = gimli::Dwarf::load(load)?;
        let mut headers = dwarf.units();
        while let Some(header) = headers.next()? {
            self.unit(dwarf.unit(header)?.unit_ref(&dwarf))?;
        }
        Ok(())
    }

    fn unit(&mut self, unit: Unit<'_>) -> gimli::Result<()> {
        let Some(program) = unit.line_program.clone() else { return Ok(()) };
        let files = self.files_of(unit, program.header())?;
        if files.is_empty() {
            return Ok(());
        }
        let line_of = |file: u64, number: u64| {
            let ((file, lines), number) = (files.get(&file)?, u32::try_from(number).ok()?);
            lines.contains(&number).then_some(Line { file: *file, number })
        };
        let (mut starts, mut instructions) = (Vec::new(), FxHashSet::default());
        let (mut rows, mut sequence) = (program.rows(), None);
        while let Some((_, row)) = rows.next_row()? {
            if row.end_sequence() {
                sequence = None;
            // The linker gives the address 0 to the functions that it has removed.
            } else if *sequence.get_or_insert(row.address()) != 0 {
                instructions.insert(row.address());
                let line = row
                    .line()
                    .filter(|_| self.all_rows || row.is_stmt())
                    .and_then(|it| line_of(row.file_index(), it.get()));
                starts.extend(line.map(|line| (row.address(), line)));
            }
        }
        // The rows name only the innermost function, so a line that consists of inlined calls has none.
        let calls = inlined_calls(unit)?.into_iter().filter(|(address, ..)| instructions.contains(address));
        let calls = calls.filter_map(|(address, file, number)| Some((address, line_of(file, number)?)));
        for (address, line) in calls.chain(starts) {
            let lines = self.found.entry(address).or_default();
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        Ok(())
    }

    /// The wanted files of a unit, by their numbers there.
    fn files_of<'a>(
        &mut self,
        unit: Unit<'a>,
        header: &gimli::LineProgramHeader<Reader<'a>>,
    ) -> gimli::Result<FxHashMap<u64, File>> {
        let text = |value| unit.attr_string(value).map(|text| PathBuf::from(&*text.to_string_lossy()));
        let root = unit.comp_dir.map(|it| PathBuf::from(&*it.to_string_lossy())).unwrap_or_default();
        let mut files = FxHashMap::default();
        for number in 0..=header.file_names().len() as u64 {
            let Some(file) = header.file(number) else { continue };
            let directory = file.directory(header).map(text).transpose()?.unwrap_or_default();
            let path = directory.join(text(file.path_name())?);
            let path = path.strip_prefix(&root).unwrap_or(&path).to_owned();
            let known = self.files.entry(path).or_insert_with_key(|path| (self.wanted)(path));
            files.extend(known.clone().map(|file| (number, file)));
        }
        Ok(files)
    }
}

/// The first address, the file and the line of each call that was inlined, outer calls before inner ones.
fn inlined_calls(unit: Unit<'_>) -> gimli::Result<Vec<(u64, u64, u64)>> {
    let (mut calls, mut entries) = (Vec::new(), unit.entries());
    while let Some((_, entry)) = entries.next_dfs()? {
        if entry.tag() != gimli::DW_TAG_inlined_subroutine {
            continue;
        }
        let line = entry.attr_value(gimli::DW_AT_call_line)?.and_then(|it| it.udata_value());
        if let (Some(AttributeValue::FileIndex(file)), Some(line), Some(range)) =
            (entry.attr_value(gimli::DW_AT_call_file)?, line, unit.die_ranges(entry)?.next()?)
        {
            calls.push((range.begin, file, line));
        }
    }
    Ok(calls)
}
