#!/bin/sh
# Writes the generated files of the archives and packages into a folder. GoReleaser runs this at the top of the repository.
#
#   deploy/prepare.sh FOLDER [COMMAND]    COMMAND is a memberlist that is built already
set -eu
out=$1
command=${2:-$out/memberlist}
umask 022
mkdir -p "$out/completions"
[ $# -gt 1 ] || CGO_ENABLED=0 go build -trimpath -o "$command" ./cmd/memberlist

"$command" completion bash >"$out/completions/memberlist.bash"
"$command" completion fish >"$out/completions/memberlist.fish"
# zsh finds the file by its first line, and runs the file for the first completion.
{
	echo '#compdef memberlist'
	"$command" completion zsh
	echo '_memberlist "$@"'
} >"$out/completions/_memberlist"

sed -e '1d' -e 's#/usr/local/bin/#/usr/bin/#' deploy/memberlist.service >"$out/memberlist.service"
