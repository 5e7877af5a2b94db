package rowset

// Tests that errors name the location, the actual value and the expected one.

import (
	"encoding/binary"
	"hash/crc32"
	"regexp"
	"strings"
	"testing"

	"nyala/store/vfs"
)

// wantError checks that an error contains want.
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want one that says %q", err, want)
	}
}

// says checks the form of an error about a damaged part. A library's error may replace the actual
// and expected values.
func says(t *testing.T, err error, begin string) {
	t.Helper()
	text := err.Error()
	if !strings.HasPrefix(text, begin) || strings.Contains(text, "%!") || strings.Contains(text, "<nil>") ||
		!(strings.Contains(text, "got ") && strings.Contains(text, "want ") || strings.Contains(text, " cannot be ")) {
		t.Errorf("got %q, want an error that begins with %q and says what was got and what is wanted", text, begin)
	}
}

// flipped calls try with one bit of each byte of data flipped, one at a time.
func flipped(data []byte, try func()) {
	for i := range data {
		data[i] ^= 1 << (i % 8)
		try()
		data[i] ^= 1 << (i % 8)
	}
}

// TestDamageErrorTexts damages a rowset in several ways, and checks the complete error text.
func TestDamageErrorTexts(t *testing.T) {
	fsys := vfs.NewMem()
	small(t, fsys, "1")
	contents := map[string][]byte{}
	for _, suffix := range []string{ParquetSuffix, KeysSuffix} {
		data, err := vfs.ReadFile(fsys, "1"+suffix)
		if err != nil {
			t.Fatal(err)
		}
		contents[suffix] = data
	}
	flip := func(at int) func([]byte) []byte {
		return func(d []byte) []byte { d[(at+len(d))%len(d)] ^= 1; return d }
	}
	for _, c := range []struct {
		file, want string
		damage     func([]byte) []byte
	}{
		{ParquetSuffix,
			`row group 0: column key_string: page 0 at \d+: (dictionary: at \d+: )?\d+ bytes: got crc \w{8}, want \w{8}: corrupt`,
			flip(20)},
		{ParquetSuffix, `indexes and footer at \d+: got crc \w{8}, want \w{8}: corrupt`, flip(-20)},
		{ParquetSuffix,
			`got "QAR1" at 0, "PAR1" at the end and a footer of \d+ bytes, want a Parquet file, which has "PAR1" at both and a footer of at most \d+: corrupt`, flip(0)},
		{ParquetSuffix, `got its end at 7, want a Parquet file, which has at least 12 bytes: corrupt`,
			func(d []byte) []byte { return d[:7] }},
		{KeysSuffix, `section 0: \d+ bytes at 8: got crc \w{8}, want \w{8}: corrupt`, flip(20)},
		{KeysSuffix, `at 0: got 9 bytes, want a keys file, which begins and ends with ".+": corrupt`,
			func(d []byte) []byte { return d[:9] }},
		{KeysSuffix, `footer at \d+: got crc \w{8}, want \w{8}: corrupt`, flip(-20)},
	} {
		put(t, fsys, "1"+c.file, c.damage(append([]byte{}, contents[c.file]...)))
		err := Verify(fsys, "1")
		if err == nil || !regexp.MustCompile(`^rowset: 1\`+c.file+`: `+c.want+`$`).MatchString(err.Error()) {
			t.Errorf("got %v\nwant %s", err, c.want)
		}
		put(t, fsys, "1"+c.file, contents[c.file])
	}
}

// TestExportErrorTexts flips bits of an exported file, whose footer has no checksum.
func TestExportErrorTexts(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys := vfs.NewMem()
	small(t, fsys, "1")
	data, err := vfs.ReadFile(fsys, "1"+ParquetSuffix)
	if err != nil {
		t.Fatal(err)
	}
	faults := 0
	flipped(data[len(data)-3000:], func() {
		put(t, fsys, "x", data)
		if err := VerifyFile(fsys, "x"); err != nil {
			says(t, err, "rowset: x: ")
			faults++
		}
	})
	if faults < 500 {
		t.Errorf("got %d errors of damaged footers, want hundreds", faults)
	}
}

// TestErrorTextsWithValidChecksums flips bits and recomputes the checksums, as if the writer had
// produced the damage.
func TestErrorTextsWithValidChecksums(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys := vfs.NewMem()
	small(t, fsys, "1")
	r, err := Open(fsys, "1")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	tools, err := newPageTools()
	if err != nil {
		t.Fatal(err)
	}
	defer tools.close()
	faults := 0
	check := func(err error, begin string) {
		if err != nil {
			says(t, err, begin)
			faults++
		}
	}
	for i := range r.Schema().Columns {
		c := newCursor(r.parquet, i, tools, 1)
		c.enterRow(0)
		b, err := c.bytes(0, 1)
		if err != nil {
			t.Fatal(err)
		}
		d := &pageDecoder{pageTools: tools}
		d.retarget(c.leaf())
		flipped(b, func() {
			sum := crc32.Checksum(b, castagnoli)
			check(d.data(b, &sum, c.chunk.meta.Codec, &page{}), "")
			_, err := d.dictionary(b, &sum, c.chunk.meta.Codec)
			check(err, "")
		})
	}
	keys, err := vfs.ReadFile(fsys, "1"+KeysSuffix)
	if err != nil {
		t.Fatal(err)
	}
	index, err := r.keys.loadIndex(r.footer, streaming)
	if err != nil {
		t.Fatal(err)
	}
	end := len(keys) - keysEnd
	footer := keys[end-int(binary.LittleEndian.Uint32(keys[end:])) : end+4]
	for i, s := range r.footer.sections {
		part := keys[s.off : s.off+min(s.size, 300)]
		flipped(part, func() {
			binary.LittleEndian.PutUint32(footer[footerHead+i*sectionEntry+16:], crc32.Checksum(keys[s.off:s.off+s.size+-s.size&7],
				castagnoli))
			binary.LittleEndian.PutUint32(keys[end+4:], crc32.Checksum(footer, castagnoli))
			put(t, fsys, "1"+KeysSuffix, keys)
			check(Verify(fsys, "1"), "rowset: 1.")
			if i == sectionBlocks { // Verify stops at the block's own checksum
				b := keyBlock{data: keys[s.off:][:index.place(1)], rows: keyBlockRows}
				check(b.decode(new(keyList)), "")
			}
		})
		binary.LittleEndian.PutUint32(footer[footerHead+i*sectionEntry+16:], s.crc)
	}
	if faults < 500 {
		t.Errorf("got %d errors, want hundreds", faults)
	}
}
