package remote

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"
)

const (
	maxVariables = 64
	// maxExpandedSize bounds a URI after its variables are replaced.
	maxExpandedSize = 8 << 10
)

var variableReference = regexp.MustCompile(`\{\$[\w-]+\}`)

// variables holds the values of a playlist's EXT-X-DEFINE tags (RFC 8216bis, section 4.3).
type variables map[string]string

// parseVariables reads the definitions of the playlist at u. parent holds those of its multivariant
// playlist. A variable whose source is missing stays undefined.
func parseVariables(text string, u *url.URL, parent variables) (variables, error) {
	const tag = "#EXT-X-DEFINE:"
	if n := strings.Count(text, tag); n == 0 {
		return nil, nil
	} else if n > maxVariables {
		return nil, fail(reasonVariables, "the playlist defines more than %d variables", maxVariables)
	}
	defined := variables{}
	for line := range lines(text) {
		list, ok := strings.CutPrefix(line, tag)
		if !ok {
			continue
		}
		a := attributes(list)
		var value string
		switch {
		case a["IMPORT"] != "":
			value, ok = parent[a["IMPORT"]]
		case a["QUERYPARAM"] != "":
			value, ok = queryParameter(u, a["QUERYPARAM"])
		default:
			var err error
			if value, err = defined.expand(a["VALUE"]); err != nil {
				return nil, err
			}
		}
		if ok {
			name := cmp.Or(a["IMPORT"], a["QUERYPARAM"], a["NAME"])
			defined[strings.Clone(name)] = strings.Clone(value)
		}
	}
	return defined, nil
}

// queryParameter returns a percent-decoded parameter. Unlike in a form, "+" and ";" are plain text.
func queryParameter(u *url.URL, name string) (string, bool) {
	query, _ := url.ParseQuery(strings.NewReplacer("+", "%2B", ";", "%3B").Replace(u.RawQuery))
	return query.Get(name), query.Has(name)
}

// expand replaces the variables in a URI.
func (v variables) expand(uri string) (expanded string, err error) {
	size := len(uri)
	expanded = variableReference.ReplaceAllStringFunc(uri, func(reference string) string {
		name := strings.Trim(reference, "{$}")
		value, ok := v[name]
		size += len(value)
		switch {
		case err != nil:
		case !ok:
			err = fail(reasonVariables, "the playlist's variable %.40q has no value", name)
		case size > maxExpandedSize:
			err = fail(reasonVariables, "the playlist's variables make a URL longer than %d KiB", maxExpandedSize>>10)
		default:
			return value
		}
		return ""
	})
	return expanded, err
}

// location is the URL of a playlist after redirects, with the variables that the playlist defines.
type location struct {
	base      *url.URL
	variables variables
}

// resolve returns the URL for one of the playlist's URIs.
func (l location) resolve(uri string, kind fileKind) (*url.URL, error) {
	uri, err := l.variables.expand(uri)
	if err != nil {
		return nil, err
	}
	u, err := l.base.Parse(strings.Clone(uri)) // the URL must not keep the playlist in memory
	if err != nil {
		return nil, fail(reasonFormat, "the URL of a %s is invalid", kind.name)
	}
	return u, nil
}
