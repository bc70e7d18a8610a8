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
	// Rules for Agent and rules for "*" are collected separately. The rules for "*" apply only if
	// no group names Agent.
	var agentRules, wildcardRules strings.Builder
	var hasAgentGroup, inAgentGroup, inWildcardGroup, inRules bool
	text := strings.TrimPrefix(string(body), "\ufeff")
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		m := robotsLine.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			continue
		}
		agent, verb, path, delay := strings.ToLower(m[1]), m[2], m[3], m[4]
		if agent != "" {
			if inRules { // a user-agent line after rules starts a new group
				inAgentGroup, inWildcardGroup, inRules = false, false, false
			}
			// A group applies if its name is the crawler's name or the start of it.
			inAgentGroup = inAgentGroup || strings.HasPrefix(strings.ToLower(Agent), agent)
			inWildcardGroup = inWildcardGroup || agent == "*"
			hasAgentGroup = hasAgentGroup || inAgentGroup
			continue
		}
		inRules = true
		rule := "Crawl-delay: " + delay + "\n"
		if delay == "" {
			// This is an allow or disallow rule. Keep it only if it can affect the crawler.
			if !coversAPI(path) {
				continue
			}
			rule = verb + ": " + path + "\n"
		}
		if inAgentGroup && agentRules.Len()+len(rule) <= maxRobotsRules {
			agentRules.WriteString(rule)
		}
		if inWildcardGroup && wildcardRules.Len()+len(rule) <= maxRobotsRules {
			wildcardRules.WriteString(rule)
		}
	}
	rules := wildcardRules.String()
	if hasAgentGroup {
		rules = agentRules.String()
	}
	robots, err := robotstxt.FromString("User-agent: *\n" + rules)
	if err != nil {
		// An empty group allows everything.
		return &robotstxt.Group{}
	}
	return robots.FindGroup(Agent)
}

// coversAPI reports whether a rule's path can match a request of the crawler.
func coversAPI(path string) bool {
	const api = "api/v1/video"
	prefix, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "*")
	return path != "" && (strings.HasPrefix(api, prefix) || strings.HasPrefix(prefix, api))
}
