// Package breaktitle recognizes the breaks in a conference's program by their titles.
//
// A break's title consists of known words, so "Coffee break" is one, and "Coffee chemistry" is not. No
// list is complete, so the form of a title counts too, as in "Health break".
package breaktitle

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"shoal/internal/sys/spelling"
)

// meaning is what a word says about its entry. Greater values are stronger evidence of a break.
type meaning int

const (
	unknownWord     meaning = iota
	talkWord                // makes "Lunch and learn" a talk
	fillerWord              // neutral, as in "Short morning break"
	socialWord              // can also be a speaker's subject
	refreshmentWord         // names a break unless there are unknown words
	pauseWord               // likewise, but may be followed by a remark
	mealWord                // names a break, also beside other things
)

// vocabulary holds words in the UI's languages, as spelling.Plain returns them. A term of two words
// is written as one, as in "coffeebreak".
var vocabulary = indexWords(map[meaning]string{
	mealWord: `lunch luncheon lunchtime lunchbreak breakfast brunch dinner supper coffeebreak teabreak morningtea afternoontea intermission
		mittagspause mittagessen mittagsimbiss kaffeepause teepause fruhstuck fruhstuckspause abendessen essenspause umbaupause
		dejeuner diner souper pausecafe entracte almuerzo desayuno pausacafe pranzo colazione pausacaffe almoco jantar`,
	pauseWord: `break breaks interval recess changeover pause pauze pausen pausa descanso receso intermedio intervallo intervalo`,
	refreshmentWord: `coffee tea refreshment refreshments beverages snack snacks drinks buffet pizza meal
		registration checkin signin arrival arrivals doors doorsopen freetime happyhour openbar banquet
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
	// articles show that a title is a sentence, as in "Take a break".
	articles = strings.Fields(`a an the no your my our der die das ein eine la le les un une el una il o um uma`)
	// idioms have the form of a break's title, but are the subjects of talks.
	idioms = strings.Fields(`prisonbreak jailbreak tiebreak linebreak pagebreak careerbreak taxbreak freelunch`)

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
	words        []string
	strongest    meaning
	hasOtherWord bool // one that is unknown or a talkWord
	hasTalkWord  bool
	isRemark     bool // it follows a preposition
	endsClause   bool // a colon or a dash follows
}

// meaningOf looks a word up. It also knows compounds such as "Getränkepause", except for the Greek ones
// such as "Menopause".
func meaningOf(word string) meaning {
	if m, ok := vocabulary[word]; ok {
		return m
	}
	isCompound := strings.HasSuffix(word, "pause") || strings.HasSuffix(word, "pauze")
	if isCompound && !strings.HasSuffix(word, "opause") {
		return pauseWord
	}
	return unknownWord
}

// hasBreakForm reports whether a phrase is a word for a break or a meal that one unknown word
// describes. That word comes first in "Health break", and last in "Pause santé".
func (p phrase) hasBreakForm() bool {
	unknown := 0
	for _, word := range p.words {
		if meaningOf(word) == unknownWord {
			unknown++
		}
	}
	if unknown != 1 || p.hasTalkWord || slices.Contains(idioms, strings.Join(p.words, "")) {
		return false
	}
	first, last := p.words[0], p.words[len(p.words)-1]
	switch {
	case first == "pause", first == "pausa":
		return true
	case meaningOf(first) == mealWord && len(p.words) == 2:
		return true
	}
	isArticle := func(word string) bool { return slices.Contains(articles, word) }
	return meaningOf(last) >= pauseWord && !slices.ContainsFunc(p.words, isArticle)
}

// splitPhrases splits a title into phrases, and notes what the words of each one mean. A token whose
// spelling.Plain is empty is punctuation.
func splitPhrases(title string) []phrase {
	tokens := titleToken.FindAllString(title, -1)
	phrases := []phrase{{}}
	for i := 0; i < len(tokens); i++ {
		word, last := spelling.Plain(tokens[i]), &phrases[len(phrases)-1]
		// Two words count as one if the vocabulary has them joined, as with "coffee break".
		if word != "" && i+1 < len(tokens) {
			if next := spelling.Plain(tokens[i+1]); next != "" && vocabulary[word+next] > fillerWord {
				word += next
				i++
			}
		}
		switch m := meaningOf(word); {
		case word == "", slices.Contains(conjunctions, word):
			last.endsClause = word == "" && !strings.ContainsAny(tokens[i], "&+,")
			phrases = append(phrases, phrase{})
		case slices.Contains(prepositions, word):
			phrases = append(phrases, phrase{isRemark: true})
		default:
			last.words = append(last.words, word)
			last.strongest = max(last.strongest, m)
			last.hasOtherWord = last.hasOtherWord || m < fillerWord // unknownWord or talkWord
			last.hasTalkWord = last.hasTalkWord || m == talkWord
		}
	}
	return phrases
}

// verdict is what a title says about its entry.
type verdict int

const (
	surelyTalk verdict = iota
	probablyTalk
	probablyBreak
	surelyBreak
)

// IsBreak reports whether an entry with this title and these speakers is a break or a meal.
func IsBreak(title, speakers string) bool { return judgeTitle(title, speakers) >= probablyBreak }

// NamesSpeaker reports whether an entry's speakers are more than a placeholder such as "Everyone".
func NamesSpeaker(speakers string) bool {
	word := spelling.Plain(speakers)
	return word != "" && !slices.Contains(nobody, word)
}

// IsCertain is like IsBreak for an entry that is marked Do not record. One with a speaker may be that
// person's refusal, whatever its title.
func IsCertain(title, speakers string) bool {
	return !NamesSpeaker(speakers) && IsBreak(title, speakers)
}

// IsUnsure reports whether the result of IsBreak is a guess that the user should check.
func IsUnsure(title, speakers string) bool {
	v := judgeTitle(title, speakers)
	return v == probablyTalk || v == probablyBreak
}

// judgeTitle decides from the words of a title whether its entry is a break, and how sure that is.
func judgeTitle(title, speakers string) verdict {
	const maxTitleBytes = 120
	if len(title) > maxTitleBytes {
		return surelyTalk
	}
	if !strings.ContainsFunc(title, unicode.IsLetter) {
		return sureVerdict(strings.ContainsAny(title, "☕🍽🍴🍕🥪"))
	}
	if rest := sideRemark.ReplaceAllString(title, " "); spelling.Plain(rest) != "" {
		title = rest
	}
	hasSpeakers := NamesSpeaker(speakers)
	phrases := splitPhrases(title)
	evidence := weighPhrases(phrases)
	// In the first two cases, the title has neither unknown nor talk words. A social word such as
	// "Networking" then makes it a break, unless there are speakers, whose subject it may be. Any other
	// title needs clearer evidence.
	switch {
	case !evidence.hasOtherWord && hasSpeakers:
		return sureVerdict(evidence.strongest > socialWord)
	case !evidence.hasOtherWord:
		return sureVerdict(evidence.strongest >= socialWord)
	case vocabulary[spelling.Plain(title)] >= pauseWord: // spaced out, as in "L U N C H"
		return surelyBreak
	case evidence.hasClearPhrase && !evidence.hasTalkWord && !hasSpeakers:
		return surelyBreak
	}
	return judgeForm(phrases, hasSpeakers)
}

// titleEvidence is what the phrases of a title say together.
type titleEvidence struct {
	strongest    meaning // among the phrases that are no remarks and have no other words
	hasOtherWord bool    // one that is unknown or a talkWord
	hasTalkWord  bool
	// A clear phrase names a break even beside unknown words: a meal, or a pause that opens the title,
	// as in "Break: visit the stands".
	hasClearPhrase bool
}

func weighPhrases(phrases []phrase) (e titleEvidence) {
	for i, p := range phrases {
		e.hasOtherWord = e.hasOtherWord || p.hasOtherWord
		e.hasTalkWord = e.hasTalkWord || p.hasTalkWord
		if p.hasOtherWord || p.isRemark {
			continue
		}
		e.strongest = max(e.strongest, p.strongest)
		isOpeningPause := i == 0 && p.strongest == pauseWord && p.endsClause
		if p.strongest == mealWord || isOpeningPause {
			e.hasClearPhrase = true
		}
	}
	return e
}

func sureVerdict(isBreak bool) verdict {
	if isBreak {
		return surelyBreak
	}
	return surelyTalk
}

// judgeForm judges a title whose words alone do not make it a break.
func judgeForm(phrases []phrase, hasSpeakers bool) verdict {
	var hasBreakForm, hasSubject, mentionsBreak bool
	for _, p := range phrases {
		mentionsBreak = mentionsBreak || p.strongest >= pauseWord
		switch {
		case p.isRemark:
			hasSubject = hasSubject || p.hasTalkWord
		case p.hasBreakForm():
			hasBreakForm = true
		case p.hasOtherWord:
			hasSubject = true
		}
	}
	switch {
	case hasBreakForm && !hasSubject && !hasSpeakers:
		return probablyBreak
	case hasBreakForm, mentionsBreak && !hasSpeakers:
		return probablyTalk
	}
	return surelyTalk
}

// IsBreakKind reports whether one of an entry's comma-separated types or categories is that of a
// break. It requires a word for a pause or a meal, because a category such as "Networking" or
// "Coffee" may be the subject of talks.
func IsBreakKind(kinds string) bool {
	for kind := range strings.SplitSeq(kinds, ",") {
		namesPause := func(p phrase) bool { return p.strongest >= pauseWord }
		if IsBreak(kind, "") && slices.ContainsFunc(splitPhrases(kind), namesPause) {
			return true
		}
	}
	return false
}
