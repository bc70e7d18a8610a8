// Command notices prints THIRD_PARTY_NOTICES.md, the licences of all third-party code in the
// binary. It reads only the module cache and the built web UI, and does not use the network.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"shoal/internal/web"
)

func main() {
	text, err := generate(".")
	if err != nil {
		fmt.Fprintln(os.Stderr, "notices:", err)
		os.Exit(1)
	}
	if _, err := os.Stdout.Write(text); err != nil {
		fmt.Fprintln(os.Stderr, "notices:", err)
		os.Exit(1)
	}
}

// listedPackage is a package in the output of go list.
type listedPackage struct {
	Dir      string
	Standard bool
	Module   *struct {
		Path, Version, Dir string
		Main               bool
	}
}

// licensedModule is a module with the licence texts that apply to its linked packages.
type licensedModule struct {
	name  string
	texts []string
}

// licenceName matches the names of licence files. PATENTS files are part of the terms too.
var licenceName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([._-].*)?$`)

// generate returns the notices for the module at root.
func generate(root string) ([]byte, error) {
	mods, err := modules(root)
	if err != nil {
		return nil, err
	}
	pages, err := web.ThirdPartyNotices()
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	b.WriteString(`# Third-party notices

The binary ` + "`shoal`" + ` contains the following works of others, under their own terms. ` + "`make notices`" + ` writes this page.

## Go modules and the Go standard library
`)
	for _, group := range groupByLicence(mods) {
		b.WriteString("\n### " + strings.Join(group.names, ", ") + "\n")
		for _, text := range group.texts {
			fmt.Fprintf(&b, "\n```text\n%s\n```\n", text)
		}
	}
	fmt.Fprintf(&b, "\n## Pages\n\n```text\n%s\n```\n", normalize(pages))
	return b.Bytes(), nil
}

// modules returns the modules in the linux/arm64 binary, with their licences.
func modules(root string) ([]licensedModule, error) {
	packages, err := linkedPackages(root)
	if err != nil {
		return nil, err
	}
	// packageDirs holds, by module, the directories of its linked packages and their parents.
	packageDirs := map[string]map[string]bool{}
	moduleDirs := map[string]string{}
	for _, p := range packages {
		if p.Standard || p.Module == nil || p.Module.Main {
			continue
		}
		name := p.Module.Path + " " + p.Module.Version
		if packageDirs[name] == nil {
			packageDirs[name] = map[string]bool{}
		}
		moduleDirs[name] = p.Module.Dir
		for dir := p.Dir; strings.HasPrefix(dir, p.Module.Dir); dir = filepath.Dir(dir) {
			packageDirs[name][dir] = true
		}
	}
	var mods []licensedModule
	for _, name := range slices.Sorted(maps.Keys(packageDirs)) {
		texts, err := licences(slices.Sorted(maps.Keys(packageDirs[name])))
		if err != nil {
			return nil, fmt.Errorf("read the licence of %s: %w", name, err)
		}
		if len(texts) == 0 {
			return nil, fmt.Errorf("%s has no licence in %s: it cannot be shipped", name, moduleDirs[name])
		}
		mods = append(mods, licensedModule{name, texts})
	}
	return mods, nil
}

// linkedPackages lists the packages in the linux/arm64 binary.
func linkedPackages(root string) ([]listedPackage, error) {
	cmd := exec.Command("go", "list", "-deps", "-json=Dir,Standard,Module", "./cmd/shoal")
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH=arm64")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the binary's packages: %w: %s", err, stderr.String())
	}
	var packages []listedPackage
	dec := json.NewDecoder(bytes.NewReader(out))
	for {
		var p listedPackage
		err := dec.Decode(&p)
		if errors.Is(err, io.EOF) {
			return packages, nil
		}
		if err != nil {
			return nil, fmt.Errorf("list the binary's packages: %w", err)
		}
		packages = append(packages, p)
	}
}

// licences reads the licence files in the given directories, and omits duplicate texts.
func licences(dirs []string) (texts []string, err error) {
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !e.Type().IsRegular() || !licenceName.MatchString(e.Name()) || strings.HasSuffix(e.Name(), ".go") {
				continue
			}
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return nil, err
			}
			if t := normalize(text); !slices.Contains(texts, t) {
				texts = append(texts, t)
			}
		}
	}
	return texts, nil
}

// normalize normalizes line ends, trims surrounding space and replaces Markdown code fences.
func normalize(text []byte) string {
	s := strings.ReplaceAll(string(text), "\r\n", "\n")
	s = strings.ReplaceAll(s, "```", "'''")
	return strings.Trim(s, "\n\t ")
}

// licenceGroup is a set of modules with identical licence texts.
type licenceGroup struct {
	names, texts []string
}

// goAuthors is the prefix of modules whose licence is identical to that of the standard library and
// runtime.
const goAuthors = "golang.org/x/"

// groupByLicence groups the modules whose licence texts are identical. The standard library is not
// a module, so its name is added to the group that a golang.org/x module starts.
func groupByLicence(mods []licensedModule) []licenceGroup {
	var groups []licenceGroup
	for _, m := range mods {
		names := []string{m.name}
		i := slices.IndexFunc(groups, func(g licenceGroup) bool { return slices.Equal(g.texts, m.texts) })
		if i < 0 {
			if strings.HasPrefix(m.name, goAuthors) {
				names = append([]string{"the Go standard library and runtime"}, names...)
			}
			groups = append(groups, licenceGroup{names, m.texts})
			continue
		}
		groups[i].names = append(groups[i].names, names...)
	}
	return groups
}
