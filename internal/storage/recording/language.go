package recording

import (
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/atomicfile"
)

// A language is a rendition with one Opus track. It has the main rendition's segment numbers and
// times, but may lack any segments. Its runs hold either an interpreter's audio or, where nobody
// interpreted, a stand-in for the original; see media.Interpretation.

const languagePrefix = "lang"

// LanguageID returns the rendition of a language tag. The tag is encoded, because a rendition's ID
// has no dashes, and some disks ignore the case of file names.
func LanguageID(code string) media.RenditionID {
	return media.RenditionID(languagePrefix + hex.EncodeToString([]byte(code)))
}

// LanguageCode is the inverse of LanguageID. It returns "" for any other rendition.
func LanguageCode(id media.RenditionID) string {
	encoded, ok := strings.CutPrefix(string(id), languagePrefix)
	if !ok {
		return ""
	}
	code, err := hex.DecodeString(encoded)
	if err != nil {
		return ""
	}
	return string(code)
}

// IsLanguage reports whether a rendition is a recorded language.
func IsLanguage(id media.RenditionID) bool { return LanguageCode(id) != "" }

// isDeleted reports whether a rendition is a language that the recording must no longer show. The
// caller must not hold r.mu.
func (r *Recording) isDeleted(id media.RenditionID) bool {
	isLanguageDeleted := r.Whole().isLanguageDeleted
	return isLanguageDeleted != nil && IsLanguage(id) && isLanguageDeleted(id)
}

// Language describes a language that somebody has interpreted in a recording.
type Language struct {
	ID   media.RenditionID
	Name string // empty unless the owner has named it
	// Interpreted lists the periods with an interpreter, as times in the main rendition's download.
	Interpreted []Period
}

// Period is a range of playback times.
type Period struct{ Start, End time.Duration }

// Languages returns the languages that have an interpreter somewhere in r, ordered by their tags.
func (r *Recording) Languages() ([]Language, error) {
	ids := r.languageIDs()
	if len(ids) == 0 {
		return nil, nil
	}
	main, err := r.planTimeline(media.Main)
	if err != nil {
		return nil, err
	}
	var all []Language
	for _, id := range ids {
		placed, err := r.placeLanguage(main, id)
		if err != nil {
			return nil, err
		}
		periods, err := placed.interpreted()
		if err != nil {
			return nil, err
		}
		if len(periods) > 0 {
			all = append(all, Language{ID: id, Name: placed.name(), Interpreted: periods})
		}
	}
	return all, nil
}

func (r *Recording) languageIDs() []media.RenditionID {
	return slices.DeleteFunc(r.Renditions(), func(id media.RenditionID) bool { return !IsLanguage(id) })
}

// placedLanguage holds the parts of a language's runs that accompany a download's segments.
type placedLanguage struct {
	id     media.RenditionID
	view   *Recording      // has only those parts
	shifts []time.Duration // for each of view.runs, what turns its recorded times into the download's
}

// placeLanguage cuts a language's runs to the pieces of a download of r. A piece is one of the main
// rendition's runs, with its place in the download. The download thus decides what is trimmed or
// missing, and where each segment plays.
func (r *Recording) placeLanguage(download *MP4, id media.RenditionID) (*placedLanguage, error) {
	whole := r.Whole()
	// A run that is only partly covered has no files of its own, so the view reads it through files.
	files := sectionFiles{parent: whole, cuts: map[string]*runCut{}}
	placed := &placedLanguage{id: id, view: &Recording{dir: r.dir, remote: files, parent: whole, section: r.section}}
	runs := whole.Runs(id)
	for i := range download.pieces {
		piece := &download.pieces[i]
		covered := Section{
			From: Position{Epoch: piece.run.Epoch, Number: piece.run.First},
			To:   Position{Epoch: piece.run.Epoch, Number: piece.last.Number + 1},
		}
		for _, run := range runs {
			if run.Epoch != piece.run.Epoch || run.First > piece.last.Number {
				continue
			}
			part, ok, err := whole.cutRun(run, covered)
			if err != nil && !errors.Is(err, ErrDamaged) { // the other runs can still be played
				return nil, err
			}
			if !ok {
				continue
			}
			if part.cut != nil {
				files.cuts[part.Name] = part.cut
			}
			placed.view.runs = append(placed.view.runs, part)
			placed.shifts = append(placed.shifts, piece.shift)
		}
	}
	return placed, nil
}

func (p *placedLanguage) hasInterpreter() bool {
	return slices.ContainsFunc(p.view.runs, func(run Run) bool { return run.Language.Interpreted })
}

// name returns the language's latest name. There must be at least one run.
func (p *placedLanguage) name() string { return p.view.runs[len(p.view.runs)-1].Language.Name }

// interpreted returns the periods that have an interpreter. It joins those that nearly touch.
func (p *placedLanguage) interpreted() ([]Period, error) {
	const maxPause = 250 * time.Millisecond
	var periods []Period
	for i, run := range p.view.runs {
		if !run.Language.Interpreted {
			continue
		}
		extent, err := p.view.ExtentOf(run)
		if err != nil {
			return nil, err
		}
		first, err := p.view.Segments(run, 0, 1)
		if err != nil {
			return nil, err
		}
		start := max(0, first[0].Start+p.shifts[i])
		if n := len(periods); n > 0 && start-periods[n-1].End <= maxPause {
			periods[n-1].End = start + extent.Duration
		} else {
			periods = append(periods, Period{Start: start, End: start + extent.Duration})
		}
	}
	return periods, nil
}

// EraseLanguage removes a language's files from the recording in dir, and reports whether it had any.
// No writer may be active.
func EraseLanguage(dir string, id media.RenditionID) (erased bool, err error) {
	if !IsLanguage(id) {
		return false, errors.New("erase " + string(id) + ": not a language")
	}
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	// The files are sorted by name. Going backwards removes a run's media (.mp4) before its index
	// (.idx), so that media never exists without an index.
	for _, f := range slices.Backward(files) {
		if !strings.HasPrefix(f.Name(), string(id)+"-") && f.Name() != SampleCacheFile(id) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, f.Name())); err != nil {
			return erased, err
		}
		erased = true
	}
	if !erased {
		return false, nil
	}
	return true, atomicfile.Sync(dir)
}
