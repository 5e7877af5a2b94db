//go:build external

package scale

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/parquet-go/parquet-go"
)

const (
	erasedName = "zoe@erased.io" // the greatest name, so a file with it has it uncompressed in its statistics
	erasedRows = 20              // spread evenly over the initial rows
)

// members are narrow rows whose key is the number of their record, so that each can be checked alone.
type members struct {
	initial   int64
	all, kept digest // without and after the purge
	purged    bool   // the rows with erasedName are gone; set by the test
}

func membersTable(buckets int) string {
	return fmt.Sprintf("columns: [{name: id, type: int64}, {name: user, type: int64}, {name: name, type: string}], "+
		"primary_key: [id], hash: {buckets: %d}", buckets)
}

func (m *members) row(id int64) (user int64, name string) {
	user = noise(id, 0)
	if step := m.initial / erasedRows; id < step*erasedRows && id%step == 0 {
		return user, erasedName
	}
	return user, "abcdefgh"[user%8:][:1]
}

func (m *members) isLive(id int64) bool {
	_, name := m.row(id)
	return id >= 0 && id < int64(m.all.rows) && (!m.purged || name != erasedName)
}

func (m *members) generate(r *record, i int64) {
	user, name := m.row(i)
	r.integer("id", i)
	r.integer("user", user)
	r.quoted("name", []byte(name))
	m.all.add(r.hash)
	if name != erasedName {
		m.kept.add(r.hash)
	}
}

func (m *members) expected() digest {
	if m.purged {
		return m.kept
	}
	return m.all
}

func (m *members) probe(random int64) (key, int64) {
	id := random % int64(m.all.rows)
	user, _ := m.row(id)
	if m.isLive(id) {
		return key{"id": id}, user
	}
	return key{"id": id}, absent
}

// census checks rows one by one. A digest would not do for a snapshot that was taken during ingestion.
type census struct {
	of   *members
	seen []uint64 // a bit for each id
}

func (m *members) newCensus() *census { return &census{m, make([]uint64, m.all.rows/64+1)} }

func (c *census) has(id int64) bool { return c.seen[id/64]>>(id%64)&1 != 0 }

type member struct {
	ID   int64  `parquet:"id"`
	User int64  `parquet:"user"`
	Name string `parquet:"name"`
}

func (c *census) add(got member) error {
	switch user, name := c.of.row(got.ID); {
	case !c.of.isLive(got.ID) || c.has(got.ID):
		return fmt.Errorf("row %d is a duplicate, or should not exist", got.ID)
	case got.User != user || got.Name != name:
		return fmt.Errorf("got the row %+v, want %d and %q", got, user, name)
	}
	c.seen[got.ID/64] |= 1 << (got.ID % 64)
	return nil
}

func (c *census) addBatch(b arrow.RecordBatch) error {
	ids, users, names := b.Column(0).(*array.Int64), b.Column(1).(*array.Int64), b.Column(2).(*array.String)
	for i, id := range ids.Int64Values() {
		if err := c.add(member{id, users.Value(i), names.Value(i)}); err != nil {
			return err
		}
	}
	return nil
}

// addParquet is an fs.WalkDirFunc that adds the rows of Parquet files.
func (c *census) addParquet(name string, _ fs.DirEntry, err error) error {
	if err != nil || filepath.Ext(name) != ".parquet" {
		return err
	}
	in, err := os.Open(name)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	file, err := parquet.OpenFile(in, info.Size())
	if err != nil {
		return err
	}
	reader, rows := parquet.NewGenericReader[member](file), make([]member, 1024)
	defer reader.Close()
	for err == nil {
		var n int
		n, err = reader.Read(rows)
		for _, row := range rows[:n] {
			if err := c.add(row); err != nil {
				return err
			}
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func (c *census) hasAllBelow(end int64) error {
	for id := range end {
		if !c.has(id) && c.of.isLive(id) {
			return fmt.Errorf("row %d of %d is missing", id, end)
		}
	}
	return nil
}

// filesWith lists the files below a directory whose bytes contain a text.
func filesWith(dir, text string) (found []string, err error) {
	var data bytes.Buffer
	err = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		in, err := os.Open(name)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		defer in.Close()
		data.Reset()
		_, err = data.ReadFrom(in)
		if bytes.Contains(data.Bytes(), []byte(text)) {
			found = append(found, name)
		}
		return err
	})
	return found, err
}
