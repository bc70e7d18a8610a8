package fsm

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestSum(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var rows [][sha256.Size]byte
	for range 200 {
		var h [sha256.Size]byte
		for i := range h {
			h[i] = byte(r.IntN(4)) * 85 // many carries
		}
		rows = append(rows, h)
	}
	var a, b stateSum
	for _, h := range rows {
		a.add(h)
	}
	r.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	for i, h := range rows {
		b.add(h)
		if i%2 == 0 {
			b.sub(h)
			b.add(h)
		}
	}
	if a != b {
		t.Error("the checksum depends on row order")
	}
	if c, err := parseSum(a.bytes()); c != a || err != nil {
		t.Errorf("the checksum changed in a round trip: %v", err)
	}
	if _, err := parseSum(a.bytes()[1:]); err == nil {
		t.Error("accepted a short checksum")
	}
	for _, h := range rows {
		a.sub(h)
	}
	if a != (stateSum{}) {
		t.Errorf("checksum without rows = %v", a)
	}
}

// TestRowEncoding checks that different rows encode differently, and that equivalent SQLite values
// encode alike.
func TestRowEncoding(t *testing.T) {
	encode := func(table string, values ...any) string {
		t.Helper()
		b, err := appendRow(nil, table, values)
		assert.NoError(t, err)
		return string(b)
	}
	different := []string{
		encode("t"), encode("u"), encode("t", nil), encode("t", nil, nil), encode("t", int64(0)), encode("t", int64(1)), encode("t", int64(-1)), encode("t", 0.5),
		encode("t", -0.5), encode("t", math.Inf(1)), encode("t", ""), encode("t", "0"), encode("t", []byte{}), encode("t", []byte("0")), encode("t", "a", "b"),
		encode("t", "ab", ""), encode("t", "", "ab"), encode("ta", "b"), encode("t", "a\x01tb"), encode("t", []byte("a\x00b")), encode("t", []byte("a")), encode("t", 1e300),
	}
	sorted := slices.Clone(different)
	slices.Sort(sorted)
	if n := len(slices.Compact(sorted)); n != len(different) {
		t.Errorf("%d rows have only %d distinct encodings", len(different), n)
	}
	for i, same := range [][2]string{
		{encode("t", 3.0), encode("t", int64(3))},
		{encode("t", math.Copysign(0, -1)), encode("t", int64(0))},
		{encode("t", "a\x00b"), encode("t", "a")},
		{encode("t", []byte(nil)), encode("t", []byte{})},
	} {
		if same[0] != same[1] {
			t.Errorf("pair %d differs", i)
		}
	}
	if _, err := appendRow(nil, "t", []any{true}); err == nil {
		t.Error("accepted a type that SQLite does not have")
	}
}

// TestSummaryChecksum changes each field that the checksum covers.
func TestSummaryChecksum(t *testing.T) {
	p := checkpoint{applied: 1, time: 2, rowSum: stateSum{3, 4, 5, 6}}
	sum := p.checksum()
	if !p.verify(sum) {
		t.Fatal("the checksum does not verify")
	}
	for i, q := range []checkpoint{{2, 2, p.rowSum}, {1, 3, p.rowSum}, {2, 1, p.rowSum}, {1, 2, stateSum{3, 4, 5, 7}}, {}} {
		if q.verify(sum) {
			t.Errorf("variant %d verifies with the original checksum", i)
		}
	}
	if p.verify(nil) || p.verify(sum[1:]) {
		t.Error("accepted a truncated checksum")
	}
}

func FuzzParseReference(f *testing.F) {
	for _, s := range []string{"SHOALREF1 0\n", "SHOALREF1 18446744073709551615\n", "SHOALREF1 01\n", "SHOALREF1 1", "SHOALREF2 1\n", "", "\n", "SHOALREF1 +1\n"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if index, err := parseReference(s); err == nil && fmt.Sprintf("SHOALREF1 %d\n", index) != s {
			t.Errorf("%q is read as %d", s, index)
		}
	})
}
