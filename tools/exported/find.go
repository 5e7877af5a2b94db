package exported

// Finds a value in files, for the tests of purges.

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// Holding lists the files below dir that have any of the texts: in their bytes, in base64, or in
// decoded Parquet, Avro or gzip. Files may be written and deleted meanwhile.
func Holding(fsys vfs.FS, dir string, texts ...string) (found []string, _ error) {
	names, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}
	var forms [][]byte
	for _, text := range texts {
		forms = append(forms, []byte(text))
		for skip := range 3 {
			forms = append(forms, base64.StdEncoding.AppendEncode(nil, []byte(text[skip:][:(len(text)-skip)/3*3])))
		}
	}
	for _, name := range names {
		name = path.Join(dir, name)
		if below, err := Holding(fsys, name, texts...); err == nil {
			found = append(found, below...)
			continue
		}
		content, err := vfs.ReadFile(fsys, name)
		if err == nil {
			content, err = withDecoded(content)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if slices.ContainsFunc(forms, func(form []byte) bool { return bytes.Contains(content, form) }) {
			found = append(found, name)
		}
	}
	return found, nil
}

// withDecoded appends the values of a complete Parquet, Avro or gzip file to its content.
func withDecoded(content []byte) ([]byte, error) {
	if r, err := gzip.NewReader(bytes.NewReader(content)); err == nil {
		plain, _ := io.ReadAll(r) // a file that is being written is incomplete
		return append(content, plain...), nil
	}

	avro, magic := bytes.HasPrefix(content, []byte("Obj\x01")), []byte("PAR1")
	if !avro && (len(content) < 12 || !bytes.HasPrefix(content, magic) || !bytes.HasSuffix(content, magic)) {
		return content, nil
	}
	ctx := context.Background()
	p, err := place.Open("/copy", place.Options{FS: vfs.NewMem()})
	if err = errors.Join(err, p.Put(ctx, "file", content)); err != nil {
		return nil, err
	}
	if avro {
		err = records(ctx, p, "file", func(r map[string]any) error { content = fmt.Appendf(content, "%s", r); return nil })
		return content, err
	}
	r, size, err := p.Open(ctx, "file")
	if err != nil {
		return nil, err
	}
	f, err := rowset.OpenReader("file", r, size)
	if err != nil {
		return nil, err
	}
	rows, err := Texts(export.ReadFiles(ctx, p, []string{"file"}, f.Schema().Columns)) // binary values are in base64
	return fmt.Append(content, rows), errors.Join(err, f.Close())
}
