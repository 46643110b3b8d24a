# shellcheck shell=sh
# Functions for the scripts that run the manual's commands. They read the pages in the folder $pages.

fail() { printf '%s\n' "$@" >&2; exit 1; }

# block NAME prints the commands below the comment "recipe: NAME".
# A reader puts their own values into the variables clone and server, so these come from the environment.
block() {
	awk -v mark="<!-- recipe: $1 -->" '
		$0 == mark { on = 1; next }
		/^    (clone|server)=/ { next }
		on && /^    / { print; next }
		on && NF { exit }' "${pages:?}/README.md" "$pages/docs/install.md" "$pages/docs/migration.md"
}

# recipe NAME [+e] runs these commands. With +e they go on after an error, as in a terminal.
# The shell knows the function that docs/migration.md tells the reader to paste first.
recipe() {
	commands=$(block "$1")
	[ -n "$commands" ] || fail "the manual has no commands for '$1'"
	sh "${2:--e}" -c "$(block function; printf '%s\n' "$commands")"
}
