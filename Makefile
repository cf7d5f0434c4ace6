# `make help` lists the targets. Students need none of them: `cargo test 2A` is enough.
# This file has the targets of `make help`. The files in mk/ have the others, which `make help_all` lists too.
INCLUDED := mk/checks.mk mk/bench.mk mk/docs.mk mk/publish.mk

CARGO ?= cargo
# These crates build only on Linux: the grader's sandbox needs it, and the checks of the documentation need the grader.
LINUX_ONLY := labgrade labdocs
# The tests of the other crates here need virtual time or signals.
TESTED_ON_LINUX := $(LINUX_ONLY) labsim test-cluster service-testbed raft-testbed failure-report test-runner labtest raft-labs
RUN = $(CARGO) run --quiet --profile tools --package
# Outside Linux, `cargo lab` runs the grader in a container.
STAFF = $(CARGO) $(if $(filter Linux,$(shell uname -s)),run $(1) -p labgrade --,labs)
CHROMIUM ?= chromium
PYTHON_FILES = $(shell git ls-files '*.py'; git grep -l '^.!/usr/bin/env python' -- ':!*.py' ':!*.md')

# $(call with,PROGRAM,TARGET) makes a target that needs a program. Without the program it says so, and fails if NO_SKIP is set.
with = @if command -v $(1) >/dev/null; then $(MAKE) --no-print-directory $(2); \
    else echo 'SKIPPED: `make $(2)` needs $(1)' >&2; [ -z "$(NO_SKIP)" ]; fi

.PHONY: $(shell grep -hoE '^[a-z0-9_]+:' Makefile $(INCLUDED) | tr -d :)

# Tests and checks cover all labs, whatever the staff have released in their course.toml.
test test_all check: export NO_COURSE_FILE = 1
check_%: export NO_COURSE_FILE = 1

# $(call describe,TARGETS) prints each target with the comment that follows it.
describe = @for target in $(1); do grep -hE "^$$target:.*\#\# " Makefile $(INCLUDED); done | \
    awk '{ name = $$1; sub(/:/, "", name); sub(/^[^\#]*\#\# /, ""); printf "  make %-22s %s\n", name, $$0 }'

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

# $(call test_of,NAME) runs a lab or a test. A lab such as 2b gets capitals, so that its suite need not start again.
test_of = $(CARGO) test $(shell echo $(1) | sed '/^[0-9]/y/abcde/ABCDE/')$(if $(LAB_LOG), -- --nocapture,$(log_note))
log_note = $(if $(LOG_LEVEL),$(info note: the tests ignore LOG_LEVEL; for log lines, set LAB_LOG=debug))

test_%: ## one lab or one test, as in `make test_2b` or `make test_rejoin_2b`
	$(call test_of,$*)

# The targets of PingCAP's talent-plan: see docs/talent-plan.md.
cargo_test_%:
	$(call test_of,$*)

test_others: ## the tests of labrpc and labcodec
	$(CARGO) test --profile tools --package labrpc --package labcodec

test_percolator:
	@echo 'Percolator is not a lab here; `cargo lab status` lists the labs' >&2; exit 2

seeds: ## N=1000: runs the labs' tests, each with N seeds
	LAB_RUNS=$(or $(N),1000) $(CARGO) test -- $(addprefix _,$(shell git grep -h '^parts' -- '*/lab.toml' | tr -cs '0-9A-Z' ' '))

mutants: ## the kill matrix: for each mutant, the first test that fails
	$(RUN) labgrade -- mutants --markdown docs/kill-matrix.md
	$(RUN) labdocs --bin generate

# The tests and scripts of the pages start `cargo lab play` by this path.
check_page screenshots bench_play: export CARGO_LAB = $(abspath $(or $(CARGO_TARGET_DIR),target))/tools/cargo-lab

cargo_lab:
	$(CARGO) build --quiet --profile tools --package raft-labs --bin cargo-lab

generate: costs ## writes the generated parts of the pages: the steps of the guides, counts, the index of the rules
	$(RUN) labdocs --bin generate

book: mdbook ## both editions of the guides for a browser, in target/book and target/book/zh; needs mdbook
	$(RUN) labdocs --bin site -- book

site: mdbook ## the guides as a website, in target/site, with failures to step through; needs mdbook
	$(RUN) labdocs --bin site

package: ## DIR=../raft-labs: a tree for students with the sources of `cargo lab` in it; DIST=../dist REPOSITORY=URL: also its crate, and the prebuilt command
	@[ -n "$(DIR)" ] && [ ! -e "$(DIR)" ] || { echo 'usage: make package DIR=../raft-labs, which is not there yet' >&2; exit 2; }
ifdef DIST
	@[ ! -e "$(DIST)" ] && [ "$(DIST)" != "$(DIR)" ] || { echo 'make package: DIST must be a second directory that is not there yet' >&2; exit 2; }
	@$(call STAFF,-q) handout --as-crate --out "$(DIST)/crate" $(if $(REPOSITORY),--repository "$(REPOSITORY)")
endif
	@$(call STAFF,-q) handout --with-command --out "$(DIR)"
ifdef DIST
	@CARGO="$(CARGO)" staff/publish/dist "$(DIST)" || { echo "To try again: staff/publish/dist \"$(DIST)\"" >&2; exit 1; }
endif

starter: ## DIR=../my-raft: a tree for a student to work in, without the solution
	@[ -n "$(DIR)" ] || { echo 'usage: make starter DIR=../my-raft' >&2; exit 2; }
	@echo "Building the command that makes the tree, which takes some minutes the first time:"
	@$(call STAFF) handout --out "$(DIR)"

check: lint test_all check_handout check_upgrade check_counterexamples check_lesson_moves ## lints and tests; changes no file. NO_SKIP=1: fails if a check lacks a program
	LAB_TIME=real $(CARGO) test --quiet basic_agree
	$(CARGO) test --quiet --package raft 3A 2>&1 | grep 'no test of the crate raft matches'
	$(call with,npm,check_page)
	$(call with,"$(CHROMIUM)",check_browser)
	$(call with,gdb,check_debugger)

SLOW_CHECKS := audit test_fresh check_packages check_publish check_term check_pauses check_upgrade_runs check_steps check_play check_store fuzz_store \
    check_class check_replay check_layout check_targets test_real test_elsewhere check_patches check_docs check_aarch64 check_attacks \
    check_refusals check_container check_pictures site lint_peers check_solutions check_false_positives check_all_mutants \
    check_pairs check_lessons check_screens

# LAB_CONTAINER names the engine for two checks here. It must not move the others into a container.
$(filter-out check_replay check_container,$(SLOW_CHECKS)): override export LAB_CONTAINER = no

slow_checks:
	@echo $(filter-out $(WITHOUT),$(SLOW_CHECKS))

check_release: ## the slow checks that a release needs besides `.ci/run`, with a table: some hours
	@.ci/table $(filter-out $(WITHOUT),$(SLOW_CHECKS))

fix: ## formats the code, and applies clippy's suggestions
	$(CARGO) fmt --all
	@# Through standard input, because rustfmt would look here for the modules that the solution shares.
	for file in $$(find staff/handout -path '*/src/*.rs'); do \
	    text=$$(rustfmt --edition 2024 <$$file) && printf '%s\n' "$$text" >$$file || exit; done
	$(CARGO) clippy --workspace --all-targets --features raft/unit-tests --fix --allow-dirty --allow-staged

bench: ## figures as JSON lines: RPCs, commits and operations per second, encoding
	$(CARGO) bench --quiet -p labcodec -p labrpc -p raft -p kvraft

# Last, so that `help` is the default target.
include $(INCLUDED)
