package manifest

// The manifest file, which is appended to and synced, and rewritten when it grows too long.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// FileName is the name of the manifest file in a tablet's directory.
const FileName = "manifest"

// Writer writes a tablet's manifest file: a sequence of 8-byte aligned records. The last record
// is current, together with those that it builds on.
//
//	 0  8  magic "NYMANIF1", or "NYMANIR1" if from another replica (may be ahead of the local log)
//	 8  8  sequence number, the previous record's plus one
//	16  4  length of the body
//	20  4  CRC32C of bytes 0 to 20 and the body
//	24     body: a manifest (manifest.go) or a delta (delta.go), zero-padded to 8 bytes
//
// Each record is synced before the next is written, so only the last one can be torn. A torn record
// was never relied on, and is ignored. Damage that precedes an intact record is corruption. After
// any error, nothing more is appended: the next record is written to a new file, which replaces
// this one.
//
// The first record is a full manifest. The others are deltas, because a manifest lists all files,
// and a large tablet has thousands. Startup reads the entire file, so it is rewritten as one
// full manifest when it grows too long. It is also rewritten when the tablet is closed, as most
// tablets of an old table are.
type Writer struct {
	fs     vfs.FS
	name   string
	file   vfs.File // if nil, the next record replaces the file
	size   int64
	seq    uint64
	full   int64        // size of the newest full manifest record
	before manifestBase // the newest record, on which the next delta builds

	reached   func(Step) // called at each step of an append
	installed bool       // the newest record came from another replica
	newDir    bool       // the name of the tablet's directory is not synced yet
}

// Step is a point in an append at which tests simulate a power loss.
type Step int

// The steps, in order.
const (
	Appending Step = iota // nothing is written yet
	Appended              // the record is written, but not synced
	Synced                // the record is durable
)

const (
	manifestMagic  = "NYMANIF1"
	installedMagic = "NYMANIR1"
	manifestHeader = 24
	manifestGrowth = 32 << 10 // a file is rewritten once it exceeds both this and manifestTimes full manifests
	manifestTimes  = 4
)

// Create returns the Writer for a new tablet, whose directory may not be durable yet. It writes
// nothing before the first Add.
func Create(fsys vfs.FS, dir string, reached func(Step)) *Writer {
	return &Writer{fs: fsys, name: path.Join(dir, FileName), reached: reached, newDir: true}
}

// Open is like Read, but also opens the file for appending.
func Open(fsys vfs.FS, dir string, reached func(Step)) (*Writer, *Manifest, error) {
	last, m, err := readManifest(fsys, dir)
	if err != nil {
		return nil, nil, err
	}
	f := &Writer{fs: fsys, name: path.Join(dir, FileName), seq: last.seq, size: int64(last.end), full: int64(len(last.bodies[0])),
		before: m.base(), reached: reached, installed: last.installed}
	if !last.torn {
		if f.file, err = fsys.OpenFile(f.name); err != nil {
			return nil, nil, fmt.Errorf("store: manifest: %w", err)
		}
	}
	return f, m, nil
}

// Stabilize prepares a file that was just opened for being relied on. m is its newest manifest, and
// first is where the log starts. A failed attempt or a killed process may have left the file's name
// or its last record unsynced, and a power loss would then undo them after the log was truncated.
//
// Reads open thousands of sleeping tablets, so those are not synced. Their logs are truncated
// already, and their next record replaces the file.
func (f *Writer) Stabilize(m *Manifest, first uint64) error {
	if m.Closed != 0 && first > m.Durable.Index {
		return f.Close()
	}
	err := f.fs.SyncDir(path.Dir(f.name))
	if f.file != nil { // otherwise a torn record follows, which was written after a sync
		err = errors.Join(err, f.file.Sync())
	}
	if err != nil {
		return fmt.Errorf("store: manifest %s: %w", f.name, errors.Join(err, f.Close()))
	}
	return nil
}

