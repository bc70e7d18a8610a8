package program

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// The lists below say which texts may be about recording, and which of those are harmless. A word that
// is missing from a list of harmless ones only causes a question.

// sense is a set of things that a word may say about recording.
type sense uint16

const (
	recordingWord  sense = 1 << iota // hardly has another meaning
	mediaWord                        // may be about recording, as "video" and "publish" are
	headingWord                      // a mediaWord that suffices in a heading
	negation                         // also a verb such as "refuse"
	lackWord                         // a negation of only what follows it
	permissionWord                   // a yes below it is a consent
	neutralWord                      // does not change what a heading asks
	subjectWord                      // shows that a sentence says what the talk is about
	otherMatter                      // shows that a cell is about something else, such as equipment
	noteWord                         // heads a column of free text
	answerWord                       // other than a clear yes or no

	topicWord = recordingWord | mediaWord
)

// senses holds words as foldWords returns them.
var senses = indexSenses(map[sense]string{
	recordingWord | permissionWord: `recording recordings recorded filmed filming taped taping videotaped videoed
		aufzeichnung aufzeichnungen aufzeichnen aufgezeichnet aufnahme aufnahmen aufnehmen aufgenommen mitschnitt gefilmt filmen
		videoaufzeichnung videoaufnahme enregistrement enregistrer enregistre enregistree captation filmer filmee
		grabacion grabar grabado grabada gravacao gravar gravado gravada filmar filmado filmada filmagem filmacion
		registrazione registrare registrato registrata ripresa riprese filmare`,
	recordingWord:            `grabaciones grabara grabaran grabe gravacoes gravem chatham`,
	recordingWord | negation: `unrecorded norec norecord norecording novideo dnr`,
	mediaWord | headingWord | permissionWord: `record rec video videos film filme videotape youtube publish vod replay consent consents
		permission optin einwilligung einverstandnis zustimmung freigabe videofreigabe veroffentlichung veroffentlichen
		consentement autorisation publier consentimiento autorizacion publicar consenso liberatoria pubblicare consentimento autorizacao`,
	mediaWord | headingWord:            `privacy gdpr dsgvo rgpd datenschutz waiver embargo embargoed`,
	mediaWord | headingWord | negation: `optout widerspruch`,
	mediaWord | permissionWord: `stream streamed streaming livestream livestreamed broadcast published publication archive archived
		capture captured camera cameras kamera kameras camara camaras telecamere tape veroffentlicht gestreamt
		diffusion diffuse diffuser publie publicado publicada pubblicato`,
	mediaWord | negation:    `private confidential privat vertraulich prive confidentiel privado privada confidencial privato riservato`,
	mediaWord | otherMatter: `photo photos photography foto fotos`,
	negation: `no not never none nor off cannot dont wont nicht kein keine keinen nein pas non aucun aucune jamais
		nunca ninguna niente nessuna nao geen niet ej inte ikke nie refrain avoid stop prohibited forbidden banned
		refuse refuses refusal decline declines objection unwanted verboten untersagt unerwunscht interdit interdite refus
		prohibido prohibida vietato vietata proibido proibida`,
	negation | lackWord:   `without ohne sans sin senza sem`,
	negation | answerWord: `declined refused denied abgelehnt rechazado rifiutato recusado`,
	permissionWord | answerWord: `allowed permitted agreed granted approved signed erlaubt einverstanden autorise
		autorisee permitido permitida
		autorizado autorizada consentita consentito`,
	permissionWord: `ok okay allow allows agree agrees happy public release erlaubnis accord permiso permesso permissao`,
	answerWord:     `pending maybe ausstehend pendiente pendente ja nee nej nei tak nie ano ne kylla ei igen nem evet да нет はい いいえ 是 否`,
	neutralWord: `a the this my your i we you is be being it to for of on and with do can may will given form speaker speakers talk session
		presentation audio optional darf der die zur mit vortrag werden wird ne l d de du la le peut etre se puede el para
		di puo essere alla
		pode ser da`,
	subjectWord: `about how learn learning explain explains cover covers introduction basics techniques tips discuss discusses explore
		uber wie lernen einfuhrung grundlagen comment apprendre como aprender introduccion come imparare introduzione introducao`,
	otherMatter: `projector beamer laptop computer adapter cable hdmi microphone mic mics whiteboard flipchart wifi internet power plays
		equipment slides folien diapositives lunch dinner catering vegetarian vegan hotel travel parking paid fee ticket tickets
		registration registered booking rsvp confirmed bestatigt confirme confirmado confermato accepted informed invited featured
		keynote plenary plenum service sponsor sponsored remote online virtual hybrid beginner beginners kids children accessible
		wheelchair interpreter interpretation translation captions subtitles language level track day capacity seats bio reminder
		erinnerung rappel recordatorio promemoria lembrete recurring cancelled canceled break projecteur proyector proiettore projetor`,
	noteWord: `note notes comment comments remark remarks request requests restriction restrictions wishes info other misc notiz notizen
		bemerkung bemerkungen anmerkung anmerkungen hinweis hinweise kommentar sonstiges remarque remarques commentaire commentaires
		nota notas comentarios observaciones commenti observacoes`,
})

