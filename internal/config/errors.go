package config

import (
	"fmt"
	"strings"
)

// Mistake is one configuration error.
type Mistake struct {
	Source string // "shoal.yaml:12", "SHOAL_HTTP", "--http"; "" for a default
	Key    string // "http", "lives[0].name"; "" if it concerns no key
	Text   string // the problem and its remedy, as a sentence that starts with Key
}

func (m Mistake) String() string {
	var b strings.Builder
	if m.Source != "" {
		b.WriteString(m.Source + ": ")
	}
	if m.Key != "" {
		b.WriteString(m.Key + " ")
	}
	return b.String() + m.Text
}

// Mistakes is an error that lists all problems in a configuration.
type Mistakes []Mistake

func (m Mistakes) Error() string {
	if len(m) == 1 {
		return "invalid configuration: " + m[0].String()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "invalid configuration (%d errors):", len(m))
	for _, one := range m {
		b.WriteString("\n  " + one.String())
	}
	return b.String()
}

// origins records the source of each key that was set.
type origins map[string]string

// of returns the source of key or of its nearest parent: lives[0].key, lives[0], lives.
func (o origins) of(key string) string {
	for key != "" {
		if source, ok := o[key]; ok {
			return source
		}
		key = key[:max(0, strings.LastIndexAny(key, ".["))]
	}
	return ""
}

// forget removes the origins of a list's elements, because setting a list replaces all of them.
func (o origins) forget(key string) {
	for k := range o {
		if strings.HasPrefix(k, key+"[") {
			delete(o, k)
		}
	}
}
