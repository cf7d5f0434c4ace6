//! The page that plays all lessons. `harness/timeline-page/src/lesson/contents.ts` defines what it reads.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use miniz_oxide::deflate::compress_to_vec_zlib;
use serde_json::{Value, json};
use suite_protocol::narration::Bilingual;

use super::door::{Door, Scene};
use super::{Lesson, Texts};

/// The highest level of compression, since the page is checked in.
const EFFORT: u8 = 9;

/// The name of the front door among the parts of the page.
const DOOR: &str = "";
const TITLE: &str = "Why Raft needs each of its rules";
const CHINESE_TITLE: &str = "Raft 为什么需要每一条规则";

pub(super) fn page(door: &Door, lessons: &[Lesson]) -> String {
    let mut parts = vec![(DOOR, Bilingual::new(TITLE, CHINESE_TITLE), packed(&contents(door, lessons)))];
    for lesson in lessons {
        let title = Bilingual::new(&lesson.source.english.title, &lesson.source.chinese.title);
        parts.push((&lesson.name, title, packed(&data(lesson))));
    }
    suite_protocol::page::with_lessons(TITLE, &parts)
}

fn packed(data: &Value) -> String {
    BASE64_STANDARD.encode(compress_to_vec_zlib(data.to_string().as_bytes(), EFFORT))
}

fn pair(english: &str, chinese: &str) -> Value {
    json!({ "text": english, "zh": chinese })
}

fn contents(door: &Door, lessons: &[Lesson]) -> Value {
    let chapters = door.grouped(lessons).into_iter().map(|(chapter, lessons)| {
        let names = Vec::from_iter(lessons.iter().map(|lesson| &lesson.name));
        json!({ "lessons": names, "title": pair(&chapter.english, &chapter.chinese) })
    });
    let scenes = door.scenes.iter().map(|Scene { moves, english, chinese }| {
        json!({
            "moves": moves.len(),
            "text": pair(&english.text, &chinese.text),
            "title": pair(&english.title, &chinese.title),
        })
    });
    json!({
        "chapters": Vec::from_iter(chapters),
        "introduction": door.log,
        "path": door.path,
        "scenes": Vec::from_iter(scenes),
    })
}

fn data(lesson: &Lesson) -> Value {
    let Lesson { source, recording, .. } = lesson;
    let (english, chinese) = (&source.english, &source.chinese);
    let both = |text: fn(&Texts) -> &String| pair(text(english), text(chinese));
    let choices = english.choices.iter().zip(&chinese.choices);
    json!({
        "choices": Vec::from_iter(choices.map(|(english, chinese)| pair(english, chinese))),
        "command": lesson.command(),
        "corrected": recording.corrected,
        "decisive": recording.decisive,
        "explanation": both(|texts| &texts.explanation),
        "flaw": both(|texts| &texts.flaw),
        "flawed": recording.flawed,
        "harm": both(|texts| &texts.harm),
        "outcome": both(|texts| &texts.outcome),
        "paper": both(|texts| &texts.paper),
        "question": both(|texts| &texts.question),
        "right": source.right - 1,
        "rule": both(|texts| &texts.rule),
        "title": both(|texts| &texts.title),
    })
}
