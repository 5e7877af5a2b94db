package console

// The page at /, the login form, and the static files.

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"path"
	"time"

	"github.com/dustin/go-humanize"

	"nyala/connector/api"
	"nyala/connector/internal/http/manual"
	"nyala/connector/web"
)

// policy allows only the node's own files. Trusted Types make every assignment of HTML an error.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// reasonsMax bounds the page of a cluster that has a reason for each of thousands of tablets.
const reasonsMax = 100

//go:embed *.html static
var files embed.FS

var functions = template.FuncMap{"count": humanize.Comma, "withLinks": withLinks}

var pages = template.Must(template.New("").Funcs(functions).ParseFS(files, "*.html"))

// contentTypes does not rely on the machine's MIME table, because browsers reject modules of another type.
var contentTypes = map[string]string{
	".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml", "": "text/plain; charset=utf-8",
}

// WritePage responds with the console. A client without scripts gets a summary of the cluster's health.
func WritePage(w http.ResponseWriter, o api.Overview, m *manual.Manual) error {
	if more := len(o.Reasons) - reasonsMax; more > 0 {
		o.Reasons = append(o.Reasons[:reasonsMax:reasonsMax], fmt.Sprintf("and %d more", more))
	}
	return render(w, http.StatusOK, "page.html", struct {
		api.Overview
		Manual *manual.Manual
	}{o, m})
}

// WriteReaderPage responds with the console, for a client that may not see the cluster's health.
func WriteReaderPage(w http.ResponseWriter, s api.Session) error {
	return render(w, http.StatusOK, "reader.html", s)
}

// WriteLogin responds with the login form. user and failure may be empty.
func WriteLogin(w http.ResponseWriter, status int, user, failure string) error {
	return render(w, status, "login", struct{ User, Failure string }{user, failure})
}

// ServeFile responds with the static file {file}. Browsers revalidate it, so an upgrade shows at the next load.
func ServeFile(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("file")
	content, err := files.ReadFile("static/" + name)
	if err != nil {
		return web.Errorf(http.StatusNotFound, "not_found", "the console has no file %.100q", name)
	}
	setHeaders(w.Header(), contentTypes[path.Ext(name)], "no-cache")
	w.Header().Set("ETag", fmt.Sprintf(`"%.12x"`, sha256.Sum256(content)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	return nil
}

func render(w http.ResponseWriter, status int, page string, content any) error {
	var out bytes.Buffer
	if err := pages.ExecuteTemplate(&out, page, content); err != nil {
		return err
	}
	setHeaders(w.Header(), "text/html; charset=utf-8", "no-store")
	w.WriteHeader(status)
	_, _ = out.WriteTo(w) // fails only if the client has left
	return nil
}

func setHeaders(h http.Header, contentType, caching string) {
	h.Set("Content-Type", contentType)
	h.Set("Cache-Control", caching)
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
}