var (
	// recordingStems are parts of a recordingWord in languages with compounds or many endings.
	recordingStems = foldWords(`aufzeichn aufgezeichn aufzuzeichn aufnahme aufzunehm mitschn mitgeschn filmverbot enregistr videoregistr
		opname opgenomen opnemen inspel optagel opptak nagryw nagran tallenn nahrav zaznam запис 録画 撮影 录像 录制 錄影 녹화`)
	// spellings rewrites what would not be one word, after case and accents are removed.
	spellings = strings.NewReplacer("n't", " not", "n’t", " not", "opt out", "optout", "opt-out", "optout", "opted out", "optout",
		"opt_out", "optout", "opt in", "optin", "opt-in", "optin", "🎥", " filming ", "📹", " filming ", "📷", " camera ",
		"🚫", " no ", "❌", " no ", "⛔", " no ")
	link = regexp.MustCompile(`https?://[^\s"<>]+`)
)

func indexSenses(lists map[sense]string) map[string]sense {
	index := map[string]sense{}
	for s, words := range lists {
		for _, word := range foldWords(words) {
			index[word] |= s
		}
	}
	return index
}

// foldWords returns the words of a text in lower case, without accents.
func foldWords(text string) []string {
	text = strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII && unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(text))
	return strings.FieldsFunc(spellings.Replace(text), func(r rune) bool { return !unicode.IsLetter(r) })
}

// wording holds the senses of a text's words, in their order.
type wording []sense

func wordingOf(text string) wording {
	words := foldWords(text)
	w := make(wording, len(words))
	for i, word := range words {
		w[i] = senses[word]
		if w[i] == 0 && slices.ContainsFunc(recordingStems, func(stem string) bool { return strings.Contains(word, stem) }) {
			w[i] = recordingWord
		}
	}
	return w
}

// has reports whether a word has any of the senses.
func (w wording) has(s sense) bool { return w.count(s) > 0 }

func (w wording) count(s sense) (n int) {
	for _, word := range w {
		if word&s != 0 {
			n++
		}
	}
	return n
}

// negates reports whether a negation is near the word at an index. A word such as "private" does not
// negate itself.
func (w wording) negates(i int) bool {
	const wordsBefore, wordsAfter = 5, 3
	if w[i]&recordingWord != 0 && w[i]&negation != 0 {
		return true
	}
	before, after := w[max(0, i-wordsBefore):i], w[i+1:min(len(w), i+1+wordsAfter)]
	return before.has(negation) || after.count(negation) > after.count(lackWord)
}

// negatesTopic reports whether a negation is near any topicWord.
func (w wording) negatesTopic() bool {
	for i, word := range w {
		if word&topicWord != 0 && w.negates(i) {
			return true
		}
	}
	return false
}
