package rig

// Archives of folders that an earlier release has written.

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// sizeRecord is the PAX record with a file's full size. An archive omits the zeros at the end of each
// file, because a node allocates its log in segments that are far larger than a test's entries.
const sizeRecord = "NYALA.size"

// Pack writes a folder to a .tar.zst file. It leaves out the files' owners and times.
func Pack(t testing.TB, dir, file string) {
	t.Helper()
	var packed bytes.Buffer
	compressor := Must(zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression)))
	archive := tar.NewWriter(compressor)
	Check(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return archive.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: 0o755})
		}

		content := Must(os.ReadFile(filepath.Join(dir, name)))
		records := map[string]string{sizeRecord: strconv.Itoa(len(content))}
		content = bytes.TrimRight(content, "\x00")
		Check(t, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content)), PAXRecords: records}))
		_, err = archive.Write(content)
		return err
	}))
	Check(t, errors.Join(archive.Close(), compressor.Close()))
	Check(t, os.WriteFile(file, packed.Bytes(), 0o644))
}

// Unpack fills a folder from a file that Pack has written.
func Unpack(t testing.TB, file, dir string) {
	t.Helper()
	packed, err := os.ReadFile(file)
	Check(t, err)
	decompressor := Must(zstd.NewReader(bytes.NewReader(packed)))
	defer decompressor.Close()

	archive := tar.NewReader(decompressor)
	for {
		header, err := archive.Next()
		if err == io.EOF {
			return
		}
		Check(t, err)

		name := filepath.Join(dir, header.Name)
		if header.Typeflag == tar.TypeDir {
			Check(t, os.MkdirAll(name, 0o755))
		} else {
			Check(t, os.WriteFile(name, Must(io.ReadAll(archive)), 0o644))
			Check(t, os.Truncate(name, Must(strconv.ParseInt(header.PAXRecords[sizeRecord], 10, 64))))
		}
	}
}
