// Package acceptance holds the promises of a whole node against real clients: it owns no code, only tests. They build the
// binary, start it as an operator does, publish to it with ffmpeg, GStreamer, OBS and our own encoder, and watch with
// ffmpeg, Chromium, other people's parsers (internal/testkit/judges) and our validator (internal/testkit/hlscheck).
//
// The tests start processes and goroutines, and end all of them. They never look inside a node.
//
// make test installs their prerequisites and runs a short, fixed-seed form of each scenario, which
// must pass on a busy machine. make soak runs the long forms, and make bench enforces the limits on
// speed (see package testenv). Top-level tests call parallel or parallelHeavy, not t.Parallel.
package acceptance
