package node_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// TestNewerFormatIsNotDamage rewrites each kind of file with a later release's version and valid
// checksums. The node reports the cause, and neither repairs nor renames the file. A start reads no
// key file, so package store tests those.
func TestNewerFormatIsNotDamage(t *testing.T) {
	le := binary.LittleEndian
	sum := func(parts ...[]byte) uint32 {
		return crc32.Checksum(slices.Concat(parts...), crc32.MakeTable(crc32.Castagnoli))
	}
	inCatalog := func(old, new string) func([]byte) []byte {
		return func(b []byte) []byte {
			b = bytes.Replace(b, []byte(old), []byte(new), 1)
			le.PutUint32(b[44:], le.Uint32(b[44:])+uint32(len(new)-len(old))) // the length of the state
			le.PutUint32(b[12:], sum(b[16:]))
			return b
		}
	}
	format := func(n int) string { return fmt.Sprintf(`{"format":%d`, n) }
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithFlushedRows(t, 3, 3)
		defer c.StopAll()
		c.Stop("n2")
		put(t, c.Disks["n2"].Mem, "data/n2/disks.json", []byte(`{"format":1,"working":{}}`))
		for _, kind := range []struct {
			file  string
			newer func([]byte) []byte
		}{
			{`catalog/catalog`, inCatalog(format(catalog.NewestFormat), format(catalog.NewestFormat+1))},
			{`catalog/catalog`, inCatalog(`"nextTable"`, `"nextTally"`)},
			{`catalog/catalog`, func(b []byte) []byte { b[8] = 2; return b }},
			{`node\.json`, func([]byte) []byte { return []byte(`{"format":2,"incarnation":{"id":7}}`) }},
			{`disks\.json`, func([]byte) []byte { return []byte(`{"format":2,"working":[]}`) }},
			{`\.wal`, func(b []byte) []byte {
				if !bytes.HasPrefix(b, []byte("NYALAWAL")) {
					return b
				}
				b[8] = 2
				le.PutUint32(b[12:], sum(b[:12], b[16:(64+24*le.Uint32(b[56:])+4095)&^4095]))
				return b
			}},
			{`manifest`, func(b []byte) []byte {
				end := 24 + le.Uint32(b[16:])
				b[24] = 50
				le.PutUint32(b[20:], sum(b[:20], b[24:end]))
				return b[:(end+7)&^7]
			}},
		} {
			match := regexp.MustCompile(kind.file + "$")
			matching := func() files {
				all := tree(t, c.Disks["n2"].Mem, "data/n2")
				maps.DeleteFunc(all, func(name string, _ []byte) bool { return !match.MatchString(name) })
				return all
			}
			intact := matching()
			for name, data := range intact {
				put(t, c.Disks["n2"].Mem, name, kind.newer(bytes.Clone(data)))
			}
			before := matching()
			if err := c.TryStart("n2"); err == nil {
				c.AwaitReasonOf(c.Nodes["n2"], "written by a newer nyala")
				time.Sleep(2 * time.Second)
				if damaged := c.Nodes["n2"].Replicas.Damaged(); len(damaged) > 0 {
					t.Errorf("%s: taken for damage: %v", kind.file, damaged)
				}
				c.Stop("n2")
			} else if !errors.Is(err, vfs.ErrNewerFormat) || strings.Contains(err.Error(), "damaged") ||
				strings.Contains(err.Error(), "away") {
				t.Errorf("%s: taken for damage: %v", kind.file, err)
			}
			if !maps.EqualFunc(before, matching(), bytes.Equal) {
				t.Errorf("%s: files were changed", kind.file)
			}
			for name, data := range intact {
				put(t, c.Disks["n2"].Mem, name, data)
			}
		}
		c.Start("n2")
		c.Await("n2", 101)
		c.AwaitHealthy("n2")
	})
}
