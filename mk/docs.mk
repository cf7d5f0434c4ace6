# Targets that build or check the guides, their pictures and the pages for a browser.

page: ## builds the page of a run and that of `cargo lab play` from harness/timeline-page/src; nothing else needs Node.js
	cd harness/timeline-page && npm ci --silent --prefer-offline && npm run --silent check && node build.mjs

check_docs: ## PAGES="README.md docs/lab-0.md" KEEP=../docs-check: runs the pages' commands in a clone of the last commit
	$(RUN) labdocs --bin check-docs -- $(if $(KEEP),--keep "$(KEEP)") $(PAGES)

check_examples: ## NEW_DRAWINGS=1: runs the scenarios in docs/examples, and compares the drawings on the pages with them
	$(CARGO) test --quiet --profile tools --package labdocs --test examples

sentences: ## SEED=1: draws 100 sentences at random from comments, failure reports and guides, to see whether they read well
	@staff/labdocs/sentences $(or $(SEED),1)

costs: ## writes the reference solution's costs into each lab's costs.toml, for `cargo lab run`
	$(RUN) labgrade -- run --save-costs $(shell git grep -hoE '^fn speed_[0-9A-Z]+' -- '*/tests/*' | cut -c4-)

steps: generate

recording: ## records `cargo lab watch` for docs/running.md: needs tmux, builds the students' tree
	staff/steps/recording

recording_serve: ## records `cargo lab serve` for its page: needs tmux, and port 6379 free
	staff/steps/recording_serve

check_steps: ## STEPS="2B.3": checks that the tests of each step of lab 2 pass after the step and not before; builds the students' tree
	$(RUN) labdocs --bin check-steps -- $(STEPS)

mdbook:
	@command -v mdbook >/dev/null || { echo 'no mdbook: cargo install mdbook --locked --version 0.5.2' >&2; exit 1; }

picture_logs: ## LOGS="passed": records the logs in docs/runs again, from the last commit; then run `make screenshots`
	staff/mutants/picture_logs record $(LOGS)

check_pictures: ## LOGS="passed": checks that the last commit still prints the sentences of the logs in docs/runs
	staff/mutants/picture_logs check $(LOGS)

screenshots: cargo_lab ## CHROMIUM=program: takes the pictures for the documentation, and makes the README's animation; needs a Chinese font
	cd harness/timeline-page && npm ci --silent --prefer-offline && node build.mjs --tests && \
	    CHROMIUM="$$(command -v "$(CHROMIUM)")" node build/pictures.mjs ../../docs/images

lessons: ## LESSONS="one-vote" CHROMIUM=program: records the lessons again from the last commit, with their pages and pictures
	staff/mutants/lesson_runs record $(LESSONS)
	$(MAKE) generate
	cd harness/timeline-page && npm ci --silent --prefer-offline && node build.mjs --tests && \
	    CHROMIUM="$$(command -v "$(CHROMIUM)")" node build/lesson_pictures.mjs ../../docs/lessons $(LESSONS)

check_lesson_moves: ## plays the moves of each lesson on our solution
	staff/mutants/lesson_runs reference

check_lessons: ## LESSONS="one-vote" SOLUTIONS="plain": checks that each lesson fails on its mutant, and on no correct solution
	staff/mutants/lesson_runs check $(LESSONS) $(if $(SOLUTIONS),--solutions $(SOLUTIONS))
