package catalog

// Encoding of the complete state.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"nyala/offsets"
	"nyala/store/vfs"
)

const (
	imageMagic   = "NYALACAT"
	imageVersion = 1
	imageHeader  = 56
)

// image is the complete state, as stored in the file and the manifest. doc.go specifies the format.
type image struct {
	durable     Durable
	state       *Snapshot
	checkpoints *offsets.Checkpoints
}

// encode returns the same bytes for the same state on every replica.
func (m image) encode() ([]byte, error) {
	state, err := json.Marshal(m.state)
	if err != nil {
		return nil, fmt.Errorf("catalog: state at %d: %w", m.durable.Index, err)
	}
	checkpoints := m.checkpoints.AppendTo(nil)
	b := make([]byte, 0, imageHeader+len(m.durable.Members)+len(state)+len(checkpoints))
	b = append(b, imageMagic...)
	b = le.AppendUint32(b, imageVersion)
	b = le.AppendUint32(b, 0)
	b = le.AppendUint64(b, m.durable.Index)
	b = le.AppendUint64(b, m.durable.Term)
	b = le.AppendUint64(b, m.durable.MembersIndex)
	b = le.AppendUint32(b, uint32(len(m.durable.Members)))
	b = le.AppendUint32(b, uint32(len(state)))
	b = le.AppendUint32(b, uint32(len(checkpoints)))
	b = le.AppendUint32(b, 0)
	b = append(b, m.durable.Members...)
	b = append(b, state...)
	b = append(b, checkpoints...)
	le.PutUint32(b[12:], imageSum(b))
	return b, nil
}

func imageSum(b []byte) uint32 { return crc32.Checksum(b[16:], castagnoli) }

// parseImage reads what encode wrote. The error is vfs.ErrNewerFormat or ErrCorrupt.
func parseImage(b []byte) (image, error) {
	m, err := readImage(b)
	if errors.Is(err, vfs.ErrNewerFormat) {
		return image{}, err
	}
	if err != nil {
		return image{}, fmt.Errorf("at 0 of %d bytes: %w: %w", len(b), err, ErrCorrupt)
	}
	return m, nil
}

// readImage decodes a file, whose layout is in doc.go. parseImage classifies its errors.
func readImage(b []byte) (image, error) {
	if len(b) < imageHeader || string(b[:8]) != imageMagic {
		return image{}, errors.New("no header")
	}

	// The version comes before the checksum, because a later version computes that differently. Its
	// file must not be reported as corrupt.
	if version := le.Uint32(b[8:]); vfs.NewerVersion(version, imageVersion, imageSum(b) == le.Uint32(b[12:])) {
		return image{}, fmt.Errorf("version %d, want %d: %w", version, imageVersion, vfs.ErrNewerFormat)
	} else if version != imageVersion {
		return image{}, fmt.Errorf("version %d, want %d", version, imageVersion)
	}
	if got, want := imageSum(b), le.Uint32(b[12:]); got != want {
		return image{}, fmt.Errorf("crc %08x, want %08x", got, want)
	}

	// The lengths must add up before they are used to slice the body.
	membersBytes := int64(le.Uint32(b[40:]))
	stateBytes := int64(le.Uint32(b[44:]))
	checkpointsBytes := int64(le.Uint32(b[48:]))
	if want := imageHeader + membersBytes + stateBytes + checkpointsBytes; int64(len(b)) != want {
		return image{}, fmt.Errorf("want %d bytes", want)
	}

	saved := image{durable: Durable{Index: le.Uint64(b[16:]), Term: le.Uint64(b[24:]), MembersIndex: le.Uint64(b[32:])}}
	body := b[imageHeader:]
	if membersBytes > 0 {
		saved.durable.Members = bytes.Clone(body[:membersBytes])
	}
	var err error
	if saved.state, err = parseState(body[membersBytes : membersBytes+stateBytes]); err != nil {
		return image{}, fmt.Errorf("state: %w", err)
	}
	if saved.checkpoints, err = offsets.ParseCheckpoints(body[membersBytes+stateBytes:]); err != nil {
		return image{}, err
	}

	// Nothing in the file can stem from an entry after the last one that it includes.
	if saved.durable.MembersIndex > saved.durable.Index || saved.state.Generation > saved.durable.Index {
		return image{}, fmt.Errorf("index %d is below the members' index %d or the generation %d", saved.durable.Index,
			saved.durable.MembersIndex, saved.state.Generation)
	}
	return saved, nil
}

// parseState parses a state whose checksum is valid. An unknown format or field is therefore not
// corruption.
func parseState(b []byte) (*Snapshot, error) {
	s := &Snapshot{succession: newSuccession()}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	switch err := d.Decode(s); {
	case s.Format > NewestFormat: // it is the first field
		return nil, fmt.Errorf("format %d, want at most %d: %w", s.Format, NewestFormat, vfs.ErrNewerFormat)
	//nyala:allow prose the library has no error type for it
	case err != nil && strings.HasPrefix(err.Error(), "json: unknown field"):
		return nil, fmt.Errorf("%w: %w", err, vfs.ErrNewerFormat)
	case err != nil:
		return nil, err
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, errors.New("trailing data")
	}
	return s, errors.Join(s.Check()...)
}
