package config

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// This file lets settings from the admin pages override the loaded configuration (see Config.With).
// A key is "locked" against that if the operator has set it on purpose. Two kinds of lines in the
// configuration file do not count as set on purpose: those that the installer wrote, and the
// default values in a copy of the sample file (deploy/shoal.yaml). A "path" is a key's dotted name,
// such as "log.level". Its "origin" is the flag, environment variable or file line that set it.

// installerComment is the start of a trailing comment that the installer adds to each line of the
// configuration file where it enables a protocol. The rest of the comment is the value that the
// installer wrote. A key counts as set by the installer for as long as it still has that value. The
// marker is a comment rather than a key, so that earlier releases can read the file.
const installerComment = "# Admin can change this while it is "

// minSampleKeys distinguishes a copy of the sample file from a file written from scratch. A file
// that sets at least this many keys counts as a copy. Every release's sample sets more keys than
// this.
const minSampleKeys = 40

// LockedBy returns the flag, environment variable or file line that locks a key, so that
// Config.With cannot override its value. It returns "" if the key is not locked. A line locks its
// key only if the operator wrote it. The installer's lines, and the default values in a copy of the
// sample file, therefore lock nothing.
func (c *Config) LockedBy(path string) string {
	source := c.origins[path]
	_, hasInstallerComment := c.installed[path]
	switch {
	case c.InstallerValue(path) != "":
		return ""
	case hasInstallerComment: // the operator has changed the installer's value
		return source
	case source != "" && (!c.inFile(path) || !c.isSampleCopy()):
		// A flag, an environment variable or a line in a file written from scratch.
		return source
	case !reflect.DeepEqual(c.value(path), Default().value(path)):
		// A changed line in a copy of the sample file, or a value that was set in code.
		return cmp.Or(source, path)
	}
	return ""
}

// InstallerValue returns the value that the installer gave a key, or "" if the installer did not
// set the key or the operator has changed the value.
func (c *Config) InstallerValue(path string) string {
	if text, ok := c.installed[path]; ok && c.value(path) == text {
		return text
	}
	return ""
}

// inFile reports whether the file set a key. The origin of such a key has the form "name:line".
func (c *Config) inFile(path string) bool { return strings.Contains(c.origins[path], ":") }

// isSampleCopy reports whether the file sets so many keys that it must be a copy of the sample.
func (c *Config) isSampleCopy() bool {
	return len(slices.DeleteFunc(c.keys(), func(k key) bool { return !c.inFile(k.path) })) >= minSampleKeys
}

// value returns a key's value, or nil if there is no such key.
func (c *Config) value(path string) any {
	for _, k := range c.keys() {
		if k.path == path {
			return k.value.Interface()
		}
	}
	return nil
}

// noteInstalled records the installer's value for a key, if the line's comment starts with
// installerComment.
func (ld *loader) noteInstalled(path, comment string) {
	delete(ld.installed, path)
	if text, ok := strings.CutPrefix(comment, installerComment); ok {
		if ld.installed == nil {
			ld.installed = map[string]string{}
		}
		ld.installed[path] = strings.TrimSpace(text)
	}
}

// With returns a copy of c in which the given keys are overridden. The values are in flag syntax.
// It skips locked keys (see LockedBy), and records the source argument as the origin of the keys
// that it sets. Any error is of type Problems.
func (c *Config) With(values map[string]string, source string) (*Config, error) {
	out := *c
	out.origins = origins{}
	maps.Copy(out.origins, c.origins)
	ld := &loader{origins: out.origins}
	changed := false
	for _, k := range out.keys() {
		if text, ok := values[k.path]; ok && c.LockedBy(k.path) == "" {
			ld.setText(k, text, source)
			changed = true
		}
	}
	if !changed {
		return &out, nil
	}
	if problems := append(ld.problems, out.check(ld.problems)...); len(problems) > 0 {
		return nil, problems
	}
	out.dropDefaultPort()
	return &out, nil
}
