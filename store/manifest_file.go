package store

// The manifest file, which is appended to and synced, and rewritten when it grows too long.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path"

	"nyala/store/batch"
	"nyala/store/vfs"
)

const manifestName = "manifest"

// manifestFile is a tablet's manifest file: a sequence of 8-byte aligned records. The last record
// is current, together with those that it builds on.
//
//	 0  8  magic "NYMANIF1", or "NYMANIR1" if from another replica (may be ahead of the local log)
//	 8  8  sequence number, the previous record's plus one
//	16  4  length of the body
//	20  4  CRC32C of bytes 0 to 20 and the body
//	24     body: a manifest (manifest.go) or a delta (manifest_changes.go), zero-padded to 8 bytes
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
type manifestFile struct {
	fs     vfs.FS
	name   string
	file   vfs.File // if nil, the next record replaces the file
	size   int64
	seq    uint64
	full   int64        // size of the newest full manifest record
	before manifestBase // the newest record, on which the next delta builds

	reached   func(Point)
	changes   func() bool // reports whether deltas may be written instead of full manifests
	installed bool        // the newest record came from another replica
	newDir    bool        // the name of the tablet's directory is not synced yet
}

const (
	manifestMagic  = "NYMANIF1"
	installedMagic = "NYMANIR1"
	manifestHeader = 24
	manifestGrowth = 32 << 10 // a file is rewritten once it exceeds both this and manifestTimes full manifests
	manifestTimes  = 4
)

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
	name := path.Join(dir, manifestName)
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
func readManifest(fsys vfs.FS, dir string) (last lastManifest, m *manifest, err error) {
	if last, err = readLast(fsys, dir); err != nil {
		return last, nil, err
	}
	if m, err = last.manifest(); err != nil {
		return last, nil, fmt.Errorf("%s: record %d at %d: %w", path.Join(dir, manifestName), last.seq, last.at, err)
	}
	return last, m, nil
}

// head returns the newest manifest without its rowsets.
func (l *lastManifest) head() (*manifest, error) {
	r := &reader{b: l.bodies[len(l.bodies)-1]}
	if isChanges(r.b) {
		r.take(4)
	}
	return r.head()
}

func (l *lastManifest) manifest() (m *manifest, err error) {
	for _, body := range l.bodies {
		if m, err = m.next(body); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// openManifest is like readManifest, but also opens the file for appending.
func openManifest(fsys vfs.FS, dir string) (*manifestFile, *manifest, error) {
	last, m, err := readManifest(fsys, dir)
	if err != nil {
		return nil, nil, err
	}
	f := &manifestFile{fs: fsys, name: path.Join(dir, manifestName), seq: last.seq, size: int64(last.end), full: int64(len(last.bodies[0])),
		before: m.base(), installed: last.installed}
	if !last.torn {
		if f.file, err = fsys.OpenFile(f.name); err != nil {
			return nil, nil, fmt.Errorf("store: manifest: %w", err)
		}
	}
	return f, m, nil
}

// stabilize prepares a file that was just opened for being relied on. m is its newest manifest, and
// first is where the log starts. A failed attempt or a killed process may have left the file's name
// or its last record unsynced, and a power loss would then undo them after the log was truncated.
//
// Reads open thousands of sleeping tablets, so those are not synced. Their logs are truncated
// already, and their next record replaces the file.
func (f *manifestFile) stabilize(m *manifest, first uint64) error {
	if m.closed != 0 && first > m.durable.Index {
		return f.close()
	}
	err := f.fs.SyncDir(path.Dir(f.name))
	if f.file != nil { // otherwise a torn record follows, which was written after a sync
		err = errors.Join(err, f.file.Sync())
	}
	if err != nil {
		return fmt.Errorf("store: manifest %s: %w", f.name, errors.Join(err, f.close()))
	}
	return nil
}

// add durably writes m as the newest manifest.
func (f *manifestFile) add(m *manifest) error {
	// See manifestFile for when the file is replaced. A conversion to deletion files also needs
	// that, because a delta cannot add summaries to the rowsets that exist.
	fullBytes := min(f.full, int64(m.rowSetsBytes())) // compactions shrink it
	isLong := f.size > max(manifestGrowth, manifestTimes*fullBytes)
	converts := m.deletionFiles != f.before.deletionFiles && len(f.before.rowsets) > 0
	rewrite := f.file == nil || isLong || converts || m.closed != 0

	var body []byte
	isFull := rewrite || !f.changes()
	if isFull {
		body = m.appendTo(nil)
	} else {
		body = m.appendChanges(nil, f.before)
	}
	record := manifestRecord(manifestMagic, f.seq+1, body)
	base := m.base()
	if rewrite {
		return f.replace(record, base)
	}

	// After a failure, the end of the file is unknown. Closing it makes the next record replace the
	// file.
	f.reached(ManifestAppending)
	_, err := f.file.WriteAt(record, f.size)
	if err == nil {
		f.reached(ManifestAppended)
		err = f.file.Sync()
	}
	if err != nil {
		return fmt.Errorf("store: manifest %s at %d: %w", f.name, f.size, errors.Join(err, f.close()))
	}

	// Only a synced record may be the base of the next delta.
	f.size += int64(len(record))
	f.seq++
	f.before = base
	if isFull {
		f.full = int64(len(record))
	}
	f.reached(ManifestSynced)
	f.installed = false
	return nil
}

// install durably replaces the file with m, which another replica sent as body.
func (f *manifestFile) install(m *manifest, body []byte) error {
	err := f.replace(manifestRecord(installedMagic, f.seq+1, body), m.base())
	f.installed = f.installed || err == nil
	return err
}

// dropOldRecords rewrites the file with only m, its newest manifest. Earlier records have the least and
// greatest keys of replaced rowsets, which a purge must remove.
func (f *manifestFile) dropOldRecords(m *manifest) error {
	if !m.deletionFiles || f.installed || (f.file != nil && f.size == f.full) {
		return nil
	}
	return f.replace(manifestRecord(manifestMagic, f.seq+1, m.appendTo(nil)), m.base())
}

// replace writes a new file whose only record is a full manifest.
func (f *manifestFile) replace(record []byte, before manifestBase) error {
	err := f.close()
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

func (f *manifestFile) close() error {
	if f.file == nil {
		return nil
	}
	file := f.file
	f.file = nil
	return file.Close()
}
