package config

// redacted replaces a secret in all output.
const redacted = "(redacted)"

// Secret is a string that is printed, logged and encoded as "(redacted)". Convert it to string to
// use its value.
type Secret string

// String hides the secret.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return redacted
}

// GoString hides the secret from %#v.
func (s Secret) GoString() string { return s.String() }

// MarshalText hides the secret from encoders (YAML, JSON, slog).
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }
