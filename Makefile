# `make help` lists the targets. Students need none of them: `cargo test 2A` is enough.
CARGO ?= cargo
# These crates build only on Linux: the grader's jail needs it, and the checks of the documentation need the grader.
LINUX_ONLY := labgrade labdocs
# The tests of the other crates here need virtual time or signals.
TESTED_ON_LINUX := $(LINUX_ONLY) labsim labcluster labkit labraft labreport labswarm labtest raft-labs
RUN = $(CARGO) run --quiet --profile tools --package
CHROMIUM ?= chromium
PYTHON_FILES = $(shell git ls-files '*.py'; git grep -l '^.!/usr/bin/env python' -- ':!*.py' ':!*.md')

# $(call with,PROGRAM,TARGET) makes a target that needs a program. Without the program it says so, and fails if NO_SKIP is set.
with = @if command -v $(1) >/dev/null; then $(MAKE) --no-print-directory $(2); \
    else echo 'SKIPPED: `make $(2)` needs $(1)' >&2; [ -z "$(NO_SKIP)" ]; fi

.PHONY: $(shell grep -oE '^[a-z0-9_]+:' Makefile | tr -d :)

# Tests and checks cover all labs, whatever the staff have released in their course.toml.
test test_all check: export NO_COURSE_FILE = 1
check_%: export NO_COURSE_FILE = 1

# $(call describe,TARGETS) prints each target with the comment that follows it.
describe = @for target in $(1); do grep -E "^$$target:.*\#\# " Makefile; done | \
    awk '{ name = $$1; sub(/:/, "", name); sub(/^[^\#]*\#\# /, ""); printf "  make %-20s %s\n", name, $$0 }'

help:
	@echo 'For everybody'
	$(call describe,test test_all test_% book)
	@echo 'For the staff of a course'
	$(call describe,starter package site)
	@echo 'For contributors'
	$(call describe,check fix generate seeds mutants bench check_release help_all)

help_all: ## lists all targets
	$(call describe,'[a-z0-9_%]+')

test: ## all labs with 4 seeds, the libraries, the harness, and one graded submission; on macOS and Windows, it skips what needs Linux
	@CARGO="$(CARGO)" bash .ci/test

test_all: ## every test of every crate, with all seeds: also the commands, the grader, the real processes and the documentation
	@CARGO="$(CARGO)" bash .ci/test --all

test_elsewhere: ## `make test_all` from an archive, not as root, in a path with a space and with other settings of Cargo
	.ci/test_elsewhere

