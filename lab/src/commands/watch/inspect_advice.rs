//! Puts the harness's advice on `inspect` into the user's language.

use lab_core::course::steps::Language;
use lab_core::outcome::locations::InspectAdvice;
use lab_core::terminal::text::wrap;

/// The lines that the advice should take at most, so that the failure keeps the screen.
const LINES_MAX: usize = 2;

/// The fullest form of the advice that is short enough for a screen with `width` columns. The key `e` shows all of it.
pub(super) fn for_screen(advice: &InspectAdvice, language: Language, width: usize) -> String {
    let fields = Vec::from_iter(advice.lines.iter().filter_map(|line| line.split(':').next()));
    let shorter = [format!("`{}`", advice.lines.join(" ")), fields.join(language.pick(", ", "、"))];
    let shorter = shorter.iter().filter_map(|subject| remedy(&advice.kind, subject, language));
    let mut forms = Vec::from_iter([text(advice, language)].into_iter().chain(shorter));
    let fitting = forms.iter().position(|form| wrap(form, width).len() <= LINES_MAX);
    forms.swap_remove(fitting.unwrap_or(forms.len() - 1))
}

/// What to do about `subject` in `inspect`, without the reason. `None` for a kind that has no shorter form.
fn remedy(kind: &str, subject: &str, language: Language) -> Option<String> {
    let (english, chinese) = match kind {
        "left-out" => (
            format!("to help find the exact line, add {subject} to `inspect()`"),
            format!("要帮助定位出错的那一行，请在 `inspect()` 里加上 {subject}"),
        ),
        "contradiction" => (
            format!(
                "your variables do not fit the run. Either that is your bug, or check {subject} in `inspect()`"
            ),
            format!("你的变量与运行不符。如果 `inspect()` 里的 {subject} 没有写错，这就是你的 bug"),
        ),
        "placeholder" => (
            "your variables were not used. Let `log_terms` list only the entries after `snapshot_index`"
                .to_owned(),
            "没有采用你的变量。请让 `log_terms` 只列出 `snapshot_index` 之后的条目".to_owned(),
        ),
        _ => return None,
    };
    Some(
        language
            .pick(format!("note: {english} (more: press e)"), format!("注意：{chinese}（按 e 查看详情）")),
    )
}

/// One paragraph. The values of the run stay in English, as in the rest of a failure.
pub(super) fn text(advice: &InspectAdvice, language: Language) -> String {
    let translated = chinese(advice).filter(|_| language == Language::Chinese);
    translated.map_or_else(|| format!("note: {}", advice.text), |text| format!("注意：{text}"))
}

/// `None` for a kind of a later release.
fn chinese(InspectAdvice { kind, reason, lines, .. }: &InspectAdvice) -> Option<String> {
    let lines = lines.join(" ");
    Some(match kind.as_str() {
        "absent" => "`Raft` 没有实现 `labnode::Inspect`。要定位到出错的那一行，\
                     请照 docs/zh/reports.md 的“展示你的变量”加上它。"
            .to_owned(),
        "left-out" => format!(
            "有些变量一直没有值：可能是 `inspect()` 漏掉了，也可能是你的代码从未赋值。\
             要定位到出错的那一行，`inspect()` 里需要有 `{lines}`"
        ),
        "contradiction" => format!(
            "你的变量与服务器的行为不符，所以没有采用（{reason}）。\
             如果 `inspect()` 里的 `{lines}` 没有写错，这就是你的 bug。"
        ),
        "placeholder" => format!(
            "日志的占位条目时有时无，所以没有采用你的变量（{reason}）。\
             如果这是有意的设计，请让 `log_terms` 只列出 `snapshot_index` 之后的条目。"
        ),
        "unreadable" => format!("读不到你的变量（{reason}）。"),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_advice_loses_its_reason_and_then_its_code() {
        let shown = |reason_words: usize, fields: usize| {
            let lines = vec!["role: Some(state.role),".to_owned(); fields];
            let text = "why ".repeat(reason_words);
            let advice = InspectAdvice { kind: "left-out".into(), lines, text, ..InspectAdvice::default() };
            let shown = for_screen(&advice, Language::English, 100);
            assert!(wrap(&shown, 100).len() <= LINES_MAX, "{shown}");
            shown
        };
        assert_eq!(shown(1, 1), "note: why ");
        assert!(shown(100, 1).contains("add `role: Some(state.role),` to `inspect()`"));
        assert!(shown(100, 12).contains("add role, role, "));
    }

    #[test]
    fn only_known_kinds_are_translated() {
        let advice = |kind: &str| InspectAdvice {
            kind: kind.into(),
            reason: "why".into(),
            lines: vec!["a: b,".into(), "c: d,".into()],
            text: "do this".into(),
        };
        assert_eq!(text(&advice("left-out"), Language::English), "note: do this");
        assert!(text(&advice("left-out"), Language::Chinese).ends_with("里需要有 `a: b, c: d,`"));
        assert_eq!(text(&advice("new"), Language::Chinese), "note: do this");
    }
}
