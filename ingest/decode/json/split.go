package json

// Batches: an array of objects, or objects that follow each other, as in NDJSON.

import (
	"bytes"

	"nyala/ingest/decode"
	"nyala/store/batch"
)

// SplitArrays implements decode.ArraySplitter.
func (d *Decoder) SplitArrays(s []byte, to *decode.Batches) decode.Reason {
	d.listed = nil
	i := len(s) - len(bytes.TrimPrefix(s, []byte(byteOrderMark)))
	if len(s) > headerBytes && s[0] == 0 && (s[headerBytes] == '{' || s[headerBytes] == '[') {
		i = headerBytes
	} else if decode.HasGlueHeader(s) {
		i = decode.GlueBytes
	} else if got, want := otherFormat(s); got != "" {
		d.Fault.Got = got
		return d.Stop(decode.BadSyntax, -1, 0, want)
	}
	s = s[:i+len(bytes.TrimRight(s[i:], " \t\r\n\x00"))]
	path := to.Arrays[0]
	i = decode.Space(s, i)
	if len(path) == 0 && i < len(s) && s[i] == '{' {
		return d.splitLines(s, i, to)
	}
	end, reason := d.splitAt(s, i, path, 0, to)
	if reason == "" && end != len(s) {
		return d.Stop(decode.BadSyntax, -1, end, "nothing after the batch")
	}
	return reason
}

func (d *Decoder) splitLines(s []byte, i int, to *decode.Batches) (reason decode.Reason) {
	for i < len(s) && reason == "" {
		i, reason = d.splitOff(s, i, 1, to)
	}
	return reason
}

// splitAt splits the array of a level, at a path in the value at i. It returns the position of the
// next token.
func (d *Decoder) splitAt(s []byte, i int, path []string, level int, to *decode.Batches) (next int, reason decode.Reason) {
	switch {
	case bytes.HasPrefix(s[i:], []byte("null")):
		return d.skipToken(s, i)
	case i < len(s) && s[i] == '[' && len(path) == 0:
		return d.eachMember(s, i, func(i int) (int, decode.Reason) { return d.splitOff(s, i, level+1, to) })
	case i == len(s) || s[i] != '{' || len(path) == 0:
		if len(path) < len(to.Arrays[level]) && to.Stray() {
			return d.skipToken(s, i)
		}
		return 0, d.NoArray("", i)
	}

	// The members after the array are visited too. The last of duplicate fields should win, but the
	// elements of the first have already been passed on, so a duplicate is rejected.
	found := false
	next, reason = d.eachMember(s, i, func(i int) (int, decode.Reason) {
		name, colon, fault := decode.StringAt(s, i, new([]byte))
		colon = decode.Space(s, colon)
		if fault != "" || colon == len(s) || s[colon] != ':' {
			return 0, d.Stop(decode.BadSyntax, -1, i, "a field name and a colon")
		}
		i = decode.Space(s, colon+1)
		if string(name) != path[0] {
			return d.skipToken(s, i)
		} else if found {
			return 0, d.NoArray("that field twice", i)
		}
		found = true
		return d.splitAt(s, i, path[1:], level, to)
	})
	if reason == "" && !found {
		reason = to.Lacks(level, "an object without that field", i)
	}
	return next, reason
}

// eachMember calls read at each member of the object or array at i. Both return the position of the
// next token.
func (d *Decoder) eachMember(s []byte, i int, read func(int) (int, decode.Reason)) (next int, reason decode.Reason) {
	closer := s[i] + 2 // in ASCII, } is { plus 2, and ] is [ plus 2
	next = decode.Space(s, i+1)
	if next < len(s) && s[next] == closer {
		i = next
	}
	for s[i] != closer {
		if i, reason = read(decode.Space(s, i+1)); reason != "" {
			return 0, reason
		}
		if i == len(s) || (s[i] != ',' && s[i] != closer) {
			return 0, d.Stop(decode.BadSyntax, -1, i, ", or "+string(closer))
		}
	}
	return decode.Space(s, i+1), ""
}

// splitOff adds the value at i to a level, and returns the position of the next token.
func (d *Decoder) splitOff(s []byte, i, level int, to *decode.Batches) (next int, reason decode.Reason) {
	misplaced := i < len(s) && s[i] != '{' && (s[i] != 'n' || level == len(to.Arrays))
	if misplaced && to.Stray() {
		return d.skipToken(s, i)
	}
	if level < len(to.Arrays) {
		next, reason = d.splitAt(s, i, to.Arrays[level], level, to)
	} else {
		next, reason = d.skipToken(s, i)
	}
	if reason != "" {
		return 0, reason
	}
	return next, to.Add(level, decode.Element{Bytes: bytes.TrimRight(s[i:next], " \t\r\n"), At: i})
}

// skipToken returns the position of the token after the value at i, which ReadElement validates.
func (d *Decoder) skipToken(s []byte, i int) (next int, reason decode.Reason) {
	if next, reason = decode.SkipValue(s, i, 1); reason != "" {
		if next, reason = decode.SkipLoose(s, i, 1); reason != "" {
			return 0, d.Stop(reason, -1, i, "")
		}
	}
	return decode.Space(s, next), ""
}

// ReadElement implements decode.ArraySplitter.
func (d *Decoder) ReadElement(e *decode.Element) (batch.Op, decode.Reason) { return d.Value(e.Bytes) }

// adviseRows names the setting for a rejected value, starting at i, that looks like a batch.
func (d *Decoder) adviseRows(s []byte, i int) {
	end, fault := decode.SkipValue(s, i, 0)
	if d.Options.Rows != "" || d.Options.Paths != nil || fault != "" {
		return
	}
	if (s[i] == '[' && IsObject(s[i+1:])) || IsObject(s[end:]) {
		d.Fault.Want += `; a connector with rows: "." reads each object as a row`
	}
}
