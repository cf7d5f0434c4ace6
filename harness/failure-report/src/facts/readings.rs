//! The results of the experiment after each move of a counterexample: a new clerk asks each group for each key.

use suite_protocol::narration::{Bilingual, GroupAnswer, NarratedMove, Reading};
use test_cluster::events::Number;

/// The answers for a key. A group that does not serve it gives none.
pub(crate) fn answers<'a>(reading: &'a Reading, key: &str) -> Vec<&'a GroupAnswer> {
    reading.answers.iter().filter(|answer| answer.key == key && answer.result.is_some()).collect()
}

/// The first event after the move at this position.
pub(crate) fn end_of(moves: &[NarratedMove], position: usize) -> Number {
    moves.get(position + 1).map_or(Number::MAX, |next| next.event)
}

/// The position of the first move after which the results cannot all be right.
pub(crate) fn first_impossible(moves: &[NarratedMove]) -> Option<usize> {
    moves.iter().position(|made| made.reading.as_ref().is_some_and(|reading| reading.is_impossible))
}

/// The position of the first move after which an answer for this key is due, and from which on no new clerk gets one.
pub(crate) fn silent_since(moves: &[NarratedMove], key: &str) -> Option<usize> {
    let is_silent =
        |made: &&NarratedMove| made.reading.as_ref().is_some_and(|reading| answers(reading, key).is_empty());
    let silent = moves.iter().rev().take_while(is_silent).count();
    let is_due = |position: &usize| {
        let mut asked = moves[*position].reading.iter().flat_map(|reading| &reading.answers);
        asked.any(|answer| answer.key == key && answer.is_due)
    };
    (moves.len() - silent..moves.len()).find(is_due)
}

/// One sentence for each key whose answers after the move at this position differ from the previous ones.
pub(crate) fn changes(moves: &[NarratedMove], position: usize) -> Vec<Bilingual> {
    let Some(reading) = &moves[position].reading else { return Vec::new() };
    let before = moves[..position].iter().rev().find_map(|made| made.reading.as_ref());
    let is_first_impossible = first_impossible(moves) == Some(position);
    let mut keys = crate::sort::distinct(reading.answers.iter().map(|answer| answer.key.as_str()));
    // A fault may only change whether an answer is due, which the sentence does not say.
    let told = |reading, key| sentence(key, &answers(reading, key));
    keys.retain(|key| {
        is_first_impossible || before.is_none_or(|before| told(before, key) != told(reading, key))
    });
    keys.into_iter().map(|key| told(reading, key)).collect()
}

/// A result in the words of its test, as it follows a Chinese verb.
pub(crate) fn result_in_chinese(result: &str) -> String {
    // A value ends with a quotation mark, so its own text is never taken for a version.
    match result.rsplit_once(" with version ").filter(|(_, version)| version.parse::<u64>().is_ok()) {
        Some((value, version)) => format!(" {value}（版本 {version}）"),
        None if result == "no key" => "“没有这个键”".to_owned(),
        None => format!(" {result}"),
    }
}

fn sentence(key: &str, answers: &[&GroupAnswer]) -> Bilingual {
    let shown = |answer: &&GroupAnswer| {
        let result = answer.result.clone().unwrap_or_default();
        let chinese = result_in_chinese(&result);
        match answer.group {
            Some(group) => (format!("{result} from group {group}"), format!("从组 {group} 得到{chinese}")),
            None => (result.clone(), format!("得到{chinese}")),
        }
    };
    let (english, chinese): (Vec<_>, Vec<_>) = answers.iter().map(shown).unzip();
    let (english, chinese) = match answers {
        [] => ("get no result within 3 s".to_owned(), "在 3 秒内得不到结果".to_owned()),
        _ => (format!("return {}", english.join(", and ")), chinese.join("，")),
    };
    Bilingual::new(
        format!("a new clerk's get({key}) would now {english}"),
        format!("此时新 clerk 的 get({key}) 会{chinese}"),
    )
}

#[cfg(test)]
mod tests {
    use super::result_in_chinese;

    #[test]
    fn only_the_words_of_the_test_are_translated() {
        assert_eq!(result_in_chinese(r#""x" with version 1"#), r#" "x"（版本 1）"#);
        assert_eq!(result_in_chinese(r#""x with version 1""#), r#" "x with version 1""#);
        assert_eq!(result_in_chinese("no key"), "“没有这个键”");
    }
}
