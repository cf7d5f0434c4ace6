//! Runs `cargo lab` as on a system without virtual time, with a stand-in for the container engine.
//! `make check ONLY=container` uses a real one.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use lab_core::stand_in::{GOOD, assert_says, put, put_workspace};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

/// An engine that prints its arguments. In place of a container, it runs the script in `INSIDE`, for which `outside`
/// names the source of a mount.
const ENGINE: &str = r#"#!/bin/sh
PATH=/usr/bin:/bin
arguments=$(printf '%s\n' "$@")
outside() { echo "$arguments" | sed -n "s|^type=bind,\"source=\(.*\)\",target=$1\$|\1|p"; }
case "$1 $2" in
    "info ${UNKNOWN_OPTION:-none}") exit 125 ;;
    info*) [ "$STOPPED" != "${0##*/}" ] && echo "${INFO:-linux}" ;;
    'image ls') echo "$HAS_GDB" ;;
    'image inspect') [ "$3" = "$PREBUILT" ] && echo '"raft-labs.has-gdb": "true"' ;;
    'volume inspect') [ -n "$VOLUME" ] && echo "$VOLUME" ;;
    'volume ls') printf '%s\n' raft-labs-0123456789abcdef raft-labs-crates raft-labs-notes ;;
    build*) echo "$*"; for last; do :; done; cat "$last/Dockerfile"; [ -z "$OFFLINE" ] ;;
    run*) echo "${0##*/} $*"; eval "$INSIDE" ;;
esac
"#;

/// A computer that has git, some engines, and no compiler.
struct Laptop {
    home: TempDir,
    tree: PathBuf,
}

impl Laptop {
    fn with(engines: &[&str]) -> Laptop {
        let home = tempfile::tempdir().unwrap();
        let laptop = Laptop { tree: home.path().canonicalize().unwrap().join("X, Y"), home };
        put_workspace(&laptop.tree, &[("raft", GOOD, &["lab::a_2A"])]);
        laptop.install(
            "git",
            &format!("#!/bin/sh\nPATH='{}'\nexec git \"$@\"\n", std::env::var("PATH").unwrap()),
        );
        engines.iter().for_each(|engine| laptop.install(engine, ENGINE));
        laptop
    }

    fn of_teacher(engines: &[&str]) -> Laptop {
        let laptop = Laptop::with(engines);
        put(&laptop.tree, "staff/labgrade/Cargo.toml", "");
        laptop.git(&["init"]);
        laptop
    }

    fn install(&self, name: &str, script: &str) {
        put(self.home.path(), &format!("bin/{name}"), script);
        fs::set_permissions(self.home.path().join("bin").join(name), fs::Permissions::from_mode(0o755))
            .unwrap();
    }

