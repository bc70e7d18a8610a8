package config

import (
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// This file assigns text from flags, environment variables and the YAML file to the fields of a
// Config. Every source is first converted to YAML nodes, so that all share one decoder. A "path" is
// a key's dotted name, such as "log.level", and a "section" is a struct of keys, such as "log". An
// "origin" or "source" names where a value came from, such as "shoal.yaml:12".

// maxQuotedLength limits the length of a value quoted in an error.
const maxQuotedLength = 60

// loader sets the keys of a Config and records errors and origins.
type loader struct {
	problems Problems
	origins  origins
	warnings []string
	home     string          // the value of HOME
	seen     map[string]bool // keys set by the current source, in dotted or nested form

	installed map[string]string // values that the installer wrote into the file, by key
}

func (ld *loader) addProblem(source, key, format string, args ...any) {
	ld.problems = append(ld.problems, Problem{source, key, fmt.Sprintf(format, args...)})
}

// setText sets a key from the text of a flag or environment variable. Scalars are taken literally,
// lists of scalars may be comma-separated or written in YAML, and other lists must be written in
// YAML.
func (ld *loader) setText(k key, text, source string) {
	ld.seen = map[string]bool{}
	t := k.value.Type()
	sourceOf := func(int) string { return source }
	switch {
	case t.Kind() != reflect.Slice:
		ld.set(&yaml.Node{Kind: yaml.ScalarNode, Value: text, Tag: yamlTag(t)}, k.value, k.path, sourceOf)
	case isSection(t.Elem()) || strings.HasPrefix(strings.TrimSpace(text), "["):
		var doc yaml.Node
		reportNotList := func() {
			ld.addProblem(source, k.path, "is %s: must be a YAML list, such as [%s]", ld.quote(k.path, text), exampleItem(t.Elem()))
		}
		if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
			reportNotList()
			return
		}
		if len(doc.Content) == 0 {
			reportNotList()
			return
		}
		ld.set(doc.Content[0], k.value, k.path, sourceOf)
	default:
		list := &yaml.Node{Kind: yaml.SequenceNode}
		for item := range strings.SplitSeq(text, ",") {
			if item = strings.TrimSpace(item); item != "" {
				list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: item, Tag: yamlTag(t.Elem())})
			}
		}
		ld.set(list, k.value, k.path, sourceOf)
	}
}

// yamlTag returns the YAML tag that keeps a string from being read as a number or boolean.
func yamlTag(t reflect.Type) string {
	if t.Kind() == reflect.String {
		return "!!str"
	}
	return ""
}

// set assigns the value of the YAML node n to v, the field for the key named by path. The source
// function converts a line number to an origin, such as "shoal.yaml:12".
func (ld *loader) set(n *yaml.Node, v reflect.Value, path string, source func(line int) string) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" {
		return // an empty value keeps the default
	}
	switch {
	case isSection(v.Type()):
		ld.setSection(n, v, path, source)
	case v.Kind() == reflect.Slice:
		ld.setList(n, v, path, source)
	default:
		ld.setSingleValue(n, v, path, source)
	}
}

