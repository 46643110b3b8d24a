// Package prometheus checks the path /metrics, the alert rules and the dashboard with Prometheus'
// own parser and programs. It has tests only. A test that needs prometheus or promtool skips if
// that program is missing.
package prometheus
