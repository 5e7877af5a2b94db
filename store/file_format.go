package store

// Chooses the format of new DiskRowSets.

import (
	"nyala/store/internal/disk"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// DefaultFormat returns the format for a table without a setting. A table with time ranges holds
// events, which are scanned. Any other is probably read by key.
func DefaultFormat(s *schema.Schema) rowset.Format {
	if s.Range == nil {
		return rowset.SmallPages
	}
	if kind := s.Columns[s.Range.Column].Type.Kind; kind == schema.Timestamp || kind == schema.Date {
		return rowset.LargePages
	}
	return rowset.SmallPages
}

// format returns the format that this node would propose for a compaction. A flush uses its Basic
// form. Files have the format of their Freeze or Compact.
func (t *Tablet) format() rowset.Format { return t.manager.options.Format(t.spec) }

// outputFS returns the file system for the files of a flush or a compaction. Small pages stay in the
// page cache, because gets would otherwise read them back one by one.
func (t *Tablet) outputFS() vfs.FS {
	if t.format() == rowset.SmallPages {
		return vfs.Buffered(t.fs)
	}
	return t.fs
}

// pickOtherFormat selects one rowset that lacks the tablet's format, or returns nil. An unreadable one
// is left to the scrubber. Larger dictionaries alone are not worth a rewrite.
func (t *Tablet) pickOtherFormat(disks []*disk.RowSet) []*disk.RowSet {
	for _, d := range disks {
		if format, err := d.Format(); err == nil && format.Basic() != t.format().Basic() {
			return []*disk.RowSet{d}
		}
	}
	return nil
}

// appendFormat ends a Freeze or a Compact.
func appendFormat(b []byte, f rowset.Format) []byte {
	if f == rowset.FirstFormat {
		return b
	}
	return append(b, byte(f))
}

// cutFormat removes the output of appendFormat from the end of a command. All other fields have
// multiples of 4 bytes.
func cutFormat(body []byte) (rest []byte, _ rowset.Format) {
	if last := len(body) - 1; last%4 == 0 {
		if format := rowset.Format(body[last]); format != rowset.FirstFormat && format.Valid() {
			return body[:last], format
		}
	}
	return body, rowset.FirstFormat
}

func dumpFormat(f rowset.Format) string {
	if f == rowset.FirstFormat {
		return ""
	}
	return " " + f.String()
}
