package config

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// installerComment, followed by a value, ends each line of the configuration file in which the
// installer turns a protocol on. The key counts as the installer's while it still has that value.
// The marker is a comment rather than a key, so that earlier releases can read the file.
const installerComment = "# Admin can change this while it is "

// minSampleKeys is the number of keys from which a file counts as a copy of the sample file. Every
// release's sample sets more, and a file written from scratch sets fewer.
const minSampleKeys = 40

// LockedBy returns the flag, environment variable or file line that decides a key, or "" if With may
// set it. Lines that the operator did not write lock nothing: those of the installer, and the default
// values in a copy of the sample file.
func (c *Config) LockedBy(path string) string {
	source := c.origins[path]
	switch _, installed := c.installed[path]; {
	case c.Installed(path) != "":
		return ""
	case installed, source != "" && (!c.inFile(path) || !c.isSampleCopy()):
		return source
	case !reflect.DeepEqual(c.value(path), Default().value(path)):
		return cmp.Or(source, path)
	}
	return ""
}

// Installed returns the value that the installer gave a key, or "" if it gave none or the operator
// has changed it.
func (c *Config) Installed(path string) string {
	if text, ok := c.installed[path]; ok && c.value(path) == text {
		return text
	}
	return ""
}

// inFile reports whether the file set a key, whose origin then has the form "name:line".
func (c *Config) inFile(path string) bool { return strings.Contains(c.origins[path], ":") }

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

// noteInstalled records the value that a line's comment names as the installer's.
func (r *loader) noteInstalled(path, comment string) {
	delete(r.installed, path)
	if text, ok := strings.CutPrefix(comment, installerComment); ok {
		if r.installed == nil {
			r.installed = map[string]string{}
		}
		r.installed[path] = strings.TrimSpace(text)
	}
}

// With returns a copy of c with the given values, which are in flag syntax. It skips locked keys
// (see LockedBy), and records source as the origin of the others. The error is Problems.
func (c *Config) With(values map[string]string, source string) (*Config, error) {
	out := *c
	out.origins = origins{}
	maps.Copy(out.origins, c.origins)
	r := &loader{origins: out.origins}
	changed := false
	for _, k := range out.keys() {
		if text, ok := values[k.path]; ok && c.LockedBy(k.path) == "" {
			r.setText(k, text, source)
			changed = true
		}
	}
	if !changed {
		return &out, nil
	}
	if problems := append(r.problems, out.check(r.problems)...); len(problems) > 0 {
		return nil, problems
	}
	out.dropDefaultPort()
	return &out, nil
}
