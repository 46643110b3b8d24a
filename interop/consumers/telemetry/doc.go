// Package telemetry tests the recipes of docs/monitoring.md for client_golang and OpenTelemetry.
package telemetry
