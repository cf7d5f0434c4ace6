# The students' image, for the container of `cargo lab` and for the dev container. It has gdb, `cargo lab`, the
# downloaded crates, and the compiled harness. make_image gives it a package, which has no solution:
#
#   make package DIR=../raft-labs
#   make image PACKAGE=../raft-labs TAG=raft-labs
ARG BASE
# hadolint ignore=DL3006
FROM $BASE
# hadolint ignore=DL3008
RUN apt-get update && apt-get install --yes --no-install-recommends gdb less && rm -rf /var/lib/apt/lists/*
# With this label, `cargo lab` does not add gdb again.
LABEL raft-labs.has-gdb=true

# The package's compiler, with the components of the dev container. Any user may write to the directories of Cargo and
# rustup, as in the official image.
ARG RUST
ARG RUSTUP_TOOLCHAIN=$RUST
RUN umask 0 && rustup component add rustfmt clippy rust-src rust-analyzer

# Backtraces and gdb name the harness's sources at this path.
COPY package /opt/raft-labs/package
WORKDIR /opt/raft-labs/package

# The command's directory has the name that the command gives to its own sources. So a `cargo lab` outside can see
# whether this one is the same. The links come later in PATH than a command that the student installs.
RUN umask 0 && cargo fetch --locked --target "$(rustc --print host-tuple)" \
    && cargo install --locked --path lab --root /tmp/command --target-dir /tmp/build \
    && /tmp/command/bin/cargo-lab debug --prepare-container \
    && own=/opt/raft-labs/commands/$(basename .devcontainer/target/*) \
    && install -D -m 755 -t "$own" /tmp/command/bin/* && ln -s "$own"/* /usr/local/bin \
    && rm -rf /tmp/command /tmp/build target .devcontainer/target \
    && chmod -R a+rwX "$CARGO_HOME/registry" && chmod -R go-w /opt/raft-labs

# The features of a dependency depend on the selected packages. So this builds each lab alone, as `cargo lab` does, and
# then the packages of a plain `cargo test`.
COPY rustc_wrapper /opt/raft-labs/
ENV RUSTC_WRAPPER=/opt/raft-labs/rustc_wrapper
RUN export RECORD_CRATES=1 CARGO_TARGET_DIR=/tmp/build \
    && for lab in */lab.toml */*/lab.toml; do \
        [ ! -f "$lab" ] || cargo test --locked --no-run --manifest-path "${lab%/*}/Cargo.toml" --test suite || exit; \
    done \
    && cargo test --locked --no-run && rm -rf /tmp/build
WORKDIR /
