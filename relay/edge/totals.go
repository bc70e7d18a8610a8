package edge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/atomicfile"
)

// problemTTLSeconds is how long a problem counts as current, and also the interval at which an
// origin's problems are logged.
const problemTTLSeconds = 60

// Totals holds the traffic counters of one origin on one node. The health check is a request with
// which an origin's nginx asks this instance whether it can serve a viewer, before redirecting the
// viewer here. An origin with an outdated configuration omits it.
type Totals struct {
	Origin    Origin
	Sent      int64 // bytes, to viewers
	Fetched   int64 // bytes, from the origin
	Returned  int64 // requests that were redirected back to the origin
	Problem   *Problem
	Checked   bool `json:",omitempty"` // the origin has used the health check
	Unchecked bool `json:",omitempty"` // a request has recently come without a health check
}

// Problem is the latest failure of an origin.
type Problem struct {
	Reason string `json:"reason" enum:"timeout,unreachable,status,malformed,redirect,private,too_large,overloaded"`
	Detail string `json:"detail" doc:"The cause, in English."`
	File   string `json:"file"`
	Time   int64  `json:"time" doc:"Unix time in seconds."`
}

// OriginStatus describes an origin for administrators.
type OriginStatus struct {
	Origin   Origin     `json:"origin"`
	Nginx    string     `json:"nginx" doc:"Deprecated: nginx lines without a health check."`
	Lines    NginxLines `json:"lines" doc:"The origin's nginx configuration."`
	Outdated bool       `json:"outdated" doc:"The origin redirects viewers without a health check."`
	Sent     int64      `json:"sent" doc:"Bytes sent to viewers."`
	Fetched  int64      `json:"fetched" doc:"Bytes fetched from the origin."`
	Saved    int64      `json:"saved" doc:"Bytes that the origin did not have to send."`
	Returned int64      `json:"returned" doc:"Requests that were redirected back to the origin."`
	Problem  *Problem   `json:"problem" doc:"The latest failure of the last minute, or null."`
}

// Status is the state of edge mode, summed over the reachable nodes.
type Status struct {
	URL     string         `json:"url" doc:"Where the nginx lines send viewers."`
	Origins []OriginStatus `json:"origins"`
	Disk    DiskStatus     `json:"disk" doc:"The responding node's cache of replays."`
}

// Status returns the state of all origins. publicURL is where viewers reach this instance.
func (p *Proxy) Status(ctx context.Context, publicURL string) (Status, error) {
	status := Status{URL: publicURL, Origins: []OriginStatus{}, Disk: p.disk.status(ctx).DiskStatus}
	setting, err := p.opts.Setting(ctx)
	if setting == nil || len(setting.Origins) == 0 {
		return status, err // err is nil if edge mode merely has no origins
	}
	public, err := url.Parse(publicURL)
	if err != nil {
		return status, err
	}
	all, servers := p.localTotals(), p.checkServers(ctx, public)
	for _, totals := range p.peerTotals(ctx) {
		all = append(all, totals...)
	}
	for _, o := range setting.Origins {
		s := OriginStatus{Origin: o, Nginx: o.Nginx(publicURL), Lines: o.lines(public, servers)}
		s.sumTotals(all)
		status.Origins = append(status.Origins, s)
	}
	return status, nil
}

// sumTotals fills in the status from those of the nodes' totals that concern its origin.
func (s *OriginStatus) sumTotals(all []Totals) {
	usedHealthCheck := false
	for _, t := range all {
		if t.Origin.Base() != s.Origin.Base() {
			continue
		}
		s.Sent += t.Sent
		s.Fetched += t.Fetched
		s.Returned += t.Returned
		usedHealthCheck = usedHealthCheck || t.Checked
		s.Outdated = s.Outdated || t.Unchecked
		if t.Problem != nil && (s.Problem == nil || t.Problem.Time > s.Problem.Time) {
			s.Problem = t.Problem
		}
	}
	s.Saved = max(0, s.Sent-s.Fetched)
	// An origin that has sent viewers here without ever using the health check is outdated too.
	if s.Sent > 0 && !usedHealthCheck {
		s.Outdated = true
	}
}

// reportProblem records a failure as the origin's latest problem, and logs the first one of each
// minute. It ignores failures without a Reason, for which the origin is not at fault.
func (p *Proxy) reportProblem(u *upstream, name string, f *failure) {
	if f.Reason == "" {
		return
	}
	now := time.Now().Unix()
	problem := &Problem{f.Reason, cmp.Or(f.Detail, f.Message), name, now}
	// Dividing a Unix time by problemTTLSeconds gives the number of its minute.
	if last := u.problem.Swap(problem); last == nil || last.Time/problemTTLSeconds != now/problemTTLSeconds {
		p.opts.Log.Warn("cannot serve a file of an edge origin", "origin", u.Base(), "reason", f.Reason, "error", problem.Detail)
	}
}

func (p *Proxy) upstreams() []*upstream {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.origins))
}

func (p *Proxy) localTotals() (all []Totals) {
	for _, u := range p.upstreams() {
		t := Totals{Origin: u.Origin, Sent: u.sent.Load(), Fetched: u.fetched.Load(), Returned: u.redirected.Load()}
		t.Checked, t.Unchecked = u.checked.Load(), isWithin(u.uncheckedAt.Load(), outdatedPeriod)
		if problem := u.problem.Load(); problem != nil && time.Now().Unix()-problem.Time < problemTTLSeconds {
			t.Problem = problem
		}
		all = append(all, t)
	}
	return all
}

func (p *Proxy) loadTotals() {
	var all []Totals
	data, err := os.ReadFile(p.opts.TotalsFile)
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.opts.Log.Warn("failed to read the edge totals; counting from zero", "error", err)
	}
	for _, t := range all {
		u := p.upstream(t.Origin)
		u.sent.Store(t.Sent)
		u.fetched.Store(t.Fetched)
		u.redirected.Store(t.Returned)
		u.checked.Store(t.Checked)
	}
}

// saveTotals writes this node's counters, if there are any, to the totals file. Problems are left
// out, because they count as current for only a minute.
func (p *Proxy) saveTotals() {
	all := p.localTotals()
	if len(all) == 0 {
		return
	}
	for i := range all {
		all[i].Problem = nil
	}
	data, err := json.Marshal(all)
	if err == nil {
		err = atomicfile.Write(p.opts.TotalsFile, data, 0o600)
	}
	if err != nil {
		p.opts.Log.Warn("failed to save the edge totals", "error", err)
	}
}

var (
	sentMetric     = originMetric("sent_bytes_total", "Bytes sent to viewers in edge mode.")
	fetchedMetric  = originMetric("fetched_bytes_total", "Bytes fetched from origins in edge mode.")
	returnedMetric = originMetric("returned_requests_total", "Requests redirected back to their origin.")
)

func originMetric(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("shoal_edge_origin_"+name, help, []string{"origin"}, nil)
}

// Describe implements prometheus.Collector.
func (p *Proxy) Describe(ch chan<- *prometheus.Desc) {
	ch <- sentMetric
	ch <- fetchedMetric
	ch <- returnedMetric
}

// Collect implements prometheus.Collector.
func (p *Proxy) Collect(ch chan<- prometheus.Metric) {
	for _, t := range p.localTotals() {
		for desc, n := range map[*prometheus.Desc]int64{sentMetric: t.Sent, fetchedMetric: t.Fetched, returnedMetric: t.Returned} {
			ch <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(n), t.Origin.Base())
		}
	}
}
