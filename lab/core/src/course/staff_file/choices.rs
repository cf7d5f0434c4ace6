//! [`Choices`]: the keys of the staff's file, and their checks.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Value;
use toml_edit::DocumentMut;

use crate::course::labs::Lab;
use crate::course::names::Names;
use crate::course::syllabus::Syllabus;
use crate::course::{compiler, image};
use crate::starter::{Release, listed};
use crate::system::typed_toml;

/// The beginnings of the addresses that both git and `cargo install --git` take.
const SCHEMES: [&str; 5] = ["https://", "http://", "ssh://", "git://", "file://"];

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Choices {
    course: Syllabus,
    /// One lab for all labs up to it, or a list of labs.
    released: Value,
    address: Option<String>,
    pub(super) files: Option<String>,
    pub(super) rust: Option<String>,
    pub(super) image: Option<String>,
    pub(super) recipes: Option<bool>,
    pub(super) agents_md: Option<bool>,
    #[serde(default)]
    names: BTreeMap<String, Value>,
}

impl Choices {
    pub(super) fn parse(text: &str) -> Result<Choices, String> {
        let choices: Choices = typed_toml::parse(text)?;
        choices.rust.as_deref().map_or(Ok(()), compiler::check).map_err(|why| format!("`rust`: {why}"))?;
        if let Some(name) = &choices.image {
            image::check(name).map_err(|why| format!("`image`: {why}"))?;
            if choices.rust.is_none() {
                return Err("`image` needs `rust`, because the image is built for one compiler".into());
            }
        }
        Ok(choices)
    }

    pub(super) fn release(&self) -> Result<Release, String> {
        self.address.as_deref().map_or(Ok(()), check_address)?;
        let mut names = Vec::new();
        for (name, value) in &self.names {
            // A course may have named a lab `recipes` or `image` before those were keys.
            let is_switch = ["recipes", "agents_md"].contains(&name.as_str()) && value.is_bool();
            let is_image = name == "image" && value.as_str().is_some_and(image::has_tag);
            if is_switch || is_image || ["released", "address", "files", "rust"].contains(&name.as_str()) {
                return Err(format!("`{name}` must stand above [names]"));
            }
            let labs =
                labs_of(value, &Names::of(self.course)).map_err(|why| format!("`names.{name}`: {why}"))?;
            names.push((name.clone(), labs));
        }
        let known = Names::new(self.course, &names).map_err(|why| format!("`names`: {why}"))?;
        Ok(Release {
            course: self.course,
            labs: self.released(&known).map_err(|why| format!("`released`: {why}"))?,
            address: self.address.clone(),
            own_pages: Vec::new(),
            names: names.into_iter().collect(),
        })
    }

    fn released(&self, names: &Names) -> Result<Vec<Lab>, String> {
        let named = labs_of(&self.released, names)?;
        let order: Vec<Lab> = self.course.labs().collect();
        let chosen = match order.iter().rposition(|lab| named.contains(lab)) {
            Some(last) if !self.released.is_array() => &order[..=last],
            _ => &named[..],
        };
        // Labs that students write in one crate share their starter files. Every guide assumes lab 0.
        let is_released = |lab: &Lab| {
            self.course.number(lab.package()) == Some(0)
                || chosen.iter().any(|it| it.package().written_in() == lab.package().written_in())
        };
        let (labs, withheld): (Vec<Lab>, Vec<Lab>) = order.iter().copied().partition(is_released);
        for lab in &labs {
            let is_needed = |it: &Lab| lab.package().builds_on().any(|base| base == it.package());
            let missing = listed(withheld.iter().copied().filter(is_needed));
            if !missing.is_empty() {
                return Err(format!("lab {lab} builds on {missing}, which the list lacks"));
            }
        }
        Ok(labs)
    }
}

/// The labs that a number, a name or a list of them stands for.
fn labs_of(value: &Value, names: &Names) -> Result<Vec<Lab>, String> {
    match value {
        Value::Integer(number) => names.labs(&number.to_string()),
        Value::String(word) => names.labs(word),
        Value::Array(all) if !all.is_empty() => {
            Ok(all.iter().map(|it| labs_of(it, names)).collect::<Result<Vec<_>, _>>()?.concat())
        }
        _ => Err(format!("{value} names no lab: write a number, a name in quotes, or a list of them")),
    }
}

/// Students paste the address into a shell, so it must need no quotes.
fn check_address(address: &str) -> Result<(), String> {
    let is_plain = |c: char| c.is_alphanumeric() || "/:@.-_~%+".contains(c);
    let rest = SCHEMES.iter().find_map(|scheme| address.strip_prefix(scheme));
    let Some(rest) = rest.filter(|rest| !rest.is_empty() && rest.chars().all(is_plain)) else {
        return Err(format!(
            "`address`: {address:?} is not the URL of a git repository: write it without spaces, as in \
             https://HOST/PATH, ssh://git@HOST/PATH or file:///PATH"
        ));
    };
    let login = rest.split('/').next().and_then(|host| host.split_once('@'));
    if login.is_some_and(|(user, _)| user.contains(':')) {
        return Err("`address` contains a password, which every student would get: leave it out".into());
    }
    Ok(())
}

/// The `text` of a staff's file in which `lab` is released too.
pub(super) fn with_released(text: &str, lab: &str) -> Result<String, String> {
    let before = Choices::parse(text)?.release()?.labs;
    let mut document: DocumentMut = text.parse().map_err(|error| format!("{error}"))?;
    let released = document["released"].as_value_mut().ok_or("`released` has no value")?;
    let mut lab = lab.parse::<i64>().map_or(lab.into(), toml_edit::Value::from);
    if let Some(list) = released.as_array_mut() {
        list.push(lab);
    } else {
        *lab.decor_mut() = released.decor().clone();
        *released = lab;
    }
    let changed = document.to_string();
    let after = Choices::parse(&changed)?.release()?.labs;
    Ok(if after.len() > before.len() { changed } else { text.to_owned() })
}
