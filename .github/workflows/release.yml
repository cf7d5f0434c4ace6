# Publishes the prebuilt command, the students' image and the crate: see docs/staff/publishing.md.
# A release's tag starts it. A course starts it by hand, and gets archives and an image with its released labs.
name: release
on:
  push:
    tags: ["20*"]
  workflow_dispatch:
permissions:
  contents: read
concurrency: release
env:
  PUBLISH_TO: ${{ vars.PUBLISH_TO || github.repository }}
jobs:
  package:
    # A course's private copy gets our tags with each upgrade.
    if: github.event.repository.visibility == 'public' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    outputs:
      release: ${{ steps.names.outputs.release }}
      image: ${{ steps.image.outputs.name }}
    steps:
      - uses: actions/checkout@v7
      - name: Check that these files may replace the published ones
        id: names
        run: |
          fail() { echo "::error::$1"; exit 1; }
          release=$(cat VERSION) to=${PUBLISH_TO,,} own=${GITHUB_REPOSITORY,,}
          if [ -e course.toml ]; then
            # The workflow's own token pushes the image, which it may do only for the same owner.
            [[ $to != "$own" && $to =~ ^"${own%/*}"/[a-z0-9._-]+$ ]] ||
              fail "Set the variable PUBLISH_TO to the repository of your package, as ${own%/*}/NAME"
          elif [ "$to" != "$own" ]; then
            fail "$GITHUB_REF has no course.toml, so this would publish all labs. Push yours, and run this on its branch"
          elif [ "$GITHUB_REF" != "refs/tags/$release" ]; then
            fail "VERSION says $release, so run this workflow on that tag"
          fi
          echo "release=$release" >> "$GITHUB_OUTPUT"
      - run: rustup update stable && rustup default stable
      - run: make package DIR="$RUNNER_TEMP/package" DIST="$RUNNER_TEMP/dist" REPOSITORY="$GITHUB_SERVER_URL/$PUBLISH_TO"
      - name: Take the image's name from course.toml, if that has one
        id: image
        run: |
          chosen=$RUNNER_TEMP/package/.devcontainer/image.txt owner=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          if [ -e "$chosen" ]; then name=$(cat "$chosen"); else name=ghcr.io/${PUBLISH_TO,,}:$(cat VERSION); fi
          [[ $name == "$owner"/* && $name != *@* ]] ||
            { echo "::error::This workflow cannot push $name: set image to $owner/NAME:TAG"; exit 1; }
          echo "name=$name" >> "$GITHUB_OUTPUT"
      # An artifact would lose hidden files and modes.
      - run: tar -czf sources.tgz -C "$RUNNER_TEMP" package dist/crate && cp "$RUNNER_TEMP"/dist/*.crate .
      - uses: actions/upload-artifact@v7
        with:
          name: sources
          overwrite: true
          path: |
            sources.tgz
            *.crate
  command:
    needs: package
    strategy:
      matrix:
        include:
          # A program does not run with an older C library than it was built with.
          - { os: ubuntu-24.04, container: "rust:1-bookworm" }
          - { os: ubuntu-24.04-arm, container: "rust:1-bookworm" }
          - { os: macos-latest, container: "" }
          - { os: windows-latest, container: "" }
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: sources
      - run: staff/publish/prebuild ./*.crate archives
      - name: Try the archive
        run: mkdir unpacked && tar -xzf archives/*.tgz -C unpacked && unpacked/cargo-lab --version
      - uses: actions/upload-artifact@v7
        with:
          name: command-${{ matrix.os }}
          overwrite: true
          path: archives
  image:
    needs: package
    strategy:
      matrix:
        include:
          - { os: ubuntu-24.04, processor: amd64 }
          - { os: ubuntu-24.04-arm, processor: arm64 }
    runs-on: ${{ matrix.os }}
    permissions:
      contents: read
      packages: write
    env:
      TAG: ${{ needs.package.outputs.image }}-${{ matrix.processor }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: sources
      - run: tar -xzf sources.tgz -C "$RUNNER_TEMP"
      - run: make image PACKAGE="$RUNNER_TEMP/package" TAG="$TAG" LAB_CONTAINER=docker
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN" && docker push "$TAG"
        env:
          TOKEN: ${{ github.token }}
  publish:
    needs: [package, command, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    env:
      RELEASE: ${{ needs.package.outputs.release }}
      IMAGE: ${{ needs.package.outputs.image }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - name: Give the images of both processors one name
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker buildx imagetools create --tag "$IMAGE" "$IMAGE-amd64" "$IMAGE-arm64"
        env:
          TOKEN: ${{ github.token }}
      # A published release may be immutable. So it is a draft until it has its files, and each run of a course gets
      # a tag of its own, which `releases/latest` finds.
      - name: Publish a release with the archives
        run: |
          tag=$RELEASE
          [ "${PUBLISH_TO,,}" = "${GITHUB_REPOSITORY,,}" ] || tag=$RELEASE-$GITHUB_RUN_NUMBER
          is_draft=$(gh release view "$tag" --json isDraft --jq .isDraft) ||
            { gh release create "$tag" --draft --notes "The prebuilt command. The image is $IMAGE."; is_draft=true; }
          [ "$is_draft" = true ] || { echo "::notice::$tag is published already, and keeps its files"; exit; }
          gh release upload "$tag" --clobber raft-labs-*.tgz raft-labs-*.tgz.sha256
          gh release edit "$tag" --draft=false --latest
        env:
          GH_REPO: ${{ env.PUBLISH_TO }}
          GH_TOKEN: ${{ secrets.PUBLISH_TOKEN || github.token }}
      # Last, because `cargo binstall` looks for the archives as soon as the registry has the version.
      - name: Publish the crate
        run: |
          [ -n "$CARGO_REGISTRY_TOKEN" ] || { echo '::notice::No secret CARGO_REGISTRY_TOKEN, so the crate is not published'; exit; }
          tar -xzf sources.tgz && cargo publish --locked --manifest-path dist/crate/Cargo.toml
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