    fn git(&self, arguments: &[&str]) {
        let output = Command::new("git").args(arguments).current_dir(&self.tree).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    fn command(&self, line: &str) -> Command {
        let mut command = crate::command(&self.tree, &Vec::from_iter(line.split(' ')));
        command.env_clear().env("PATH", self.home.path().join("bin")).env("HOME", self.home.path());
        command.env("LAB_CONTAINER", "auto");
        command
    }

    /// Runs a command line, and checks its exit code. Returns its output, with `~` for the home directory.
    #[track_caller]
    fn lab(&self, variables: &[(&str, &str)], line: &str, code: i32) -> String {
        let output = self.command(line).envs(variables.iter().copied()).output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {said}");
        said.replace(self.tree.parent().unwrap().to_str().unwrap(), "~")
    }
}

#[test]
fn a_container_runs_the_same_command_in_the_same_tree() {
    let laptop = Laptop::with(&["docker"]);
    let set = [("LANG", "C"), ("LAB_ENV", "PATH, VERBOSE"), ("VERBOSE", "1"), ("INSIDE", "exit 3")];
    let said = laptop.lab(&set, "run a_2A --seeds 1", 3);
    let has = |name| said.contains(&format!("--env {name}"));
    assert_eq!(
        ["LANG", "VERBOSE", "PATH", "INSIDE", "LAB_CONTAINER"].map(has),
        [true, true, false, false, false]
    );
    let tree = r#"type=bind,"source=~/X, Y","target=~/X, Y" "#;
    assert_says(
        &said,
        &[tree, &tree.replace('Y', "Y/target/lab-reports"), "/cargo-lab run a_2A --seeds 1\n"],
    );
    assert_says(&said, &[&tree.replace('Y', "Y/target/lab-stress")]);
    assert!(!said.contains("SYS_ADMIN") && !said.contains("--publish"), "{said}");
    assert!(!laptop.lab(&[], "run 2A --time real", 2).contains("docker"));
}

#[test]
fn an_engine_that_is_not_started_stops_the_command() {
    let (laptop, stopped) = (Laptop::with(&["docker"]), [("STOPPED", "docker")]);
    assert_says(&laptop.lab(&stopped, "watch --once", 2), &["start Docker", "LAB_CONTAINER=no"]);
    assert_says(&laptop.lab(&stopped, "doctor", 1), &["MISSING virtual time  no: docker is installed"]);
    assert_says(&laptop.lab(&[("LAB_CONTAINER", "container")], "run", 2), &["are not supported"]);
    laptop.install("podman", ENGINE);
    assert_says(&laptop.lab(&stopped, "doctor", 0), &["podman run ", "/cargo-lab doctor\n"]);
}

#[test]
fn podman_may_have_the_name_of_docker() {
    let (laptop, chosen) = (Laptop::with(&["docker"]), ("LAB_CONTAINER", "docker"));
    assert_says(&laptop.lab(&[chosen, ("UNKNOWN_OPTION", "--format")], "container true", 0), &["docker run"]);
    assert_says(&laptop.lab(&[chosen, ("STOPPED", "docker")], "container true", 2), &["start Docker"]);
}

#[test]
fn an_empty_variable_chooses_no_engine() {
    Laptop::with(&[]).lab(&[("LAB_CONTAINER", "")], "container git --version", 0);
}

#[test]
fn only_a_name_can_be_the_image() {
    let laptop = Laptop::with(&["docker"]);
    for image in ["https://mirror.test/rust", "mirror.test/", "--help", "a b", "rust\r"] {
        assert_says(&laptop.lab(&[("LAB_IMAGE", image)], "container true", 2), &["the name of an image"]);
    }
    laptop.lab(&[("LAB_IMAGE", "mirror.test:5000/rust@sha256:ab")], "container true", 0);
}

#[test]
fn the_container_uses_its_own_devices() {
    let said = Laptop::with(&["docker"]).lab(&[], "container cat /dev/stdin", 0);
    assert!(said.ends_with(" cat /dev/stdin\n") && !said.contains("/host"), "{said}");
}

#[test]
fn a_shared_home_does_not_bring_its_settings_of_cargo() {
    let laptop = Laptop::of_teacher(&["docker"]);
    put(laptop.home.path(), ".cargo/config.toml", "build.rustc-wrapper = 'absent'");
    let cover = r#"/empty.toml",target=~/.cargo/config.toml "#;
    assert_says(&laptop.lab(&[], "handout --out ../tree", 0), &["source=~,", cover]);
    assert!(!laptop.lab(&[], "handout --out ../bin/tree", 0).contains(cover));
}

#[test]
fn watch_gets_a_port_a_pager_and_the_browser_outside() {
    let laptop = Laptop::with(&["docker"]);
    laptop.install("xdg-open", "#!/bin/sh\necho \"opened $1\" >\"$HOME/pipe\"\n");
    put(&laptop.tree, "target/lab-reports/a.html", "");
    let script = r#"mkfifo ~/pipe; cd "$(outside /cargo-lab-outside)" || exit
        printf /lab/a.html >new; mv new open; timeout 100 cat ~/pipe"#;
    let said = laptop.lab(&[("INSIDE", script)], "watch", 0);
    assert_says(&said, &["--publish=127.0.0.1:", "gdb less", "opened ~/X, Y/target/lab-reports/a.html"]);
    assert_says(&laptop.lab(&[("OFFLINE", "1")], "debug a_2A", 2), &["could not add gdb"]);
}

#[test]
fn the_signal_to_terminate_reaches_the_engine() {
    let laptop = Laptop::with(&["podman"]);
    let mut command = laptop.command("container bash");
    let mut child =
        command.env("INSIDE", "exec cat").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let _stays_open = child.stdin.take();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert_says(&lines.next().unwrap().unwrap(), &["podman run"]);
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    assert_eq!((child.wait().unwrap().code(), lines.count()), (Some(130), 0));
}

#[test]
fn a_tree_keeps_its_compiler_until_its_course_chooses_one() {
    let laptop = Laptop::with(&["podman"]);
    let said =
        |volume| laptop.lab(&[("VOLUME", volume), ("HAS_GDB", "1")], "container cargo clean -p raft", 0);
    assert_says(&said(""), &["raft-labs-gdb:1.", "-bookworm cargo clean -p raft\n"]);
    assert_says(&said(r#"[{"Labels": null}]"#), &["raft-labs-gdb:1-bookworm"]);
    let labelled = r#"[{"Labels": {"rust": "1.88.0"}}]"#;
    assert_says(&said(labelled), &[":1.88.0-bookworm"]);
    put(&laptop.tree, "rust-toolchain.toml", "toolchain.channel = '1.90.0'");
    assert_says(&said(labelled), &[":1.90.0-bookworm", "RUSTUP_TOOLCHAIN=1.90.0"]);
}

#[test]
fn the_courses_image_is_used_for_the_courses_compiler() {
    const IMAGE: &str = "images.test/labs:spring";
    let laptop = Laptop::with(&["docker"]);
    put(&laptop.tree, "rust-toolchain.toml", "toolchain.channel = '1.90.0'");
    put(&laptop.tree, ".devcontainer/image.txt", &format!("\u{feff}{IMAGE}\r\n"));
    let said = laptop.lab(&[("PREBUILT", IMAGE)], "debug a_2A", 0);
    assert!(said.contains(&format!(" {IMAGE} sh ")) && !said.contains("Adding gdb"), "{said}");
    assert_says(&laptop.lab(&[], "debug a_2A", 0), &["Adding gdb", &format!("FROM {IMAGE}\n")]);
    assert_says(&laptop.lab(&[("RUSTUP_TOOLCHAIN", "1.88.0")], "run 2A", 0), &["/rust:1.88.0-bookworm sh "]);
    assert_says(&laptop.lab(&[("LAB_IMAGE", "own:7")], "run 2A", 0), &[" own:7 sh "]);
    put(&laptop.tree, ".devcontainer/image.txt", "--privileged");
    assert_says(&laptop.lab(&[], "run 2A", 2), &["image.txt", "not the name of an image"]);
}

#[test]
fn each_image_has_its_own_volume_of_crates() {
    let laptop = Laptop::with(&["docker"]);
    let volume = |image, has_gdb| {
        let said = laptop.lab(&[("LAB_IMAGE", image), ("HAS_GDB", has_gdb)], "container true", 0);
        said.split(',').find(|field| field.starts_with("source=raft-labs-crates")).unwrap().to_owned()
    };
    assert_ne!(volume("own:7", ""), volume("", ""));
    assert_eq!(volume("own:7", ""), volume("own:7", "1"));
}

#[test]
fn only_docker_needs_to_change_the_user_and_to_name_the_host() {
    let said = |engine| Laptop::with(&[engine]).lab(&[], "container true", 0);
    assert_says(&said("docker"), &["setpriv", "--add-host=host.docker.internal:host-gateway"]);
    assert!(said("podman").ends_with("-bookworm true\n") && !said("podman").contains("--add-host"));
}

#[test]
fn only_our_volumes_are_removed() {
    let laptop = Laptop::with(&["docker"]);
    assert_eq!(laptop.lab(&[], "container --clean", 0), "There is nothing to remove.\n");
    let said = laptop.lab(&[], "container --clean-all", 0);
    assert!(said.lines().count() == 2 && !said.contains("notes"), "{said}");
    laptop.lab(&[], "container", 2);
    assert_says(&laptop.lab(&[("LAB_CONTAINER", "no")], "container git --version", 0), &["git version"]);
}

#[test]
fn mirrors_and_proxies_reach_the_container() {
    let laptop = Laptop::with(&["docker"]);
    let settings =
        "build.rustc-wrapper = 'private'\nregistries.ours.token = 'private'\nsource.near.directory = 'bin'";
    put(laptop.home.path(), ".cargo/config.toml", settings);
    let set = [
        ("LAB_IMAGE", "mirror.test/rust"),
        ("https_proxy", "http://127.0.0.1:7890"),
        ("HTTP_PROXY", "http://me:private@proxy.test:80"),
        (
            "INSIDE",
            r#"cat "$(outside /usr/local/cargo/config.toml)" "$(outside /cargo-lab-outside)/proxies""#,
        ),
    ];
    let said = laptop.lab(&set, "container cargo fetch", 0);
    assert_says(
        &said,
        &["--env-file=", "\nhttps_proxy=http://host.docker.internal:7890\n", "--env HTTP_PROXY "],
    );
    assert_says(&said, &[" mirror.test/rust:1.", "directory = \"~/bin\"", "source=~/bin,"]);
    assert!(!said.contains("private"), "{said}");
}

/// Regression test: the address of a proxy on this machine was an argument of the engine.
#[test]
fn the_password_of_a_local_proxy_is_on_no_command_line() {
    let laptop = Laptop::with(&["docker"]);
    let set = [("https_proxy", "http://me:private@localhost:80"), ("http_proxy", "http://localhost:81")];
    let said = laptop.lab(&set, "debug a_2A", 0);
    assert_says(&said, &["--secret=id=proxies,", "RUN --mount=type=secret", "--env-file="]);
    assert_says(&said, &["--build-arg http_proxy=http://host.docker.internal:81"]);
    assert!(!said.contains("private"), "{said}");
}

/// Regression test: `container ls /usr/local/cargo` showed the directory outside, and `rm` would have removed it.
#[test]
fn any_command_gets_the_system_directories_of_the_container() {
    let laptop = Laptop::with(&["docker"]);
    let mounts = |said: &str| said.matches("--mount ").count();
    let usual = mounts(&laptop.lab(&[], "container true", 0));
    for words in [
        "/ /usr/local/cargo --file=/etc/hosts",
        "/var /var/lib/dpkg /tmp/../usr",
        "/a-pattern/d target/debug",
    ] {
        let said = laptop.lab(&[], &format!("container ls {words}"), 0);
        assert!(said.ends_with(&format!(" ls {words}\n")) && mounts(&said) == usual, "{said}");
    }
    let own = laptop.tree.with_file_name("bin");
    for path in [own.to_str().unwrap(), "../bin"] {
        assert_says(&laptop.lab(&[], &format!("container ls {path}"), 0), &["source=~/bin,", " ls ~/bin\n"]);
    }
}

/// Regression test: results below `target` went to the volume, where the user could not see them.
#[test]
fn our_commands_write_below_the_target_outside() {
    let laptop = Laptop::of_teacher(&["docker"]);
    let mount = r#""source=~/X, Y/target",target=/host/target "#;
    for (words, inside) in
        [("--out target/a/b", "--out /host/target/a/b"), ("--out=./target", "--out=/host/target")]
    {
        let said = laptop.lab(&[], &format!("grade {words} --work target/grade"), 0);
        assert_says(&said, &[mount, &format!(" -- grade {inside} --work target/grade\n")]);
    }
    for line in ["run target", "play target/lab-reports/story.txt"] {
        let said = laptop.lab(&[], line, 0);
        assert!(said.contains(&format!(" {line}\n")) && !said.contains(mount), "{said}");
    }
}

#[test]
fn each_engine_lifts_the_limits_that_would_stop_tests_or_grader() {
    for (engine, option) in [("docker", "systempaths=unconfined"), ("podman", "unmask=/proc/*")] {
        let laptop = Laptop::of_teacher(&[engine]);
        assert_says(&laptop.lab(&[], "grade --prepare", 0), &[option, "--pids-limit=1000000"]);
        let said = laptop.lab(&[], "run 2A", 0);
        assert!(
            said.contains("label=disable") && !said.contains(option) && !said.contains("--pids"),
            "{said}"
        );
    }
    let said = Laptop::with(&["podman"]).lab(&[("INFO", "[memory pids]")], "run 2A", 0);
    assert_says(&said, &["--pids-limit=1000000"]);
}

#[test]
fn without_an_engine_a_command_of_the_staff_stops_with_one_line() {
    let said = Laptop::of_teacher(&[]).lab(&[], "handout --out ../tree", 2);
    assert!(said.lines().count() == 1 && said.contains("needs Linux or a container"), "{said}");
}

#[test]
fn the_grader_gets_the_places_that_the_command_names() {
    let laptop = Laptop::of_teacher(&["docker"]);
    for name in ["class/amy.zip", "rules/policy.toml", "term/notes"] {
        put(laptop.home.path(), name, "");
    }
    symlink("../class", laptop.tree.join("link")).unwrap();
    put(&laptop.tree, "course.toml", "course = 2023\nreleased = 2\nrust = '1.90.0'");
    let line = "batch link --policy=../rules/policy.toml --out ../term/a/b --roster r.csv";
    let said = laptop.lab(&[("RUSTUP_TOOLCHAIN", "1.88.0")], line, 0);
    assert_says(
        &said,
        &["source=~/class,", "source=~/rules,", "source=~/term,", "SYS_ADMIN", "rust:1.90.0-"],
    );
    assert_says(&said, &[" -- batch ~/class --policy=~/rules/policy.toml --out ~/term/a/b --roster r.csv\n"]);
    assert!(!said.contains("source=~,"), "{said}");
    assert_says(&laptop.lab(&[], "handout --out /no-such-directory", 2), &["the top of a disk"]);
    laptop.git(&["init", "--separate-git-dir=../elsewhere"]);
    assert_says(
        &laptop.lab(&[], "handout --out ../tree", 2),
        &["cannot see this directory's git repository"],
    );
}

#[test]
fn a_release_is_made_inside_and_pushed_from_outside() {
    let laptop = Laptop::of_teacher(&["docker"]);
    laptop.git(&["init", "--bare", "../labs.git"]);
    let address = format!("file://{}/labs.git", laptop.home.path().display());
    put(&laptop.tree, "course.toml", &format!("course = 2023\nreleased = 0\naddress = '{address}'"));
    put(laptop.home.path(), "files/handout/release.toml", "course = 2023\nlabs = ['L0']");
    assert_says(&laptop.lab(&[("INSIDE", "false")], "handout --release", 2), &["nothing was pushed"]);
    let said = laptop.lab(&[("INSIDE", r#"cp -R ~/files "$(outside /package)""#)], "handout --release", 0);
    assert_says(&said, &["Released: L0."]);
    laptop.git(&["--git-dir=../labs.git", "show", "HEAD:handout/release.toml"]);
}

#[test]
fn a_failed_build_of_our_programs_has_the_same_exit_code_as_on_linux() {
    let (laptop, failure) = (Laptop::of_teacher(&["docker"]), [("INSIDE", "exit 101")]);
    for line in ["grade --prepare", "run 2A"] {
        assert_says(&laptop.lab(&failure, line, 2), &["does not build"]);
    }
    laptop.lab(&failure, "container cargo build", 101);
}
