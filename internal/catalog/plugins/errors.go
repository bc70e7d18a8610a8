package plugins

import (
	"fmt"

	"shoal/cluster/state"
)

// Errors for a plugin or setting that is rejected. A returned error has one of these codes, and
// often a more specific text.
var (
	ErrArchive    = &state.Refusal{Code: "plugin_bad_archive", Text: "The file is not a zip or tar.gz archive."}
	ErrTooLarge   = &state.Refusal{Code: "plugin_too_large", Text: "The archive is larger than 4 MiB."}
	ErrNoManifest = &state.Refusal{Code: "plugin_no_manifest", Text: "The archive has no plugin.json."}
	ErrManifest   = &state.Refusal{Code: "plugin_bad_manifest", Text: "plugin.json is invalid."}
	ErrAPIVersion = &state.Refusal{Code: "plugin_api_version", Text: "The plugin needs a newer version of Shoal."}
	ErrFile       = &state.Refusal{Code: "plugin_bad_file", Text: "A file of the plugin is missing or unreadable."}
	ErrSetting    = &state.Refusal{Code: "plugin_bad_setting", Text: "A setting is invalid."}
	ErrLimit      = &state.Refusal{Code: "plugin_limit", Text: "You can install at most 16 plugins and themes. Remove one first."}
)

// refuse returns an error that has the code of the given refusal and a more specific text.
func refuse(kind *state.Refusal, format string, args ...any) error {
	return &state.Refusal{Code: kind.Code, Text: fmt.Sprintf(format, args...)}
}
