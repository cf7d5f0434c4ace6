CARGO ?= cargo

.PHONY: help test

help: ## this list
	@grep -hE '^[a-z_]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([^:]+):.*## /  make \1\t/' | expand -t 30
	@printf '  make test_LAB\tone lab'"'"'s suite\n' | expand -t 30

test: ## the suites of all labs
	$(CARGO) test

test_%:
	$(CARGO) test $(shell echo $* | tr a-z A-Z)
