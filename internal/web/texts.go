package web

import (
	"embed"
	"encoding/json"
)

//go:embed ui/locales/*/problems.json
var problemTexts embed.FS

// ProblemTexts returns the translated texts for the admin pages' list of problems and for alert
// emails, by key. Texts fall back to English if a translation is missing or the language is
// unknown.
func ProblemTexts(language string) map[string]string {
	texts := map[string]string{}
	for _, code := range []string{"en", language} {
		if file, err := problemTexts.ReadFile("ui/locales/" + code + "/problems.json"); err == nil {
			_ = json.Unmarshal(file, &texts) // the UI build has already checked the JSON
		}
	}
	return texts
}
