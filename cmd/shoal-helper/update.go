package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"shoal/firmware/provision"
	"shoal/firmware/update"
)

// updateService installs updates. The first boot of a new version is a trial: the service confirms
// the version if the node stays healthy, and otherwise rolls it back.
func updateService(flags *flag.FlagSet) func(*server) error {
	timeout := flags.Duration("trial-timeout", 10*time.Minute,
		"roll back an update that is not confirmed within this time (SHOAL_TRIAL_TIMEOUT)")
	settle := flags.Duration("trial-settle", time.Minute,
		"confirm an update once the node has been healthy for this long (SHOAL_TRIAL_SETTLE)")
	offline := flags.Bool("trial-offline", os.Getenv("SHOAL_TRIAL_OFFLINE") == "1",
		"confirm an update even if the board has lost its network (SHOAL_TRIAL_OFFLINE=1)")
	// Copy the environment variables into the flags. The command line is parsed later, so it
	// overrides them. updateService has no error result, so it keeps an invalid value in envErr,
	// and the function that it returns reports the error.
	var envErr error
	for name, variable := range map[string]string{"trial-timeout": "SHOAL_TRIAL_TIMEOUT", "trial-settle": "SHOAL_TRIAL_SETTLE"} {
		if value := os.Getenv(variable); value != "" && flags.Set(name, value) != nil {
			envErr = fmt.Errorf("%s is %q: must be a duration such as 90s", variable, value)
		}
	}
	return func(s *server) error {
		if envErr != nil {
			return envErr
		}
		o := update.Options{
			Dir: filepath.Join(s.stateDir, "update"), Root: "/", Run: s.run, Follow: update.Follow,
			TrialTimeout: *timeout, TrialSettle: *settle, Log: s.log,
		}
		// With Interfaces set, a trial boot also checks that the board still has its network.
		if !*offline {
			o.Interfaces = provision.ListInterfaces
		}
		installer, err := update.New(o)
		if err != nil {
			return fmt.Errorf("set up updates: %w", err)
		}
		installer.Register(s.mux)
		s.start(installer.Run)
		return nil
	}
}
