package command

// How lists and descriptions show the bytes in cold storage.

import (
	"fmt"

	"nyala/connector/api"
)

// sizeColumns says which sizes a list shows. A list without cold ranges has only SIZE. Otherwise
// that column is named LOCAL, so that nobody takes it for the size of all rows.
type sizeColumns struct{ cold, pending bool }

// sizeColumnsOf returns the columns for a list of these tables, or of their tablets.
func sizeColumnsOf(tables []api.Table) (c sizeColumns) {
	for _, t := range tables {
		c.pending = c.pending || t.PendingBytes > 0
		c.cold = c.cold || usesColdStorage(t)
	}
	return c
}

// usesColdStorage reports whether a table has bytes in cold storage, or will have some.
func usesColdStorage(t api.Table) bool {
	return t.ColdBytes > 0 || t.Cold != nil && !t.Cold.None
}

func (c sizeColumns) names() []string {
	switch {
	case c.pending:
		return []string{">LOCAL", ">COLD", ">PENDING"}
	case c.cold:
		return []string{">LOCAL", ">COLD"}
	}
	return []string{">SIZE"}
}

func (c sizeColumns) cells(local, cold, pending int64) []any {
	return []any{size(local), size(cold), size(pending)}[:len(c.names())]
}

// unknown returns the cells of a table or tablet whose sizes are not known.
func (c sizeColumns) unknown(text string) []any { return []any{text, text, text}[:len(c.names())] }

// sizeText describes where a table's bytes are.
func sizeText(t api.Table) string {
	if t.ColdBytes == 0 {
		return size(t.Bytes)
	}
	return fmt.Sprintf("%s (%s local, %s cold)", size(t.Bytes+t.ColdBytes), size(t.Bytes), size(t.ColdBytes))
}

// coldText describes a table's cold setting, and what it has yet to move.
func coldText(setting api.Cold, t api.Table) string {
	switch {
	case setting.None && t.ColdBytes > 0:
		return fmt.Sprintf("none; %s has yet to return to the local disks", size(t.ColdBytes))
	case setting.None:
		return "none"
	}
	text := fmt.Sprintf("a range moves %s after its end, to %s", setting.After, setting.To)
	if t.PendingBytes > 0 {
		text += fmt.Sprintf("; %s is due and still local", size(t.PendingBytes))
	}
	return text
}
