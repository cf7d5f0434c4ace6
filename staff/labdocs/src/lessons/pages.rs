//! The lessons as Markdown, for readers without the player: a page for each, and the table of all.
//!
//! A page lists the moves before the question. The lesson's own texts tell the rest of both runs, which the player
//! shows move by move.

use lab_core::course::steps::Language;

use super::door::Door;
use super::recording::Sentence;
use super::{Lesson, PLAYER, Texts};
use crate::rules;

/// The comment after which the index is generated.
const MARK: &str =
    "<!-- The rest is made from the sources of the lessons by `make generate`: change it there. -->";

/// The words around the texts of a lesson.
struct Frame {
    /// The way from a page to the player, and the end of the player's address.
    directory: &'static str,
    query: &'static str,
    table_head: &'static str,
    player: &'static str,
    index: &'static str,
    without_rule: &'static str,
    picture: &'static str,
    predict: &'static str,
    fold: &'static str,
    answer: &'static str,
    harm: &'static str,
    rule: &'static str,
    with_rule: &'static str,
    /// The words before the links to the rules that the tests check.
    checked_as: &'static str,
    own_code: &'static str,
    /// The punctuation after the letter of a choice, after the right one, and around the rule's location.
    after_letter: &'static str,
    full_stop: &'static str,
    brackets: [&'static str; 2],
}

const ENGLISH: Frame = Frame {
    directory: "",
    query: "",
    table_head: "| rule | lesson | without the rule |",
    player: "Step through this run",
    index: "All lessons",
    without_rule: "Without the rule",
    picture: "The state at the question",
    predict: "**Predict.** ",
    fold: "Answer and rule",
    answer: "The answer is",
    harm: "**The harm.** ",
    rule: "**The rule.** ",
    with_rule: "With the rule",
    checked_as: "The tests check this as: ",
    own_code: "On your own code",
    after_letter: ". ",
    full_stop: ". ",
    brackets: [" (", ")"],
};

const CHINESE: Frame = Frame {
    directory: "../../lessons/",
    query: "&lang=zh",
    table_head: "| 规则 | 小课 | 缺少规则时 |",
    player: "逐步查看这次运行",
    index: "各课一览",
    without_rule: "缺少规则时",
    picture: "提问时的状态",
    predict: "**请预测**：",
    fold: "答案和规则",
    answer: "答案是",
    harm: "**后果**：",
    rule: "**规则**：",
    with_rule: "遵守规则时",
    checked_as: "测试中对应的规则：",
    own_code: "用你自己的代码试试",
    after_letter: "．",
    full_stop: "。",
    brackets: ["（", "）"],
};

fn frame(language: Language) -> &'static Frame {
    if language == Language::Chinese { &CHINESE } else { &ENGLISH }
}

/// The index with its tables generated again.
pub(super) fn index(
    text: &str,
    door: &Door,
    lessons: &[Lesson],
    language: Language,
) -> Result<String, String> {
    let (intro, _) = text.split_once(MARK).ok_or(format!("the mark {MARK} is missing"))?;
    let mut text = format!("{intro}{MARK}\n");
    for (chapter, lessons) in door.grouped(lessons) {
        text +=
            &format!("\n## {}\n\n{}\n|---|---|---|\n", chapter.title(language), frame(language).table_head);
        for lesson in lessons {
            let Texts { paper, title, short, .. } = lesson.texts(language);
            text += &format!("| {paper} | [{title}]({}.md) | {short} |\n", lesson.name);
        }
    }
    Ok(text)
}

