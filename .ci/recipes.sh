# shellcheck shell=sh
# Functions for the scripts that run the manual's commands. They read the pages in the folder $pages.

fail() { printf '%s\n' "$@" >&2; exit 1; }

# recipe NAME [+e] runs the commands below the comment "recipe: NAME". With +e they go on after an error, as in a terminal.
# A reader puts their own values into the variables clone and server, so these come from the environment.
recipe() {
	commands=$(awk -v mark="<!-- recipe: $1 -->" '
		$0 == mark { on = 1; next }
		/^    (clone|server)=/ { next }
		on && /^    / { print; next }
		on && NF { exit }' "${pages:?}/README.md" "$pages/docs/install.md" "$pages/docs/migration.md")
	[ -n "$commands" ] || fail "the manual has no commands for '$1'"
	sh "${2:--e}" -c "$commands"
}
