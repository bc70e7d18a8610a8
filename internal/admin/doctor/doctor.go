// Package doctor checks whether a machine and its configuration are fit to run a node, and suggests
// remedies. It works whether or not the node is running.
package doctor

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/bits"
	"net"
	"os"
	"strings"
	"time"

	"shoal/internal/admin/alerts"
	"shoal/internal/config"
	"shoal/internal/network/control"
)

// level is the severity of a result. Its value is the label in the report.
type level string

const (
	levelOK      level = "ok"
	levelSkipped level = "skip"
	levelWarning level = "WARN"
	levelFailure level = "FAIL"
)

// result is one line of the report.
type result struct {
	level   level
	message string
	advice  string
}

func newResult(l level, format string, args ...any) result {
	return result{level: l, message: fmt.Sprintf(format, args...)}
}

// withAdvice returns r with advice on how to correct it.
func (r result) withAdvice(format string, args ...any) result {
	r.advice = fmt.Sprintf(format, args...)
	return r
}

// networkTimeout bounds each lookup, connection and request.
const networkTimeout = 5 * time.Second

// checker holds the inputs of the checks.
type checker struct {
	cfg      *config.Config
	root     fs.FS // for /proc and /sys
	resolver *net.Resolver
	now      time.Time
	wordSize int               // of this program, in bits
	running  bool              // a node is running in the data directory
	addrs    map[string]string // the running node's listeners, by name

	floating *control.FloatingIP // the running node's floating IP status; may be nil

	certificates []*x509.Certificate // those that checkCertificates has found

	inNode        bool // the checks run inside the node
	skipSpeedTest bool // skip the disk's write test
}

// Run prints the result of every check. It returns an error if a check failed; warnings do not
// count as failures.
func Run(ctx context.Context, w io.Writer, cfg *config.Config) error {
	failures := 0
	newChecker(cfg).runAll(ctx, func(name string, results ...result) {
		for _, r := range results {
			printResult(w, name, r)
			if r.level == levelFailure {
				failures++
			}
		}
	})
	if failures > 0 {
		return fmt.Errorf("%d of the checks failed", failures)
	}
	return ctx.Err()
}

// Findings returns a problem for each check that a running node does not pass, for the admin
// overview page. It omits the checks that the node already monitors. It also omits the advice,
// which assumes a shell. It tests the disk's speed only if thorough is set.
func Findings(ctx context.Context, cfg *config.Config, thorough bool) (problems []alerts.Problem) {
	c := newChecker(cfg)
	c.inNode, c.skipSpeedTest = true, !thorough
	c.runAll(ctx, func(name string, results ...result) {
		var messages []string
		failed := false
		for _, r := range results {
			if r.level == levelWarning || r.level == levelFailure {
				messages, failed = append(messages, r.message), failed || r.level == levelFailure
			}
		}
		// The node has its own checks of its state and its power supply.
		if len(messages) > 0 && name != "node" && name != "power" {
			problems = append(problems, alerts.Problem{
				Kind:    alerts.DoctorCheck,
				Check:   name,
				Warning: !failed,
				Detail:  strings.Join(messages, "\n"),
			})
		}
	})
	return problems
}

func newChecker(cfg *config.Config) *checker {
	return &checker{cfg: cfg, root: os.DirFS("/"), resolver: net.DefaultResolver, now: time.Now(), wordSize: bits.UintSize}
}

// runAll runs the checks and calls the given function with each check's name and results.
func (c *checker) runAll(ctx context.Context, show func(name string, results ...result)) {
	show("config", c.checkConfig()...)
	show("node", c.checkNode(ctx))
	if !c.inNode { // a node does not start without its ports
		show("ports", c.checkPorts()...)
	}
	show("floating IP", c.checkFloatingIP()...)
	show(alerts.ClockCheck, c.checkClock())
	show("DNS", c.checkDNS(ctx)...)
	show("certificate", c.checkCertificates(ctx)...)
	if !c.inNode { // not a fault, and on some boards it has no remedy
		show("HTTPS speed", c.checkHTTPSSpeed()...)
	}
	show("disk", c.checkDisk()...)
	show("UDP buffers", c.checkUDPBuffers())
	show("BBR", checkBBR(c.root))
	show("ffmpeg", checkFFmpeg(ctx))
	show("sandbox", checkSandbox(ctx, c.cfg.Data))
	show("power", checkPower(c.root))
	show("temperature", checkTemperature(c.root))
}

func printResult(w io.Writer, name string, r result) {
	fmt.Fprintf(w, "%-4s  %-11s  %s\n", r.level, name, r.message)
	if r.advice != "" {
		fmt.Fprintf(w, "%19s%s\n", "", r.advice)
	}
}

func (c *checker) checkConfig() []result {
	results := []result{newResult(levelOK, "%s is valid", c.cfg.File())}
	if c.cfg.File() == "" {
		results[0] = newResult(levelOK, "no file was read; use --config to check one")
	}
	for _, warning := range c.cfg.Warnings() {
		results = append(results, newResult(levelWarning, "%s", warning))
	}
	return append(results, c.checkOldLimits()...)
}

// checkOldLimits warns about low viewer limits that come from the sample configuration of an
// earlier release (9f09750f). An upgrade does not replace that file.
func (c *checker) checkOldLimits() (results []result) {
	check := func(key string, value, oldDefault int, transport string) {
		if value == oldDefault && c.cfg.File() != "" {
			results = append(results, newResult(levelWarning,
				"%s is %d, as in the old sample configuration, so only %[2]d viewers can use %s", key, value, transport).
				withAdvice("Remove the line from %s and restart, so that the node's load sets the limit. "+
					"To keep a limit, choose another number.", c.cfg.File()))
		}
	}
	check("whep.max_connections", c.cfg.WHEP.MaxConnections, 20, "WebRTC")
	check("moq.max_connections", c.cfg.MoQ.MaxConnections, 50, "WebSocket or WebTransport")
	return results
}

// checkNode checks whether a node is running and healthy, and records its state for later checks.
func (c *checker) checkNode(ctx context.Context) result {
	ctx, cancel := context.WithTimeout(ctx, networkTimeout)
	defer cancel()
	const withHash = false
	status, err := control.Dial(c.cfg.Data).Status(ctx, withHash)
	if err == nil {
		c.running, c.floating = true, status.FloatingIP
		c.addrs, err = readAddresses(c.cfg.Data)
	}
	switch {
	case errors.Is(err, control.ErrNoNode):
		return newResult(levelSkipped, "not running in %s", c.cfg.Data)
	case errors.Is(err, fs.ErrPermission):
		return newResult(levelFailure, "%v", err).withAdvice("Run this command as root or as the node's user.")
	case err != nil:
		return newResult(levelFailure, "%v", err).withAdvice("If the node is starting, try again. Otherwise read its log.")
	case status.Error != "":
		return newResult(levelFailure, "%s", status.Error).withAdvice("Read the node's log.")
	case !status.Quorum:
		return newResult(levelFailure, "the cluster has no quorum").withAdvice(`Start the nodes that "shoal cluster status" lists as down.`)
	}
	return newResult(levelOK, "running in %s", c.cfg.Data)
}
