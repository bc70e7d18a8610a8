package charset

import (
	"strings"
	"testing"
	"unicode/utf8"

	"shoal/internal/testkit/assert"
)

func encode(t *testing.T, name, text string) []byte {
	t.Helper()
	data, err := lookUpCharset(name).NewEncoder().Bytes([]byte(text))
	assert.NoError(t, err)
	return data
}

func TestGuess(t *testing.T) {
	for name, texts := range map[string][]string{
		"cp1252":   {"Café für alle", "Só você amanhã", "Søren & Zoë - Blå", "„Fuß“ – Größe", "Niña - ¿qué pasó?"},
		"cp1250":   {"Zespół Łąka - Pieśń o świcie", "Jiří - Příliš žluťoučký kůň"},
		"cp1251":   {"Северный ветер - Дорога домой", "DJ Trio - Зимняя ночь в городе (Radio Edit)", "Тихі води - Пісня про літо"},
		"koi8-r":   {"Северный ветер - Дорога домой"},
		"cp1253":   {"Βόρειος άνεμος - Ο δρόμος για το σπίτι"},
		"cp1254":   {"Çağrı Işık - Dağların şarkısı"},
		"cp1255":   {"רוח צפונית - הדרך הביתה שלנו"},
		"cp1256":   {"رياح الشمال - الطريق إلى البيت"},
		"utf-16le": {"Café", "\ufeffДорога"},
		"utf-16be": {"Café", "\ufeffДорога"},
		"utf-8":    {"", "\ufeff東京 \ufffd"},
	} {
		for _, text := range texts {
			got, sure := Guess(encode(t, name, text))
			if want := strings.TrimPrefix(text, "\ufeff"); got != want || !sure {
				t.Errorf("%s: got %q, %v; want %q", name, got, sure, want)
			}
		}
	}
}

func TestMacRomanAndWindows(t *testing.T) {
	for _, text := range []string{
		"Séance plénière à l’hôtel", "L’école", "l’été", "Eröffnung", "Hörsaal", "Größe für alle", "Straße", "Inauguración", "Mañana",
		"Sessão de abertura", "Pausa caffè", "Attività", "What’s new", "Tides – and maps", "“Quoted”", "Café",
	} {
		for _, name := range []string{"macintosh", "cp1252"} {
			for _, lineEnding := range []string{"\r", "\n", "\r\n"} {
				want := "Title" + lineEnding + text + lineEnding
				if got := Decode(encode(t, name, want)); got != want {
					t.Errorf("%s: got %q, want %q", name, got, want)
				}
			}
		}
	}
	// Only the line ending tells this from "Mar’a".
	if got := Decode(encode(t, "macintosh", "María\r")); got != "María\r" {
		t.Errorf("got %q", got)
	}
}

func TestGuessAdmitsDoubt(t *testing.T) {
	for name, text := range map[string]string{"gbk": "北风 - 回家的路", "sjis": "北風 - 東京の夜", "euc-kr": "서울의 밤", "cp1250": "Noć"} {
		if got, sure := Guess(encode(t, name, text)); sure {
			t.Errorf("%s: %q is reported as certain", name, got)
		}
	}
}

func TestStrayBytes(t *testing.T) {
	for raw, want := range map[string]string{
		"Café für alle \xc3\nHörsaal":  "Café für alle Ã\nHörsaal",
		"Łuk \xe2\x80\n":               "Łuk â€\n",
		"Дорога домо\xd0":              "Дорога домо",
		"Hörsaal: \xe9t\xe9 \xe0 Nice": "Hörsaal: été à Nice",
	} {
		if got := Decode([]byte(raw)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := DecodeDeclared([]byte("für \x96 Café"), "ISO-8859-1"); got != "für – Café" {
		t.Errorf("with a wrong declaration: got %q", got)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\xff\xfeA\x00"), "utf-16")
	f.Add([]byte("\xef\xbb\xbf\xc4\xee\xec Caf\xc3"), "gbk")
	f.Fuzz(func(t *testing.T, data []byte, name string) {
		tag := string(data)
		RepairTags(name, &tag)
		for _, text := range []string{Decode(data), DecodeDeclared(data, name), tag} {
			if !utf8.ValidString(text) {
				t.Errorf("got %q", text)
			}
		}
	})
}
