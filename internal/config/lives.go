package config

import (
	"crypto/sha1" // used only to derive UUIDs, not for security
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/google/uuid"

	"shoal/internal/media"
)

// minSafeKeyLength is the length, in characters, below which a stream key is considered guessable.
const minSafeKeyLength = 12

// minPasswordLength is the minimum password length in characters, as in PeerTube's API and Shoal's.
const minPasswordLength = 6

var (
	liveName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
	// streamKey allows only unreserved characters (RFC 3986, section 2.3), because keys appear
	// in URLs.
	streamKey = regexp.MustCompile(`^[A-Za-z0-9._~-]{1,128}$`)
)

// Live is a stream declared in the configuration.
type Live struct {
	Name  string `yaml:"name"`            // used in links: /w/<name>
	Key   Secret `yaml:"key"`             // the stream key
	UUID  string `yaml:"uuid,omitempty"`  // "" to derive one from the name
	Title string `yaml:"title,omitempty"` // for viewers, "" to use Name
	// Replay saves each broadcast as a separate replay.
	Replay bool `yaml:"replay,omitempty"`
}

// ID returns the stream's UUID. l must be valid and have a UUID; see AssignStreamIDs.
func (l Live) ID() media.LiveID { return media.LiveID(strings.ToLower(l.UUID)) }

// AssignStreamIDs derives a UUID from the name of each stream that has no UUID. The namespace is
// specific to the instance, so the UUIDs are the same across restarts and nodes but differ between
// instances. The UUIDs are computed as in RFC 9562, section 5.5, but marked as version 4, which
// media.LiveID requires.
func (c *Config) AssignStreamIDs(namespace uuid.UUID) {
	for i := range c.Lives {
		if l := &c.Lives[i]; l.UUID == "" {
			l.UUID = uuid.NewHash(sha1.New(), namespace, []byte(l.Name), 4).String()
		}
	}
}

// checkLives reports each error in lives with its key path.
func checkLives(lives []Live, report func(key, format string, args ...any)) {
	// These hold the index of the first entry that uses each value.
	names, keys, ids := map[string]int{}, map[Secret]int{}, map[media.LiveID]int{}
	for i, l := range lives {
		keyPath := func(field string) string { return fmt.Sprintf("lives[%d].%s", i, field) }
		first, sameName := names[l.Name]
		if !liveName.MatchString(l.Name) {
			report(keyPath("name"), "is %q: must be 1 to 63 lowercase letters, digits or hyphens, and cannot start with a hyphen", l.Name)
		} else if sameName {
			report(keyPath("name"), "is %q, which lives[%d] already uses: names must be unique", l.Name, first)
		}
		if !streamKey.MatchString(string(l.Key)) {
			report(keyPath("key"), "must be 1 to 128 characters long and contain only letters, digits and . _ ~ -")
		} else if first, duplicate := keys[l.Key]; duplicate {
			report(keyPath("key"), "is already used by lives[%d]: stream keys must be unique", first)
		}
		// A UUID may be omitted. A duplicate is not reported for an entry whose name is a duplicate too.
		if _, err := media.ParseLiveID(l.UUID); err != nil && l.UUID != "" {
			report(keyPath("uuid"), "is %q: %v; omit it to generate one", l.UUID, err)
		} else if first, duplicate := ids[l.ID()]; duplicate && l.UUID != "" && !sameName {
			report(keyPath("uuid"), "is %s, which lives[%d] already uses: UUIDs must be unique", l.ID(), first)
		}
		if len([]rune(l.Title)) > 200 {
			report(keyPath("title"), "has %d characters: must have at most 200", len([]rune(l.Title)))
		}
		recordFirst(names, l.Name, i)
		recordFirst(keys, l.Key, i)
		recordFirst(ids, l.ID(), i)
	}
}

// recordFirst stores i as the index of k, unless k already has one.
func recordFirst[K comparable](seen map[K]int, k K, i int) {
	if _, ok := seen[k]; !ok {
		seen[k] = i
	}
}

// Warnings returns messages for the operator about settings that are valid but unwise.
func (c *Config) Warnings() []string {
	warnings := slices.Clone(c.warnings)
	for _, l := range c.Lives {
		if n := len(l.Key); n < minSafeKeyLength {
			warnings = append(warnings, fmt.Sprintf("the stream key of %q has %d characters and is easy to guess: use at least %d",
				l.Name, n, minSafeKeyLength))
		}
	}
	return append(warnings, c.http3Warnings()...)
}
