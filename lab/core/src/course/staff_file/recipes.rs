//! Removes the steps' recipes from a course's files, for `recipes = false`.
//!
//! This happens before the package is made. So no version of `cargo lab` can bring a recipe into a student's tree.

use toml_edit::{DocumentMut, Item};

use crate::course::labs::Package;
use crate::course::steps::{RECIPE_FOLD, RECIPES};
use crate::starter::Files;
use crate::starter::allow_list::is_in;

pub(super) fn leave_out(files: &mut Files) -> Result<(), String> {
    let steps = Vec::from_iter(Package::all().map(|package| format!("{}/steps", package.directory())));
    files.retain(|name, _| !steps.iter().any(|steps| is_in(name, &format!("{steps}/{RECIPES}"))));
    for (name, contents) in files {
        let edit = if name.ends_with(".toml") && steps.iter().any(|steps| is_in(name, steps)) {
            without_third_hints
        } else if name.ends_with(".md") && is_in(name, "docs") {
            without_folded_recipes
        } else {
            continue;
        };
        let text = std::str::from_utf8(contents).map_err(|error| error.to_string());
        let edited = text.and_then(edit).map_err(|why| format!("`recipes`: {name}: {why}"))?;
        *contents = edited.into_bytes().into();
    }
    Ok(())
}

/// A step's third hint often sums its recipe up. It becomes empty, because the format demands three hints.
fn without_third_hints(steps: &str) -> Result<String, String> {
    let mut document: DocumentMut = steps.parse().map_err(|error| format!("{error}"))?;
    let steps = document.get_mut("step").ok_or("there is no step")?;
    for number in 0.. {
        let Some(step) = steps.get_mut(number) else { break };
        for language in ["en", "zh"] {
            let hints = step.get_mut(language).and_then(|words| words.get_mut("hints"));
            let hints = hints.and_then(Item::as_array_mut).filter(|hints| hints.len() == 3);
            hints.ok_or(format!("step {} does not have three hints", number + 1))?.replace(2, "");
        }
    }
    Ok(document.to_string())
}

fn without_folded_recipes(page: &str) -> Result<String, String> {
    let [begin, end] = RECIPE_FOLD;
    let (mut kept, mut rest) = (String::new(), page);
    while let Some((before, recipe)) = rest.split_once(begin) {
        kept += before;
        let (_, after) = recipe.split_once(end).ok_or(format!("a recipe has no {end}"))?;
        rest = after.trim_start();
    }
    Ok(kept + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_folded_parts_of_a_page_stay() {
        let [begin, end] = RECIPE_FOLD;
        let page = format!("a\r\n\r\n{begin}\r\nsecret\r\n{end}\r\n\r\n<details>b{end}\r\n");
        assert_eq!(without_folded_recipes(&page).unwrap(), "a\r\n\r\n<details>b</details>\r\n");
        assert!(without_folded_recipes(begin).unwrap_err().contains("has no </details>"));
    }

    #[test]
    fn steps_in_any_form_lose_their_third_hints_or_are_refused() {
        let words = "{ hints = ['a', 'b', 'secret'] }";
        let edited =
            without_third_hints(&format!("\u{feff}step = [{{ en = {words}, zh = {words} }}]")).unwrap();
        assert!(edited.contains("'b'") && !edited.contains("secret"), "{edited}");
        for wrong in ["", "step = ", "[[step]]\nen = 1", "[[step]]\nen.hints = []"] {
            assert!(without_third_hints(wrong).is_err(), "{wrong}");
        }
    }
}
