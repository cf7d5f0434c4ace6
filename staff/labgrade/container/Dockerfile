# The container image of the grader. make_autograder creates its build context:
#
#   staff/labgrade/container/make_autograder ../autograder
#   docker build --platform linux/amd64 -t labgrade ../autograder
#
# The build has two stages, so that the image contains only what grading needs, without installers and build
# results.
FROM debian:bookworm-slim AS base
# Any versions of these packages will do. setup.sh installs the Rust compiler, which matters because runs
# depend on it. The grader reads the commits of clones with git, and a workflow's checkout needs the
# certificates.
# hadolint ignore=DL3008
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates gcc git libc6-dev \
    && rm -rf /var/lib/apt/lists/*

FROM base AS build
COPY . /autograder/source
RUN PREPARE=no /autograder/source/setup.sh

FROM base
ENV RUSTUP_HOME=/usr/local/rustup CARGO_HOME=/usr/local/cargo
ENV PATH=$CARGO_HOME/bin:$PATH LABGRADE_COURSE=/autograder/source/course
COPY --from=build /usr/local /usr/local
COPY --from=build /autograder/source/course /autograder/source/course
# Some clusters start the image as a user of their own choice. That user is in group 0, so the group may write
# wherever `grader` may.
RUN useradd --uid 1000 --gid 0 --create-home grader && install -d -o grader -g 0 -m 775 /autograder/source/course/target
# A number, so that a cluster can check that the user is not root. If the container is started as root, this
# user builds the submissions.
USER 1000
RUN umask 002 && labgrade grade --prepare
ENTRYPOINT ["labgrade"]
CMD ["--help"]
