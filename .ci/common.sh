#!/bin/sh
# The functions that the scripts here and the Makefile share. They expect to run at the top of the repository.
#
# The scripts `check`, `check_systems`, `survey` and `bench` are lists of recipes. In `check`, the recipe `page` is the
# function `check_page`, and the comment above it is its help. Options are environment variables, because Make exports
# those of its command line.

: "${CARGO:=cargo}" "${CHROMIUM:=chromium}" "${FIREFOX:=firefox}"

# tool PACKAGE ARGUMENT..: runs a program of ours, built without optimisation.
tool() {
    "$CARGO" run --quiet --profile tools --package "$@"
}

labmutants() {
    tool labmutants -- "$@"
}

# each OPTION "A B": prints `OPTION A OPTION B`, and nothing for an empty list.
each() {
    for value in $2; do printf '%s %s ' "$1" "$value"; done
}

# has PROGRAM: whether it is installed. A missing program is reported, and ends the script if NO_SKIP is set.
has() {
    command -v "$1" >/dev/null && return
    echo "SKIPPED: a check needs $1" >&2
    [ -z "${NO_SKIP:-}" ] || exit 1
    return 1
}

# Builds `cargo lab`, and names it in CARGO_LAB for the scripts of the pages. Together with the grader, its dependencies
# have the features that they have in `make test`, and are not built again.
build_cargo_lab() {
    "$CARGO" build --quiet --profile tools --package raft-labs --package labgrade || return
    CARGO_LAB=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)/tools/cargo-lab
    export CARGO_LAB
}

# in_browser SCRIPT ARGUMENT..: builds and runs a script of harness/timeline-page/tests that drives Chromium.
in_browser() (
    script=$1
    shift
    cd harness/timeline-page && npm ci --silent --prefer-offline && node build.mjs --tests &&
        CHROMIUM=$(command -v "$CHROMIUM") node "build/$script.mjs" "$@"
)

recipe_names() {
    sed -n "s/^${0##*/}_\([a-z0-9_]*\)() {\$/\1/p" "$script_file"
}

recipe_help() {
    awk -v prefix="${0##*/}_" '
        /^# / { comment = comment "    " substr($0, 3) "\n"; next }
        index($0, prefix) == 1 { sub(/\(.*/, ""); printf "%s\n%s", substr($0, length(prefix) + 1), comment }
        { comment = "" }' "$script_file"
}

# run_recipes NAME..: runs these recipes of the calling script. Under `set -e`, the first failure ends it.
run_recipes() {
    script_file=.ci/${0##*/}
    case ${1:-} in
    --names) recipe_names && return ;;
    --help) recipe_help && return ;;
    '') echo 'Name one of these:' >&2 && recipe_help >&2 && return 2 ;;
    esac
    for recipe; do
        recipe_names | grep -x -- "$recipe" >/dev/null || { echo "no $recipe in \`$script_file --help\`" >&2 && return 2; }
    done
    for recipe; do
        [ $# -eq 1 ] || echo "== $recipe"
        # A subshell, so that a recipe may change its directory and its environment.
        ("${0##*/}_$recipe")
    done
}
