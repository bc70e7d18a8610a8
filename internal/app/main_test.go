package app_test

import "testing"

// Most of these tests run whole nodes, which takes too long for make test.
//
//shoal:test ci
func TestMain(m *testing.M) { m.Run() }
