package logqueue

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

func TestStalledReaderLosesTheOldestLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		q := New(w, func(dropped int64) { fmt.Fprintln(w, "dropped", dropped) })
		for i := range 8 {
			fmt.Fprint(q, i, strings.Repeat(" ", bytesMax/4-1))
			synctest.Wait()
		}
		fmt.Fprint(q, "fatal")
		go func() {
			q.Close()
			w.Close()
		}()
		text, _ := io.ReadAll(r)
		if got, want := strings.Join(strings.Fields(string(text)), " "), "0 dropped 4 5 6 7 fatal"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestCloseAbandonsAStalledReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		q := New(w, nil)
		fmt.Fprint(q, "line")
		q.Close()
		r.Close()
		synctest.Wait()
		if lines, _ := q.Dropped(); lines != 1 {
			t.Errorf("got %d dropped lines after a failed write, want 1", lines)
		}
	})
}
