package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/golden"
)

func shoal(t *testing.T, args ...string) (status int, stdout, stderr string) {
	var out, errOut strings.Builder
	status = run(t.Context(), args, []string{"HOME=" + t.TempDir()}, &out, &errOut)
	return status, out.String(), errOut.String()
}

func allCommands(c command) []command {
	all := []command{c}
	for _, sub := range c.subcommands {
		all = append(all, allCommands(sub)...)
	}
	return all
}

func TestCommandsAndFlagsOnlyGrow(t *testing.T) {
	var lines []string
	for _, c := range allCommands(root) {
		lines = append(lines, c.name)
		for _, f := range c.flags {
			lines = append(lines, c.name+" --"+f.name)
		}
	}
	golden.AppendOnly(t, "commands.golden", lines)
}

func TestHelp(t *testing.T) {
	for _, c := range allCommands(root) {
		want := []string{"Usage:\n  " + c.name, "Example:\n  " + c.name}
		for _, f := range c.flags {
			want = append(want, "--"+f.name, f.help)
		}
		if c.run != nil && c.config != noConfig {
			want = append(want, "--data DIR")
		}
		words := strings.TrimPrefix(c.name, "shoal")
		for _, line := range []string{words + " --help", words + " -h", "help" + words} {
			status, out, errOut := shoal(t, strings.Fields(line)...)
			for _, text := range want {
				if status != 0 || !strings.Contains(out, text) {
					t.Errorf("shoal %s: status %d, want 0 and %q in:\n%s%s", line, status, text, out, errOut)
				}
			}
		}
	}
}

func TestDemoHelpNamesItsOwnDataDefault(t *testing.T) {
	_, out, _ := shoal(t, "demo", "--help")
	if strings.Contains(out, "/var/lib/shoal") || !strings.Contains(out, "directory for temporary files") {
		t.Errorf("the help does not describe the demo's default for --data:\n%s", out)
	}
}

func TestExitStatus(t *testing.T) {
	cfg := apptest.Config(t)
	apptest.Start(t, cfg)
	for _, tc := range []struct {
		line   string
		status int
		want   string
	}{
		{"--version", 0, "shoal " + version},
		{"cluster status", 0, "leader"},
		{"cluster token", 1, "clustering is disabled"},
		{"cluster drain nobody", 1, `node "nobody" not found`},
		{"cluster promote nobody", 1, `"shoal cluster status" lists the nodes`},
		{"password nobody", 1, `user "nobody" not found`},
		{"server", 2, `unknown command "server"`},
		{"cluster list", 2, `Run "shoal cluster --help"`},
		{"cluster token --ttl soon", 2, "--ttl must be a positive duration"},
		{"serve now", 2, `unexpected argument "now"`},
		{"demo --nodes 2", 2, "must be 1, 3 or 5"},
		{"demo --nodes many", 2, "must be 1, 3 or 5"},
		{"serve --htpp :80", 2, "did you mean --http"},
		{"relay", 2, "expected one invitation"},
		{"relay SHOAL1-A", 2, "not a relay invitation"},
		{"relay SHOALRELAY1-AAAA", 2, "copy all of it again"},
		{"relay SHOALRELAY1-AAAA --upload-limit fast", 2, "a number of Mbit/s"},
		{"relay SHOALRELAY1-AAAA --upload-limit 0", 2, "between 1 and 10000 Mbit/s"},
		{"relay SHOALRELAY1-AAAA --port 80", 2, "between 1024 and 65535"},
		{"backup", 2, "expected a file name"},
	} {
		status, out, errOut := shoal(t, append(strings.Fields(tc.line), "--data", cfg.Data)...)
		if status != 0 {
			out = errOut
		}
		if status != tc.status || !strings.Contains(out, tc.want) {
			t.Errorf("shoal %s: got %d, %q; want %d, %q", tc.line, status, out, tc.status, tc.want)
		}
	}
}

func TestConfigCheckNamesItsFile(t *testing.T) {
	defer func(path string) { installedConfig = path }(installedConfig)
	installedConfig = filepath.Join(t.TempDir(), "shoal.yaml")
	const none = "No configuration file was read"
	if _, out, _ := shoal(t, "config", "check"); !strings.Contains(out, none) || strings.Contains(out, installedConfig) {
		t.Errorf("with nothing installed: %q", out)
	}
	assert.NoError(t, os.WriteFile(installedConfig, []byte("http: :80\n"), 0o600))
	if _, out, _ := shoal(t, "config", "check"); !strings.Contains(out, none) || !strings.Contains(out, "--config "+installedConfig) {
		t.Errorf("with an installed file: %q", out)
	}
	if _, out, _ := shoal(t, "config", "check", "--config", installedConfig); out != installedConfig+": configuration is valid\n" {
		t.Errorf("with --config: %q", out)
	}
}
