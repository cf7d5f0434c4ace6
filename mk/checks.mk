# Tests, lints and slow checks. `make check` and `make check_release` in the Makefile run most of them.

test_elsewhere: ## `make test_all` from an archive, not as root, in a path with a space and with other settings of Cargo
	.ci/test_elsewhere

# The host's target as Cargo spells it in the names of variables, such as X86_64_UNKNOWN_LINUX_GNU.
HOST_TARGET = $(shell rustc -vV | sed -n 's/^host: //p' | tr a-z.- A-Z__)

# Cargo splits a runner at spaces, so PATH names its directory. One test plays a debugger that passes on no signal, so
# its child would never continue.
check_pauses: ## `make test` as on a very busy machine: each test program stands still for 0.3 s after each 0.1 s
	PATH="$$PATH:$(CURDIR)/.ci" CARGO_TARGET_$(HOST_TARGET)_RUNNER=paused CARGO="$(CARGO)" \
	    bash .ci/test --skip stalls_are_the_same_under_a_debugger

test_fresh: ## tests labcodec with fresh random input; SEED=N repeats an earlier run
	@seed=$(or $(SEED),$$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')); \
	echo "SEED=$$seed shows them again"; \
	LABCODEC_SEED=$$seed LABCODEC_CASES=1000000 $(CARGO) test -p labcodec

test_real: ## every test of the labs in real time: about twelve minutes
	LAB_TIME=real $(CARGO) test

check_patches: ## checks that every mutant and variant applies and compiles: ten minutes or more
	$(RUN) labgrade -- mutants --check

check_mutants: ## checks that the tests kill a sample of the mutants
	$(RUN) labgrade -- mutants --sample 4 --above 0 --control 0

check_all_mutants: ## checks that the tests kill every safety mutant and pass every correct variant
	$(RUN) labgrade -- mutants --above 0 --turns 0

check_pairs: ## LABS="2C 4B" ONLY="29 @plain" DRAW=3: checks that no variant or habit hides a mutant by making its test lapse
	$(RUN) labgrade -- mutants --pairs $(ONLY) $(addprefix --lab ,$(LABS)) $(addprefix --draw ,$(DRAW))

check_generated_mutants: ## LABS="2A 4B" ONLY=log.rs N=10: checks that each change by cargo-mutants is killed or has a reason why it is harmless: half an hour or more
	$(RUN) labgrade -- mutants --generated $(ONLY) $(addprefix --lab ,$(LABS)) --others $(or $(N),1)

# The variants that are least like our solution.
UNLIKE := event-loop files-of-one-attempt one-call one-thread plain pre-vote retries-at-once threads-per-peer tokio

check_solutions: ## checks that several correct variants pass, with one seed
	$(RUN) labgrade -- mutants --correct --changed-labs --seeds 1 $(UNLIKE)

check_page: cargo_lab ## checks that the pages are built from their sources, and runs their tests; in a browser too, if there is a CHROMIUM
	@command -v "$(CHROMIUM)" >/dev/null || { echo 'SKIPPED: the tests in a browser need $(CHROMIUM)' >&2; [ -z "$(NO_SKIP)" ]; }
	cd harness/timeline-page && npm ci --silent --prefer-offline && npm run --silent check && node build.mjs --check && \
	    CHROMIUM="$$(command -v "$(CHROMIUM)")" npm run --silent test

check_play: ## checks scenarios that were played, on other solutions, on a wrong one, on the starter files and on one that spins
	staff/played/check

BROWSER_TEST := -p linearizability -p labtest --test browser
DEBUGGER_TEST := --profile tools -p raft-labs -p labgrade --test gdb

check_browser: ## CHROMIUM=program: opens the page of a large history in a browser
	CHROMIUM="$(CHROMIUM)" $(CARGO) test $(BROWSER_TEST)

check_debugger: ## runs `cargo lab explain` and `debug` with a real gdb on the example of docs/debugging.md
	$(CARGO) test $(DEBUGGER_TEST) -- --skip counterexamples::

check_counterexamples: ## follows the same example from `cargo test` to its saved counterexample, without gdb
	$(CARGO) test $(DEBUGGER_TEST) counterexamples::

check_false_positives: ## checks that no correct solution gets a wrong action or a broken request
	$(MAKE) bench_localization HALF=correct
	$(MAKE) bench_localization HALF=correct-services

check_screens: ## rewrites the first screens of recorded mistakes, and fails if one has changed: about 20 minutes
	staff/mutants/expected_screens
	git diff --exit-code staff/mutants/screens

build_checks: cargo_lab ## builds the programs of `check_page`, `check_browser` and `check_debugger`, and runs nothing
	$(CARGO) test --no-run $(BROWSER_TEST)
	$(CARGO) test --no-run $(DEBUGGER_TEST)

check_attacks: ## hostile submissions, each of which must get the right verdict, and equal runs at home and in each sandbox: some minutes
	staff/labgrade/check_attacks

check_refusals: ## SEED=1 RESOURCES="threads memory": correct solutions must never fail while the machine refuses them resources: ten minutes
	$(CARGO) build --quiet --profile tools --package labgrade
	staff/labgrade/check_refusals $(addprefix --seed ,$(SEED)) $(RESOURCES)

check_replay: ## grades mutants in the image, and repeats each failure in a student's tree; needs Docker, or LAB_CONTAINER=podman
	$(call with,$(or $(LAB_CONTAINER),docker),replay_from_image)

replay_from_image:
	staff/labgrade/check_replay

check_container: ## PARTS="student teacher image" KEEP=DIR: works as on a Mac, through a container, and tries the students' image; needs tmux, and Podman or LAB_CONTAINER=docker
	$(call with,$(or $(LAB_CONTAINER),podman),through_container)

through_container: cargo_lab
	staff/handout/check_container $(if $(KEEP),--keep "$(KEEP)") $(PARTS)

check_class: ## N=40 ALL_OF=2A,2B: grades a class of N submissions, packed as people pack them, with one command that is interrupted twice
	CLASS_SIZE=$(or $(N),40) CLASS_LABS="$(ALL_OF)" $(CARGO) test --profile tools -p labgrade --test class -- --nocapture

check_upgrade: ## checks that the programs and the stored files of the last release work with this one
	staff/upgrade/check

check_upgrade_runs: ## also runs their tests, and grades with their policy: some minutes
	staff/upgrade/check --run

check_term: ## plays a term as staff and student: releases a lab, solves and grades it, releases the next, updates
	staff/handout/check_term

check_publish: ## makes the crate and the prebuilt command, for the project and for a course, and installs them; needs cargo-binstall and openssl
	staff/publish/check_publish

check_packages: ## builds each crate that is useful without the labs on its own
	$(CARGO) package --quiet --allow-dirty -p labcodec -p labrpc -p labsim -p linearizability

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

audit: ## looks up the dependencies in RustSec's advisories; needs cargo-audit and the internet
	$(CARGO) audit

lint: ## the checks that run no test: formatting, clippy, rustdoc, workflows, shell scripts, Python
	$(CARGO) fmt --all -- --check
	$(CARGO) fmt --manifest-path staff/peers/Cargo.toml -- --check
	$(CARGO) fmt --manifest-path staff/stores/Cargo.toml -- --check
	$(CARGO) fmt --manifest-path staff/stores/fuzz/Cargo.toml -- --check
	$(CARGO) clippy --workspace --all-targets --features raft/unit-tests --quiet -- -D warnings
	$(CARGO) clippy --workspace --features raft/unit-tests --test browser --test gdb --quiet -- -D warnings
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
UNLINTED := staff/handout/check_handout \
    staff/steps/recording staff/steps/recording_serve staff/stores/fuzz/run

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

check_aarch64: ## PARTS="labsim labs counterexample gdb grade": on an emulated aarch64 machine; the script says what it needs
	staff/systems/check_aarch64 $(PARTS)

check_wine: ## PARTS="command raft": runs the Windows build under Wine; the script says what it needs
	staff/systems/check_wine $(PARTS)

check_store: ## CHECKS="differential programs faults pipelines slow_disk": `cargo lab serve` with real clients and beside a real Redis; needs redis-server 7.0, curl, python3 and npm
	staff/stores/check $(CHECKS)

fuzz_store: ## N=60: fuzzes each of the three parsers of `cargo lab serve` for N seconds; needs cargo-fuzz
	staff/stores/fuzz/run $(N)
