package memo

import (
	"io"
	"strconv"
	"testing"
	"time"
)

func TestMemo(t *testing.T) {
	t.Parallel()
	m := memo[string, int]{limit: 3}
	if _, ok := m.Get(0, "a"); ok {
		t.Error("an empty cache returned a value")
	}
	m.Put(5, "a", 1)
	m.Put(5, "b", 2)
	if v, ok := m.Get(5, "a"); v != 1 || !ok {
		t.Errorf("%d, %v", v, ok)
	}
	m.Put(4, "a", 9) // read before the change, written after it
	if v, _ := m.Get(5, "a"); v != 1 {
		t.Errorf("an older value replaced a newer one: %d", v)
	}
	for _, index := range []uint64{4, 6} {
		if v, ok := m.Get(index, "a"); ok {
			t.Errorf("index %d returned the value %d cached at index 5", index, v)
		}
	}
	m.Put(6, "c", 3)
	if _, ok := m.Get(6, "a"); ok {
		t.Error("a value of an earlier index stayed")
	}
	for i := range 100 {
		m.Put(6, strconv.Itoa(i), i)
		n := 0
		for range m.values.Range {
			n++
		}
		if n > 3 {
			t.Fatalf("%d values are kept; want 3 at most", n)
		}
	}
}

// The token of a restricted viewer is checked for every chunk, which looks up its user.
func TestMemoHitTakesNoLock(t *testing.T) {
	m := memo[int64, int]{limit: 3}
	m.Put(5, 1000, 1)
	m.mu.Lock()
	defer m.mu.Unlock()
	hit := make(chan bool, 1)
	go func() {
		_, ok := m.Get(5, 1000)
		hit <- ok
	}()
	select {
	case ok := <-hit:
		if !ok {
			t.Error("the value is not cached")
		}
	case <-time.After(20 * time.Second):
		t.Error("Get waits for the mutex")
	}
}

func TestLoad(t *testing.T) {
	c := New[string, int](1)
	reads := 0
	for i, step := range []struct {
		index uint64
		err   error
		want  int
	}{{1, io.EOF, 1}, {1, nil, 2}, {1, nil, 2}, {2, nil, 3}} {
		got, err := Load(c, step.index, "key", func() (int, error) {
			reads++
			return reads, step.err
		})
		if got != step.want || err != step.err {
			t.Errorf("step %d: got %d, %v; want %d, %v", i, got, err, step.want, step.err)
		}
	}
}
