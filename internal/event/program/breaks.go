package program

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"shoal/internal/event/talks"
)

// A break is stored as a talk with DoNotRecord. It is recognized by a title that consists of the words
// below, so that "Coffee break" is one, and "Coffee chemistry" is not.

// meaning is what a word says about its entry. Greater values are stronger evidence of a break.
type meaning int

const (
	unknownWord     meaning = iota
	talkWord                // makes "Lunch and learn" a talk
	fillerWord              // can accompany the following ones
	socialWord              // can also be a speaker's subject
	refreshmentWord         // names a break unless there are unknown words
	pauseWord               // likewise, but may be followed by a remark
	mealWord                // names a break, also beside other things
)

// vocabulary holds words in the UI's languages, as plainWord returns them. Two words may be joined.
var vocabulary = indexWords(map[meaning]string{
	mealWord: `lunch luncheon lunchtime lunchbreak breakfast brunch dinner supper coffeebreak teabreak morningtea afternoontea intermission
		mittagspause mittagessen mittagsimbiss kaffeepause teepause fruhstuck fruhstuckspause abendessen essenspause umbaupause
		dejeuner diner souper pausecafe entracte almuerzo desayuno pausacafe pranzo colazione pausacaffe almoco jantar`,
	pauseWord: `break breaks interval recess changeover pause pausen pausa descanso receso intermedio intervallo intervalo`,
	refreshmentWord: `coffee tea refreshments snack snacks drinks buffet pizza meal registration checkin signin arrival arrivals
		doors doorsopen freetime happyhour openbar banquet
		kaffee tee imbiss mittag essen getranke einlass anmeldung registrierung akkreditierung ankommen ankunft umbau
		cafe repas gouter collation apero aperitif cocktail inscription inscriptions emargement
		comida comer cena merienda refrigerio aperitivo coctel acreditacion acreditaciones registro inscripcion inscripciones
		caffe rinfresco merenda registrazione accoglienza accredito accrediti
		lanche cafezinho coquetel credenciamento credenciacao inscricoes`,
	socialWord: `networking social reception party afterparty gettogether empfang ausklang netzwerken reseautage accueil pot recepcion
		ricevimento recepcao confraternizacao`,
	fillerWord: `a an the of morning afternoon evening midday mid am pm short long quick light ` +
		`small comfort bio stretch first second day time
		min mins minute minutes h hr hrs hour hours welcome conference speakers group photo poster posters exhibition expo sponsor sponsors
		badge badges pickup desk open opens served provided included optional cake biscuits cookies vegan vegetarian
		foyer lobby atrium cafeteria canteen restaurant courtyard garden terrace outside hall room area main
		kurze kleine grosse lange gemeinsames gemeinsamer minuten der die das dem kuchen mensa
		de du des d l la le les petit petite courte midi matin bienvenue libre meridienne participants public croissants
		el los las del para breve corta manana tarde bienvenida asistentes minutos
		il di dei della partecipanti benvenuto libero minuti o os da do dos manha boas vindas livre participantes`,
	talkWord: `talk talks keynote lecture panel workshop seminar tutorial learn session presentation presentations speech remarks opening
		closing discussion demo demos awards concert vortrag vortrage eroffnung begrussung abschluss diskussion
		expose atelier debat ouverture cloture discours charla charlas ponencia taller apertura inauguracion clausura
		intervento saluti chiusura palestra palestras oficina abertura encerramento`,
})

var (
	// conjunctions start another activity, and prepositions a remark on the previous one.
	conjunctions = strings.Fields(`and und et y e ed`)
	prepositions = strings.Fields(`with in at on by for mit im beim avec au dans sur en con al presso com no na em`)

	titleToken = regexp.MustCompile(`[\pL\pM]+|[&+,/]|[:;|–—\n]| -+ `)
	// sideRemark matches text in brackets, HTML tags, and a sponsor's name.
	sideRemark = regexp.MustCompile(`(?i)\([^()]*\)|\[[^\[\]]*\]|</?\w+>|` +
		`\b(sponsored|courtesy|powered|gesponsert|offerte?|offerto|patrocin).*`)
	// nobody is what people write under Speakers for a break.
	nobody = strings.Fields(`all everyone everybody you none na alle tous todos tutti`)
)

func indexWords(lists map[meaning]string) map[string]meaning {
	index := map[string]meaning{}
	for m, words := range lists {
		for word := range strings.FieldsSeq(words) {
			index[word] = m
		}
	}
	return index
}

// phrase is a part of a title, up to a conjunction, a preposition or punctuation.
type phrase struct {
	strongest    meaning
	hasOtherWord bool // one that is unknown or a talkWord
	hasTalkWord  bool
	isRemark     bool // it follows a preposition
	endsClause   bool // a colon or a dash follows
}