// Add durably writes m as the newest manifest.
func (f *Writer) Add(m *Manifest) error {
	// See Writer for when the file is replaced. A conversion to deletion files also needs
	// that, because a delta cannot add summaries to the rowsets that exist.
	fullBytes := min(f.full, int64(m.rowSetsBytes())) // compactions shrink it
	isLong := f.size > max(manifestGrowth, manifestTimes*fullBytes)
	converts := m.DeletionFiles != f.before.deletionFiles && len(f.before.rowsets) > 0
	if f.file == nil || isLong || converts || m.Closed != 0 {
		return f.replace(manifestRecord(manifestMagic, f.seq+1, m.AppendTo(nil)), m.base())
	}
	record := manifestRecord(manifestMagic, f.seq+1, m.appendChanges(nil, f.before))

	// After a failure, the end of the file is unknown. Closing it makes the next record replace the
	// file.
	f.reached(Appending)
	_, err := f.file.WriteAt(record, f.size)
	if err == nil {
		f.reached(Appended)
		err = f.file.Sync()
	}
	if err != nil {
		return fmt.Errorf("store: manifest %s at %d: %w", f.name, f.size, errors.Join(err, f.Close()))
	}

	// Only a synced record may be the base of the next delta.
	f.size += int64(len(record))
	f.seq++
	f.before = m.base()
	f.reached(Synced)
	f.installed = false
	return nil
}

// Install durably replaces the file with m, which another replica sent as body.
func (f *Writer) Install(m *Manifest, body []byte) error {
	err := f.replace(manifestRecord(installedMagic, f.seq+1, body), m.base())
	f.installed = f.installed || err == nil
	return err
}

// DropOldRecords rewrites the file with only m, its newest manifest. Earlier records have the least and
// greatest keys of replaced rowsets, which a purge must remove.
func (f *Writer) DropOldRecords(m *Manifest) error {
	if !m.DeletionFiles || f.installed || (f.file != nil && f.size == f.full) {
		return nil
	}
	return f.replace(manifestRecord(manifestMagic, f.seq+1, m.AppendTo(nil)), m.base())
}

// Close closes the file. If another manifest is added, it replaces the file.
func (f *Writer) Close() error {
	if f.file == nil {
		return nil
	}
	file := f.file
	f.file = nil
	return file.Close()
}

// replace writes a new file whose only record is a full manifest.
func (f *Writer) replace(record []byte, before manifestBase) error {
	err := f.Close()
	if err == nil && f.newDir {
		err = f.fs.SyncDir(path.Dir(path.Dir(f.name)))
	}
	if err == nil {
		f.newDir = false
		err = vfs.ReplaceFile(f.fs, f.name, record)
	}
	if err != nil {
		return fmt.Errorf("store: manifest %s: %w", f.name, err)
	}
	f.size, f.full = int64(len(record)), int64(len(record))
	f.before = before
	f.installed = false
	f.seq++
	if f.file, err = f.fs.OpenFile(f.name); err != nil {
		f.file = nil // the record is durable; the next one replaces the file again
	}
	return nil
}

// Install is Writer.Install for a tablet that is not open. Its file may be missing or damaged.
func Install(fsys vfs.FS, dir string, m *Manifest, body []byte) error {
	f := &Writer{fs: fsys, name: path.Join(dir, FileName)}
	if err := f.Install(m, body); err != nil {
		return err
	}
	return f.Close()
}

// Read returns a tablet's newest manifest. If the file is missing, the error wraps fs.ErrNotExist.
func Read(fsys vfs.FS, dir string) (*Manifest, error) {
	_, m, err := readManifest(fsys, dir)
	return m, err
}

// ReadHead is like Read, but omits the rowsets, which is much faster. installed reports that the
// manifest came from another replica.
func ReadHead(fsys vfs.FS, dir string) (m *Manifest, installed bool, err error) {
	last, err := readLast(fsys, dir)
	if err != nil {
		return nil, false, err
	}
	m, err = last.head()
	return m, last.installed, err
}

// DumpFile prints the manifest as of each record of a file.
func DumpFile(fsys vfs.FS, name string, w io.Writer) error {
	b, err := vfs.ReadFile(fsys, name)
	if err != nil {
		return fmt.Errorf("store: manifest: %w", err)
	}
	last, err := readManifests(b)
	var m *Manifest
	for at := 0; at < last.end; {
		seq, body, n := parseManifestRecord(b[at:last.end])
		next, err := m.next(body)
		if err != nil {
			return fmt.Errorf("%s: record %d at %d: %w", name, seq, at, err)
		}
		if _, err := fmt.Fprintf(w, "record %d at %d of %d bytes\n%s", seq, at, n, next); err != nil {
			return err
		}
		m = next
		at += n
	}
	return err
}

