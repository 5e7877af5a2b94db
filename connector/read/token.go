package read

// The encoding of cursors and of the tokens of resumable scans.

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
)

// encodeToken encodes a struct of fixed size, a key as a JSON object, and a CRC-32 of both. A token
// need not be signed, because a request's parameters can express all that it contains.
func encodeToken(fixed any, key []byte) string {
	all, _ := binary.Append(nil, binary.BigEndian, fixed) // its size is fixed
	all = append(all, key...)
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(all, crc32.ChecksumIEEE(all)))
}

// parseToken is the inverse of encodeToken. key is nil if the token has none.
func parseToken[T any](text string) (fixed T, key []byte, ok bool) {
	all, err := base64.RawURLEncoding.Strict().DecodeString(text)
	end := len(all) - 4
	if err != nil || end < 0 || binary.BigEndian.Uint32(all[end:]) != crc32.ChecksumIEEE(all[:end]) {
		return fixed, nil, false
	}
	n, err := binary.Decode(all[:end], binary.BigEndian, &fixed)
	if n < end {
		key = all[n:end]
	}
	return fixed, key, err == nil
}