// splitPhrases splits a title into phrases, and notes what the words of each one mean. A token whose
// plainWord is empty is punctuation.
func splitPhrases(title string) []phrase {
	tokens := titleToken.FindAllString(title, -1)
	phrases := []phrase{{}}
	for i := 0; i < len(tokens); i++ {
		word, last := plainWord(tokens[i]), &phrases[len(phrases)-1]
		// Two words count as one if the vocabulary has them joined, as with "coffee break".
		if word != "" && i+1 < len(tokens) {
			if next := plainWord(tokens[i+1]); next != "" && vocabulary[word+next] > fillerWord {
				word += next
				i++
			}
		}
		switch m := vocabulary[word]; {
		case word == "", slices.Contains(conjunctions, word):
			last.endsClause = word == "" && !strings.ContainsAny(tokens[i], "&+,")
			phrases = append(phrases, phrase{})
		case slices.Contains(prepositions, word):
			phrases = append(phrases, phrase{isRemark: true})
		default:
			last.strongest = max(last.strongest, m)
			last.hasOtherWord = last.hasOtherWord || m < fillerWord
			last.hasTalkWord = last.hasTalkWord || m == talkWord
		}
	}
	return phrases
}

// isBreak reports whether an entry with this title and these speakers is a break or a meal.
func isBreak(title, speakers string) bool {
	const maxTitleBytes = 120
	if len(title) > maxTitleBytes {
		return false
	}
	if !strings.ContainsFunc(title, unicode.IsLetter) {
		return strings.ContainsAny(title, "☕🍽🍴🍕🥪")
	}
	if rest := sideRemark.ReplaceAllString(title, " "); plainWord(rest) != "" {
		title = rest
	}
	hasSpeakers := plainWord(speakers) != "" && !slices.Contains(nobody, plainWord(speakers))
	var strongest meaning
	// A clear phrase names a break even beside unknown words: a meal, or a pause that opens the title,
	// as in "Break: visit the stands".
	var hasOtherWord, hasTalkWord, hasClearPhrase bool
	for i, p := range splitPhrases(title) {
		hasOtherWord = hasOtherWord || p.hasOtherWord
		hasTalkWord = hasTalkWord || p.hasTalkWord
		if p.hasOtherWord || p.isRemark {
			continue
		}
		strongest = max(strongest, p.strongest)
		hasClearPhrase = hasClearPhrase || p.strongest == mealWord || p.strongest == pauseWord && p.endsClause && i == 0
	}
	// A title with unknown or talk words is a break only on clear evidence. Otherwise a social word
	// such as "Networking" is enough, unless there are speakers, whose subject it may be.
	switch {
	case hasOtherWord:
		isSpacedOut := vocabulary[plainWord(title)] >= pauseWord // as in "L U N C H"
		return hasClearPhrase && !hasTalkWord && !hasSpeakers || isSpacedOut
	case hasSpeakers:
		return strongest > socialWord
	}
	return strongest >= socialWord
}

// isBreakKind reports whether one of an entry's comma-separated types or categories is that of a
// break. It requires a word for a pause or a meal, because a category such as "Networking" or
// "Coffee" may be the subject of talks.
func isBreakKind(kinds string) bool {
	for kind := range strings.SplitSeq(kinds, ",") {
		namesPause := func(p phrase) bool { return p.strongest >= pauseWord }
		if isBreak(kind, "") && slices.ContainsFunc(splitPhrases(kind), namesPause) {
			return true
		}
	}
	return false
}

// IsBreak reports whether an entry of a stored program is a break or a meal. An entry without
// DoNotRecord never is, because the organizer has chosen to record it like a talk.
func IsBreak(t talks.Talk) bool { return t.DoNotRecord && isBreak(t.Title, t.Speakers) }

// findBreaks returns the IDs of the breaks in a stored program.
func findBreaks(all []talks.Talk) []string {
	ids := []string{}
	for _, t := range all {
		if IsBreak(t) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// skipBreaks moves s.Next past any breaks, unless a real talk is running. Without one, the room is
// already in a break, so the crew's next press of Next talk is for a speaker, who must be recorded.
func (s *snapshot) skipBreaks() {
	if s.Next == nil || s.Now != nil && !slices.Contains(s.breaks, s.Now.ID) {
		return
	}
	next := slices.IndexFunc(s.Talks, func(t talks.Talk) bool { return t.ID == s.Next.ID })
	s.Next = nil
	for i := next; i < len(s.Talks) && s.Next == nil; i++ {
		if !slices.Contains(s.breaks, s.Talks[i].ID) {
			s.Next = &s.Talks[i]
		}
	}
}
