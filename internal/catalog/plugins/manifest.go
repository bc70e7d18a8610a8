package plugins

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// APIVersion is the version of the plugin API that the web UI implements.
const APIVersion = 1

const (
	manifestName    = "plugin.json"
	maxManifestSize = 32 << 10
	maxSettings     = 20
	maxTextLength   = 500
)

var (
	namePattern    = regexp.MustCompile(`^[a-z][a-z0-9-]{0,39}$`)
	keyPattern     = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_-]{0,39}$`)
	versionPattern = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z.+-]{0,39}$`)
	colorPattern   = regexp.MustCompile(`^#[0-9a-fA-F]{6}$`)
)

// Manifest is a plugin's plugin.json. API is the version of the plugin API that the plugin needs
// (see APIVersion). Unknown fields are ignored, so that later versions can add fields.
type Manifest struct {
	Name        string    `json:"name"`
	Version     string    `json:"version"`
	API         int       `json:"api"`
	Title       Text      `json:"title,omitempty"`
	Description Text      `json:"description,omitempty"`
	Module      string    `json:"module,omitempty"` // path of the ES module
	Theme       string    `json:"theme,omitempty"`  // path of the style sheet
	Settings    []Setting `json:"settings,omitempty"`
}

// Setting declares a value that administrators can change.
type Setting struct {
	Key     string `json:"key"`
	Type    string `json:"type"` // text, number, boolean or color
	Label   Text   `json:"label,omitempty"`
	Default any    `json:"default"`
}

// Text maps language codes to translations. In a manifest, a plain string is English.
type Text map[string]string

// UnmarshalJSON accepts a string or an object of strings.
func (t *Text) UnmarshalJSON(data []byte) error {
	var english string
	if json.Unmarshal(data, &english) == nil {
		*t = Text{"en": english}
		return nil
	}
	return json.Unmarshal(data, (*map[string]string)(t))
}

// parseManifest decodes and validates plugin.json.
func parseManifest(data []byte) (Manifest, error) {
	var m Manifest
	if len(data) > maxManifestSize {
		return m, refuse(ErrManifest, "plugin.json is larger than %d KiB.", maxManifestSize>>10)
	}
	err := json.Unmarshal(data, &m)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		line := 1 + bytes.Count(data[:max(syntax.Offset-1, 0)], []byte("\n"))
		return m, refuse(ErrManifest, "plugin.json is not valid JSON: line %d: %v.", line, err)
	}
	if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && typeErr.Field != "" {
		return m, refuse(ErrManifest, "plugin.json: %q cannot be a JSON %s.", typeErr.Field, typeErr.Value)
	}
	if err != nil {
		return m, refuse(ErrManifest, "plugin.json must contain one JSON object.")
	}
	if m.API > APIVersion {
		return m, refuse(ErrAPIVersion, "The plugin needs API version %d, but this server has version %d. Upgrade Shoal.",
			m.API, APIVersion)
	}
	if problems := m.problems(); len(problems) > 0 {
		return m, refuse(ErrManifest, "plugin.json: %s.", strings.Join(problems, "; "))
	}
	return m, nil
}

// problems returns a message for each invalid field.
func (m *Manifest) problems() (all []string) {
	check := func(ok bool, format string, args ...any) {
		if !ok {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	checkText := func(field string, t Text) {
		tooLong := func(s string) bool { return utf8.RuneCountInString(s) > maxTextLength }
		check(!slices.ContainsFunc(slices.Collect(maps.Values(t)), tooLong), "%q must be at most %d characters", field, maxTextLength)
	}
	check(namePattern.MatchString(m.Name), `"name" must be 1 to 40 lowercase letters, digits or hyphens, starting with a letter`)
	check(versionPattern.MatchString(m.Version), `"version" must be a version such as "1.0.0"`)
	check(m.API == APIVersion, `"api" must be %d`, APIVersion)
	check((m.Module == "") != (m.Theme == ""), `set either "module" or "theme"`)
	check(m.Module == "" || hasExtension(m.Module, ".js", ".mjs"), `"module" must name a .js or .mjs file`)
	check(m.Theme == "" || hasExtension(m.Theme, ".css"), `"theme" must name a .css file`)
	checkText("title", m.Title)
	checkText("description", m.Description)
	check(len(m.Settings) <= maxSettings, `"settings" can have at most %d entries`, maxSettings)
	seen := map[string]bool{}
	for i, s := range m.Settings[:min(len(m.Settings), maxSettings)] {
		check(keyPattern.MatchString(s.Key),
			`settings[%d]: "key" must be 1 to 40 letters, digits, hyphens or underscores, starting with a letter`, i)
		check(!seen[s.Key], "settings[%d]: duplicate key", i)
		seen[s.Key] = true
		checkText("label", s.Label)
		if want, ok := settingTypes[s.Type]; ok {
			check(s.accepts(s.Default), `settings[%d]: "default" must be %s`, i, want)
		} else {
			check(false, `settings[%d]: "type" must be text, number, boolean or color`, i)
		}
	}
	return all
}

// settingTypes describes the values of each type, for error messages.
var settingTypes = map[string]string{
	"text":    "a string of at most 500 characters",
	"number":  "a number",
	"boolean": "true or false",
	"color":   "a color such as #00675f",
}

// accepts reports whether a decoded JSON value is valid for the setting's type.
func (s Setting) accepts(value any) bool {
	switch v := value.(type) {
	case string:
		return s.Type == "text" && utf8.RuneCountInString(v) <= maxTextLength || s.Type == "color" && colorPattern.MatchString(v)
	case float64:
		return s.Type == "number"
	case bool:
		return s.Type == "boolean"
	}
	return false
}

// effectiveSettings returns a value for every setting. It uses a setting's default if no value is
// saved, or if an upgrade of the plugin has changed the setting's type.
func (m *Manifest) effectiveSettings(saved map[string]any) map[string]any {
	values := map[string]any{}
	for _, s := range m.Settings {
		values[s.Key] = s.Default
		if s.accepts(saved[s.Key]) {
			values[s.Key] = saved[s.Key]
		}
	}
	return values
}

// checkSettings returns ErrSetting if a key is unknown or a value has the wrong type.
func (m *Manifest) checkSettings(values map[string]any) error {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		i := slices.IndexFunc(m.Settings, func(s Setting) bool { return s.Key == key })
		if i < 0 {
			return refuse(ErrSetting, "The plugin has no setting %.40q.", key)
		}
		if s := m.Settings[i]; !s.accepts(values[key]) {
			return refuse(ErrSetting, "The setting %q must be %s.", key, settingTypes[s.Type])
		}
	}
	return nil
}
