package sandbox

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"
)

// A Report lists the protections that apply to a program.
type Report struct {
	Active  []string // such as "Landlock" or "mount namespace"
	Missing []string // each with its cause, as "name: cause"
	// DataProtected is false if an exploited program could read or destroy the node's files.
	DataProtected bool

	active protection
}

// Protections reports how this process confines a program, such as "ffmpeg". The first call for a
// program runs it with -version and logs what is missing. The result depends on the calling
// process's user and on its service manager's restrictions.
func (s *Sandbox) Protections(ctx context.Context, program string) (Report, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return Report{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r, ok := s.reports[path]; ok {
		return r, nil
	}
	r, err := s.probe(ctx, path)
	if err != nil {
		return Report{}, err
	}
	s.reports[path] = r
	log := s.log.With("program", path, "active", r.active.String(), "missing", strings.Join(r.Missing, "; "), "system", runtime.GOOS)
	switch {
	case !r.DataProtected:
		log.Warn("neither Landlock nor a mount namespace protects the data directory from malicious media files; " +
			"allow unprivileged user namespaces, and user and mnt in the service's RestrictNamespaces")
	case r.active|landlock == supported && len(r.Missing) > 0: // only Landlock is missing
		log.Info("sandbox for untrusted media uses a mount namespace instead of Landlock")
	case len(r.Missing) > 0:
		log.Warn("sandbox for untrusted media is incomplete; some isolation features are unavailable on this system")
	}
	return r, nil
}

// probe finds the protections under which a program still runs. It first tries all of them
// together. If that fails, it adds them one at a time. The mount namespace costs an extra exec, so
// it is left out where Landlock is enough.
func (s *Sandbox) probe(ctx context.Context, path string) (Report, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	// A protection is one bit in a set. wanted holds the protections worth trying, active those
	// that are chosen, and causes the reason why each of the others failed.
	causes := map[protection]error{}
	wanted := supported
	// Landlock suffices if it alone can keep the program away from the node's private directories.
	landlockSuffices, err := landlockProtects(path, s.privateDirs)
	if err != nil { // Landlock is unusable, so go on without it and report why
		wanted &^= landlock
		causes[landlock] = err
	}
	active := wanted
	if landlockSuffices {
		active &^= mountNamespace
	}
	if s.runVersion(ctx, path, active) != nil {
		// If the program fails even without any protection, the sandbox is not the cause.
		const noProtection protection = 0
		if err := s.runVersion(ctx, path, noProtection); err != nil {
			return Report{}, fmt.Errorf("start %s: %w", path, errors.Join(ctx.Err(), err))
		}
		active = s.probeEach(ctx, path, wanted, landlockSuffices, causes)
		if ctx.Err() != nil {
			return Report{}, fmt.Errorf("probe sandbox with %s: %w", path, ctx.Err())
		}
	}
	return newReport(active, landlockSuffices, causes), nil
}

// probeEach adds the wanted protections one at a time, and returns those under which the program
// still runs. It stores the result of each attempt in causes.
func (s *Sandbox) probeEach(
	ctx context.Context,
	path string,
	wanted protection,
	landlockSuffices bool,
	causes map[protection]error,
) (active protection) {
	for bit := protection(1); bit < 1<<numProtections; bit <<= 1 {
		isRedundant := bit == mountNamespace && landlockSuffices && active&landlock != 0
		if wanted&bit == 0 || isRedundant {
			continue
		}
		causes[bit] = s.runVersion(ctx, path, active|bit)
		if causes[bit] == nil {
			active |= bit
		}
	}
	return active
}

// newReport describes the active protections, and those that have failed.
func newReport(active protection, landlockSuffices bool, causes map[protection]error) Report {
	// Any one of these three keeps the program away from the node's files. User isolation counts
	// only for root, because otherwise it is a user namespace, in which the program keeps the
	// node's file permissions.
	runsAsOtherUser := active&separateUser != 0 && os.Geteuid() == 0
	hasOwnRoot := active&mountNamespace != 0
	hasSufficientLandlock := active&landlock != 0 && landlockSuffices
	r := Report{active: active, DataProtected: hasOwnRoot || hasSufficientLandlock || runsAsOtherUser}
	for bit := protection(1); bit < 1<<numProtections; bit <<= 1 {
		if active&bit != 0 {
			r.Active = append(r.Active, bit.String())
		} else if causes[bit] != nil {
			r.Missing = append(r.Missing, fmt.Sprintf("%v: %v", bit, causes[bit]))
		}
	}
	return r
}

// runVersion runs a program with -version under the given protections, to test that they work.
func (s *Sandbox) runVersion(ctx context.Context, path string, protections protection) error {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, path, "-version")
	cmd.Env, cmd.Dir, cmd.WaitDelay, cmd.Stderr = []string{"LC_ALL=C"}, "/", time.Second, &stderr
	p, err := start(cmd, Limits{Memory: 1 << 30, Time: probeTimeout}, protections, s.privateDirs...)
	if err == nil {
		err = p.Wait()
	}
	if err != nil && stderr.Len() > 0 {
		return fmt.Errorf("%w: %.200s", err, strings.TrimSpace(stderr.String()))
	}
	return err
}
