package repo

import (
	"strings"
	"testing"
)

// The first comment of every file says what the file is for. It is the package's comment, or stands
// between the package clause and the first declaration, with an empty line after it.
//
//nyala:slow
func TestStyleOfFirstComments(t *testing.T) {
	files, _ := sourceFiles(t)
	for _, f := range files {
		if !f.test && head(f) == "" {
			t.Errorf("%s: write a comment below its package clause that says what the file is for", f.name)
		}
	}
}

func head(f sourceFile) string {
	if f.Doc != nil {
		return strings.TrimSpace(f.Doc.Text())
	}
	for _, c := range f.Comments {
		if c.Pos() < f.Package {
			continue // a build constraint
		}
		if len(f.Decls) > 0 && c.End() >= f.Decls[0].Pos()-1 {
			return "" // the comment of the first declaration
		}
		return strings.TrimSpace(c.Text())
	}
	return ""
}
