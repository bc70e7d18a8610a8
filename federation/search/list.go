package search

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/net/idna"

	"shoal/federation/search/crawl"
	"shoal/internal/media/charset"
	"shoal/internal/network/fetch"
)

const (
	// maxInstances limits the length of a list of instances. It applies separately to the list in
	// the settings and to the downloaded list.
	maxInstances = 5000
	maxListBytes = 4 << 20
	maxListPages = 100
)

// parseWebURL parses an HTTP(S) URL, assuming https:// if there is no scheme. It converts the host
// to lower-case ASCII and removes a default port.
func parseWebURL(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return nil, errNotWebURL
	}
	isHTTP := u.Scheme == "https" || u.Scheme == "http"
	if !isHTTP || u.User != nil {
		return nil, errNotWebURL
	}
	host, err := normalizedHost(u)
	if err != nil {
		return nil, err
	}
	port := u.Port()
	isDefaultPort := (u.Scheme == "https" && port == "443") || (u.Scheme == "http" && port == "80")
	if port != "" && !isDefaultPort {
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return nil, errNotWebURL
		}
		host += ":" + port
	}
	u.Host = host
	return u, nil
}

// normalizedHost returns a URL's host without its port: an IP address, or a name in lower-case ASCII.
func normalizedHost(u *url.URL) (string, error) {
	host := strings.TrimSuffix(u.Hostname(), ".")
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.Is6() {
			return "[" + ip.WithZone("").String() + "]", nil
		}
		return host, nil
	}
	host, err := idna.Lookup.ToASCII(host)
	if err != nil {
		return "", errNotWebURL
	}
	labels := strings.Split(host, ".")
	if len(host) > 253 || slices.Contains(labels, "") {
		return "", errNotWebURL
	}
	// A name without a dot is accepted only with a port, as in localhost:9000.
	if len(labels) == 1 && u.Port() == "" {
		return "", errNotWebURL
	}
	return host, nil
}

// parseList parses a list of instances into a map from host to scheme://host. Entries are separated
// by spaces, commas or semicolons, and may be quoted. The error names the first invalid entry; the
// valid entries are still returned. Parsing stops once there are more than maxInstances entries,
// because callers reject a list of that length.
func parseList(text string) (origins map[string]string, err error) {
	origins = map[string]string{}
	// The last two separators are invisible: a byte order mark and a zero-width space.
	separator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;\"'\ufeff\u200b", r) }
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#") // remove a comment
		for entry := range strings.FieldsFuncSeq(line, separator) {
			u, parseErr := parseWebURL(entry)
			if parseErr != nil {
				if err == nil {
					err = fmt.Errorf("has an invalid host on line %d: %.60q", i+1, entry)
				}
				continue
			}
			origins[u.Host] = u.Scheme + "://" + u.Host
			if len(origins) > maxInstances {
				return origins, err
			}
		}
	}
	return origins, err
}

// listedHost is an entry of a JSON list: a string, or an object with a host.
type listedHost string

func (h *listedHost) UnmarshalJSON(data []byte) error {
	var entry struct{ Host string }
	if json.Unmarshal(data, &entry.Host) != nil { // not a string, so try an object
		if err := json.Unmarshal(data, &entry); err != nil {
			return err
		}
	}
	*h = listedHost(entry.Host)
	return nil
}

// decodeList converts a downloaded list to text. For the JSON of PeerTube's instance directory,
// it also returns the number of entries in this page and in all pages.
func decodeList(body []byte) (text string, count, total int, err error) {
	body = charset.DecodeUnicode(body)
	var page struct {
		Total int
		Data  []listedHost
	}
	switch text = strings.TrimSpace(string(body)); {
	case strings.HasPrefix(text, "<"):
		return "", 0, 0, errors.New("the URL returns a web page, not a list; use the raw file's URL")
	case strings.HasPrefix(text, "{"):
		err = json.Unmarshal(body, &page)
	case strings.HasPrefix(text, "["):
		err = json.Unmarshal(body, &page.Data)
	default:
		return text, 0, 0, nil
	}
	if err != nil {
		return "", 0, 0, fmt.Errorf("invalid JSON list: %w", err)
	}
	var lines strings.Builder
	for _, host := range page.Data {
		lines.WriteString(string(host) + "\n")
	}
	return lines.String(), len(page.Data), page.Total, nil
}

// fetchList downloads a list of instances. It skips invalid entries, such as a CSV header.
func fetchList(ctx context.Context, client crawl.Client, listURL string) (map[string]string, error) {
	u, err := url.Parse(listURL)
	if err != nil {
		return nil, err
	}
	all := map[string]string{} // scheme://host by host
	for page, start := 0, 0; page < maxListPages; page++ {
		res, err := client.Do(ctx, fetch.Request{URL: u.String(), Accept: "application/json, text/plain", Limit: maxListBytes})
		if err != nil {
			return nil, err
		}
		text, count, total, err := decodeList(res.Body)
		if err != nil {
			return nil, err
		}
		origins, _ := parseList(text)
		previousCount := len(all)
		maps.Copy(all, origins)
		if len(all) > maxInstances {
			return nil, fmt.Errorf("the list has more than %d instances", maxInstances)
		}
		// Stop after the last page, or if a page added no new hosts. Only the JSON of PeerTube's
		// directory has pages. For any other list, total is 0.
		start += count
		if start >= total || len(all) == previousCount {
			break
		}
		query := u.Query()
		query.Set("start", strconv.Itoa(start))
		query.Set("count", "1000")
		u.RawQuery = query.Encode()
	}
	if len(all) == 0 {
		return nil, errors.New("the list has no valid hosts")
	}
	return all, nil
}
