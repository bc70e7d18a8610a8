package crawl

import (
	"regexp"
	"strings"

	"github.com/temoto/robotstxt"
)

// maxRobotsRules bounds the rules that are kept for an instance, in bytes. A rule with a wildcard
// becomes a regular expression, which takes a hundred times as much memory.
const maxRobotsRules = 4 << 10

// robotsLine matches the lines that the crawler obeys.
var robotsLine = regexp.MustCompile(`(?i)^(?:user-agent\s*:\s*([^\s#]+)|` +
	`((?:dis)?allow)\s*:\s*([^\s#]*)|` +
	`crawl-delay\s*:\s*(\d{1,9}(?:\.\d+)?)\s*(?:#|$))`)

// parseRobots returns the rules for Agent. It passes only the valid rules of the applicable group
// to the robotstxt library, for two reasons. The library rejects a whole file for one invalid line,
// contrary to RFC 9309, section 2.3.1.5. Its memory use also grows with the number of agents times
// the number of rules.
func parseRobots(body []byte) *robotstxt.Group {
	var groups robotsGroups
	text := strings.TrimPrefix(string(body), "\ufeff")
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		m := robotsLine.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			continue
		}
		agent, verb, path, delay := strings.ToLower(m[1]), m[2], m[3], m[4]
		if agent != "" {
			groups.addAgent(agent)
			continue
		}
		groups.inRules = true
		if delay != "" {
			groups.addRule("Crawl-delay: " + delay + "\n")
		} else if coversAPI(path) { // keep an allow or disallow rule only if it can affect the crawler
			groups.addRule(verb + ": " + path + "\n")
		}
	}
	robots, err := robotstxt.FromString("User-agent: *\n" + groups.applicableRules())
	if err != nil {
		// An empty group allows everything.
		return &robotstxt.Group{}
	}
	return robots.FindGroup(Agent)
}

// robotsGroups collects the rules for Agent and the rules for "*" separately. In robots.txt, a group
// is one or more user-agent lines, followed by their rules.
type robotsGroups struct {
	agentRules, wildcardRules strings.Builder
	hasAgentGroup             bool // some group has named Agent

	// The current group.
	inAgentGroup, inWildcardGroup bool
	inRules                       bool // its user-agent lines have ended
}

// addAgent handles a user-agent line, whose name must be in lower case.
func (g *robotsGroups) addAgent(name string) {
	if g.inRules { // a user-agent line after rules starts a new group
		g.inAgentGroup, g.inWildcardGroup, g.inRules = false, false, false
	}
	// A group applies if its name is the crawler's name or the start of it.
	if strings.HasPrefix(strings.ToLower(Agent), name) {
		g.inAgentGroup, g.hasAgentGroup = true, true
	}
	if name == "*" {
		g.inWildcardGroup = true
	}
}

func (g *robotsGroups) addRule(rule string) {
	if g.inAgentGroup && g.agentRules.Len()+len(rule) <= maxRobotsRules {
		g.agentRules.WriteString(rule)
	}
	if g.inWildcardGroup && g.wildcardRules.Len()+len(rule) <= maxRobotsRules {
		g.wildcardRules.WriteString(rule)
	}
}

// applicableRules returns the rules for Agent. Those for "*" apply only if no group names Agent.
func (g *robotsGroups) applicableRules() string {
	if g.hasAgentGroup {
		return g.agentRules.String()
	}
	return g.wildcardRules.String()
}

// coversAPI reports whether a rule's path can match a request of the crawler.
func coversAPI(path string) bool {
	const api = "api/v1/video"
	prefix, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "*")
	return path != "" && (strings.HasPrefix(api, prefix) || strings.HasPrefix(prefix, api))
}