pub(super) fn page(lesson: &Lesson, language: Language) -> Result<String, String> {
    let Lesson { name, source, recording } = lesson;
    let (frame, texts) = (frame(language), lesson.texts(language));
    let Frame { directory, query, after_letter, full_stop, brackets: [open, close], .. } = frame;
    let mut setup = recording.sentences(&recording.flawed, language)?;
    setup.retain(|sentence| sentence.last < recording.decisive);
    let location = location_in_paper(&texts.paper).map(|location| format!("{open}{location}{close}"));
    let choices =
        ('A'..).zip(&texts.choices).map(|(letter, choice)| format!("- **{letter}**{after_letter}{choice}"));
    let right = ('A'..).nth(source.right - 1).unwrap_or('?');
    let player = format!("{directory}{PLAYER}?lesson={name}{query}");
    let rules = Vec::from_iter(rules::of_lesson(name)?.iter().map(|id| format!("[{id}](../rules/{id}.md)")));
    let paragraphs = [
        format!("# {}", texts.title),
        format!("<!-- Made from docs/lessons/sources/{name}.toml by `make generate`. -->"),
        format!("[{}]({player}) · [{}](README.md)", frame.player, frame.index),
        format!("## {}", frame.without_rule),
        texts.flaw.clone(),
        list(&setup),
        format!("![{}]({name}.png)", frame.picture),
        format!("{}{}", frame.predict, texts.question),
        Vec::from_iter(choices).join("\n"),
        format!("<details>\n<summary>{}</summary>", frame.fold),
        format!("**{} {right}**{full_stop}{}", frame.answer, texts.explanation),
        format!("{}{}", frame.harm, texts.harm),
        format!("### {}", frame.with_rule),
        format!("{}{}{}", frame.rule, texts.rule, location.unwrap_or_default()),
        texts.outcome.clone(),
        format!("{}{}", frame.checked_as, rules.join(" · ")),
        "</details>".to_owned(),
        lesson.where_playable(&format!("## {}\n\n```sh\n{}\n```", frame.own_code, lesson.command())),
    ];
    Ok(paragraphs.join("\n\n"))
}

/// The figure or section with which a lesson's label begins, if the paper has the rule. The rest of the label sums up
/// the rule for the index, and a page has the whole rule.
fn location_in_paper(label: &str) -> Option<&str> {
    label
        .split([':', '：'])
        .next()
        .filter(|location| location.contains(|letter: char| letter.is_ascii_digit()))
}

fn list(sentences: &[Sentence]) -> String {
    let item = |Sentence { first, last, text }: &Sentence| {
        let number = if first == last { first.to_string() } else { format!("{first}–{last}") };
        format!("- **{number}** {text}")
    };
    Vec::from_iter(sentences.iter().map(item)).join("\n")
}

#[cfg(test)]
mod tests {
    use lab_core::course::steps::Language::{Chinese, English};

    use super::*;

    #[test]
    fn a_page_shows_the_state_before_its_question_and_folds_the_rule_with_the_answer() {
        for lesson in Lesson::all().unwrap() {
            for language in [English, Chinese] {
                let (page, texts) = (page(&lesson, language).unwrap(), lesson.texts(language));
                let (open, folded) = page.split_once("<details>").unwrap();
                let (state, _) = open.split_once(&texts.question).unwrap();
                assert!(state.contains(&format!("{}.png)", lesson.name)), "{page}");
                for answer in [&texts.rule, &texts.explanation, &texts.harm, &texts.outcome] {
                    assert!(folded.contains(answer) && !open.contains(answer), "{answer}\n{page}");
                }
            }
        }
    }

    #[test]
    fn the_contents_list_each_lesson_by_its_title() {
        for language in [English, Chinese] {
            let path = super::super::directory(language).with_file_name("SUMMARY.md");
            let contents = std::fs::read_to_string(&path).unwrap();
            for lesson in Lesson::all().unwrap() {
                let line = format!("- [{}](lessons/{}.md)", lesson.texts(language).title, lesson.name);
                assert!(contents.contains(&line), "{} lacks {line}", path.display());
            }
        }
    }

    #[test]
    fn a_rule_is_followed_only_by_its_location_in_the_paper() {
        assert_eq!(location_in_paper("figure 2, leaders: heartbeats"), Some("figure 2, leaders"));
        assert_eq!(location_in_paper("第 8 节：序号"), Some("第 8 节"));
        assert_eq!(location_in_paper("figure 13, InstallSnapshot 6"), Some("figure 13, InstallSnapshot 6"));
        assert_eq!(location_in_paper("shards: one owner at a time"), None);
    }

    /// Whether a Chinese word follows a Latin mark. A closing bracket may end a call, such as `get(k)`.
    fn has_latin_punctuation(line: &str) -> bool {
        let letters = Vec::from_iter(line.chars().filter(|letter| !"* ".contains(*letter)));
        letters
            .windows(2)
            .any(|pair| ".,:;?(".contains(pair[0]) && ('\u{4e00}'..='\u{9fff}').contains(&pair[1]))
    }

    #[test]
    fn a_chinese_page_has_chinese_punctuation() {
        for lesson in Lesson::all().unwrap() {
            let page = page(&lesson, Chinese).unwrap();
            assert_eq!(page.lines().find(|line| has_latin_punctuation(line)), None, "{}", lesson.name);
        }
        assert!(has_latin_punctuation("**答案是 C.** 投票者") && has_latin_punctuation("提交。 (图 2)"));
    }
}