// lastManifest is the final state of a manifest file.
type lastManifest struct {
	seq       uint64
	bodies    [][]byte // the newest full manifest and the deltas after it
	at, end   int      // byte range of the last record
	torn      bool     // bytes follow the last record
	installed bool
}

// readManifests returns the last intact record of a manifest file. Any bytes after it are a torn
// write that was never relied on. They are ignored, and replaying the log recreates what they
// contained.
func readManifests(b []byte) (last lastManifest, err error) {
	for last.end < len(b) {
		s, found, n := parseManifestRecord(b[last.end:])
		if found == nil || (last.bodies != nil && s != last.seq+1) {
			break
		}
		if !isChanges(found) {
			last.bodies = last.bodies[:0]
		}
		last.bodies = append(last.bodies, found)
		last.seq = s
		last.installed = string(b[last.end:][:8]) == installedMagic
		last.at, last.end = last.end, last.end+n
	}
	last.torn = last.end < len(b)
	for at := last.end + 8&^7; at < len(b); at += 8 {
		if s, found, _ := parseManifestRecord(b[at:]); found != nil && s > last.seq {
			return last, fmt.Errorf("store: manifest file: damaged at %d, before record %d at %d: %w", last.end, s, at, batch.ErrCorrupt)
		}
	}
	if last.bodies == nil {
		return last, fmt.Errorf("store: manifest file of %d bytes: no intact record at 0: %w", len(b), batch.ErrCorrupt)
	}
	return last, nil
}

// readLast reads the final state of a tablet's manifest file. If the file is missing, the error
// wraps fs.ErrNotExist.
func readLast(fsys vfs.FS, dir string) (last lastManifest, err error) {
	name := path.Join(dir, FileName)
	b, err := vfs.ReadFile(fsys, name)
	if err != nil {
		return last, fmt.Errorf("store: manifest: %w", err)
	}
	if last, err = readManifests(b); err != nil {
		return last, fmt.Errorf("%s: %w", name, err)
	}
	return last, nil
}

// readManifest reads a tablet's newest manifest.
func readManifest(fsys vfs.FS, dir string) (last lastManifest, m *Manifest, err error) {
	if last, err = readLast(fsys, dir); err != nil {
		return last, nil, err
	}
	if m, err = last.manifest(); err != nil {
		return last, nil, fmt.Errorf("%s: record %d at %d: %w", path.Join(dir, FileName), last.seq, last.at, err)
	}
	return last, m, nil
}

// head returns the newest manifest without its rowsets.
func (l *lastManifest) head() (*Manifest, error) {
	r := NewDecoder(l.bodies[len(l.bodies)-1])
	if isChanges(r.b) {
		r.take(4)
	}
	return r.head()
}

func (l *lastManifest) manifest() (m *Manifest, err error) {
	for _, body := range l.bodies {
		if m, err = m.next(body); err != nil {
			return nil, err
		}
	}
	return m, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func manifestRecord(magic string, seq uint64, body []byte) []byte {
	b := append(make([]byte, 0, manifestHeader+len(body)+8), magic...)
	b = binary.LittleEndian.AppendUint64(b, seq)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(body)))
	crc := crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, body)
	b = append(binary.LittleEndian.AppendUint32(b, crc), body...)
	return append(b, make([]byte, -len(b)&7)...)
}

// parseManifestRecord returns the record at the start of b. body is nil if there is no valid one.
func parseManifestRecord(b []byte) (seq uint64, body []byte, size int) {
	if len(b) < manifestHeader || (string(b[:8]) != manifestMagic && string(b[:8]) != installedMagic) {
		return 0, nil, 0
	}
	n := int(binary.LittleEndian.Uint32(b[16:]))
	if n > len(b)-manifestHeader {
		return 0, nil, 0
	}
	body = b[manifestHeader : manifestHeader+n : manifestHeader+n]
	if crc32.Update(crc32.Checksum(b[:20], castagnoli), castagnoli, body) != binary.LittleEndian.Uint32(b[20:]) {
		return 0, nil, 0
	}
	return binary.LittleEndian.Uint64(b[8:]), body, min((manifestHeader+n+7)&^7, len(b))
}
