use super::*;
use crate::course::embedded;
use crate::course::labs::Lab;
use crate::course::steps::{LabSteps, Language};
use crate::course::syllabus::Syllabus;
use crate::stand_in::put;
use crate::starter::{self, listed};

fn released(text: &str) -> Result<String, String> {
    Ok(listed(Choices::parse(text)?.release()?.labs))
}

#[test]
fn one_lab_releases_all_up_to_it_and_a_list_only_its_own() {
    for (text, labs) in [
        ("course = 2026\nreleased = 0", "L0"),
        ("\u{feff}course = '2026'\r\nreleased = 2\r\n", "L0, MR1, KV2"),
        ("course = 2026\nreleased = [3, '4a']", "L0, 2A, 2B, 2C, 2D, 2E, RSM4"),
        ("course = 2023\nreleased = 'pa1'\n[names]\npa1 = ['2A', '2B']", "L0, 2A, 2B, 2C, 2D, 2E"),
    ] {
        assert_eq!(released(text).as_deref(), Ok(labs), "{text}");
    }
}

#[test]
fn mistakes_are_named() {
    for (text, why) in [
        ("", "missing field `released`"),
        ("relased = 1", "unknown field `relased`"),
        ("released = 9", "`released`: `9`"),
        ("released = []", "names no lab"),
        ("released = 1\nrust = 'stable'", "`rust`: \"stable\" is not one version"),
        ("released = 1\nrust = '1.95'", "three numbers"),
        ("released = 1\nrust = '1.9.0'", "need Rust 1.85"),
        ("released = 1.5", "names no lab"),
        ("released = ['4A']", "lab RSM4 builds on 2A, "),
        ("released = 1\naddress = 'git@host:labs'", "ssh://git@HOST/PATH"),
        ("released = 1\naddress = 'file:///my labs'", "without spaces"),
        ("released = 1\naddress = 'https://me:word@host/labs'", "contains a password"),
        ("released = 1\n[names]\npa1 = 'MR2'", "`names.pa1`: `MR2`"),
        ("released = 1\n[names]\nKV2 = 1", "`names`: "),
        ("released = 1\n[names]\nfiles = 'ours'", "must stand above [names]"),
        ("released = 1\n[names]\nrecipes = false", "must stand above [names]"),
        ("released = 1\nrecipes = 'no'", "expected a boolean"),
    ] {
        let error = released(&format!("course = 2026\n{text}")).unwrap_err();
        assert!(error.contains(why), "{text}: {error}");
    }
}

#[test]
fn releasing_changes_one_value_and_takes_no_lab_back() {
    let file = |value: &str| format!("# Ours.\ncourse = 2026\nreleased = {value}  # so far\n");
    for (before, lab, after) in
        [("1", "2", "2"), ("2", "1", "2"), ("[2]", "3a", "[2, \"3a\"]"), ("[2]", "2", "[2]")]
    {
        assert_eq!(choices::with_released(&file(before), lab), Ok(file(after)));
    }
    assert!(choices::with_released(&file("1"), "two").is_err());
}

