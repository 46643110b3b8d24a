// Package alerts runs the agent against a real Alertmanager. The test skips itself if that is not installed.
package alerts
