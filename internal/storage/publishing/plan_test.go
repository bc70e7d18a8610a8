package publishing

import (
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

func TestNextStep(t *testing.T) {
	const public, unlisted, private = catalog.Public, catalog.Unlisted, catalog.Private
	uploading := transfer{Upload: remote.Upload{ID: "u"}}
	arrived := func(p catalog.Privacy, confirmed bool) transfer {
		return transfer{Ref: remote.Ref{ID: "r"}, Privacy: p, Confirmed: confirmed, Playable: true, Listed: true}
	}
	first := func(length time.Duration) excerpt { return excerpt{Session: "s", End: length} }
	sent := func(e excerpt) transfer {
		t := arrived(public, true)
		t.Excerpt = e
		return t
	}
	for name, c := range map[string]struct {
		copy   videoCopy
		source source
		want   step
	}{
		"automatic":                        {videoCopy{}, source{privacy: public, automatic: true}, stepUpload},
		"automatic, but unlisted":          {videoCopy{}, source{privacy: unlisted, automatic: true}, stepForget},
		"no longer automatic":              {videoCopy{transfer: uploading}, source{privacy: public}, stepRemove},
		"removed by the user":              {videoCopy{Excluded: true}, source{privacy: public, automatic: true}, stepNone},
		"chosen while private":             {videoCopy{Chosen: private}, source{privacy: private}, stepUpload},
		"restricted during the upload":     {videoCopy{Chosen: public, transfer: uploading}, source{privacy: private}, stepRemove},
		"chosen, then suspected":           {videoCopy{Chosen: private}, source{privacy: private, marked: true}, stepForget},
		"trimmed during the upload":        {videoCopy{Chosen: public, transfer: uploading}, source{privacy: public, media: "x"}, stepRemove},
		"restricted after a lost reply":    {videoCopy{transfer: arrived(public, false)}, source{privacy: private}, stepRestrict},
		"restriction undone midway":        {videoCopy{transfer: arrived(public, false)}, source{privacy: public}, stepReveal},
		"given a password":                 {videoCopy{transfer: arrived(unlisted, true)}, source{privacy: catalog.PasswordProtected}, stepRestrict},
		"internal stays private":           {videoCopy{transfer: arrived(private, true)}, source{privacy: catalog.Internal}, stepNone},
		"trimmed, then made public":        {videoCopy{transfer: arrived(private, true)}, source{privacy: public, media: "x"}, stepNone},
		"trimmed, then restricted":         {videoCopy{transfer: arrived(public, true)}, source{privacy: private, media: "x"}, stepRestrict},
		"trimmed":                          {videoCopy{transfer: sent(first(10))}, source{privacy: public, media: "x", excerpt: first(5)}, stepRestrict},
		"trimmed after 0.5.0 sent it":      {videoCopy{transfer: arrived(public, true)}, source{privacy: public, media: "x", excerpt: first(5)}, stepRestrict},
		"trim undone":                      {videoCopy{transfer: sent(first(5))}, source{privacy: public, media: "x", excerpt: first(0)}, stepNone},
		"cut moved":                        {videoCopy{transfer: sent(first(0))}, source{privacy: public, media: "x", excerpt: excerpt{Session: "new"}}, stepRestrict},
		"missing after a restore":          {videoCopy{Restored: &restoredCopy{}, transfer: sent(first(0))}, source{}, stepNone},
		"deleted after a restore":          {videoCopy{Restored: &restoredCopy{}, transfer: sent(first(0))}, source{deleted: true}, stepRemove},
		"continued at the same link":       {videoCopy{transfer: sent(first(0))}, source{movedTo: "other"}, stepAdopt},
		"freed before its upload":          {videoCopy{Kept: public}, source{}, stepNone},
		"freed, then dismissed":            {videoCopy{Kept: public, Excluded: true}, source{}, stepForget},
		"restricted, then freed for space": {videoCopy{Kept: private, transfer: arrived(public, true)}, source{}, stepRestrict},
	} {
		it := item{videoCopy: c.copy, source: c.source, to: &destination{Kind: kindPeerTube}}
		if got := it.nextStep(); got != c.want {
			t.Errorf("%s: step %d, want %d", name, got, c.want)
		}
	}
}
