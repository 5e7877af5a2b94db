package raftlog

import (
	"io"
	"testing"
	"time"

	"nyala/store/vfs"
)

func TestFilesShareAConnection(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		w.waitLeader()
		if err := vfs.ReplaceFile(w.nodes[1].mem, "data/group-7/small", []byte("rows")); err != nil {
			t.Fatal(err)
		}
		fetch := func(want string, limit int64) any {
			f, err := w.nodes[0].log.Fetch(t.Context(), "n2", 7, "small", 0)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if got, err := io.ReadAll(io.LimitReader(f, limit)); err != nil || string(got) != want {
				t.Fatalf("got %q and %v, want %q", got, err, want)
			}
			return f.(*fileStream).conn
		}
		first := fetch("rows", 10)
		if fetch("ro", 2) != first {
			t.Error("the second file has a new connection")
		}
		if fetch("rows", 10) == first {
			t.Error("the connection of an unfinished file was reused")
		}
		w.nodes[1].stop() // it closes the connection
		w.nodes[1].up(nil)
		fetch("rows", 10)
		time.Sleep(fileIdleMax + time.Second)
		if w.nodes[0].log.idleFiles.take("n2") != nil {
			t.Error("an idle connection stays open")
		}
		w.finish()
	})
}
