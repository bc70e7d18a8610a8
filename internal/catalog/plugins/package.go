package plugins

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"shoal/internal/media/charset"
)

// maxInstalledSize limits the total size in bytes of a plugin's installed files, because they are
// replicated in a single Raft command.
const maxInstalledSize = 1 << 20

// assetTypes maps the file extensions that a theme may include to their media types.
var assetTypes = map[string]string{
	".css": "text/css; charset=utf-8", ".svg": "image/svg+xml", ".png": "image/png", ".jpg": "image/jpeg",
	".jpeg": "image/jpeg", ".gif": "image/gif", ".webp": "image/webp", ".avif": "image/avif",
	".woff": "font/woff", ".woff2": "font/woff2", ".ttf": "font/ttf", ".otf": "font/otf",
}

// Package is a validated plugin that is ready to install.
type Package struct {
	Manifest Manifest
	Files    map[string][]byte // by path relative to the manifest
}

// ReadArchive validates a zip, tar.gz or tar archive. It keeps the module, or the theme with its
// images and fonts. Every error is a *state.Refusal that names the cause.
func ReadArchive(archive []byte) (Package, error) {
	files, err := unpack(archive)
	if err != nil {
		return Package{}, err
	}
	manifestPath, err := findManifest(files)
	if err != nil {
		return Package{}, err
	}
	text, ok := decodeText(files[manifestPath])
	if !ok {
		return Package{}, refuse(ErrManifest, "plugin.json is not UTF-8 text. Save it as UTF-8.")
	}
	p := Package{Files: map[string][]byte{}}
	if p.Manifest, err = parseManifest(text); err != nil {
		return Package{}, err
	}
	root, _ := path.Split(manifestPath)
	if err := p.collect(files, root); err != nil {
		return Package{}, err
	}
	return p, nil
}

// findManifest returns the plugin.json that is closest to the archive's root. It may be inside one
// or more wrapper folders.
func findManifest(files map[string][]byte) (string, error) {
	names := slices.Sorted(maps.Keys(files))
	found := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.EqualFold(path.Base(name), manifestName) })
	depth := func(name string) int { return strings.Count(name, "/") }
	slices.SortStableFunc(found, func(a, b string) int { return cmp.Compare(depth(a), depth(b)) })
	switch {
	case len(found) > 1 && depth(found[0]) == depth(found[1]):
		return "", refuse(ErrManifest, "The archive contains several plugins (%.200q and %.200q). Upload one at a time.",
			found[0], found[1])
	case len(found) > 0:
		return found[0], nil
	}
	// There is no manifest. Look for common mistakes, in order to give a helpful error.
	for _, name := range names {
		switch base := strings.ToLower(path.Base(name)); {
		case base == manifestName+".txt":
			return "", refuse(ErrNoManifest, "The archive has no plugin.json. Rename %.200q.", name)
		case base == "package.json" && bytes.Contains(files[name], []byte(`"peertube-`)):
			return "", refuse(ErrNoManifest, "This is a PeerTube plugin or theme, which Shoal cannot run.")
		case len(names) == 1 && hasExtension(name, ".zip", ".gz", ".tgz"):
			return "", refuse(ErrNoManifest, "The archive only contains another archive. Upload %.200q instead.", name)
		}
	}
	return "", ErrNoManifest
}

// collect copies the manifest's module, or its theme and assets, into p.Files, and validates them.
// The root argument is the archive folder that contains the manifest.
func (p *Package) collect(files map[string][]byte, root string) error {
	mainFile := &p.Manifest.Module
	if p.Manifest.Theme != "" {
		mainFile = &p.Manifest.Theme
	}
	*mainFile = cleanPath(*mainFile)
	// otherCaseName is a file that matches the main file if case is ignored, for the error message.
	totalBytes, otherCaseName := 0, ""
	for _, fullName := range slices.Sorted(maps.Keys(files)) {
		name, inside := strings.CutPrefix(fullName, root)
		if inside && strings.EqualFold(name, *mainFile) {
			otherCaseName = name
		}
		isAsset := p.Manifest.Theme != "" && assetTypes[strings.ToLower(path.Ext(name))] != ""
		isWanted := name == *mainFile || isAsset
		if !inside || !isWanted {
			continue
		}
		data, err := installedContent(name, files[fullName])
		if err != nil {
			return err
		}
		p.Files[name] = data
		totalBytes += len(name) + len(data)
	}
	switch data, ok := p.Files[*mainFile]; {
	case !ok && otherCaseName != "":
		return refuse(ErrFile, "plugin.json names %.200q, but the file is %.200q. Names are case-sensitive.", *mainFile, otherCaseName)
	case !ok:
		return refuse(ErrFile, "plugin.json names %.200q, but the archive has no such file. Links and hidden files are ignored.", *mainFile)
	case len(bytes.TrimSpace(data)) == 0:
		return refuse(ErrFile, "%.200q is empty.", *mainFile)
	case totalBytes > maxInstalledSize:
		return refuse(ErrTooLarge, "The plugin's files take %d KiB unpacked. The limit is %d KiB.",
			(totalBytes+1023)>>10, maxInstalledSize>>10) // in KiB, rounded up
	}
	return nil
}

// installedContent checks a file's name, and returns its content. Scripts and style sheets are
// converted to UTF-8.
func installedContent(name string, data []byte) ([]byte, error) {
	if !utf8.ValidString(name) {
		return nil, refuse(ErrFile, "The file name %.200q is not UTF-8. Rename the file.", name)
	}
	if !hasExtension(name, ".js", ".mjs", ".css") {
		return data, nil
	}
	text, ok := decodeText(data)
	if !ok {
		return nil, refuse(ErrFile, "%.200q is not UTF-8 text. Save it as UTF-8.", name)
	}
	return text, nil
}

// decodeText returns UTF-8 without a byte order mark. It accepts UTF-16, which Windows
// PowerShell writes by default.
func decodeText(data []byte) (_ []byte, ok bool) {
	data = charset.DecodeUnicode(data)
	return data, utf8.Valid(data)
}

func hasExtension(name string, extensions ...string) bool {
	return slices.Contains(extensions, strings.ToLower(path.Ext(name)))
}
