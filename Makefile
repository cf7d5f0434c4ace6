# `make help` lists the targets. Students need none of them: `cargo test 2A` is enough.
# A target that takes names, such as `make check ONLY=page`, has its recipes in the script of the same name in .ci.

CARGO ?= cargo
RUN = $(CARGO) run --quiet --profile tools --package
# Outside Linux, `cargo lab` runs the grader in a container.
STAFF = $(CARGO) $(if $(filter Linux,$(shell uname -s)),run -q -p labgrade --,labs)

.PHONY: $(shell grep -oE '^[a-z_]+:' Makefile | tr -d :)

# $(call recipes,SCRIPT,NAMES) runs these recipes of a script in .ci. Make itself refuses an unknown name, so that
# `make -n` finds one in the documentation.
recipes = $(if $(call unknown,$(1),$(2)),$(error no $(call unknown,$(1),$(2)) in `.ci/$(1) --help`),@.ci/$(1) $(2))
unknown = $(filter-out $(shell .ci/$(1) --names),$(2))

# $(call test_of,NAME) runs a lab or a test. A lab such as 2b gets capitals, so that its suite need not start again.
test_of = $(CARGO) test $(shell echo $(1) | sed '/^[0-9]/y/abcde/ABCDE/')$(if $(LAB_LOG), -- --nocapture,$(log_note))
log_note = $(if $(LOG_LEVEL),$(info note: the tests ignore LOG_LEVEL; for log lines, set LAB_LOG=debug))

help:
	@awk '/^## / { print substr($$0, 4) } \
	    /^[a-z_%]+:.*## / { name = $$1; sub(/:/, "", name); sub(/^[^#]*## /, ""); printf "  make %-16s %s\n", name, $$0 }' Makefile

## For everybody

# The tests cover all labs, whatever the staff have released in their course.toml.
test: ## all labs with 4 seeds, the libraries, the harness, and one graded submission; on macOS and Windows, it skips what needs Linux
	@NO_COURSE_FILE=1 bash .ci/test

test_all: ## every test of every crate, with all seeds: also the commands, the grader, the real processes and the documentation
	@NO_COURSE_FILE=1 bash .ci/test --all

test_%: ## one lab or one test, as in `make test_2b` or `make test_rejoin_2b`
	$(call test_of,$*)

# The next three are the targets of PingCAP's talent-plan: see docs/talent-plan.md.
cargo_test_%:
	$(call test_of,$*)

test_others:
	$(CARGO) test --profile tools --package labrpc --package labcodec

test_percolator:
	@echo 'Percolator is not a lab here; `cargo lab status` lists the labs' >&2; exit 2

## For the staff of a course

package: ## DIR=../raft-labs: a tree for students with the sources of `cargo lab` in it; DIST=../dist REPOSITORY=URL: also its crate, and the prebuilt command
	@[ -n "$(DIR)" ] && [ ! -e "$(DIR)" ] || { echo 'usage: make package DIR=../raft-labs, which is not there yet' >&2; exit 2; }
ifdef DIST
	@[ ! -e "$(DIST)" ] && [ "$(DIST)" != "$(DIR)" ] || { echo 'make package: DIST must be a second directory that is not there yet' >&2; exit 2; }
	@$(STAFF) handout --as-crate --out "$(DIST)/crate" $(if $(REPOSITORY),--repository "$(REPOSITORY)")
endif
	@$(STAFF) handout --with-command --out "$(DIR)"
ifdef DIST
	@staff/publish/dist "$(DIST)" || { echo "To try again: staff/publish/dist \"$(DIST)\"" >&2; exit 1; }
endif

image: ## PACKAGE=../raft-labs TAG=name BASE=image: the students' image, with `cargo lab` and the harness compiled; needs Docker or Podman
	@staff/image/make_image "$(PACKAGE)" "$(TAG)" "$(BASE)"

site: ## both editions of the guides as a website, in target/site, with failures to step through; needs mdbook
	@command -v mdbook >/dev/null || { echo 'no mdbook: cargo install mdbook --locked --version 0.5.2' >&2; exit 1; }
	$(RUN) labdocs --bin site

## For contributors

fix: ## formats the code, and applies clippy's suggestions
	$(CARGO) fmt --all
	@# Through standard input, because rustfmt would look here for the modules that the solution shares.
	for file in $$(find staff/handout -path '*/src/*.rs'); do \
	    text=$$(rustfmt --edition 2024 <$$file) && printf '%s\n' "$$text" >$$file || exit; done
	$(CARGO) clippy --workspace --all-targets --features raft/unit-tests --fix --allow-dirty --allow-staged

lint: ## the checks that run no test: formatting, clippy, rustdoc, workflows, shell scripts, Python
	@.ci/check lint

check: ## lints and tests, and changes no file; ONLY="page attacks": these checks of `.ci/check --help`
	$(call recipes,check,$(ONLY))

check_systems: ## ON=aarch64: a check on another kind of machine, from `.ci/check_systems --help`
	$(call recipes,check_systems,$(ON))

audit: ## looks up the dependencies in RustSec's advisories; needs cargo-audit and the internet
	$(CARGO) audit

release: ## checks the last commit as a release, prints a table, and resumes; FROM=stage: after a repair
	@.ci/release $(FROM)

mutants: ## the kill matrix: for each mutant, the first test that fails
	$(RUN) labmutants -- --markdown docs/kill-matrix.md
	$(RUN) labdocs --bin generate

survey: ## WHAT=margins: a long study of the tests, from `.ci/survey --help`
	$(call recipes,survey,$(WHAT))

bench: ## RPCs, commits and operations per second; WHAT=peers: another benchmark of `.ci/bench --help`
	$(call recipes,bench,$(WHAT))

## For generated files

generate: ## each lab's costs.toml, and the generated parts of the pages: the steps of the guides, counts, the index of the rules
	$(RUN) raft-labs --bin cargo-lab -- run --save-costs $(shell git grep -hoE '^fn speed_[0-9A-Z]+' -- '*/tests/*' | cut -c4-)
	$(RUN) labdocs --bin generate

page: ## the page of a run and that of `cargo lab play`, from harness/timeline-page/src; needs Node.js
	cd harness/timeline-page && npm ci --silent --prefer-offline && npm run --silent check && node build.mjs

screenshots: ## the pictures of the documentation, and the README's animation; needs Chromium and a Chinese font
	@. .ci/common.sh && build_cargo_lab && in_browser pictures ../../docs/images

lessons: ## LESSONS="one-vote": the lessons' runs from the last commit, with their pages and pictures; needs Chromium
	staff/mutants/lesson_runs record $(LESSONS)
	$(MAKE) generate
	@. .ci/common.sh && in_browser lesson_pictures ../../docs/lessons $(LESSONS)

recording: ## the screen of `cargo lab watch` in docs/running.md; needs tmux
	staff/steps/recording

recording_serve: ## the screen of `cargo lab serve` in docs/show-it.md; needs tmux, and port 6379 free
	staff/steps/recording_serve

## Short forms

check_%: ## `make check_attacks` is `make check ONLY=attacks`
	$(call recipes,check,$*)

bench_%: ## `make bench_gradescope` is `make bench WHAT=gradescope`
	$(call recipes,bench,$*)

margins: ## `make survey WHAT=margins`
	@.ci/survey margins

check_pairs: ## `make survey WHAT=pairs`
	@.ci/survey pairs

check_generated_mutants: ## `make survey WHAT=generated_mutants`
	@.ci/survey generated_mutants
