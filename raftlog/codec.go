package raftlog

// Encoding of message fields (little-endian) and of response statuses.

import (
	"encoding/binary"
	"errors"
	"fmt"

	"nyala/internal/codes"
)

var errShort = errors.New("raftlog: message: truncated")

// encoder appends little-endian fields. Byte strings have a 4-byte length prefix.
type encoder struct{ b []byte }

func (e *encoder) u8(v uint8)      { e.b = append(e.b, v) }
func (e *encoder) u16(v uint16)    { e.b = binary.LittleEndian.AppendUint16(e.b, v) }
func (e *encoder) u32(v uint32)    { e.b = binary.LittleEndian.AppendUint32(e.b, v) }
func (e *encoder) u64(v uint64)    { e.b = binary.LittleEndian.AppendUint64(e.b, v) }
func (e *encoder) bytes(v []byte)  { e.u32(uint32(len(v))); e.b = append(e.b, v...) }
func (e *encoder) string(v string) { e.u32(uint32(len(v))); e.b = append(e.b, v...) }
func (e *encoder) u64s(values ...uint64) {
	for _, v := range values {
		e.u64(v)
	}
}

func (e *encoder) bool(v bool) {
	if v {
		e.u8(1)
	} else {
		e.u8(0)
	}
}

// decoder reads what encoder wrote. After the first missing field, err is set and all fields read
// as zero.
type decoder struct {
	b   []byte
	err error
}

func (d *decoder) take(n int) []byte {
	if d.err != nil || n < 0 || n > len(d.b) {
		d.err = errShort
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}

// fixed takes the n bytes of a number. After an error they are zero.
func (d *decoder) fixed(n int) []byte {
	if v := d.take(n); v != nil {
		return v
	}
	return make([]byte, n)
}

func (d *decoder) u8() uint8   { return d.fixed(1)[0] }
func (d *decoder) u16() uint16 { return binary.LittleEndian.Uint16(d.fixed(2)) }
func (d *decoder) u32() uint32 { return binary.LittleEndian.Uint32(d.fixed(4)) }
func (d *decoder) u64() uint64 { return binary.LittleEndian.Uint64(d.fixed(8)) }

func (d *decoder) bytes() []byte  { return d.take(int(d.u32())) }
func (d *decoder) string() string { return string(d.bytes()) }
func (d *decoder) bool() bool     { return d.u8() == 1 }

// finish returns an error if the message was too short or too long.
func (d *decoder) finish() error {
	if d.err == nil && len(d.b) > 0 {
		return fmt.Errorf("raftlog: message: %d bytes after the last field", len(d.b))
	}
	return d.err
}

// status is the first byte of every response.
type status uint8

const (
	statusOK          status = 0
	statusError       status = 1 // like those below, followed by a message and a code
	statusUnavailable status = 2 // not executed: not the leader, too busy, or no such group
	statusUnknown     status = 3 // possibly executed
)

// remoteError is a response other than statusOK.
type remoteError struct {
	status status
	cause  error // with its text and its code
}

func (e *remoteError) Error() string { return "raftlog: peer responded: " + e.cause.Error() }
func (e *remoteError) Unwrap() error { return e.cause }

func encodeStatus(s status, text string) []byte {
	if s == statusOK {
		return []byte{byte(s)}
	}
	return encodeError(s, errors.New(text))
}

func encodeError(s status, err error) []byte {
	var e encoder
	e.u8(uint8(s))
	e.string(err.Error())
	e.string(codes.Of(err))
	return e.b
}

func decodeError(d *decoder) error {
	text := d.string()
	code := d.string()
	if code == "" {
		return errors.New(text)
	}
	return codes.Errorf(code, "%s", text)
}

// decodeStatus returns a decoder for the fields after statusOK, or the error that the peer sent.
func decodeStatus(meta []byte) (*decoder, error) {
	d := &decoder{b: meta}
	s := status(d.u8())
	if d.err != nil {
		return nil, d.err
	}
	if s != statusOK {
		return nil, &remoteError{status: s, cause: decodeError(d)}
	}
	return d, nil
}
