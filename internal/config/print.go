package config

import (
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"
)

// Print writes the effective configuration as YAML, with secrets redacted. Each value that was set
// has a comment that names its source.
func (c *Config) Print(w io.Writer) error {
	var doc yaml.Node
	if err := doc.Encode(c); err != nil {
		return fmt.Errorf("print configuration: %w", err)
	}
	c.annotate(&doc, "")
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	if err := enc.Encode(&doc); err != nil {
		return fmt.Errorf("print configuration: %w", err)
	}
	return enc.Close()
}

// annotate adds each value's source as a line comment.
func (c *Config) annotate(n *yaml.Node, prefix string) {
	// A mapping's Content alternates between keys and values.
	for i := 0; i+1 < len(n.Content); i += 2 {
		name, value := n.Content[i], n.Content[i+1]
		path := prefix + name.Value
		if value.Kind == yaml.MappingNode {
			c.annotate(value, path+".")
			continue
		}
		source, set := c.origins[path]
		switch {
		case !set:
		case value.Kind == yaml.SequenceNode && len(value.Content) > 0:
			// The items are printed on lines of their own, so the comment goes on the key's line.
			name.LineComment = source
		default:
			value.LineComment = source
		}
	}
}
