# Builds the grader's image for x86_64 and publishes it, for staff whose own computer has another processor.
#
# Put this file into your private copy of the labs as .github/workflows/image.yml, commit your course.toml, and enter
# the image's name below, in small letters. Then select Actions, "image", "Run workflow". The image has no policy.
name: image
on: workflow_dispatch
permissions:
  contents: read
  packages: write
env:
  IMAGE: ghcr.io/YOUR-COURSE/labgrade:latest
jobs:
  image:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      # Otherwise the image would have all labs, and whatever compiler this runner has today.
      - name: Check that course.toml chooses a compiler
        run: grep '^rust *=' course.toml
      - run: staff/labgrade/container/make_autograder "$RUNNER_TEMP/autograder"
      - run: docker build --platform linux/amd64 --tag "$IMAGE" "$RUNNER_TEMP/autograder"
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: docker push "$IMAGE"
