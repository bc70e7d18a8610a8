package activitypub

import (
	"encoding/xml"
	"strings"
)

// Content types.
const (
	MediaActivity = "application/activity+json; charset=utf-8"
	MediaJRD      = "application/jrd+json; charset=utf-8"
	MediaXRD      = "application/xrd+xml; charset=utf-8"
	MediaNodeInfo = `application/json; profile="http://nodeinfo.diaspora.software/ns/schema/2.0#"`

	// Accept is the Accept header for fetching an object.
	Accept = "application/activity+json, application/ld+json"
)

// Relations of links.
const (
	RelSelf        = "self"
	RelApplication = ActivityStreamsNS + "Application" // from NodeInfo to the instance's actor
	RelNodeInfo    = "http://nodeinfo.diaspora.software/ns/schema/2.0"
	RelSubscribe   = "http://ostatus.org/schema/1.0/subscribe"

	// ActivityStreamsNS is the vocabulary's namespace.
	ActivityStreamsNS = "https://www.w3.org/ns/activitystreams#"
)

// JRD is the body of a WebFinger or /.well-known/nodeinfo response (RFC 7033, section 4.4).
type JRD struct {
	Subject string    `json:"subject,omitempty"`
	Aliases []string  `json:"aliases,omitempty"`
	Links   []JRDLink `json:"links"`
}

// JRDLink is a link in a JRD.
type JRDLink struct {
	Rel      string `json:"rel"`
	Type     string `json:"type,omitempty"`
	Href     string `json:"href,omitempty"`
	Template string `json:"template,omitempty"`
}

// Link returns the URL of the first link with the given relation, or "".
func (j *JRD) Link(rel string) string {
	for _, l := range j.Links {
		if l.Rel == rel && l.Href != "" {
			return l.Href
		}
	}
	return ""
}

// DecodeJRD parses a WebFinger or /.well-known/nodeinfo response.
func DecodeJRD(text []byte) (*JRD, error) {
	n, err := parse(text)
	if err != nil {
		return nil, err
	}
	j := &JRD{Subject: n.text("subject"), Aliases: n.texts("aliases")}
	for _, l := range n.children("links") {
		j.Links = append(j.Links, JRDLink{Rel: l.text("rel"), Type: l.text("type"), Href: l.text("href"), Template: l.text("template")})
	}
	return j, nil
}

// WebFinger builds an actor's WebFinger response from its username, ID and profile page URL.
func (b Builder) WebFinger(name, actor, page string) *JRD {
	j := &JRD{
		Subject: "acct:" + b.At.Handle(name), Aliases: []string{actor},
		Links: []JRDLink{
			{Rel: RelSelf, Type: "application/activity+json", Href: actor},
			{Rel: RelSubscribe, Template: b.At.Base() + "/remote-interaction?uri={uri}"},
		},
	}
	if page != "" && page != actor {
		j.Links = append(j.Links, JRDLink{Rel: "http://webfinger.net/rel/profile-page", Type: MediaHTML, Href: page})
	}
	return j
}

// ParseHandle splits "acct:name@host", "@name@host" or "name@host". The returned host is in lower
// case and includes any port.
func ParseHandle(s string) (name, host string, ok bool) {
	s = strings.TrimPrefix(strings.TrimPrefix(s, "acct:"), "@")
	name, host, ok = strings.Cut(s, "@")
	host = strings.ToLower(host)
	hostname, _, _ := strings.Cut(host, ":")
	if !ok || len(s) > 400 || !usernamePattern.MatchString(name) {
		return "", "", false
	}
	// Rules.Local accepts a host without a top-level domain, such as localhost.
	isValidURL := Rules{Local: true}.validURL("https://" + host)
	if !isValidURL || hostname == "" || strings.ContainsAny(host, "/?#") {
		return "", "", false
	}
	return name, host, true
}

// NodeInfoLinks builds the /.well-known/nodeinfo document.
func (b Builder) NodeInfoLinks() *JRD {
	return &JRD{Links: []JRDLink{
		{Rel: RelNodeInfo, Href: b.At.Base() + "/nodeinfo/2.0.json"},
		{Rel: RelApplication, Href: b.At.Instance()},
	}}
}

