package edge

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// bucketPrefix is the path under which PeerTube's nginx answers requests for the files in an object
// storage bucket. The bucket's host follows it.
const bucketPrefix = "/shoal-bucket/"

// Templates of the nginx configuration, which docs/design/federation.md explains.
var (
	//go:embed nginx/http.conf
	httpTemplate string
	//go:embed nginx/server.conf
	serverTemplate string
	//go:embed nginx/bucket.conf
	bucketTemplate string
)

// NginxLines is the configuration with which an origin redirects segments while Shoal is healthy.
type NginxLines struct {
	HTTP    string `json:"http" doc:"The lines that go above the server block."`
	Server  string `json:"server" doc:"The lines that go inside the server block."`
	BaseURL string `json:"baseUrl,omitempty" doc:"For a bucket, the path that follows PeerTube's own URL in its base_url setting."`
}

// lines returns the origin's configuration. The health check goes to servers, given as host:port.
func (o Origin) lines(public *url.URL, servers []string) NginxLines {
	server, base := serverTemplate, ""
	if o.Bucket {
		server, base = server+bucketTemplate, bucketPrefix+o.host()
	} else if o.Path == peerTubePath {
		// Make nginx compress playlists. PeerTube's server block has a gzip_types list, which this
		// line extends. In another server's block, the line could override an inherited list.
		server += "gzip_types " + playlistType + ";\n"
	}
	// {name} is derived from the origin's URL, so that the lines of several origins do not collide.
	// max_fails=0 stops nginx from marking a server as unavailable after a failed check.
	r := strings.NewReplacer(
		"{name}", fmt.Sprintf("shoal_%08x", crc32.ChecksumIEEE([]byte(o.Base()))),
		"{servers}", "server "+strings.Join(servers, " max_fails=0;\n    server ")+" max_fails=0;",
		"{scheme}", public.Scheme, "{host}", public.Host, "{hostname}", public.Hostname(),
		"{edge}", ProxyPrefix+o.host(), "{check}", o.route()+checkName, "{query}", checkedQuery,
		"{origin}", o.URL, "{depth}", strconv.Itoa(maxDepth),
		"{base}", base, "{base pattern}", regexp.QuoteMeta(base),
		"{path}", o.Path, "{path pattern}", regexp.QuoteMeta(o.Path),
	)
	return NginxLines{HTTP: r.Replace(httpTemplate), Server: r.Replace(server), BaseURL: base}
}

// checkServers returns where an origin's nginx reaches this instance. It prefers IP addresses,
// because nginx does not start if a name in its configuration fails to resolve.
func (p *Proxy) checkServers(ctx context.Context, public *url.URL) (servers []string) {
	port := cmp.Or(public.Port(), map[string]string{"http": "80", "https": "443"}[public.Scheme])
	var addrs []netip.Addr
	if p.opts.LookupIP != nil {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		addrs, _ = p.opts.LookupIP(ctx, "ip", public.Hostname()) // the name is the fallback
	}
	for _, addr := range addrs {
		// Keep only public addresses. A machine often resolves its own name to a loopback or private
		// address, which the origin could not reach.
		addr = addr.Unmap()
		if addr.IsGlobalUnicast() && !addr.IsPrivate() {
			servers = append(servers, net.JoinHostPort(addr.String(), port))
		}
	}
	if servers == nil {
		return []string{net.JoinHostPort(public.Hostname(), port)}
	}
	slices.Sort(servers)
	return servers
}
