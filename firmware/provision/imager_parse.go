package provision

import (
	"errors"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/charmap"
)

// parseScript reads firstrun.sh without running it. Imager passes each setting to Raspberry Pi OS's
// imager_custom on one line. The rest of the script is a fallback for other systems.
func (s *imagerSettings) parseScript(script []byte) error {
	const nameVariable = "IMAGER_HOSTNAME"
	var assignedName string
	// Imager may assign the host name to the shell variable IMAGER_HOSTNAME, and pass that variable
	// to set_hostname. Remember the assigned value, since shellWords expands no variables.
	for line := range strings.Lines(string(script)) {
		words, complete := shellWords(line)
		if len(words) == 1 && strings.HasPrefix(words[0], nameVariable+"=") {
			assignedName = words[0][len(nameVariable)+1:]
		}
		if len(words) < 2 || path.Base(words[0]) != "imager_custom" {
			continue
		}
		if !complete {
			return errors.New("an imager_custom command has no closing quote")
		}
		switch args := words[2:]; {
		case words[1] == "set_hostname" && len(args) > 0:
			s.name = strings.Join(args, " ")
			if s.name == "$"+nameVariable {
				s.name = assignedName
			}
		case words[1] == "set_wlan" && len(args) >= 3:
			// The last three arguments are the network's name, its password and the country.
			args = args[len(args)-3:] // skip -h (hidden network), which needs no special setting
			s.wifi.Name, s.wifi.Password = args[0], args[1]
			s.setCountry(args[2])
		case words[1] == "enable_ssh":
			s.sshKeys = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") })
		}
	}
	// The script sets up Wi-Fi, but not through a set_wlan command that could be read above.
	if s.wifi.Name == "" && strings.Contains(string(script), "wpa_supplicant.conf") {
		return errors.New("its Wi-Fi settings are from an old version of Imager, or the network's name is not UTF-8")
	}
	return nil
}

// shellWords splits a line at spaces and removes quotes as sh does, but expands nothing. It reports
// whether all quotes were closed.
func shellWords(line string) (words []string, complete bool) {
	var word []byte // nil between words; empty but not nil for a word such as ""
	var quote byte  // the open quote, or 0 outside quotes
	for i := 0; i < len(line); i++ {
		c := line[i]
		if quote == 0 && strings.IndexByte(" \t\r\n", c) >= 0 {
			if word != nil {
				words, word = append(words, string(word)), nil
			}
			continue
		}
		if word == nil {
			word = []byte{}
		}
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '\'' || c == '"'):
			quote = c
		case c == '\\' && i+1 < len(line) && isEscapable(line[i+1], quote):
			i++
			word = append(word, line[i])
		default:
			word = append(word, c)
		}
	}
	if word != nil {
		words = append(words, string(word))
	}
	return words, quote == 0
}

// isEscapable reports whether a backslash escapes c. It escapes any character outside quotes, only
// four in double quotes, and none in single quotes.
func isEscapable(c, quote byte) bool {
	if quote == '"' {
		return strings.IndexByte("\"\\$`", c) >= 0
	}
	return quote == 0
}

// parseCmdline reads the Wi-Fi country from the kernel command line.
func (s *imagerSettings) parseCmdline(cmdline []byte) error {
	for arg := range strings.FieldsSeq(string(cmdline)) {
		if country, ok := strings.CutPrefix(arg, "cfg80211.ieee80211_regdom="); ok {
			s.setCountry(country)
		}
	}
	return nil
}

func (s *imagerSettings) setCountry(country string) {
	if country != "" {
		s.wifi.Country = country
	}
}

// parseUserData reads a cloud-init configuration. Imager describes the account under "user" or, in
// older versions, in the list "users".
func (s *imagerSettings) parseUserData(data []byte) error {
	root, err := parseYAML(data)
	if name := yamlField(root, "hostname").Value; name != "" {
		s.name = name
	}
	var keys []string
	for _, account := range slices.Concat([]*yaml.Node{root, yamlField(root, "user")}, yamlField(root, "users").Content) {
		for _, key := range yamlField(account, "ssh_authorized_keys").Content {
			keys = append(keys, key.Value)
		}
	}
	if keys != nil {
		s.sshKeys = keys
	}
	return err
}

// parseNetworkConfig reads the first Wi-Fi network of a Netplan configuration.
func (s *imagerSettings) parseNetworkConfig(data []byte) error {
	root, err := parseYAML(data)
	// Version 1 of Imager omits the key "network".
	for _, device := range slices.Concat(yamlField(root, "wifis").Content, yamlField(yamlField(root, "network"), "wifis").Content) {
		networks := yamlField(device, "access-points")
		if networks.Kind != yaml.MappingNode || len(networks.Content) < 2 {
			continue
		}
		// The Content of a YAML mapping alternates keys and values, so these are the first
		// network's name and its settings.
		name, settings := networks.Content[0].Value, networks.Content[1]
		// Newer versions write each byte of the name as \xNN, which YAML reads as a Latin-1
		// character. Encoding the name as Latin-1 restores the original UTF-8 bytes.
		if raw, err := charmap.ISO8859_1.NewEncoder().String(name); err == nil && utf8.ValidString(raw) {
			name = raw
		}
		s.wifi.Name, s.wifi.Password = name, yamlField(settings, "password").Value
		if s.wifi.Password == "" {
			s.wifi.Password = yamlField(yamlField(settings, "auth"), "password").Value
		}
		s.setCountry(yamlField(device, "regulatory-domain").Value)
		break
	}
	return err
}

// parseYAML returns the root node of a YAML document. It returns nodes instead of decoded values,
// so that the password 00123456 does not become a number.
func parseYAML(data []byte) (*yaml.Node, error) {
	var doc yaml.Node
	if yaml.Unmarshal(data, &doc) != nil {
		// The library's message is omitted, because it can quote a secret.
		return new(yaml.Node), errors.New("it is not valid YAML")
	}
	if len(doc.Content) == 0 {
		return new(yaml.Node), nil
	}
	return doc.Content[0], nil
}

// yamlField returns the value of a key in a mapping, or an empty node.
func yamlField(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return new(yaml.Node)
}
