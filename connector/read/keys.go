package read

// Divides the keys of a read among its tablets, and passes them to other nodes.

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"net/url"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
)

// tabletOf returns the tablet for a key, or false if the table has no range for it.
func tabletOf(t *catalog.Table, key *query.Key) (catalog.TabletID, bool) {
	p, ok := t.Partition(key.Range)
	if !ok {
		return 0, false
	}
	return p.Tablets[t.Schema.TabletOf(key.Hash, len(p.Tablets))], true
}

// keysByTablet returns the sorted and distinct keys of each tablet, or nil for a plan without keys.
func keysByTablet(t *catalog.Table, plan *query.Plan) map[catalog.TabletID][][]byte {
	if plan.Keys == nil {
		return nil
	}
	all := map[catalog.TabletID][][]byte{}
	for i := range plan.Keys {
		key := &plan.Keys[i]
		if id, ok := tabletOf(t, key); ok && (i == 0 || !bytes.Equal(key.Encoded, plan.Keys[i-1].Encoded)) {
			all[id] = append(all[id], key.Encoded)
		}
	}
	return all
}

// splitKeys returns the keys of one scan, and the rest. Only a get, which needs no order, has a
// rest.
func splitKeys(keys [][]byte) (first, rest [][]byte) {
	size := 0
	for i, key := range keys {
		size += len(key)
		if size > query.KeyBytesMax {
			return keys[:i], keys[i:]
		}
	}
	return keys, nil
}

// setKeys sets a parameter to a list of keys, each of which follows its length.
func setKeys(values url.Values, name string, keys ...[]byte) {
	var all []byte
	for _, key := range keys {
		all = append(binary.AppendUvarint(all, uint64(len(key))), key...)
	}
	if all != nil {
		values.Set(name, base64.RawURLEncoding.EncodeToString(all))
	}
}

// keysOf parses what setKeys wrote.
func keysOf(values url.Values, name string) (keys [][]byte, _ error) {
	all, err := base64.RawURLEncoding.DecodeString(values.Get(name))
	for err == nil && len(all) > 0 {
		size, n := binary.Uvarint(all)
		if n <= 0 || size > uint64(len(all)-n) {
			break
		}
		keys, all = append(keys, append([]byte(nil), all[n:][:size]...)), all[n+int(size):] // an empty bound is nil
	}
	if err != nil || len(all) > 0 {
		return nil, web.BadRequest("%s: want a list of encoded keys", name)
	}
	return keys, nil
}
