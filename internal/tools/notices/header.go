package main

import (
	"os"
	"path/filepath"
	"strings"
)

// licenceHeaders covers the modules that have no licence file. It maps each module to a source file
// that starts with a licence comment. That licence applies to all the code that Shoal links from
// the module.
var licenceHeaders = map[string]string{
	// The licence is BSD-2-Clause. gosrt imports only this package.
	"github.com/benburkert/openpgp": "aes/keywrap/keywrap.go",
}

// headerLicence returns the licence comment from the source file that licenceHeaders names for a
// module. It returns nil if the module is not in licenceHeaders.
func headerLicence(name, dir string) ([]string, error) {
	module, _, _ := strings.Cut(name, " ")
	file, ok := licenceHeaders[module]
	if !ok {
		return nil, nil
	}
	source, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(file)))
	if err != nil {
		return nil, err
	}
	var text []byte
	for line := range strings.Lines(string(source)) {
		comment, ok := strings.CutPrefix(line, "//")
		if !ok {
			break
		}
		text = append(text, strings.TrimPrefix(comment, " ")...)
	}
	return []string{normalize(text)}, nil
}
