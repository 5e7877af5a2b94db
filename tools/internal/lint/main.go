// Lint checks the rules of docs/internals/style.md that need type information. It runs in the
// module's root directory, and skips tests and tools.
//
// A comment of this form, at the end of a line or alone above it, exempts that line:
//
//	//nyala:allow CHECK the reason
package main

import (
	"fmt"
	"go/ast"
	"maps"
	"os"
	"slices"
	"strings"
)

// reporter receives a violation of a check.
type reporter func(at ast.Node, format string, args ...any)

var checks = map[string]func(*program, reporter){
	"conditions": checkConditions,
	"formats":    checkFormats,
	"kinds":      checkKinds,
	"order":      checkOrder,
	"prose":      checkProse,
}

func main() {
	p, err := load(".")
	if err != nil {
		fmt.Fprintln(os.Stderr, "lint:", err)
		os.Exit(2)
	}
	if findings := lint(p); len(findings) > 0 {
		fmt.Println(strings.Join(findings, "\n"))
		os.Exit(1)
	}
}

// site is a line of a file, as one check sees it.
type site struct {
	file  string
	line  int
	check string
}

func (s site) String() string { return fmt.Sprintf("%s:%d: %s", s.file, s.line, s.check) }

// lint returns the violations, and the exemptions that are not needed.
func lint(p *program) (findings []string) {
	allowed := exemptions(p)
	unused := maps.Clone(allowed)
	for name, check := range checks {
		check(p, func(n ast.Node, format string, args ...any) {
			position := p.positions.Position(n.Pos())
			at := site{position.Filename, position.Line, name}
			delete(unused, at)
			if !allowed[at] {
				findings = append(findings, fmt.Sprintf("%s: %s", at, fmt.Sprintf(format, args...)))
			}
		})
	}
	for at := range unused {
		findings = append(findings, fmt.Sprintf("%s: the exemption is not needed: remove it", at))
	}
	slices.Sort(findings)
	return slices.Compact(findings)
}

// exemptions ignores those without a reason.
func exemptions(p *program) map[site]bool {
	allowed := map[site]bool{}
	for _, f := range p.files {
		for i, line := range strings.Split(f.text, "\n") {
			code, directive, _ := strings.Cut(line, "//nyala:allow ")
			check, reason, _ := strings.Cut(directive, " ")
			if reason == "" {
				continue
			}
			at := site{f.name, i + 1, check}
			if strings.TrimSpace(code) == "" {
				at.line++
			}
			allowed[at] = true
		}
	}
	return allowed
}
