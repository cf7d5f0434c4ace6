CARGO ?= cargo
# A lab's crate has the name of its directory.
LABS = $(addprefix -p ,$(notdir $(patsubst %/lab.toml,%,$(wildcard */lab.toml */*/lab.toml))))

.PHONY: help test check test_others test_percolator

help: ## this list
	@grep -hE '^[a-z_]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([^:]+):.*## /  make \1\t/' | expand -t 30
	@printf '  make test_LAB\tone lab'"'"'s suite\n  make test_NAME\tone test, as in test_rejoin_2b\n' | expand -t 30

test: ## the suites of all labs
	$(CARGO) test

# $(call test_of,NAME) runs a lab or a test. A lab such as 2b gets capitals, so that its suite need not start again.
test_of = $(CARGO) test $(shell echo $(1) | sed '/^[0-9]/y/abcde/ABCDE/')$(if $(LAB_LOG), -- --nocapture,$(log_note))
log_note = $(if $(LOG_LEVEL),$(info note: the tests ignore LOG_LEVEL; for log lines, set LAB_LOG=debug))

test_%:
	$(call test_of,$*)

check: ## rustfmt and clippy for your code; changes no file
	$(CARGO) fmt $(LABS) -- --check
	$(CARGO) clippy $(LABS) --no-deps -- -D warnings

# The targets of PingCAP's talent-plan: see docs/talent-plan.md.
cargo_test_%:
	$(call test_of,$*)

test_others: ## the tests of labrpc and labcodec
	$(CARGO) test --package labrpc --package labcodec

test_percolator:
	@echo 'Percolator is not a lab here; `cargo lab status` lists the labs' >&2; exit 2
