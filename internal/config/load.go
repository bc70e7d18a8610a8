package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// ErrHelp is returned when the arguments ask for help: see Usage.
var ErrHelp = errors.New("help requested")

const (
	configFlag  = "--config"
	configEnv   = "SHOAL_CONFIG"
	maxFileSize = 1 << 20 // bytes
)

// Load reads and validates the configuration. Its sources are args (without the program and command
// names), environ ("K=V", as from os.Environ) and the file named by --config or SHOAL_CONFIG. Flags
// override the environment, which overrides the file. Load also returns the arguments that are not
// flags. On failure, the Config is nil and the error is ErrHelp, Problems or a file error.
func Load(args, environ []string) (c *Config, rest []string, err error) {
	env := parseEnv(environ)
	ld := &loader{origins: origins{}, home: env["HOME"]}
	c = Default()
	c.origins = ld.origins
	byFlag, byEnv := map[string]key{}, map[string]key{}
	for _, k := range c.keys() {
		byFlag[k.flag()], byEnv[k.env()] = k, k
	}

	flags, rest, err := ld.parseArgs(args, byFlag)
	if err != nil {
		return nil, nil, err
	}
	file, hasFile := env[configEnv]
	for _, f := range flags {
		if f.name == configFlag {
			file, hasFile = f.value, true
		}
	}
	if hasFile {
		if err := ld.applyFile(file, c); err != nil {
			return nil, nil, err
		}
	}
	ld.applyEnv(env, byEnv)
	for _, f := range flags {
		if f.name != configFlag {
			ld.setText(byFlag[f.name], f.value, f.name)
		}
	}
	if c.Data == "" {
		c.Data = defaultData(env)
	}
	ld.problems = append(ld.problems, c.check(ld.problems)...)
	if len(ld.problems) > 0 {
		return nil, nil, ld.problems
	}
	if c.Data, err = filepath.Abs(c.Data); err != nil {
		return nil, nil, fmt.Errorf("resolve data directory: %w", err)
	}
	c.warnings, c.installed = ld.warnings, ld.installed
	c.dropDefaultPort()
	return c, rest, nil
}

// applyFile reads a YAML file into c. It returns an error only if the file cannot be read. Mistakes in
// the file become ld.problems.
func (ld *loader) applyFile(name string, c *Config) error {
	path, err := ld.expandPath(configFlag, name)
	if err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	text, err := readFile(path)
	if err != nil {
		return err
	}
	c.file = path
	ld.parseFile(text, filepath.Base(path), c)
	return nil
}

// defaultData returns the default data directory: a system directory for root, and the user's data
// directory otherwise.
func defaultData(env map[string]string) string {
	if os.Geteuid() == 0 {
		return "/var/lib/shoal"
	}
	home, xdg := env["HOME"], env["XDG_DATA_HOME"]
	switch {
	case filepath.IsAbs(xdg): // a relative path is ignored (XDG Base Directory Specification)
		return filepath.Join(xdg, "shoal")
	case home != "":
		return filepath.Join(home, ".local", "share", "shoal")
	}
	return ""
}

// argument is a flag with its value.
type argument struct{ name, value string }

// parseArgs separates flags from other arguments. It accepts --key value, --key=value and, for
// booleans, a bare --key. A single dash works too, and "--" ends the flags.
func (ld *loader) parseArgs(args []string, known map[string]key) (flags []argument, rest []string, err error) {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			return flags, append(rest, args...), nil
		}
		if len(arg) < 2 || arg[0] != '-' {
			rest = append(rest, arg)
			continue
		}
		name, value, inline := strings.Cut("--"+strings.TrimLeft(arg, "-"), "=")
		if name == "--help" || name == "--h" {
			return nil, nil, ErrHelp
		}
		k, ok := known[name]
		switch {
		case !ok && name != configFlag:
			ld.addProblem("", "", "unknown flag %s%s", truncate(name), didYouMean(name, sortedKeys(known, configFlag)))
			continue
		case inline: // --key=value
		case ok && k.value.Kind() == reflect.Bool:
			value = "true"
		case len(args) == 0 || strings.HasPrefix(args[0], "--"):
			ld.addProblem("", "", "%s requires a value", name)
			continue
		default:
			value, args = args[0], args[1:]
		}
		flags = append(flags, argument{name, value})
	}
	return flags, rest, nil
}

// parseEnv returns the variables by name.
func parseEnv(environ []string) map[string]string {
	env := map[string]string{}
	for _, e := range environ {
		if name, value, ok := strings.Cut(e, "="); ok {
			env[name] = value
		}
	}
	return env
}

func (ld *loader) applyEnv(env map[string]string, known map[string]key) {
	for _, name := range sortedKeys(env) {
		switch k, ok := known[name]; {
		case ok:
			ld.setText(k, env[name], name)
		case name != configEnv && strings.HasPrefix(name, "SHOAL_"):
			ld.addProblem("", "", "unknown environment variable %s%s", truncate(name), didYouMean(name, sortedKeys(known, configEnv)))
		}
	}
}

// sortedKeys returns the keys of m and any extra strings in sorted order, so that error reports are
// deterministic.
func sortedKeys[V any](m map[string]V, others ...string) []string {
	all := slices.AppendSeq(others, maps.Keys(m))
	slices.Sort(all)
	return all
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	if len(text) > maxFileSize {
		return nil, fmt.Errorf("read configuration: %s exceeds the size limit of %d bytes", name, maxFileSize)
	}
	return text, nil
}

// parseFile applies a YAML file to c. It applies nothing if the file has a syntax error.
func (ld *loader) parseFile(text []byte, name string, c *Config) {
	sourceOf := func(line int) string { return fmt.Sprintf("%s:%d", name, line) }
	ld.seen = map[string]bool{}
	dec := yaml.NewDecoder(bytes.NewReader(text))
	var doc, second yaml.Node
	switch err := dec.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return
	case err != nil && strings.Contains(err.Error(), "UTF-8"):
		// Find the first line that is not valid UTF-8, so that the message can name it.
		line := slices.IndexFunc(bytes.Split(text, []byte("\n")), func(b []byte) bool { return !utf8.Valid(b) })
		ld.addProblem(sourceOf(line+1), "", "unsupported text encoding: save the file as UTF-8")
		return
	case err != nil:
		ld.addProblem(name, "", "invalid YAML: %v%s", strings.TrimPrefix(err.Error(), "yaml: "), pasteHint(string(text)))
		return
	}
	// Decoding again must reach the end of the file. Any other result means a second document.
	if err := dec.Decode(&second); !errors.Is(err, io.EOF) {
		ld.addProblem(name, "", "the file must contain only one YAML document")
		return
	}
	// A document that is only null sets nothing.
	if root := doc.Content[0]; root.Kind != yaml.ScalarNode || root.ShortTag() != "!!null" {
		ld.set(root, reflect.ValueOf(c).Elem(), "", sourceOf)
	}
}

// pasteHint names a likely cause of a syntax error that the YAML parser does not explain.
func pasteHint(text string) string {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(strings.TrimLeft(line, " "), "#")
		switch {
		case strings.HasPrefix(line, "\t"):
			return fmt.Sprintf("; line %d is indented with a tab: use spaces", i+1)
		case strings.HasPrefix(line, "\u00a0") || strings.Contains(line, ":\u00a0"):
			return fmt.Sprintf("; line %d has a non-breaking space: use an ordinary one", i+1)
		case strings.HasPrefix(line, "```"):
			return fmt.Sprintf("; line %d is a Markdown code fence: remove it", i+1)
		}
	}
	return ""
}