test_fresh: ## tests labcodec with fresh random input; SEED=N repeats an earlier run
	@seed=$(or $(SEED),$$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')); \
	echo "SEED=$$seed shows them again"; \
	LABCODEC_SEED=$$seed LABCODEC_CASES=1000000 $(CARGO) test -p labcodec

test_%: ## the suite of one lab, as in `make test_2b`
	$(CARGO) test $(shell echo $* | tr a-z A-Z)

test_real: ## every test of the labs in real time: about twelve minutes
	LAB_TIME=real $(CARGO) test

seeds: ## N=1000: runs the labs' tests, each with N seeds
	LAB_RUNS=$(or $(N),1000) $(CARGO) test -- $(addprefix _,$(shell git grep -h '^parts' -- '*/lab.toml' | tr -cs '0-9A-Z' ' '))

pairs: ## TEST=mixed_faults_3B N=50: how often each pair of faults and operations met in a test, rarest first
	@LAB_LOG=labtest::pairs=trace LAB_RUNS=$(or $(N),50) $(CARGO) test --quiet $(or $(TEST),mixed_faults_3B) -- --nocapture 2>&1 | \
	    awk -F'|' '/labtest::pairs/ { met[$$2] += $$3 } END { for (pair in met) print met[pair], pair }' | sort -n | grep .

mutants: ## the kill matrix: which test objects first to each known bug
	$(RUN) labgrade -- mutants --markdown docs/kill-matrix.md
	$(RUN) labdocs --bin generate

check_patches: ## checks that the patch of every mutant and variant applies and compiles: ten minutes or more
	$(RUN) labgrade -- mutants --check

check_mutants: ## checks that the tests kill a sample of the mutants
	$(RUN) labgrade -- mutants --sample 4 --above 0 --control 0

check_all_mutants: ## checks that the tests kill every safety mutant and pass every correct variant
	$(RUN) labgrade -- mutants --above 0 --turns 0

# The releases whose solutions must keep passing, and the variants that are least like our solution.
RELEASES := fcb3217 d803b68 927c4da 1f7e7de8 4cc846af 61848d97 9588eb5b
UNLIKE := event-loop files-of-one-attempt one-call one-thread plain pre-vote retries-at-once threads-per-peer tokio
IN_CLONE = $(shell for commit in $(RELEASES); do git cat-file -e $$commit 2>/dev/null && echo $$commit; done)

check_solutions: ## checks that the solutions of earlier releases and several correct variants pass, with one seed
	@[ "$(IN_CLONE)" = "$(RELEASES)" ] || echo 'SKIPPED: this clone lacks the releases $(filter-out $(IN_CLONE),$(RELEASES))' >&2
	$(RUN) labgrade -- mutants --correct --changed-labs --seeds 1 $(UNLIKE) $(addprefix --release ,$(IN_CLONE))

# 300 seeds show a failure that has a rate of 1 % in 19 of 20 cases.
check_releases: ## runs the tests with random mixes of faults on the solutions of earlier releases, with 300 seeds
	$(RUN) labgrade -- mutants --correct --seeds 300 --kv-seeds 300 --test mixed_faults:: --test random:: \
	    release- $(addprefix --release ,$(RELEASES))

page: ## builds the timeline page and that of `cargo lab play` from harness/timeline-page/src; nothing else needs Node.js
	cd harness/timeline-page && npm ci --silent --prefer-offline && npm run --silent check && node build.mjs

# The tests and scripts of the pages start `cargo lab play` by this path.
check_page screenshots bench_play: export CARGO_LAB = $(abspath $(or $(CARGO_TARGET_DIR),target))/tools/cargo-lab

cargo_lab:
	$(CARGO) build --quiet --profile tools --package raft-labs --bin cargo-lab

check_page: cargo_lab ## checks that the pages are built from their sources, and runs their tests; in a browser too, if there is a CHROMIUM
	@command -v "$(CHROMIUM)" >/dev/null || { echo 'SKIPPED: the tests in a browser need $(CHROMIUM)' >&2; [ -z "$(NO_SKIP)" ]; }
	cd harness/timeline-page && npm ci --silent --prefer-offline && npm run --silent check && node build.mjs --check && \
	    CHROMIUM="$$(command -v "$(CHROMIUM)")" npm run --silent test

check_play: ## checks scenarios that were played, on other solutions, on a wrong one, on the starter files and on one that spins
	staff/played/check

check_browser: ## CHROMIUM=program: opens the page of a large history in a browser
	CHROMIUM="$(CHROMIUM)" $(CARGO) test -p linearizability -p labtest --test browser

check_debugger: ## runs `cargo lab explain` and `debug` with a real gdb on the example of docs/debugging.md
	$(CARGO) test --profile tools -p raft-labs -p labgrade --test gdb

check_docs: ## PAGES="README.md docs/lab-0.md" KEEP=../docs-check: runs the pages' commands in a clone of the last commit
	$(RUN) labdocs --bin check-docs -- $(if $(KEEP),--keep "$(KEEP)") $(PAGES)

sentences: ## SEED=1: draws 100 sentences at random from comments, failure reports and guides, to see whether they read well
	@staff/labdocs/sentences $(or $(SEED),1)

generate: costs ## writes the generated parts of the pages: the steps of the guides, counts, the index of the rules
	$(RUN) labdocs --bin generate

costs: ## writes the reference solution's costs into each lab's costs.toml, for `cargo lab run`
	$(RUN) labgrade -- run --save-costs $(shell git grep -hoE '^fn speed_[0-9A-Z]+' -- '*/tests/*' | cut -c4-)

steps: generate

recording: ## records `cargo lab watch` for the READMEs: needs tmux, builds the students' tree
	staff/steps/recording

recording_serve: ## records `cargo lab serve` for its page: needs tmux, and port 6379 free
	staff/steps/recording_serve

check_steps: ## STEPS="2B.3": checks that the tests of each step of lab 2 pass after the step and not before; builds the students' tree
	$(RUN) labdocs --bin check-steps -- $(STEPS)

mdbook:
	@command -v mdbook >/dev/null || { echo 'no mdbook: cargo install mdbook --locked --version 0.5.2' >&2; exit 1; }

book: mdbook ## both editions of the guides for a browser, in target/book and target/book/zh; needs mdbook
	mdbook build docs
	mdbook build docs/zh

site: mdbook ## the guides as a website, in target/site, with failures to step through; needs mdbook
	$(RUN) labdocs --bin site

screenshots: cargo_lab ## CHROMIUM=program: takes the pictures for the documentation
	cd harness/timeline-page && npm ci --silent --prefer-offline && node build.mjs --tests && node build/pictures.mjs ../../docs/images

measure_page: ## CHROMIUM=program PAGES="/a.html /b.html": measures how long pages take to open and to move
	cd harness/timeline-page && npm ci --silent --prefer-offline && node build.mjs --tests && node build/measure.mjs $(PAGES)

check_attacks: ## hostile submissions, each of which must get the right verdict, and equal runs at home and in each jail: some minutes
	staff/labgrade/check_attacks

check_replay: ## grades known bugs in the image, and repeats each failure in a student's tree; needs Docker, or LAB_CONTAINER=podman
	$(call with,$(or $(LAB_CONTAINER),docker),replay_from_image)

replay_from_image:
	staff/labgrade/check_replay

calibrate: ## LABS="2A 2B": scores known bugs, pairs of them, partial solutions and lazy submissions in both scorings: takes hours
	$(CARGO) build --quiet --profile tools --package labgrade
	staff/calibration/calibrate $(or $(LABS),--csv target/calibration.csv)

check_class: ## N=40 ALL_OF=2A,2B: grades a class of N submissions, packed as people pack them, with one command that is interrupted twice
	CLASS_SIZE=$(or $(N),40) CLASS_LABS="$(ALL_OF)" $(CARGO) test --profile tools -p labgrade --test class -- --nocapture

package: ## DIR=../raft-labs: a tree for students with the sources of `cargo lab` in it, for `cargo install --locked --path DIR/lab`
	@[ -n "$(DIR)" ] && [ ! -e "$(DIR)" ] || { echo 'usage: make package DIR=../raft-labs, which is not there yet' >&2; exit 2; }
	@$(CARGO) run -q -p labgrade -- handout --with-command --out "$(DIR)"

check_update: ## updates a tree of an older release to this one, and checks that its solution still passes: some minutes
	staff/handout/check_update

check_earlier: ## checks that trees, hidden tests, course.toml and commands of the earlier releases work with this one: some minutes
	staff/handout/check_earlier $(RELEASES)

check_term: ## plays a term as staff and student: releases a lab, solves and grades it, releases the next, updates
	staff/handout/check_term

check_packages: ## builds each crate that is useful without the labs on its own
	$(CARGO) package --quiet --allow-dirty -p labcodec -p labrpc -p labsim-protocol -p labsim -p linearizability

# Run once before: rustup component add rust-src; apt-get install binutils-mingw-w64-x86-64
# Without rustup, put conda-forge's `rust` and `rust-src` of one version first in PATH.
check_targets: ## type-checks the workspace for macOS and Windows, and the tests that `make test_all` runs there, without warnings
	@for target in aarch64-apple-darwin x86_64-pc-windows-gnu; do \
	    echo "$$target"; \
	    for what in "$(addprefix --exclude ,$(LINUX_ONLY))" "--tests $(addprefix --exclude ,$(TESTED_ON_LINUX))"; do \
	        RUSTC_BOOTSTRAP=1 CARGO_BUILD_WARNINGS=deny $(CARGO) check --quiet -Z warnings -Z build-std --target $$target \
	            --target-dir target/targets --workspace $$what || exit 1; \
	    done; \
	done

starter: ## DIR=../my-raft: a tree for a student to work in, without the solution
	@[ -n "$(DIR)" ] || { echo 'usage: make starter DIR=../my-raft' >&2; exit 2; }
	@echo "Building the command that makes the tree, which takes some minutes the first time:"
	@$(CARGO) run -p labgrade -- handout --out "$(DIR)"

check: lint test_all check_handout ## lints and tests; changes no file. NO_SKIP=1: fails if a check lacks a program
	LAB_TIME=real $(CARGO) test --quiet basic_agree
	$(CARGO) test --quiet --package raft 3A 2>&1 | grep 'no test of the crate raft matches'
	$(call with,npm,check_page)
	$(call with,"$(CHROMIUM)",check_browser)
	$(call with,gdb,check_debugger)

SLOW_CHECKS := audit test_fresh check_packages check_term check_update check_earlier check_steps check_play check_store fuzz_store check_class \
    check_replay check_layout check_targets test_real test_elsewhere check_patches check_docs check_aarch64 check_attacks \
    lint_peers check_solutions check_releases check_all_mutants

# LAB_CONTAINER names the engine for the grader's image here. It must not move the other checks into a container.
$(filter-out check_replay,$(SLOW_CHECKS)): override export LAB_CONTAINER = no

check_release: ## the slow checks that a release needs besides `.ci/run`, with a table: some hours
	@.ci/table $(filter-out $(WITHOUT),$(SLOW_CHECKS))

audit: ## looks up the dependencies in RustSec's advisories; needs cargo-audit and the internet
	$(CARGO) audit

lint: ## the checks that run no test: formatting, clippy, rustdoc, workflows, shell scripts, Python
	$(CARGO) fmt --all -- --check
	$(CARGO) fmt --manifest-path staff/peers/Cargo.toml -- --check
	$(CARGO) fmt --manifest-path staff/stores/Cargo.toml -- --check
	$(CARGO) fmt --manifest-path staff/stores/fuzz/Cargo.toml -- --check
	$(CARGO) clippy --workspace --all-targets --quiet -- -D warnings
	$(CARGO) clippy --workspace --test browser --test gdb --quiet -- -D warnings
	RUSTDOCFLAGS='-D warnings' $(CARGO) doc --workspace --no-deps --quiet
	$(call with,actionlint,check_workflows)
	$(call with,shellcheck,lint_shell)
	$(call with,ruff,lint_python)
	$(call with,mypy,type_check_python)

lint_peers: ## clippy for the benchmark beside other Raft libraries, which it builds first
	$(CARGO) clippy --manifest-path staff/peers/Cargo.toml --target-dir target/peers --quiet -- -D warnings

check_workflows:
	actionlint

# These scripts are older than the check.
UNLINTED := harness/labsim/benches/labs harness/labsim/check_aarch64 staff/handout/check_handout \
    staff/handout/check_update staff/mutants/survival staff/steps/recording staff/steps/recording_serve staff/stores/fuzz/run

lint_shell:
	shellcheck $(filter-out $(UNLINTED),$(shell git grep -lE '^.!/.*[/ ](ba)?sh$$' -- ':!*.md' ':!*.rs'))

lint_python:
	ruff check --no-cache $(PYTHON_FILES)

type_check_python:
	mypy --strict --scripts-are-modules --cache-dir target/mypy $(PYTHON_FILES)

check_layout: ## checks that lab 0 runs and writes its pages to the right place with the build directory of Cargo 1.100 too
	rm -rf target/layout/lab-reports
	RUSTC_BOOTSTRAP=1 CARGO_UNSTABLE_BUILD_DIR_NEW_LAYOUT=true CARGO_TARGET_DIR=target/layout LAB_TIMELINE=always LAB_RUNS=1 \
	    $(CARGO) test --package ping L0
	ls target/layout/lab-reports/*.timeline.html
	@[ ! -e target/layout/debug/deps ] || echo 'this Cargo has no other build directory: only its own was checked'

check_handout: ## checks the students' tree: fmt, clippy, doc and nextest are clean, it says what to write lab by lab, and passes with the solution
	staff/handout/check_handout

check_aarch64: ## labsim and lab 2A on aarch64, emulated: as root on Debian, 2 GB under /var/tmp; see the script
	harness/labsim/check_aarch64

fix: ## formats the code, and applies clippy's suggestions
	$(CARGO) fmt --all
	@# Through standard input, because rustfmt would look here for the modules that the solution shares.
	for file in $$(find staff/handout -path '*/src/*.rs'); do \
	    text=$$(rustfmt --edition 2024 <$$file) && printf '%s\n' "$$text" >$$file || exit; done
	$(CARGO) clippy --workspace --all-targets --fix --allow-dirty --allow-staged

bench: ## figures as JSON lines: RPCs, commits and operations per second, encoding
	$(CARGO) bench --quiet -p labcodec -p labrpc -p raft -p kvraft

bench_labs: ## CPU time of the labs' tests in virtual time, as JSON lines; SINCE=COMMIT: labs 2 and 3, compared with an earlier release
	harness/labsim/benches/labs $(N)

bench_growth: ## time and memory of commits, restarts, snapshots, checks and pages at 1, 10 and 100 times the usual size
	$(CARGO) bench --quiet -p kvraft --bench growth

bench_mapreduce: ## word count on 10 and 100 MB, with real processes and sequentially
	real/labjob/benches/word_count

bench_peers: ## commits per second of this Raft, openraft and raft-rs, in one run: builds them first, some minutes
	$(CARGO) run --quiet --release --manifest-path staff/peers/Cargo.toml --target-dir target/peers

bench_stores: ## writes per second of the store of lab 3 beside etcd, in one run: needs etcd and protoc, and builds for some minutes
	$(CARGO) build --quiet --release -p labserve
	$(CARGO) run --quiet --release --manifest-path staff/stores/Cargo.toml --target-dir target/stores

check_store: ## CHECKS="differential programs faults pipelines slow_disk": `cargo lab serve` with real clients and beside a real Redis; needs redis-server 7.0, curl, python3 and npm
	staff/stores/check $(CHECKS)

fuzz_store: ## N=60: fuzzes each of the three parsers of `cargo lab serve` for N seconds; needs cargo-fuzz
	staff/stores/fuzz/run $(N)

bench_first_result: ## time from `cargo install` to a new student's first result, compared with an earlier release: some minutes
	lab/benches/first_result $(COMMIT)

bench_localization: ## HALF=development or held-out: how often a report's first place is a known bug's code; HALF=correct: correct solutions have no wrong step
	staff/mutants/localization $(or $(HALF),development)

bench_stories: ## HALF=development, held-out or fresh: how often a bug gets a story, how short and how soon; HALF=correct: correct solutions get none
	staff/mutants/stories $(or $(HALF),development)

bench_wrong_code: ## COMMIT=..: time to the first place, CPU time and lines of `cargo test` for nine known bugs, beside an earlier release
	staff/mutants/wrong_code $(COMMIT)

bench_first_failure: ## OTHER=program: time from the build to the first failure in `run` and `watch`, beside another `cargo-lab`; needs Python 3.11
	lab/benches/first_failure $(if $(OTHER),"$(OTHER)")

bench_edit_and_test: ## ROUNDS=3: `cargo test 2B` in a fresh clone and after eight edits, compared with an earlier release: ten minutes a round
	lab/benches/edit_and_test $(COMMIT)

bench_test: ## `make test` in a fresh clone, compared with `make test_all`; COMMIT=..: with `make test` of an earlier release
	.ci/bench_test $(COMMIT)

bench_grading: ## COMMIT=..: CPU time to grade one submission of labs 2 and 3, compared with an earlier release: a quarter of an hour
	staff/labgrade/benches/grading $(COMMIT)

bench_gradescope: ## POLICY=course CPUS=0.5: grades the solution with Gradescope's limits; needs Docker, or LAB_CONTAINER=podman
	staff/labgrade/benches/gradescope $(if $(POLICY),"$(POLICY)")

bench_play: cargo_lab ## CHROMIUM=program: time for a move and an undo in `cargo lab play`, in a run of 2,000 events
	cd harness/timeline-page && npm ci --silent --prefer-offline && node build.mjs --tests && \
	    CHROMIUM="$$(command -v "$(CHROMIUM)")" node build/measure_play.mjs

bench_recording: ## CPU time that recording adds to a run, as JSON lines
	harness/labtest/benches/recording $(N)
