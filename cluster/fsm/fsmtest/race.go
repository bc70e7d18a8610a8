//go:build race

package fsmtest

// RaceDetector reports whether the race detector is enabled.
const RaceDetector = true
