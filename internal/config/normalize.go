package config

import (
	"errors"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

// pathKeys are the keys that name a file or directory.
var pathKeys = map[string]bool{
	"data": true, "tls.cert": true, "tls.key": true, "tls.acme_roots": true, "federation.roots": true,
}

// normalize returns the canonical form of a typed or pasted value.
func (ld *loader) normalize(key, value string) (string, error) {
	switch {
	case pathKeys[key]:
		return ld.expandPath(key, value)
	case key == "s3.prefix": // keep as is, because it is part of the names of stored objects
		return value, nil
	case key == "root_password": // a login form accepts spaces, but no line breaks
		return strings.Trim(value, "\r\n"), nil
	}
	value = strings.TrimSpace(value)
	// Convert international host names to ASCII. A list item has a key such as "tls.hosts[0]".
	keyWithoutIndex, _, _ := strings.Cut(key, "[")
	switch keyWithoutIndex {
	case "public_url", "cluster.url", "s3.endpoint":
		if u, err := url.Parse(value); err == nil {
			host, err := asciiHost(u.Host)
			return strings.Replace(value, u.Host, host, 1), err
		}
	case "tls.hosts", "cluster.advertise", "cluster.rtmp", "ice.advertise":
		return asciiHost(value)
	}
	return value, nil
}

// expandPath trims spaces from a path and expands a leading ~ to the home directory. Earlier
// releases did neither, and so may have created a directory that is literally named "~/shoal". To
// keep its data in use, a path that exists exactly as written is returned unchanged, with a warning
// if it starts with ~.
func (ld *loader) expandPath(key, path string) (string, error) {
	trimmed := strings.TrimSpace(path)
	rest, tilde := strings.CutPrefix(trimmed, "~")
	if trimmed == path && !tilde {
		return path, nil
	}
	_, err := os.Lstat(path)
	// A permission error inside an existing directory named "~" also counts as an existing path.
	_, dirErr := os.Lstat("~")
	existsAsWritten := err == nil || dirErr == nil && errors.Is(err, fs.ErrPermission)
	if existsAsWritten {
		if tilde {
			warning := key + " refers to ./" + path + ", which exists in the working directory, " +
				"and not to the home directory: use an absolute path"
			ld.warnings = append(ld.warnings, warning)
		}
		return path, nil
	}
	switch {
	case !tilde:
		return trimmed, nil
	case rest != "" && rest[0] != '/':
		return "", errors.New("~user is not supported: use an absolute path")
	case ld.home == "":
		return "", errors.New("cannot expand ~ because HOME is not set: use an absolute path")
	}
	return filepath.Join(ld.home, rest), nil
}

// asciiHost converts an international host or host:port to its xn-- form.
func asciiHost(address string) (string, error) {
	isASCII := utf8.RuneCountInString(address) == len(address)
	if isASCII {
		return address, nil
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	ascii, err := idna.Lookup.ToASCII(host)
	if err != nil {
		return "", errors.New("invalid international hostname: check its spelling, or use its xn-- form")
	}
	return strings.Replace(address, host, ascii, 1), nil
}

// dropDefaultPort removes :443 or :80 from PublicURL, because the port would otherwise become part
// of every fediverse handle (user@host:443).
func (c *Config) dropDefaultPort() {
	u, err := url.Parse(c.PublicURL)
	if err != nil {
		return
	}
	host := strings.ToLower(u.Host)
	switch u.Scheme + ":" + u.Port() {
	case "https:443":
		c.hostWithPort = host // for IsLegacyDomain
		fallthrough
	case "http:80":
		c.PublicURL = u.Scheme + "://" + strings.TrimSuffix(host, ":"+u.Port())
	}
}

// IsLegacyDomain reports whether domain is the host of public_url followed by an explicitly
// configured ":443". Earlier releases federated under that name, and an instance loses its
// followers if its name changes.
func (c *Config) IsLegacyDomain(domain string) bool { return domain != "" && domain == c.hostWithPort }
