// Package catalog owns the instance's facts: users, accounts, channels, videos, lives and their keys, broadcasts, log-ins
// and settings. It changes them by commands that go through the replicated log, and reads them from this node's copy.
//
// It starts no goroutine. It holds no media (see internal/storage/blob), checks no passwords (see internal/catalog/auth), and never asks who
// is asking: whoever calls has looked whether the caller may.
package catalog
