//! The names of months and weekdays in many languages, from the locales of the GNU C Library.

use std::sync::LazyLock;

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

pub(super) struct Language {
    /// The months, counted from 1.
    pub(super) months: NumberedNames,
    /// The days of the week, with 1 for Sunday.
    pub(super) weekdays: NumberedNames,
}

/// Names in the form of [`folded`], each with its number.
pub(super) struct NumberedNames {
    full: Vec<(String, i8)>,
    short: Vec<(String, i8)>,
}

macro_rules! languages {
    ($($locale:ident)*) => {
        vec![$({
            use pure_rust_locales::$locale::LC_TIME::{ABDAY, ABMON, ALT_MON, DAY, MON};
            Language {
                // Some languages inflect a month's name in a date, and have a second list for that reason.
                months: NumberedNames::of(&[MON, ALT_MON.unwrap_or_default()], ABMON),
                weekdays: NumberedNames::of(&[DAY], ABDAY),
            }
        }),*]
    };
}

pub(super) static LANGUAGES: LazyLock<Vec<Language>> = LazyLock::new(|| {
    languages!(
        bg_BG ca_ES cs_CZ da_DK de_AT de_DE el_GR en_US es_ES et_EE fi_FI fr_FR gl_ES hr_HR hu_HU id_ID is_IS
        it_IT ja_JP ko_KR lt_LT lv_LV ms_MY nb_NO nl_NL pl_PL pt_BR ro_RO ru_RU sk_SK sl_SI sr_RS sv_SE tr_TR
        uk_UA zh_CN
    )
});

/// A text in lower case, without accents, and with ordinary digits and spaces.
pub(super) fn folded(text: &str) -> String {
    text.nfkd().filter(|c| !is_combining_mark(*c)).flat_map(char::to_lowercase).nfc().collect()
}

pub(super) fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty())
}

impl NumberedNames {
    fn of(full: &[&[&str]], short: &[&str]) -> NumberedNames {
        let numbered = |names: &&[&str]| -> Vec<(String, i8)> {
            // A preposition may come first, as in the Catalan `de gener`.
            let name = |name: &str| words(&folded(name)).next_back().unwrap_or_default().to_owned();
            names.iter().map(|it| name(it)).zip(1..).collect()
        };
        NumberedNames { full: full.iter().flat_map(numbered).collect(), short: numbered(&short) }
    }

    /// The numbers that a word may stand for. Unless `exactly`, the word may also be the beginning of a name,
    /// such as `sept`, or a name with an ending, such as the Finnish `joulukuuta`.
    pub(super) fn numbers(&self, word: &str, exactly: bool) -> Vec<i8> {
        let matching = |names: &[(String, i8)], fits: &dyn Fn(&str) -> bool| -> Vec<i8> {
            names.iter().filter(|(name, _)| fits(name)).map(|(_, number)| *number).collect()
        };
        let exact = [&self.full, &self.short].map(|names| matching(names, &|name| name == word)).concat();
        if exactly || !exact.is_empty() {
            return exact;
        }
        matching(&self.full, &|name| match word.strip_prefix(name) {
            Some(ending) => name.len() > 4 && ending.len() <= 2,
            None => word.chars().count() >= 3 && name.starts_with(word),
        })
    }
}
