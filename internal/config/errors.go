package config

import (
	"fmt"
	"strings"
)

// Problem is one configuration error.
type Problem struct {
	Source string // "shoal.yaml:12", "SHOAL_HTTP", "--http"; "" for a default
	Key    string // "http", "lives[0].name"; "" if it concerns no key
	Text   string // the problem and its remedy, as a sentence that starts with Key
}

func (p Problem) String() string {
	var b strings.Builder
	if p.Source != "" {
		b.WriteString(p.Source + ": ")
	}
	if p.Key != "" {
		b.WriteString(p.Key + " ")
	}
	return b.String() + p.Text
}

// Problems is an error that lists all problems in a configuration.
type Problems []Problem

func (ps Problems) Error() string {
	if len(ps) == 1 {
		return "invalid configuration: " + ps[0].String()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "invalid configuration (%d errors):", len(ps))
	for _, p := range ps {
		b.WriteString("\n  " + p.String())
	}
	return b.String()
}

// origins records the source of each key that was set.
type origins map[string]string

// sourceOf returns the source of key or of its nearest parent: lives[0].key, lives[0], lives.
func (o origins) sourceOf(key string) string {
	for key != "" {
		if source, ok := o[key]; ok {
			return source
		}
		// Remove the last ".name" or "[index]". A key without either becomes "".
		key = key[:max(0, strings.LastIndexAny(key, ".["))]
	}
	return ""
}

// dropElements removes the origins of a list's elements, because setting a list replaces all of
// them.
func (o origins) dropElements(key string) {
	for k := range o {
		if strings.HasPrefix(k, key+"[") {
			delete(o, k)
		}
	}
}
