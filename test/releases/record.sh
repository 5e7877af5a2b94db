#!/bin/sh
# Makes the fixtures of a release in testdata. It takes about 15 minutes, because it waits for
# tablets to go to sleep. docs/reference/older-releases.md lists the commits.
#
#	test/releases/record.sh 0.7.0 12525192
set -eu
version=${1:?usage: record.sh VERSION COMMIT}
commit=${2:?usage: record.sh VERSION COMMIT}
cd "$(git rev-parse --show-toplevel)"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/source" "$work/binaries"
git archive "$commit" | tar -x -C "$work/source"
CGO_ENABLED=0 go build -C "$work/source" -buildvcs=false -trimpath -o "$work/binaries/$version" .

go test ./test/releases -count 1 -timeout 30m -v -run TestRecord -record "$work/binaries"
