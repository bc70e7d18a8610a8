package edge

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// nginxLines is the template of an origin's nginx configuration. The condition is evaluated at
// server level, so it does not depend on the order of the origin's location blocks, and other
// requests reach those blocks unchanged. Only a location can add the CORS header that players on
// other sites need in order to follow the redirect.
const nginxLines = `# Redirect public HLS files to Shoal. Put these lines in the server block.
# To switch back, delete them and reload nginx.
# Not redirected: private directories, requests with a query or credentials, and Shoal's own.
set $shoal_edge "$request_method $request_uri [$http_authorization] $http_user_agent";
if ($shoal_edge ~ "^(GET|HEAD) %[1]s((?!(?i)private/)[A-Za-z0-9][\w.-]{0,150}/){0,%[2]d}` +
	`(?=[A-Za-z0-9])[\w.-]{0,150}(\.(%[3]s)|%[4]s) \[\] (?!Shoal/)") {
    rewrite ^ %[5]s last;
}
location = %[5]s {
    internal;
    add_header Access-Control-Allow-Origin "*";
    return 307 %[6]s$request_uri;
}
`

// Nginx returns the configuration with which the origin redirects players to the instance at
// publicURL. It redirects only names that contentType accepts.
//
// Deprecated: With these lines, the origin's videos stop while Shoal is down. Use OriginStatus.Lines.
func (o Origin) Nginx(publicURL string) string {
	extensions := strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(proxyTypes)), "|"), ".", "")
	// The template's arguments are: 1, the origin's path; 2, the maximum directory depth; 3, the
	// file extensions; 4, the name of the hash list; 5, nginx's internal location; 6, the
	// redirect's base URL.
	return fmt.Sprintf(nginxLines, regexp.QuoteMeta(o.Path), maxDepth, extensions, regexp.QuoteMeta(hashesName),
		"/.shoal-edge"+o.Path, publicURL+ProxyPrefix+o.host())
}
