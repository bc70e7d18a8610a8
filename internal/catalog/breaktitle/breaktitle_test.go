package breaktitle

import (
	"strings"
	"testing"
)

func TestBreakTitles(t *testing.T) {
	breaks := `Lunch|LUNCH BREAK|Coffee|Coffee-break|Short break|15 min break|Lunch (90 min)|*Tea*|Break 2|☕|☕ Coffee|L U N C H|Morning tea|
		Registration & welcome coffee|Check-in|Doors open|Lunch break + posters|Lunch in the old mill|
		Lunch: soup and bread|Lunch on your own|
		Break - visit the stands|Coffee break sponsored by Example Ltd|Coffee break by Example|Group photo and lunch|Conference dinner|
		Networking|Drinks reception|Intermission|<b>Lunch</b>|Vegan lunch|Coffee in the atrium|Lunch / Mittagessen|
		Pause|Mittagspause|Kaffeepause|Kaffee und Kuchen|Kurze Pause|Gemeinsames Mittagessen|Einlass|Mittagspause in der Mensa|
		Pause-café|Pause déjeuner|Déjeuner|Petit-déjeuner|Pause de midi|Accueil des participants - Café de bienvenue|Repas|Entracte|
		Descanso|Pausa para el café|Almuerzo|Comida|Receso|Acreditaciones|Pausa para comer|
		Pausa caffè|Pausa pranzo|Pranzo|Intervallo|Registrazione dei partecipanti|Intervalo|Almoço|
		Intervalo para o almoço|Café da manhã|Credenciamento`
	for title := range strings.SplitSeq(breaks, "|") {
		if !IsBreak(strings.TrimSpace(title), "") {
			t.Errorf("%q is not recognized as a break", title)
		}
	}
	others := `Breaking the build|Coffee chemistry|Coffee: a history|Tea in China|Break the rules|Break and fix|
		Break-even|Breakout session|Prison break|
		Lunch and learn|Lunch & Learn: Rust|Lunch keynote|No free lunch|Free lunch|Breakfast of champions|
		Python in a lunch break|Pause and reflect|
		Image registration|Networking in Linux|Social media|Closing remarks and lunch|Welcome|Posters|Opening|Day 2|?|Time|
		Menopause|Essen und Klima|Die Pause als Methode|Café scientifique|La pause qui change tout|El descanso del guerrero|
		La chimica del caffè|Intervalo de confiança|Comida y salud`
	for title := range strings.SplitSeq(others, "|") {
		if IsBreak(strings.TrimSpace(title), "") {
			t.Errorf("%q is taken for a break", title)
		}
	}
	for _, tt := range []struct {
		title, speakers string
		want            bool
	}{
		{"Lunch", "Catering team", true},
		{"Networking", "Everyone", true},
		{"Networking", "Computer club", false},
		{"Accueil", "Équipe organisatrice", false},
		{"Lunch: a history", "Food museum", false},
	} {
		if got := IsBreak(tt.title, tt.speakers); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestBreakForms(t *testing.T) {
	for want, titles := range map[verdict]string{
		surelyBreak: "Refreshment break|Getränkepause|Koffiepauze",
		probablyBreak: "Wellness break|Mid-morning nutrition break (15 min)|Yoga break in the park|Gala dinner|Virtual coffee break|" +
			"Health break & posters|Pause gourmande|Pausa de hidratación|Almuerzo ligero",
		probablyTalk: "How to break a build|Take a break|Why builds break|Career break|Health break - Ana Silva",
		surelyTalk:   "Mesh networks|Breaking changes|Tropopause",
	} {
		for title := range strings.SplitSeq(titles, "|") {
			if got := judgeTitle(title, ""); got != want {
				t.Errorf("%q: got verdict %d, want %d", title, got, want)
			}
		}
	}
	if got := judgeTitle("Summer break", "Ana Silva"); got != probablyTalk {
		t.Errorf("with a speaker: got verdict %d", got)
	}
}
