package search

import (
	"errors"
	"fmt"
	"strings"

	"shoal/internal/api"
)

// SettingName is the key under which siteconfig.Store holds Settings.
const SettingName = "search"

// The values of Settings.Mode.
const (
	ModeOff    = "off"
	ModeRemote = "remote" // query another server's index
	ModeIndex  = "index"  // crawl instances and serve an index
)

// Settings configures fediverse search. Fields that the mode does not use are kept.
type Settings struct {
	Mode          string `json:"mode" narrow:"prefer=off,absent=off" rule:"required" enum:"off,remote,index" doc:"remote: search the index at indexUrl. index: crawl instances and serve an index."`
	IndexURL      string `json:"indexUrl" narrow:"grant,clear" rule:"line,max=500" doc:"The URL of a search index, without /api/v1."`
	Instances     string `json:"instances" narrow:"text" rule:"max=200000" doc:"Hosts or URLs to crawl, one on each line. # starts a comment."`
	ListURL       string `json:"listUrl" narrow:"empty" rule:"line,max=500" doc:"The URL of a list of more instances, as text or JSON."`
	Excluded      string `json:"excluded" narrow:"lines" rule:"max=200000" doc:"Hosts that are never crawled, even if a list has them."`
	Policy        string `json:"policy" narrow:"text" rule:"max=10000" doc:"Public text that says which instances are indexed, and whom to contact."`
	IntervalHours int    `json:"intervalHours" narrow:"none" rule:"min=1,max=720" default:"24" doc:"Time between crawls of an instance."`
	Node          string `json:"node" narrow:"none" rule:"line,max=100" doc:"The node that stores the index. If empty, the current one is kept or one is chosen."`
}

// FieldError is an invalid field of Settings. Its text is written to follow the field's name, as in
// "must be an https:// URL".
type FieldError = api.FieldError

// Normalize trims the URLs and returns a *FieldError if a field is invalid.
func (s *Settings) Normalize() error {
	s.IndexURL, s.ListURL = strings.TrimSpace(s.IndexURL), strings.TrimSpace(s.ListURL)
	switch s.Mode {
	case ModeRemote:
		u, err := parseWebURL(s.IndexURL)
		if err != nil {
			return api.Invalid("indexUrl", "must be the URL of a search index, such as https://search.example.org")
		}
		// Keep only the index's base URL, even if the URL of an API endpoint was entered.
		path, _, _ := strings.Cut(u.EscapedPath()+"/", "/api/v1/")
		s.IndexURL = u.Scheme + "://" + u.Host + strings.TrimRight(path, "/")
	case ModeIndex:
		if s.ListURL != "" {
			u, err := parseWebURL(s.ListURL)
			if err != nil {
				return api.Invalid("listUrl", "must be an https:// URL without a password")
			}
			s.ListURL = u.String()
		}
		if err := checkList(s.Instances); err != nil {
			return api.Invalid("instances", err.Error())
		}
		if err := checkList(s.Excluded); err != nil {
			return api.Invalid("excluded", err.Error())
		}
	}
	return nil
}

func checkList(text string) error {
	origins, err := parseList(text)
	if err == nil && len(origins) > maxInstances {
		return fmt.Errorf("must not have more than %d instances", maxInstances)
	}
	return err
}

var errNotWebURL = errors.New("not an HTTP URL")
