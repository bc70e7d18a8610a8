package plugins

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/text/encoding/unicode"

	"shoal/cluster/state"
)

const (
	manifest = `{"name": "hello", "version": "1.0.0", "api": 1, "title": "Héllo", "module": "src/main.js",
"settings": [{"key": "greeting", "type": "text", "default": "Hi"}]}`
	module = `export default () => "é";`
)

type files map[string]string

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (f files) zip() []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(f)) {
		must(must(z.Create(name)).Write([]byte(f[name])))
	}
	must(0, z.Close())
	return b.Bytes()
}

func (f files) tar(first ...*tar.Header) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range first {
		must(0, w.WriteHeader(h))
	}
	for _, name := range slices.Sorted(maps.Keys(f)) {
		must(0, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(f[name]))}))
		must(w.Write([]byte(f[name])))
	}
	must(0, w.Close())
	return b.Bytes()
}

func compress(data []byte) []byte {
	var b bytes.Buffer
	z := must(gzip.NewWriterLevel(&b, gzip.BestSpeed))
	must(z.Write(data))
	must(0, z.Close())
	return b.Bytes()
}

func in(folder string) files {
	return files{folder + "plugin.json": manifest, folder + "src/main.js": module}
}

func (f files) with(name, content string) files {
	f[name] = content
	return f
}

func TestArchiveForms(t *testing.T) {
	want := must(ReadArchive(in("").zip()))
	if len(want.Files) != 1 || string(want.Files["src/main.js"]) != module || want.Manifest.Title["en"] != "Héllo" {
		t.Fatalf("got %+v", want)
	}
	utf16 := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	gitHeader := &tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{"comment": "abc"}}
	for name, archive := range map[string][]byte{
		"wrapping folders": in("hello-main/dist/").with("hello-main/README.md", "x").zip(),
		"Finder":           in("hello/").with("hello/", "").with("__MACOSX/hello/._plugin.json", "\x00").with("hello/.DS_Store", "\x00").zip(),
		"backslashes":      files{`hello\`: "", `hello\plugin.json`: manifest, `hello\src\main.js`: module}.zip(),
		"BOM and CRLF":     files{"plugin.json": "\ufeff" + strings.ReplaceAll(manifest, "\n", "\r\n"), "src/main.js": "\ufeff" + module}.zip(),
		"UTF-16":           files{"Plugin.JSON": must(utf16.String(manifest)), "src/main.js": must(utf16.String(module))}.zip(),
		"dotted path":      in("").with("plugin.json", strings.Replace(manifest, "src/", "./src/", 1)).zip(),
		"nested manifests": in("").with("node_modules/x/plugin.json", "{").with("test/plugin.json", "{").zip(),
		"tar":              in("./").tar(),
		"npm pack":         compress(in("package/").tar()),
		"git archive":      compress(in("hello/").tar(gitHeader)),
		"bsdtar to a pipe": append(compress(in("").with("._plugin.json", "\x00").tar()), make([]byte, 512)...),
	} {
		if got, err := ReadArchive(archive); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestArchiveRefusals(t *testing.T) {
	edited := func(old, replacement string) []byte {
		return in("").with("plugin.json", strings.Replace(manifest, old, replacement, 1)).zip()
	}
	many := in("")
	for i := range maxEntries {
		many[fmt.Sprint(i)] = ""
	}
	whole, zipped := compress(in("").tar()), in("").zip()
	encrypted := bytes.Clone(zipped)
	encrypted[bytes.Index(encrypted, []byte("PK\x01\x02"))+8] |= 1
	link := &tar.Header{Typeflag: tar.TypeSymlink, Name: "src/main.js", Linkname: "other.js"}
	for _, tt := range []struct {
		archive []byte
		want    *state.Refusal
		cause   string
	}{
		{nil, ErrArchive, "empty"},
		{[]byte(module), ErrArchive, "not a zip or tar.gz"},
		{compress([]byte(module)), ErrArchive, "does not contain a tar"},
		{whole[:len(whole)-4], ErrArchive, "damaged or incomplete"},
		{zipped[:len(zipped)/2], ErrArchive, "damaged or incomplete"},
		{encrypted, ErrArchive, "password"},
		{in("").with("../x", "").zip(), ErrArchive, "outside the archive"},
		{make([]byte, MaxArchiveSize+1), ErrTooLarge, "larger than 4 MiB"},
		{compress(in("").with(".git/pack", strings.Repeat("0", maxUnpackedSize)).tar()), ErrTooLarge, "more than 16 MiB"},
		{many.tar(), ErrTooLarge, "more than 2000 entries"},
		{in("").with("src/main.js", strings.Repeat("0", maxInstalledSize)).tar(), ErrTooLarge, "limit is 1024 KiB"},
		{files{"main.js": module}.zip(), ErrNoManifest, "no plugin.json"},
		{files{"plugin.json.txt": manifest}.zip(), ErrNoManifest, "Rename"},
		{files{"package.json": `{"name": "peertube-plugin-x"}`}.zip(), ErrNoManifest, "PeerTube"},
		{files{"hello.zip": string(zipped)}.zip(), ErrNoManifest, "another archive"},
		{in("a/").with("b/plugin.json", manifest).zip(), ErrManifest, "several plugins"},
		{edited(`"Hi"}`, `"Hi"},`), ErrManifest, "line 2"},
		{edited(`"1.0.0"`, `1`), ErrManifest, `"version" cannot be a JSON number`},
		{edited(`"hello"`, `"Hello World"`), ErrManifest, `"name" must be`},
		{edited(`"api": 1`, `"theme": "a.css"`), ErrManifest, `"api" must be 1; set either`},
		{edited(`"Hi"`, `7`), ErrManifest, `"default" must be a string`},
		{edited("é", "\xe9"), ErrManifest, "not UTF-8"},
		{edited(`"api": 1`, `"api": 2`), ErrAPIVersion, "API version 2"},
		{edited("main.js", "Main.js"), ErrFile, "case-sensitive"},
		{files{"plugin.json": manifest}.tar(link), ErrFile, "no such file"},
		{in("").with("src/main.js", "\n").zip(), ErrFile, "is empty"},
	} {
		if _, err := ReadArchive(tt.archive); !errors.Is(err, tt.want) || !strings.Contains(err.Error(), tt.cause) {
			t.Errorf("got %v, want %s with %q", err, tt.want.Code, tt.cause)
		}
	}
}

func FuzzReadArchive(f *testing.F) {
	for _, seed := range [][]byte{in("a/").zip(), in("").tar(), compress(in("").tar()), []byte(manifest)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		// Mutations rarely get past an archive's checksums, so the input is also tried as a manifest.
		for _, archive := range [][]byte{data, in("").with("plugin.json", string(data)).tar()} {
			p, err := ReadArchive(archive)
			if err != nil && !state.IsRefusal(err) {
				t.Fatalf("not a refusal: %v", err)
			}
			if err == nil && len(p.Files[p.Manifest.Module+p.Manifest.Theme]) == 0 {
				t.Fatalf("accepted without its entry file: %+v", p)
			}
		}
	})
}