// NodeInfo is /nodeinfo/2.0.json.
type NodeInfo struct {
	Version           string           `json:"version"` // 2.0
	Software          NodeSoftware     `json:"software"`
	Protocols         []string         `json:"protocols"`
	Services          NodeServices     `json:"services"`
	OpenRegistrations bool             `json:"openRegistrations"`
	Usage             NodeUsage        `json:"usage"`
	Metadata          NodeInfoMetadata `json:"metadata"`
}

// NodeSoftware identifies the software that an instance runs.
type NodeSoftware struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// NodeServices lists the services that an instance supports besides its federation protocols.
type NodeServices struct {
	Inbound  []string `json:"inbound"`
	Outbound []string `json:"outbound"`
}

// NodeUsage holds an instance's usage statistics.
type NodeUsage struct {
	Users         NodeUsers `json:"users"`
	LocalPosts    int64     `json:"localPosts"`
	LocalComments int64     `json:"localComments"`
}

// NodeUsers holds an instance's user counts.
type NodeUsers struct {
	Total          int64 `json:"total"`
	ActiveMonth    int64 `json:"activeMonth"`
	ActiveHalfyear int64 `json:"activeHalfyear"`
}

// NodeInfoMetadata holds PeerTube's extensions. The caller chooses what to expose in Config.
type NodeInfoMetadata struct {
	Taxonomy    map[string]string `json:"taxonomy"`
	Name        string            `json:"nodeName"`
	Description string            `json:"nodeDescription"`
	Config      any               `json:"nodeConfig"`
}

// NewNodeInfo returns a NodeInfo with the constant fields filled in.
func NewNodeInfo(software, version, name, description string) *NodeInfo {
	return &NodeInfo{
		Version: "2.0", Software: NodeSoftware{Name: software, Version: version}, Protocols: []string{"activitypub"},
		Services: NodeServices{Inbound: []string{}, Outbound: []string{"atom1.0", "rss2.0"}},
		Metadata: NodeInfoMetadata{
			Taxonomy: map[string]string{"postsName": "Videos"}, Name: name, Description: description, Config: struct{}{},
		},
	}
}

// DecodeNodeInfo parses the fields that Shoal uses from a remote instance's NodeInfo.
func DecodeNodeInfo(text []byte) (*NodeInfo, error) {
	n, err := parse(text)
	if err != nil {
		return nil, err
	}
	software, meta, usage := n.child("software"), n.child("metadata"), n.child("usage")
	users := usage.child("users")
	return &NodeInfo{
		Version: n.text("version"), Software: NodeSoftware{Name: software.text("name"), Version: software.text("version")},
		Protocols: n.texts("protocols"), OpenRegistrations: n.boolean("openRegistrations"),
		Usage: NodeUsage{
			Users: NodeUsers{
				Total: valueOrZero(users.integer("total")), ActiveMonth: valueOrZero(users.integer("activeMonth")),
				ActiveHalfyear: valueOrZero(users.integer("activeHalfyear")),
			},
			LocalPosts: valueOrZero(usage.integer("localPosts")), LocalComments: valueOrZero(usage.integer("localComments")),
		},
		Metadata: NodeInfoMetadata{Name: meta.text("nodeName"), Description: meta.text("nodeDescription")},
	}, nil
}

// HostMeta builds /.well-known/host-meta (RFC 6415), which points to WebFinger.
func (b Builder) HostMeta() []byte {
	var template strings.Builder
	// a strings.Builder never fails
	_ = xml.EscapeText(&template, []byte(b.At.Base()+"/.well-known/webfinger?resource={uri}"))
	return []byte(xml.Header + `<XRD xmlns="http://docs.oasis-open.org/ns/xri/xrd-1.0">` + "\n" +
		`  <Link rel="lrdd" type="application/xrd+xml" template="` + template.String() + `"/>` + "\n</XRD>\n")
}
