// Package alerts runs the agent against a real Alertmanager. A test skips itself if that is not installed.
package alerts
