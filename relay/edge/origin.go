package edge

import (
	"cmp"
	"maps"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/httpd"
)

const (
	// ProxyPrefix is the route of edge mode. The origin's host and the file's path follow it.
	ProxyPrefix = "/edge/"

	peerTubePath  = "/static/streaming-playlists/hls/"
	hashesName    = "segments-sha256.json" // for a recording, the video's UUID precedes this name
	playlistType  = "application/vnd.apple.mpegurl"
	hashesType    = "application/json"
	maxDepth      = 8 // directories below an origin's path
	privateFolder = "private"
)

// proxyTypes maps the extensions that edge mode serves to their content types.
var proxyTypes = func() map[string]string {
	types := map[string]string{".m3u8": playlistType, ".vtt": "text/vtt; charset=utf-8", ".mp3": "audio/mpeg"}
	maps.Copy(types, mediaTypes)
	return types
}()

// Setting is the instance-wide configuration of edge mode.
type Setting struct {
	Origins   []Origin `json:"origins" narrow:"fewer" rule:"max=32"`
	Budget    int64    `json:"budget" narrow:"none" rule:"min=0" doc:"Bits per second that all nodes together may send; 0 for no limit."`
	DiskCache *int64   `json:"diskCache,omitempty" narrow:"none" rule:"min=0" doc:"Bytes of replays that each node may cache on disk; 0 for none. The default is 20 GB."`
}

// Declaration says, through the "narrow" tags, which values of the setting publish less. Restoring
// an older backup keeps such values.
var Declaration = siteconfig.Declare[Setting](SettingName)

// Origin is a directory of HLS files on another server.
type Origin struct {
	URL    string `json:"url" narrow:"id" rule:"required,line,max=200" doc:"Scheme and host, such as https://tube.example.org."`
	Path   string `json:"path" narrow:"id" rule:"line,max=200" doc:"The directory to serve. The default is PeerTube's."`
	Paused bool   `json:"paused" narrow:"prefer=true" doc:"Redirect all requests back to the origin."`
	Bucket bool   `json:"bucket,omitempty" narrow:"none" doc:"The origin is a PeerTube instance's object storage. The default directory is then its root."`
}

// SettingError reports an invalid field. Its Text completes a sentence that starts with the field's
// name.
type SettingError = api.FieldError

// Normalize validates s and returns it in the form that Proxy expects. allowHTTP permits plain HTTP
// for host names, which may then resolve into a configured private network.
func (s Setting) Normalize(allowHTTP bool) (Setting, *SettingError) {
	origins := make([]Origin, 0, len(s.Origins))
	for _, o := range s.Origins {
		o, err := o.normalize(allowHTTP)
		if err != nil {
			return s, err
		}
		if slices.ContainsFunc(origins, func(other Origin) bool { return other.route() == o.route() }) {
			return s, &SettingError{Field: "origins", Text: "lists " + o.Base() + " twice"}
		}
		origins = append(origins, o)
	}
	s.Origins = origins
	return s, nil
}

// normalize validates o and returns its canonical form: a lower-case URL without a default port,
// and a path that begins and ends with a slash. HTTPS is assumed if the URL has no scheme.
func (o Origin) normalize(allowHTTP bool) (Origin, *SettingError) {
	text := strings.TrimSpace(o.URL)
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	invalidURL := &SettingError{Field: "url", Text: "must be a server's URL without a path, such as https://tube.example.org"}
	u, err := url.Parse(text)
	if err != nil {
		return o, invalidURL
	}
	isHTTP := u.Scheme == "https" || u.Scheme == "http"
	hasExtras := u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != ""
	if !isHTTP || u.Hostname() == "" || !httpd.IsHost(u.Host) || hasExtras {
		return o, invalidURL
	}
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	o.URL = u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), defaultPort)
	if u.Scheme == "http" && !allowHTTP && o.localNetworks() == nil {
		return o, &SettingError{Field: "url", Text: "must use HTTPS, unless its host is a private IP address"}
	}
	o.Path = strings.TrimSpace(o.Path)
	if !o.Bucket {
		o.Path = cmp.Or(o.Path, peerTubePath)
	}
	dirs := strings.FieldsFunc(o.Path, func(r rune) bool { return r == '/' })
	isForbidden := func(dir string) bool {
		return !fileNamePattern.MatchString(dir) || strings.EqualFold(dir, privateFolder)
	}
	if slices.ContainsFunc(dirs, isForbidden) {
		return o, &SettingError{
			Field: "path",
			Text:  `must be a directory such as /hls/, named with letters, digits, ".", "_" and "-", and not "private"`,
		}
	}
	o.Path = "/" + strings.Join(append(dirs, ""), "/")
	return o, nil
}

// localNetworks returns the origin's address if the administrator entered a literal private IP
// address. Outbound requests may then reach that address, although private addresses are normally
// blocked. Host names other than localhost get no such exception, because someone else controls
// their DNS records.
func (o Origin) localNetworks() []netip.Prefix {
	u, err := url.Parse(o.URL)
	if err != nil {
		return nil
	}
	if u.Hostname() == "localhost" {
		return []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("::1/128")}
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil && (ip.IsLoopback() || ip.IsPrivate()) {
		return []netip.Prefix{netip.PrefixFrom(ip, ip.BitLen())}
	}
	return nil
}

// Base returns the URL of the origin's directory, which identifies the origin.
func (o Origin) Base() string { return o.URL + o.Path }

func (o Origin) host() string {
	_, host, _ := strings.Cut(o.URL, "://")
	return host
}

// route returns the path at which this instance serves the origin's directory.
func (o Origin) route() string { return ProxyPrefix + o.host() + o.Path }

// contentType returns the type of a file, given its path below an origin's directory. It returns an
// error for every name that edge mode must not request.
func contentType(name string) (string, *failure) {
	if strings.Count(name, "/") > maxDepth {
		return "", errNotServed
	}
	for part := range strings.SplitSeq(name, "/") {
		if strings.EqualFold(part, privateFolder) {
			return "", errPrivatePath
		}
		if !fileNamePattern.MatchString(part) {
			return "", errNotServed
		}
	}
	if mimeType := proxyTypes[path.Ext(name)]; mimeType != "" {
		return mimeType, nil
	}
	if strings.HasSuffix(name, hashesName) {
		return hashesType, nil
	}
	return "", errNotServed
}

// isReplay reports whether a file is of a type that holds a whole video instead of one segment.
func isReplay(name string) bool {
	return slices.Contains([]string{".mp4", ".m4v", ".m4a"}, path.Ext(name))
}
