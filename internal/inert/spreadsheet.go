package inert

// Text for spreadsheets.

import (
	"bytes"
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// textMark is the prefix that makes a spreadsheet treat a cell as text.
const textMark = '\''

// isFormula reports whether a spreadsheet may evaluate a CSV cell. Some trim the cell first, and
// East Asian ones also accept the full-width signs.
func isFormula(cell []byte) bool {
	first, _ := utf8.DecodeRune(bytes.TrimLeftFunc(cell, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }))
	return strings.ContainsRune("=+-@＝＋－＠", first)
}

// AppendCell appends text so that no spreadsheet finds a formula in it. In many locales a spreadsheet
// splits CSV at semicolons. It then misses the quotes around a field, so a formula after a semicolon
// or a line break is marked too.
func AppendCell(b, text []byte) []byte {
	if len(text) > 0 && (text[0] == '\r' || text[0] == '\n' || text[0] == '\t' && !isFormula(text[:pieceEnd(text)])) {
		b = append(b, textMark) // some spreadsheets skip these, and evaluate what follows
	}
	for len(text) > 0 {
		end := pieceEnd(text)
		if isFormula(bytes.TrimLeft(text[:end], `"`)) {
			b = append(b, textMark)
		}
		b, text = append(b, text[:end]...), text[end:]
	}
	return b
}

// pieceEnd returns the position after the first semicolon or line break, or the length of text.
func pieceEnd(text []byte) int {
	return cmp.Or(bytes.IndexAny(text, ";\r\n")+1, len(text))
}
