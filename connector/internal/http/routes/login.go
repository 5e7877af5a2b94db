package routes

// The login page for browsers.

import (
	"net/http"
	"strings"

	"nyala/connector/internal/access"
	"nyala/connector/internal/http/connect"
	"nyala/connector/internal/http/console"
	"nyala/connector/live"
	"nyala/connector/web"
)

const loginBytesMax = 64 << 10

// getLogin shows the form, or who is logged in.
func (s *Routes) getLogin(w http.ResponseWriter, r *http.Request) error {
	return s.showLogin(w, r, nil)
}

func (s *Routes) postLogin(w http.ResponseWriter, r *http.Request) error {
	r.Body = http.MaxBytesReader(w, r.Body, loginBytesMax)
	if s.Guard != nil {
		if err := s.Guard.LogIn(w, r, r.PostFormValue("token")); err != nil {
			return s.showLogin(w, r, err)
		}
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
	return nil
}

func postLogout(w http.ResponseWriter, r *http.Request) error {
	access.LogOut(w)
	http.Redirect(w, r, "/login", http.StatusSeeOther)
	return nil
}

func (s *Routes) showLogin(w http.ResponseWriter, r *http.Request, failure error) error {
	if s.Guard == nil {
		http.Redirect(w, r, "/", http.StatusSeeOther)
		return nil
	}
	status, reason := http.StatusOK, ""
	if known, ok := failure.(*web.Error); ok {
		reason, status = known.Text, known.Status
	}
	return console.WriteLogin(w, status, access.Name(r.Context()), reason)
}

// fail responds with an error from before a route, in the form that its client understands.
func (s *Routes) fail(w http.ResponseWriter, r *http.Request, err error) {
	known, _ := err.(*web.Error)
	browser := r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html") && known != nil
	switch {
	case live.IsObject(r) || strings.HasPrefix(r.URL.Path, live.CatalogPath+"/"):
		live.WriteError(w, r, err)
	case isConnect(r):
		connect.WriteError(w, err)
	case browser && known.Code == "unauthorized":
		http.Redirect(w, r, "/login", http.StatusSeeOther)
	case browser && known.Code == "forbidden":
		if pageErr := s.showLogin(w, r, err); pageErr != nil {
			web.WriteError(w, r, s.Logger, err)
		}
	default:
		web.WriteError(w, r, s.Logger, err)
	}
}
