//! `make generate`: writes the generated parts of the pages.
#![forbid(unsafe_code)]

use std::error::Error;
use std::process::ExitCode;

fn main() -> ExitCode {
    lab_core::system::output::until_closed(conclude)
}

fn conclude() -> ExitCode {
    match write() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn write() -> Result<(), Box<dyn Error>> {
    for (path, text) in labdocs::generated::stale()? {
        lab_core::system::files::write_whole(&path, text)?;
        println!("wrote {}", path.display());
    }
    Ok(())
}
