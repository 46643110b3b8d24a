// Package telemetry tests the recipe of docs/monitoring.md for OpenTelemetry.
package telemetry
