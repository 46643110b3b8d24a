// Package version names the release of Serf whose API this module offers.
package version

// A program may set these variables with the linker's flag -X.
var (
	Version           = "0.11.0"
	VersionPrerelease string // such as "rc1"; empty for a release
	GitCommit         string
)

// GetHumanVersion returns a text like "0.11.0" or "0.11.0-rc1 (3f2a9c1)".
func GetHumanVersion() string {
	text := Version
	if VersionPrerelease != "" {
		text += "-" + VersionPrerelease
	}
	if GitCommit != "" {
		text += " (" + GitCommit + ")"
	}
	return text
}
