package program

import (
	"maps"
	"slices"
	"strings"

	"shoal/internal/sys/spelling"
)

// column is the meaning of a table's column.
type column int

const (
	titleColumn column = iota
	dateColumn
	startColumn
	endDateColumn
	endColumn
	durationColumn
	zoneColumn
	allDayColumn
	roomColumn
	speakersColumn
	optOutColumn
	consentColumn
	abstractColumn
	kindColumn
	columnCount
)

// These roles say that a column holds no single field of a talk.
const (
	ignoredColumn    = columnCount
	roomTitlesColumn = columnCount + 1 // the titles of one room or day in a grid
)

const maxHeadings = 256

// timingColumns are shared by all rooms of a grid, which is a table with one column of titles per
// room.
var timingColumns = []column{dateColumn, startColumn, endDateColumn, endColumn, durationColumn, zoneColumn}

// headings lists each column's names in the UI's languages, as plainWord returns them. If a table has
// several of them, the earliest in the list counts.
var headings = [columnCount][]string{
	titleColumn: strings.Fields(`talktitle sessiontitle proposaltitle presentationtitle eventtitle title titel titre titulo titolo
		vortragstitel titredelasession titredelaconference titulodelacharla titulodapalestra
		subject talkname sessionname eventname talk topic presentation session event activity summary item agendaitem what
		betreff vortrag thema programmpunkt veranstaltung objet sujet intitule asunto assunto oggetto tema charla ponencia palestra
		intervento activite actividad atividade attivita evento inhalt contenu contenido
		contenuto conteudo program programme programm programa programma name description`),
	dateColumn: strings.Fields(`startdate datestart date sessiondate eventdate datum startdatum beginntam datededebut fecha fechadeinicio
		data datainizio datadiinizio datadeinicio day weekday jour dia giorno tag wochentag`),
	startColumn: strings.Fields(`starttime timestart start starts startsat startdatetime sessionstart eventstart begin begins begintime
		beginn beginntum startzeit anfang heurededebut debut horadeinicio horainicio inicio comienzo orainizio oradiinizio inizio
		time times timeslot datetime dateandtime scheduledat uhrzeit zeit heure ` +
		`horaire horaires hora horario ora orario from von when slot`),
	endDateColumn: strings.Fields(`enddate dateend enddatum endetam datedefin fechadefin datafine datadifine datadetermino`),
	endColumn: strings.Fields(`endtime timeend end ends endsat enddatetime sessionend eventend finish finishtime stop ende endetum endzeit
		heuredefin horadefin horafin fin orafine oradifine fine horadetermino termino fim until to bis`),
	durationColumn: strings.Fields(`duration durationminutes durationmin durationinminutes scheduledduration length lengthinminutes
		minutes mins min dauer minuten duree duracion durata duracao minutos minuti`),
	zoneColumn:   strings.Fields(`timezone tz zeitzone fuseauhoraire zonahoraria fusoorario fusohorario`),
	allDayColumn: strings.Fields(`alldayevent allday ganztagigesereignis`),
	roomColumn: strings.Fields(`room roomname roomlocation raum saal salle sala aula hall stage buhne scene escenario palco
		location venue place where ort lieu lugar ubicacion luogo local`),
	speakersColumn: strings.Fields(`speakers speaker speakernames speakername presenters presenter vortragende referenten referent
		referentin referentinnen sprecher intervenants intervenant orateurs orateur ponentes ponente relatori relatore palestrantes
		palestrante oradores orador authors author performers performer artists artist host who name
		presentedby ledby hostedby facilitator leitung animepar presentepar animateur animatrice presentadopor acuradi apresentadopor`),
	optOutColumn: strings.Fields(`donotrecord dontrecord dontrecordthissession norecording optout recordingoptout nichtaufzeichnen
		nepasenregistrer nograbar nonregistrare naogravar`),
	consentColumn: strings.Fields(`record recorded recording recordingconsent aufzeichnen aufzeichnung enregistrer enregistrement
		grabar grabacion registrare gravar gravacao`),
	abstractColumn: strings.Fields(`abstract talkabstract sessionabstract summary shortdescription description sessiondescription
		talkdescription synopsis zusammenfassung kurzbeschreibung beschreibung resume resumen descripcion riassunto descrizione
		resumo descricao`),
	kindColumn: strings.Fields(`type kind sessiontype eventtype format category categories ` +
		`typ art kategorie categorie tipo categoria formato`),
}

// layout maps the columns that a table has to their positions.
type layout map[column]int

// findColumns interprets a row as headings.
func findColumns(cells []string) layout {
	const maxHeadingBytes = 80
	// positions maps each heading to its column. The cells are read backward, so that the leftmost of
	// two equal headings wins.
	positions := map[string]int{}
	for i, cell := range slices.Backward(cells[:min(len(cells), maxHeadings)]) {
		if len(cell) > maxHeadingBytes {
			continue
		}
		name, _, _ := strings.Cut(cell, "(") // as in "Room (optional)"
		positions[plainWord(name)] = i
		positions[plainWord(cell)] = i
	}
	found, taken := layout{}, map[int]bool{}
	for c := range columnCount {
		for _, name := range headings[c] {
			if i, ok := positions[name]; ok && !taken[i] {
				found[c], taken[i] = i, true
				break
			}
		}
	}
	return found
}

func (l layout) has(c column) bool {
	_, ok := l[c]
	return ok
}

func (l layout) uses(position int) bool {
	return slices.Contains(slices.Collect(maps.Values(l)), position)
}

// isComplete reports whether the columns suffice for a program. A date's cell may hold the time too.
func (l layout) isComplete() bool {
	return l.has(titleColumn) && (l.has(startColumn) || l.has(dateColumn))
}

// plainWord returns the letters and digits of a text in lower case, without accents.
func plainWord(text string) string { return spelling.Plain(text) }

// plainWords returns the words and numbers of a text, each as plainWord returns it.
func plainWords(text string) []string {
	words := dateToken.FindAllString(text, -1)
	for i := range words {
		words[i] = plainWord(words[i])
	}
	return words
}

// isNo reports whether a cell says no.
func isNo(cell string) bool {
	return slices.Contains([]string{"no", "n", "0", "false", "nein", "falsch", "non", "faux", "nao", "falso"}, plainWord(cell))
}

// isMarked reports whether a cell has a mark of any kind, other than a no.
func isMarked(cell string) bool { return cell != "" && cell != "-" && !isNo(cell) }
