// Package acceptance contains the end-to-end tests. They build the binary and run it as an operator
// would, publish with ffmpeg, GStreamer, OBS and Shoal's own encoder, and watch with ffmpeg,
// Chromium, third-party parsers (internal/testkit/mediacheck) and Shoal's validator
// (internal/testkit/hlscheck).
//
// The tests observe nodes only from outside, and stop every process and goroutine that they start.
//
// make test runs those that are marked quick, and make test-acceptance and make test-alone run the
// others. All run a short, fixed-seed form of each scenario, which must pass on a busy machine. make
// soak runs the long forms, and make bench enforces the limits on speed (see package testenv).
// Top-level tests call parallel, parallelHeavy or runLast, not t.Parallel.
package acceptance
