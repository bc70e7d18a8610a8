package provision

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

const (
	// installerComment marks the line of a protocol's address in the configuration file. It is
	// followed by a copy of that address. The admin pages may change the setting for as long as the
	// address equals the copy (see internal/config/overlay.go).
	installerComment = "# Admin can change this while it is "
	// sampleHTTP is the address of the site in the sample configuration.
	sampleHTTP = ":8080"
)

// keepListeners completes a new configuration (next) with the listening addresses of the installed
// one (current): the site's port and the protocols' addresses. It copies only those that next does
// not set. Otherwise they would fall back to the program's defaults, which differ from the board's.
//
// The image argument is the configuration that ships in the system image. A key is a protocol if
// its line there has an installerComment.
func keepListeners(next, current, image []byte) ([]byte, error) {
	document, nextErr := parseConfig(next)
	defaults, imageErr := parseConfig(image)
	if err := errors.Join(nextErr, imageErr); err != nil {
		return nil, err
	}
	old, err := parseConfig(current)
	if err != nil {
		old = defaults
	}
	// A file with more than half as many keys as the image's counts as an edited copy of the sample
	// configuration. The user of such a copy has not chosen the addresses that still equal the
	// sample's, so they are replaced like missing ones.
	isSampleCopy := 2*len(document.Content) > len(defaults.Content)
	// A mapping's Content alternates between keys and values.
	for pair := range slices.Chunk(defaults.Content, 2) {
		key := pair[0].Value
		isProtocol := strings.HasPrefix(pair[1].LineComment, installerComment)
		address := valueOf(old, key)
		isListener := isProtocol || key == "http"
		hasAddress := address != nil && address.Value != ""
		if !isListener || !hasAddress {
			continue
		}
		kept := yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: address.Value}
		// sampleValue is this key's value in the sample, where the protocols have no address.
		sampleValue := sampleHTTP
		if isProtocol {
			kept.LineComment, sampleValue = installerComment+address.Value, ""
		}
		switch value := valueOf(document, key); {
		case value == nil:
			document.Content = append(document.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &kept)
		case value.Tag == "!!null", isSampleCopy && value.Value == sampleValue:
			*value = kept
		}
	}
	// Write one key per line even if the user wrote {a: b}, so that each comment stays with its key.
	document.Style = 0
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err = errors.Join(encoder.Encode(document), encoder.Close())
	return text.Bytes(), err
}

// parseConfig returns a configuration's mapping, which is empty if the text has only comments.
func parseConfig(text []byte) (*yaml.Node, error) {
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, err
	}
	if len(document.Content) == 0 || document.Content[0].Kind != yaml.MappingNode {
		return &yaml.Node{Kind: yaml.MappingNode}, nil
	}
	return document.Content[0], nil
}

func valueOf(mapping *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	return nil
}
