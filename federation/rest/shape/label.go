package shape

// Constant is a numeric ID with its display label.
type Constant struct {
	ID    int64  `json:"id"`
	Label string `json:"label"`
}

// Choice is an optional Constant. ID is null if it is not set.
type Choice struct {
	ID    *int64 `json:"id"`
	Label string `json:"label"`
}

// Language is an ISO 639 code with the language's name. ID is null if it is not set.
type Language struct {
	ID    *string `json:"id"`
	Label string  `json:"label"`
}

// unknown is PeerTube's label for a value that is not set.
const unknown = "Unknown"

// Categories are PeerTube's video categories, by ID.
var Categories = map[int64]string{
	1: "Music", 2: "Films", 3: "Vehicles", 4: "Art", 5: "Sports", 6: "Travels", 7: "Gaming", 8: "People", 9: "Comedy",
	10: "Entertainment", 11: "News & Politics", 12: "How To", 13: "Education", 14: "Activism", 15: "Science & Technology",
	16: "Animals", 17: "Kids", 18: "Food",
}

// Licences are PeerTube's Creative Commons licences, by ID.
var Licences = map[int64]string{
	1: "Attribution", 2: "Attribution - Share Alike", 3: "Attribution - No Derivatives", 4: "Attribution - Non Commercial",
	5: "Attribution - Non Commercial - Share Alike", 6: "Attribution - Non Commercial - No Derivatives", 7: "Public Domain Dedication",
}

// Privacies are PeerTube's video privacy levels, by ID.
var Privacies = map[int64]string{1: "Public", 2: "Unlisted", 3: "Private", 4: "Internal", 5: "Password protected"}

// States are the PeerTube video states that Shoal uses, by ID.
var States = map[int64]string{
	1: "Published",
	2: "To transcode",
	4: "Waiting for livestream",
	5: "Livestream ended",
	7: "Transcoding failed",
}

// Roles are PeerTube's user roles, by ID.
var Roles = map[int64]string{0: "Administrator", 1: "Moderator", 2: "User"}

// PlaylistPrivacies are PeerTube's playlist privacy levels, by ID.
var PlaylistPrivacies = map[int64]string{1: "Public", 2: "Unlisted", 3: "Private"}

// PlaylistKinds are PeerTube's playlist types, by ID.
var PlaylistKinds = map[int64]string{1: "Regular", 2: "Watch later"}

// Policies are PeerTube's comment policies, by ID.
var Policies = map[int64]string{1: "Enabled", 2: "Disabled", 3: "Requires approval"}

// Named returns the Constant for an ID, with its label from the given map.
func Named(labels map[int64]string, id int64) Constant {
	label, ok := labels[id]
	if !ok {
		label = unknown
	}
	return Constant{id, label}
}

// Chosen is like Named for an optional ID, where 0 means not set.
func Chosen(labels map[int64]string, id int64) Choice {
	if id == 0 {
		return Choice{nil, unknown}
	}
	return Choice{&id, Named(labels, id).Label}
}

// Spoken returns the Language for an ISO 639 code. An empty code means not set.
func Spoken(code string) Language {
	if code == "" {
		return Language{nil, unknown}
	}
	label, ok := Languages[code]
	if !ok {
		label = code
	}
	return Language{&code, label}
}
