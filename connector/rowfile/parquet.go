package rowfile

// Reads Parquet.

import (
	"io"

	"nyala/store/parquetin"
)

func (r *Reader) openParquet(file *io.SectionReader) error {
	f, err := parquetin.Open(file)
	if err != nil {
		return r.damaged(err)
	}
	rows := &typedRows{Reader: r}
	r.next = func() (Row, error) {
		if err := f.Next(); err == io.EOF {
			return Row{}, err
		} else if err != nil {
			return Row{}, r.damaged(err)
		}
		return rows.nextRow(f.Take)
	}
	return rows.bindFrame(f.Names, f.Metadata(pandasKey), f.Rows())
}
