//! Parses the command line of a test program.

/// Options that take the next word as their value.
pub(crate) const WITH_VALUE: [&str; 6] =
    ["--test-threads", "--skip", "--logfile", "--color", "--format", "--shuffle-seed"];

/// The selection of tests to run.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Request<'a> {
    /// Parts of test names. An empty list selects all tests.
    pub filters: Vec<&'a str>,
    /// Options that exclude some of these tests, with their values.
    pub options: Vec<&'a str>,
    /// Whether the user only asks for a list of tests or options, so that no test is to run.
    pub is_question: bool,
}

impl<'a> Request<'a> {
    pub fn new(arguments: &'a [String]) -> Request<'a> {
        let mut request = Request::default();
        let mut words = arguments.iter().map(String::as_str);
        while let Some(word) = words.next() {
            let value = if WITH_VALUE.contains(&word) { words.next() } else { None };
            match word {
                "--list" | "--help" | "-h" => request.is_question = true,
                "--exact" | "--ignored" | "--skip" => request.options.extend([word].into_iter().chain(value)),
                _ if word.starts_with("--skip=") => request.options.push(word),
                _ if !word.starts_with('-') => request.filters.push(word),
                _ => {}
            }
        }
        request
    }
}