// setSingleValue is like set for a field that is neither a section nor a list.
func (ld *loader) setSingleValue(n *yaml.Node, v reflect.Value, path string, source func(line int) string) {
	ld.origins[path] = source(n.Line)
	// The installer marks the lines that it writes with a trailing comment. Remember such a mark,
	// because the admin pages may override those keys.
	ld.noteInstalled(path, n.LineComment)
	if n.Kind != yaml.ScalarNode {
		ld.addProblem(source(n.Line), path, "is a %s: must be %s", describeNode(n), describeType(v.Type(), path))
		return
	}
	value, err := ld.normalize(path, n.Value)
	if err != nil {
		ld.addProblem(source(n.Line), path, "is %s: %v", ld.quote(path, n.Value), err)
		return
	}
	if value == "" && n.Value != "" && v.Kind() != reflect.String {
		value = n.Value // report a whitespace-only value as invalid instead of reading it as zero
	}
	n = new(*n) // change a copy, because a YAML alias may share the node with another key
	n.Value = value
	// Templates put numbers and booleans in quotes, which makes them strings. Clear the tag and the
	// quoting, so that the decoder infers the type. A quoted null stays a string and is rejected.
	unquoted := &yaml.Node{Kind: yaml.ScalarNode, Value: value}
	if v.Kind() != reflect.String && unquoted.ShortTag() != "!!null" {
		n.Tag, n.Style = "", 0
	}
	if v.Type() == reflect.TypeFor[Secret]() && n.Value == redacted {
		ld.addProblem(source(n.Line), path,
			`is the placeholder that "shoal config print" shows for secrets: replace it with the real value`)
		return
	}
	if err := setScalar(n, v, path); err != nil {
		ld.addProblem(source(n.Line), path, "is %s: must be %s", ld.quote(path, n.Value), describeType(v.Type(), path))
	}
}

// setSection is like set for a YAML mapping and a struct.
func (ld *loader) setSection(n *yaml.Node, v reflect.Value, path string, source func(line int) string) {
	if n.Kind != yaml.MappingNode {
		subject := "is"
		if path == "" {
			subject = "the file is"
		}
		ld.addProblem(source(n.Line), path, "%s a %s: must be a mapping of keys to values", subject, describeNode(n))
		return
	}
	prefix := path
	if path != "" {
		prefix += "."
	}
	candidates := acceptedFields(v)
	// A mapping's Content alternates between keys and values.
	for i := 0; i+1 < len(n.Content); i += 2 {
		name, value := n.Content[i], n.Content[i+1]
		var target reflect.Value
		var known []string
		for _, f := range candidates {
			known = append(known, f.name)
			if f.name == name.Value {
				target = f.value
			}
		}
		switch {
		case !target.IsValid():
			ld.addProblem(source(name.Line), "", "unknown key %q%s", truncate(prefix+name.Value), suggestKey(name.Value, prefix, known))
		case ld.seen[prefix+name.Value]:
			ld.addProblem(source(name.Line), prefix+name.Value, "is a duplicate key: remove one occurrence")
		default:
			ld.seen[prefix+name.Value] = true
			ld.set(value, target, prefix+name.Value, source)
		}
	}
}

// acceptedFields returns a section's fields, and the dotted keys such as "log.level" that may be used
// in place of its nested sections.
func acceptedFields(section reflect.Value) []field {
	all := fields(section)
	for _, k := range keys(section, "") {
		if strings.Contains(k.path, ".") {
			all = append(all, field{k.path, k.value})
		}
	}
	return all
}

// suggestKey suggests a key for an unknown word. It tries the section's keys and then all keys,
// because a correct key is often in the wrong section.
func suggestKey(word, prefix string, known []string) string {
	if k := nearest(word, known); k != "" {
		return "; did you mean " + prefix + k + "?"
	}
	for _, k := range Default().keys() {
		if k.path[strings.LastIndexByte(k.path, '.')+1:] == word {
			return "; did you mean " + k.path + "?"
		}
	}
	return ""
}

// setList is like set for a YAML sequence and a slice. It replaces the whole slice.
func (ld *loader) setList(n *yaml.Node, v reflect.Value, path string, source func(line int) string) {
	if n.Kind != yaml.SequenceNode {
		ld.addProblem(source(n.Line), path, "is a %s: must be a list, such as [%s]", describeNode(n), exampleItem(v.Type().Elem()))
		return
	}
	ld.origins.dropElements(path)
	ld.origins[path] = source(n.Line)
	list := reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content))
	for i, item := range n.Content {
		ld.set(item, list.Index(i), fmt.Sprintf("%s[%d]", path, i), source)
	}
	v.Set(list)
}

