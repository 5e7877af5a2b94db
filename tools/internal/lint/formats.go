package main

// Rejects decisions by the names of record formats.

import (
	"go/ast"
	"go/types"
)

// checkFormats rejects decisions by the name of a record format. The exempt files map names to
// decoders, and records to names.
func checkFormats(p *program, report reporter) {
	field, named := p.lookup("ingest/decode", "Options", "Format"), p.lookup("configs", "Format").Type()
	for m := range p.matches("ingest/internal/convert/formats.go", "connector/infer/format.go") {
		text := m.text
		if conversion, ok := text.(*ast.CallExpr); ok && p.Types[conversion.Fun].IsType() {
			text = conversion.Args[0]
		}
		isFormat := p.named(text) == field || types.Identical(p.TypeOf(text), named)
		if isFormat && (m.search || p.constantText(m.pattern) != "") {
			report(m.text, "decides by the name of a record format: use a property of package recordformat")
		}
	}
}
