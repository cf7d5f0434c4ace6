# What a release or a course publishes, besides `make package` in the Makefile.

image: ## PACKAGE=../raft-labs TAG=name BASE=image: the students' image, with `cargo lab` and the harness compiled; needs Docker or Podman
	@staff/image/make_image "$(PACKAGE)" "$(TAG)" "$(BASE)"