#[test]
fn own_files_take_their_places_or_are_refused() {
    let laid = |folder: &str, name: &str| {
        let text = format!("course = 2023\nreleased = 2\nfiles = '{folder}'");
        let own = format!("{}{name}", sources::EMBEDDED_OWN_FILES);
        let files = [(STAFF_FILE, &*text), (&own, "ours"), ("raft/tests/suite.rs", "mod old;\n")];
        let mut files: Files = files.map(|(name, text)| (name.to_owned(), text.as_bytes().into())).into();
        load_embedded(&mut files).map(|()| files).map_err(|error| error.to_string())
    };
    for (name, place, text) in [
        ("raft/tests/new.rs", "raft/tests/suite.rs", "mod old;\n\nmod new;\n"),
        ("raft/tests/old.rs", "raft/tests/suite.rs", "mod old;\n"),
        ("raft/src/raft.rs", "staff/handout/raft/src/raft.rs", "ours"),
    ] {
        assert_eq!(*laid("./ours/", name).unwrap()[place], *text.as_bytes(), "{name}");
    }
    for (folder, name, why) in [
        ("course", "secret", "course/secret has no place"),
        ("ours", "mapreduce/tests/a.rs", "has no place"),
        ("ours", "docs/staff/a.md", "has no place"),
        ("ours", "raft/tests/our-tests.rs", "the name of a Rust module"),
        ("docs/ours", "README.md", "students get all of docs/ours"),
    ] {
        let error = laid(folder, name).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}

/// Regression test: with MIT's name for its lab, a test was handed out but never graded.
#[test]
fn an_own_test_must_end_in_a_lab_of_its_crate() {
    let with = |test: &str| -> Files {
        [("raft/tests/a.rs".into(), format!("#[test]\nfn {test}() {{}}").as_bytes().into())].into()
    };
    let laid = |test| own_files::lay_over(&mut with("of_the_course"), "ours", with(test));
    assert_eq!(["ours_2B", "of_the_course"].map(laid), [Ok(()), Ok(())]);
    for test in ["ours_3B", "ours_pa3", "ours"] {
        assert!(laid(test).unwrap_err().contains("one of 2A, 2B"), "{test}");
    }
}

#[test]
fn no_path_leaves_the_folder() {
    let place = tempfile::tempdir().unwrap();
    for name in ["ours/README.md", "ours/README.md~", "ours/.DS_Store", "solution.rs"] {
        put(place.path(), name, "");
    }
    let names = |folder| sources::own_files(place.path(), folder).map_err(|error| error.to_string());
    assert_eq!(names("./ours/").unwrap(), ["README.md"]);
    for folder in ["", ".", "../ours", "ours/..", "/ours"] {
        assert!(names(folder).unwrap_err().contains("is not a folder inside the clone"), "{folder}");
    }
    assert!(names("ourz").unwrap_err().starts_with("`files`: ourz: "));
    #[cfg(unix)]
    {
        std::os::unix::fs::symlink("../solution.rs", place.path().join("ours/a.rs")).unwrap();
        assert!(names("ours").unwrap_err().contains("ours/a.rs leaves the folder"));
    }
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The files of this repository, as a staff's file and the staff's `own` files want them.
fn course(staff_file: &str, own: &[(&str, &str)]) -> io::Result<Files> {
    let names = starter::student_files::embedded_files(sources::names(&repository())?);
    let read = |name: String| (name.clone(), fs::read(repository().join(name)).unwrap().into());
    let mut files: Files = names.into_iter().map(read).collect();
    files.insert(STAFF_FILE.into(), staff_file.as_bytes().into());
    for (name, text) in own {
        files.insert(format!("{}{name}", sources::EMBEDDED_OWN_FILES), text.as_bytes().into());
    }
    load_embedded(&mut files).map(|()| files)
}

/// The lines of all recipes and third hints of a course that are long enough to be recognised. Some lines of a recipe
/// only repeat the task, and are no secret.
fn lines_of_recipes(syllabus: Syllabus) -> Vec<String> {
    let labs = syllabus.labs().map(|lab| LabSteps::read(&repository(), lab).unwrap().unwrap());
    let mut lines = Vec::new();
    for step in labs.flat_map(|lab| lab.steps) {
        for language in [Language::English, Language::Chinese] {
            let words = step.words(language);
            let all = step.recipe(language).unwrap().lines().chain(words.hints[2].lines());
            lines.extend(all.filter(|line| line.len() > 60 && !words.task.contains(line)).map(str::to_owned));
        }
    }
    lines
}

#[test]
fn a_course_without_recipes_hands_out_no_line_of_them() {
    for (year, last) in [("2023", 4), ("2026", 5)] {
        let syllabus: Syllabus = year.parse().unwrap();
        let package = |more: &str| {
            starter::package(&course(&format!("course = {year}\nreleased = {last}\n{more}"), &[]).unwrap())
                .unwrap()
        };
        let lines = lines_of_recipes(syllabus);
        let found = |files: &Files| {
            let text: String = files.values().map(|contents| String::from_utf8_lossy(contents)).collect();
            Vec::from_iter(lines.iter().filter(|line| text.contains(*line)))
        };
        assert!(found(&package("")).len() > 200, "the search finds the recipes where they are");
        let package = package("recipes = false");
        assert_eq!(found(&package), [""; 0]);

        let mut tree = starter::tree(&package, syllabus, None).unwrap();
        tree.retain(|name, _| name.ends_with(".toml") || name.ends_with("/suite.rs"));
        let place = tempfile::tempdir().unwrap();
        embedded::write(&tree, place.path()).unwrap();
        let tasks = |root: &Path, lab: Lab| {
            let steps = LabSteps::read(root, lab).unwrap().unwrap().steps;
            Vec::from_iter(steps.iter().map(|step| step.words(Language::Chinese).task.clone()))
        };
        syllabus.labs().for_each(|lab| assert_eq!(tasks(place.path(), lab), tasks(&repository(), lab)));
    }
}

#[test]
fn staff_can_replace_or_omit_the_requests_to_assistants() {
    let given = |more: &str, own: &[(&str, &str)]| {
        let package =
            starter::package(&course(&format!("course = 2023\nreleased = 2\n{more}"), own)?).unwrap();
        let tree = starter::tree(&package, Syllabus::DEFAULT, None).unwrap();
        for name in starter::allow_list::FOR_ASSISTANTS {
            assert_eq!(tree.contains_key(*name), tree.contains_key(AGENTS), "{name}");
        }
        io::Result::Ok(tree.get(AGENTS).map(|text| String::from_utf8_lossy(text).into_owned()))
    };
    let own = [(AGENTS, "Ours.")];
    assert!(given("", &[]).unwrap().unwrap().contains("Do not write the solution"));
    assert_eq!(given("files = 'ours'", &own).unwrap().unwrap(), "Ours.");
    assert_eq!(given("agents_md = false", &[]).unwrap(), None);
    let error = given("files = 'ours'\nagents_md = false", &own).unwrap_err();
    assert!(error.to_string().contains("remove one of them"), "{error}");
}

#[test]
fn the_compiler_reaches_the_package_its_trees_and_their_dev_containers() {
    let files = course("course = 2023\nreleased = 2\nrust = '1.90.1'", &[]).unwrap();
    let package = starter::package(&files).unwrap();
    // Students make their trees from the package.
    let tree = starter::tree(&package, Syllabus::DEFAULT, None).unwrap();
    assert!(String::from_utf8_lossy(&tree[".devcontainer/devcontainer.json"]).contains("rust:1.90.1-"));
    let toolchain = |files: &Files| String::from_utf8_lossy(&files["rust-toolchain.toml"]).into_owned();
    assert!(toolchain(&tree).contains("\ncomponents = [\"rust-analyzer\", \"rust-src\"]\n"));
    assert!(toolchain(&starter::for_grader(&files).unwrap()).ends_with("\nchannel = \"1.90.1\"\n"));
    for mut made in [tree, package] {
        let place = tempfile::tempdir().unwrap();
        made.retain(|name, _| name.ends_with(".toml"));
        embedded::write(&made, place.path()).unwrap();
        assert_eq!(rust(place.path()).unwrap().as_deref(), Some("1.90.1"));
    }
}

#[test]
fn the_image_reaches_the_trees_and_their_dev_containers() {
    const IMAGE: &str = "images.test:5000/labs:spring";
    let with = |keys: &str| course(&format!("course = 2023\nreleased = 2\n{keys}"), &[]);
    let package = starter::package(&with(&format!("rust = '1.90.1'\nimage = '{IMAGE}'")).unwrap()).unwrap();
    let mut tree = starter::tree(&package, Syllabus::DEFAULT, None).unwrap();
    let text = |name: &str| String::from_utf8_lossy(&tree[name]).into_owned();
    assert!(text(".devcontainer/devcontainer.json").contains(&format!(r#""image": "{IMAGE}","#)));
    tree.retain(|name, _| name.starts_with(".devcontainer/"));
    let place = tempfile::tempdir().unwrap();
    embedded::write(&tree, place.path()).unwrap();
    assert_eq!(image::of_tree(place.path()).unwrap().as_deref(), Some(IMAGE));
    for (keys, why) in [
        ("image = 'labs:1'", "needs `rust`"),
        ("rust = '1.90.1'\nimage = 'images.test:5000/labs'", "with its tag"),
        ("rust = '1.90.1'\nimage = 'https://images.test/labs:1'", "with its tag"),
        ("[names]\nimage = 'labs:1'", "above [names]"),
    ] {
        let error = with(keys).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
}
