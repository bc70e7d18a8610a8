package program

import (
	"slices"
	"strings"

	"shoal/internal/catalog/breaktitle"
	"shoal/internal/event/talks"
)

// consent is what a file says about recording a talk that it does not refuse. It is empty if the file
// says nothing.
type consent string

const (
	consentGiven   consent = "given"
	consentUnclear consent = "unclear"
)

const (
	maxRemark       = 500 // as in the rule of statement.Remark
	remarkSeparator = " · "
	// unclearSuffix ends the ID of a talk whose consent is unclear. It reaches the server again even
	// through a client that drops the fields that it does not know.
	unclearSuffix = "-unclear"
)

// statement is what one or more parts of a file say about recording a talk.
type statement struct {
	Consent consent `json:"consent,omitempty" enum:"given,unclear" doc:"What an imported file says about recording. unclear puts the talk in doubt, and given ends that doubt."`
	Remark  string  `json:"consentRemark,omitempty" rule:"line,max=500" doc:"The cells and sentences that make the consent unclear."`
}

func unclear(remark string) statement {
	return statement{Consent: consentUnclear, Remark: cleanText(remark)}
}

// add includes another statement. A yes does not outweigh anything unclear.
func (s *statement) add(other statement) {
	if other.Consent == "" || s.Consent == consentUnclear && strings.Contains(s.Remark, other.Remark) {
		return
	}
	s.Consent = other.Consent
	s.Remark = truncate(joinFilled([]string{s.Remark, other.Remark}, remarkSeparator), maxRemark)
}

// fileTalk is a talk as an import reads it, and as a client sends it to be saved.
type fileTalk struct {
	talks.Talk
	statement
}

// speakerMayRefuse reports whether an entry has a speaker, and a refusal or an unclear remark other than
// a blank cell. Such an entry is a talk, even if it has the title of a break.
func (t fileTalk) speakerMayRefuse() bool {
	hasText := func(remark string) bool { return !strings.HasSuffix(remark, blankCell) }
	hasRemark := t.Consent == consentUnclear && slices.ContainsFunc(strings.Split(t.Remark, remarkSeparator), hasText)
	return breaktitle.NamesSpeaker(t.Speakers) && (t.DoNotRecord || hasRemark)
}

func plainTalks(all []fileTalk) []talks.Talk {
	plain := make([]talks.Talk, len(all))
	for i, t := range all {
		plain[i] = t.Talk
	}
	return plain
}

// stateConsents applies the remarks that belong to no single talk, and asks about the talks whose
// consent is unclear. It must be the import's last step, because it changes their IDs.
func (im *importer) stateConsents() {
	for _, room := range im.Rooms {
		for i := range room.Talks {
			t := &room.Talks[i]
			if t.Consent != consentGiven {
				t.add(im.generalRemarks)
			}
			if im.isRefused[t.ID] {
				t.statement = statement{}
			}
			if t.Consent != consentUnclear || t.DoNotRecord {
				continue
			}
			row := im.rowOf[t.ID]
			im.ask(askConsent, row)
			if at := slices.Index(row.Talks, t.ID); at >= 0 { // an entry for all rooms is listed once
				row.Talks[at] += unclearSuffix
			}
			t.ID += unclearSuffix
		}
	}
	if slices.ContainsFunc(im.Questions, func(q importQuestion) bool { return q.Code == askConsent }) {
		im.Notes = slices.DeleteFunc(im.Notes, func(note string) bool { return note == noteNoOptOut })
	}
}

// removeUnclearSuffixes gives a room's talks the IDs that they have in a file with a clear consent.
func (r *fileRoom) removeUnclearSuffixes() {
	for i := range r.Talks {
		if id, found := strings.CutSuffix(r.Talks[i].ID, unclearSuffix); found {
			r.Talks[i].ID, r.Talks[i].Consent = id, consentUnclear
		}
	}
	for i := range r.BreakChoices {
		r.BreakChoices[i].Talk = strings.TrimSuffix(r.BreakChoices[i].Talk, unclearSuffix)
	}
}
