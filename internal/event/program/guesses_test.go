package program

import "testing"

func TestGridOfUnknownHeadingsIsQuestioned(t *testing.T) {
	const list = "Klockan,Rubrik,Talare\n9:00,Tides,bob\n10:00,Maps,dan"
	checkReviews(t, []reviewCase{
		{
			file:      list,
			want:      "Rubrik: 17 09:00-10:00 Tides, 17 10:00-10:30 Maps; Talare: 17 09:00-10:00 bob, 17 10:00-10:30 dan",
			questions: "odd_room 2.2 2.3",
		},
		{file: list, query: importQuery{Columns: "2:title,3:speakers"}, want: ": 17 09:00-10:00 Tides (bob), 17 10:00-10:30 Maps (dan)"},
		{
			file:  "Time,Aurora,Main Hall\n9:00,Tides,Maps",
			query: importQuery{Columns: "2:room_titles"},
			want:  "Aurora: 17 09:00-09:30 Tides; Main Hall: 17 09:00-09:30 Maps",
		},
	})
}

func TestUnknownSpeakersColumnIsQuestioned(t *testing.T) {
	const file = "Heure,Titre,Au micro,Notes\n9:00,Marées,Ana,Apporter un câble"
	checkReviews(t, []reviewCase{
		{file: file, want: ": 17 09:00-09:30 Marées", questions: "unknown_column [3]"},
		{file: file, query: importQuery{Columns: "3:speakers"}, want: ": 17 09:00-09:30 Marées (Ana)"},
		{file: file, query: importQuery{Columns: "3:ignored"}, want: ": 17 09:00-09:30 Marées"},
		{file: "Heure,Titre,Animé par\n9:00,Marées,Ana", want: ": 17 09:00-09:30 Marées (Ana)"},
	})
}

func TestDottedDayHeadings(t *testing.T) {
	const twoDays = ": 18 09:00-09:30 Tides, 26 09:00-09:30 Maps"
	checkReviews(t, []reviewCase{
		{file: "Zeit,Titel\nSamstag 18.05\n9:00,Tides\nSonntag 26.05,\n9:00,Maps", want: twoDays},
		{file: "Zeit;Titel\n\"Samstag, 18.05\"\n9.00;Tides\nSonntag, 26.05;\n9.00;Maps", want: twoDays},
		{file: "Tag,Zeit,Titel\nSamstag 18.05,9:00,Tides\nSonntag 26.05,9:00,Maps", want: twoDays},
		{
			file: "Samstag 18.05,Saal 1,Saal 2\n9:00,Tides,Maps\nSonntag 26.05,Saal 1,Saal 2\n9:00,Radios,",
			want: "Saal 1: 18 09:00-09:30 Tides, 26 09:00-09:30 Radios; Saal 2: 18 09:00-09:30 Maps",
		},
		// Here they are times.
		{file: "Start,Titel\nSamstag 18.05,Tides\nSamstag 19.10,Maps", want: ": 18 18:05-19:10 Tides, 18 19:10-19:40 Maps"},
		{
			file: "Start,Ende,Titel\nSamstag 18.05,18.45,Tides\nSamstag 19.00,19.30,Maps",
			want: ": 18 18:05-18:45 Tides, 18 19:00-19:30 Maps",
		},
	})
}

func TestCancellationsAreVisible(t *testing.T) {
	const all = ": 17 09:00-10:00 Tides, 17 10:00-11:00 Maps, 17 11:00-11:30 Radios"
	const status = "Zeit,Titel,Status\n9:00,Tides,ok\n10:00,Maps,ok\n11:00,Radios,"
	checkReviews(t, []reviewCase{
		{file: "Zeit,Titel\n9:00,Tides (entfällt)", want: ": 17 09:00-09:30 Tides (entfällt)", questions: "maybe_cancelled 2"},
		{file: "Zeit,Titel,Notizen\n9:00,Tides,fällt aus", want: ": 17 09:00-09:30 Tides", questions: "maybe_cancelled 2"},
		{file: "Zeit,Titel\n9:00-10:00,Tides\n10:00,entfällt", want: ": 17 09:00-10:00 Tides"},
		{file: status + "entfällt", want: ": 17 09:00-10:00 Tides, 17 10:00-10:30 Maps"},
		{file: status + "entfällt", query: importQuery{Rows: "4:talk"}, want: all},
		{file: status + "inställd", want: all, questions: "maybe_cancelled 4"},
		{
			file:      "Zeit,Titel,Aufzeichnung\n9:00,Tides,ja\n10:00,Maps,entfällt\n11:00,Radios,",
			want:      all,
			questions: "unclear_consent 3 4",
		},
	})
}
