//! [`Page`]: a parsed Markdown page.

use std::fs;
use std::path::{Path, PathBuf};

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

/// A page.
#[derive(Debug, Default)]
pub struct Page {
    /// The path of the file.
    pub path: PathBuf,
    /// The level and text of each heading.
    pub headings: Vec<(usize, String)>,
    /// The targets of links and images.
    pub links: Vec<String>,
    /// The inline code in the text.
    pub code_spans: Vec<String>,
    code_blocks: String,
    /// The code blocks that are for a shell: those marked `sh`, and those without a language.
    shell_blocks: String,
    /// The cells of all table rows, without the heads.
    pub rows: Vec<Vec<String>>,
    /// The text without code and link targets.
    prose: String,
}

impl Page {
    /// Reads a page.
    ///
    /// # Panics
    /// Panics if the file cannot be read.
    pub fn read(path: &Path) -> Page {
        let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        Page::parse(path, &text)
    }

    /// Parses `text` as the page at `path`.
    pub fn parse(path: &Path, text: &str) -> Page {
        let mut page = Page { path: path.to_path_buf(), ..Page::default() };
        let (mut in_block, mut for_shell, mut in_heading) = (false, false, false);
        for (event, range) in Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter() {
            match event {
                Event::Start(Tag::Heading { level, .. }) => {
                    page.headings.push((level as usize, String::new()));
                    in_heading = true;
                }
                Event::End(TagEnd::Heading(_)) => in_heading = false,
                Event::Start(Tag::CodeBlock(kind)) => {
                    in_block = true;
                    for_shell = !matches!(kind, CodeBlockKind::Fenced(it) if !matches!(&*it, "" | "sh"));
                }
                Event::End(TagEnd::CodeBlock) => in_block = false,
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(dest_url.into_string());
                }
                Event::Start(Tag::TableRow) => page.rows.push(Vec::new()),
                // Keep the cell as it is written, with its Markdown. Cells of a table's head belong to no
                // row.
                Event::Start(Tag::TableCell) => {
                    if let Some(row) = page.rows.last_mut() {
                        row.push(text[range].trim_matches([' ', '|']).to_string());
                    }
                }
                Event::Start(Tag::TableHead) => page.rows.push(Vec::new()),
                Event::End(TagEnd::TableHead) => drop(page.rows.pop()),
                Event::Text(text) if in_block => {
                    page.code_blocks += &text;
                    if for_shell {
                        page.shell_blocks += &text;
                    }
                }
                Event::Text(text) | Event::Code(text) if in_heading => {
                    if let Some((_, heading)) = page.headings.last_mut() {
                        *heading += &text;
                    }
                    page.prose += &text;
                }
                Event::Text(text) => page.prose += &text,
                Event::Code(code) => page.code_spans.push(code.into_string()),
                Event::SoftBreak | Event::HardBreak | Event::End(_) => page.prose.push('\n'),
                _ => {}
            }
        }
        page
    }

    /// The anchors that links may use after a `#`. Those of the headings are made in the same way as by
    /// GitHub and mdBook.
    pub fn anchors(&self) -> Vec<String> {
        let mut anchors: Vec<String> = Vec::new();
        for (_, heading) in &self.headings {
            let kept = heading.chars().filter(|&c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
            let anchor: String =
                kept.map(|c| if c == ' ' { '-' } else { c }).flat_map(char::to_lowercase).collect();
            let before = anchors.iter().filter(|&it| *it == anchor).count();
            anchors.push(if before == 0 { anchor } else { format!("{anchor}-{before}") });
        }
        anchors
    }

    /// The numbers in the text as they are written, such as `1,339,000` and `0.5`. Numbers in code and in
    /// link targets are not included.
    pub fn numbers(&self) -> Vec<String> {
        let words = self.prose.split(|c: char| !c.is_ascii_digit() && c != ',' && c != '.');
        let words = words.map(|word| word.trim_matches([',', '.']));
        words.filter(|word| !word.is_empty()).map(String::from).collect()
    }

    /// The lines of code blocks, without comments and empty lines.
    pub fn code_lines(&self) -> Vec<String> {
        lines(&self.code_blocks)
    }

    /// The commands that the page tells its reader to type, in order: the lines of its blocks for a shell.
    pub fn script(&self) -> Vec<String> {
        lines(&self.shell_blocks.replace("\\\n", ""))
    }

    /// The `cargo` and `make` commands in code blocks and inline code.
    pub fn commands(&self) -> Vec<String> {
        self.code_lines().into_iter().chain(self.code_spans.clone()).filter(|it| is_command(it)).collect()
    }
}

fn lines(code: &str) -> Vec<String> {
    let bare = code.lines().map(|line| line.split(" #").next().unwrap_or_default().trim());
    bare.filter(|line| !line.is_empty() && !line.starts_with('#')).map(String::from).collect()
}

/// The code blocks in this language, in the text of a page.
pub fn blocks<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    let head = format!("```{language}\n");
    page.split(&head).skip(1).filter_map(|rest| Some(rest.split_once("```")?.0)).collect()
}

/// Whether a line of code is a `cargo` or `make` command.
pub fn is_command(code: &str) -> bool {
    let words = code.split_whitespace().skip_while(|word| is_assignment(word));
    matches!(words.take(2).collect::<Vec<_>>()[..], ["cargo" | "make", _])
}

/// Whether a word of a command sets a variable, such as `LAB_RUNS=500`.
pub fn is_assignment(word: &str) -> bool {
    word.split_once('=')
        .is_some_and(|(name, _)| !name.is_empty() && name.chars().all(|c| c.is_ascii_uppercase() || c == '_'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(text: &str) -> Page {
        Page::parse(Path::new("page.md"), text)
    }

    #[test]
    fn headings_become_anchors() {
        let page =
            page("# One, `two`!\n\n## Or not\n\n```text\n# no heading\n```\n\n## Or not\n## 领导者 选举\n");
        assert_eq!(page.anchors(), ["one-two", "or-not", "or-not-1", "领导者-选举"]);
        assert_eq!(page.headings[1], (2, "Or not".to_string()));
    }

    #[test]
    fn links_in_code_are_ignored() {
        let page = page("See [a](a.md#b), ![p](p.png) and `[c](c.md)`.\n\n    [d](d.md)\n");
        assert_eq!(page.links, ["a.md#b", "p.png"]);
    }

    #[test]
    fn commands_are_found_in_blocks_and_between_backticks() {
        let page = page(
            "Run `make test` or `LAB_RUNS=5 cargo test 2B`, not `cargo`.\n\n    cargo test 2A   # a lab\n\n\
             - a\n    cargo no\n",
        );
        assert_eq!(page.commands(), ["cargo test 2A", "make test", "LAB_RUNS=5 cargo test 2B"]);
    }

    #[test]
    fn the_script_has_no_output_and_no_inline_code() {
        let page =
            page("    cd a  # there\n\n`make b`\n\n```text\ncargo c\n```\n\n```sh\ngit d \\\ne\n```\n");
        assert_eq!(page.script(), ["cd a", "git d e"]);
    }

    #[test]
    fn numbers_in_code_and_links_are_ignored() {
        let page = page("It takes 1,339 or 0.5, at most 33.\n\n    17\n\n`12` [lab 2](a-14.md) 15\n");
        assert_eq!(page.numbers(), ["1,339", "0.5", "33", "2", "15"]);
    }

    #[test]
    fn rows_do_not_include_the_table_head() {
        let page = page("| a | b |\n|---|---|\n| `x` | y |\n\ntext | text\n");
        assert_eq!(page.rows, [["`x`", "y"]]);
    }
}