// setScalar parses a single YAML value into v. An integer key whose name marks it as a size also
// accepts units, such as 12MiB. Any other integer key, except a duration, accepts only whole
// numbers.
func setScalar(n *yaml.Node, v reflect.Value, path string) error {
	isDuration := v.Type() == reflect.TypeFor[time.Duration]()
	if v.CanInt() && !isDuration && isBytes(path) {
		size, err := parseSize(n.Value)
		if err != nil {
			return fmt.Errorf("not a size: %q", n.Value)
		}
		if v.OverflowInt(size) {
			return fmt.Errorf("not a size: %q", n.Value)
		}
		v.SetInt(size)
		return nil
	}
	isInteger := (v.CanInt() || v.CanUint()) && !isDuration
	if isInteger && n.ShortTag() != "!!int" {
		return fmt.Errorf("not a whole number: %q", n.Value) // the decoder would truncate 1.5 to 1
	}
	// Decode into a temporary, because a failed decode can leave a partial value.
	parsed := reflect.New(v.Type())
	if err := n.Decode(parsed.Interface()); err != nil {
		return err
	}
	v.Set(parsed.Elem())
	return nil
}

// isBytes reports whether the key's name marks it as a size in bytes.
func isBytes(path string) bool {
	return strings.HasSuffix(path, "bytes") || strings.HasSuffix(path, "size")
}

var sizePattern = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?)\s*([A-Za-z]*)$`)

var sizeUnits = map[string]int64{
	"": 1, "b": 1,
	"kb": 1e3, "mb": 1e6, "gb": 1e9,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30,
}

// parseSize parses a byte count such as 500000, 500kB (decimal) or 12 MiB (binary), ignoring case.
func parseSize(s string) (int64, error) {
	m := sizePattern.FindStringSubmatch(strings.ReplaceAll(s, "_", ""))
	if m == nil {
		return 0, fmt.Errorf("%q is not a size", s)
	}
	unit, ok := sizeUnits[strings.ToLower(m[2])]
	if !ok {
		return 0, fmt.Errorf("%q is not a unit of size", m[2])
	}
	n, ok := new(big.Rat).SetString(m[1])
	if !ok {
		return 0, fmt.Errorf("%q is not a size", s)
	}
	n.Mul(n, new(big.Rat).SetInt64(unit))
	whole := new(big.Int).Quo(n.Num(), n.Denom())
	if !whole.IsInt64() || whole.Int64() == math.MaxInt64 {
		return 0, fmt.Errorf("%q is too large", s)
	}
	return whole.Int64(), nil
}

// describeType describes the valid values of a key, for error messages.
func describeType(t reflect.Type, path string) string {
	switch {
	case t == reflect.TypeFor[time.Duration]():
		return "a duration, such as 90s or 1m30s"
	case t == reflect.TypeFor[netip.Prefix]():
		return "a network in CIDR notation, such as 192.0.2.0/24"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case t.Kind() == reflect.Float64 || t.Kind() == reflect.Float32:
		return "a number"
	case reflect.Zero(t).CanInt() && isBytes(path):
		return "a size, such as 12MB"
	case reflect.Zero(t).CanInt() || reflect.Zero(t).CanUint():
		return "an integer"
	}
	return "a string"
}

// exampleItem returns a sample list item, for error messages.
func exampleItem(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[Live]():
		return "{name: stage, key: SECRET}"
	case t == reflect.TypeFor[netip.Prefix]():
		return "192.0.2.0/24"
	}
	return "one, two"
}

func describeNode(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "mapping"
	case yaml.SequenceNode:
		return "list"
	}
	return "single value"
}

// quote formats a value for an error message, hiding it if it may contain stream keys.
func (ld *loader) quote(path, text string) string {
	if strings.HasPrefix(path, "lives") {
		return "invalid"
	}
	return fmt.Sprintf("%q", truncate(text))
}

// truncate truncates text to maxQuotedLength runes.
func truncate(text string) string {
	if runes := []rune(text); len(runes) > maxQuotedLength {
		return string(runes[:maxQuotedLength]) + "…"
	}
	return text
}
