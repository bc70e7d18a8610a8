package icecast

import (
	"strings"
	"testing"
)

func TestTitleCharsets(t *testing.T) {
	for _, c := range []struct{ names, escaped, want string }{
		{"Shift_JIS SJIS CP932 shift-jis", "%93%8C%8B%9E%82%CC%96%E9", "東京の夜"},
		{"EUC-JP eucJP", "%C5%EC%B5%FE%A4%CE%CC%EB", "東京の夜"},
		{"ISO-2022-JP", "%1B%24BEl5~%1B%28B", "東京"},
		{"GBK GB2312 GB18030 CP936", "%B1%B1%BE%A9%D6%AE%D2%B9", "北京之夜"},
		{"Big5 CP950", "%A5x%A5_%A4%A7%A9%5D", "台北之夜"},
		{"EUC-KR CP949", "%BC%AD%BF%EF%C0%C7%20%B9%E3", "서울의 밤"},
		{"CP1251 windows1251 WIN-1251", "%C2%E5%F7%E5%F0", "Вечер"},
		{"KOI8-R koi8r", "%F7%C5%DE%C5%D2", "Вечер"},
		{"latin2 ISO-8859-2 ISO8859_2", "%A3%F3d%BC", "Łódź"},
		{"CP850 IBM850", "%90t%82", "Été"},
		{"UTF-16", "%FF%FE%C9%00t%00%E9%00", "Été"},
		{"UTF-16BE", "%00L%00i%00v%00e", "Live"},
		{"latin1 ISO8859_1 UTF8 unknown ISO-2022-KR", "%C9t%E9%92s", "Été’s"},
	} {
		for name := range strings.FieldsSeq(c.names) {
			got, _ := parseTitle("mode=updinfo&charset=" + name + "&artist=" + c.escaped + "&title=" + c.escaped)
			if want := c.want + " - " + c.want; got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}
