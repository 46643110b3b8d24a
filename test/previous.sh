#!/bin/sh
# previous.sh REV [test flags] runs mixed clusters of this checkout and the commit REV.
# That commit gets the module path of v0.7.0, so the tests take it for "theirs".
set -eu
cd "$(dirname "$0")"
rev=${1:?which commit or tag? For example: make previous REV=v0.1.0}
shift
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

mkdir "$scratch/old"
git -C .. archive "$rev" | tar -x -C "$scratch/old"
path=$(sed -n 's/^module //p' "$scratch/old/go.mod")
find "$scratch/old" \( -name '*.go' -o -name go.mod \) -exec sed -i.orig "s#$path#github.com/hashicorp/memberlist#" {} +
cp go.mod go.sum "$scratch"
${GO:-go} mod edit -replace "github.com/hashicorp/memberlist=$scratch/old" "$scratch/go.mod"
${GO:-go} test -modfile "$scratch/go.mod" -mod=mod -count=1 -timeout 1h \
	-run 'TestMemory|TestRolling/memory|Crowd|AmongComparisons' "$@" .
