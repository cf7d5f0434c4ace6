//! Docker Engine on Linux starts a container as the machine's root, whose files in the shared directories the user could
//! not change. There, a container's program runs as the user.

use lab_core::system::container::Engine;

/// Its arguments are a directory that the user has just made, Cargo's directory, the volume for builds, and a command.
///
/// The owner of that directory is the user as the container knows them. For an engine without root that is root already,
/// and nothing changes. A new volume belongs to root, and so does one that root has built in. Cargo and
/// rustup also write to their own directories.
const SCRIPT: &str = r#"user=$(stat -c %u "$1") group=$(stat -c %g "$1") cargo=$2 builds=$3; shift 3
[ "$user" != "$(id -u)" ] || exec "$@"
for volume in "$cargo/registry" "$builds"; do
    [ "$(stat -c %u "$volume")" = "$user" ] || chown -R "$user:$group" "$volume" || exit
done
find "$cargo" ${RUSTUP_HOME:+"$RUSTUP_HOME"} -maxdepth 1 -type d -exec chown "$user:$group" {} + || exit
HOME=/tmp exec setpriv --reuid="$user" --regid="$group" --clear-groups "$@""#;

/// The words that a container's command must begin with, so that its files belong to the user. The paths are those inside.
pub(super) fn prefix(engine: Engine, of_user: &str, cargo_home: &str, builds: &str) -> Vec<String> {
    if cfg!(target_os = "linux") && engine == Engine::Docker {
        Vec::from(["sh", "-c", SCRIPT, "cargo-lab", of_user, cargo_home, builds].map(String::from))
    } else {
        Vec::new()
    }
}
