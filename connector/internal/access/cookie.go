package access

// The cookie with which a browser stays logged in.

import (
	"net/http"
	"time"
)

// CookieName is the name of the cookie.
const CookieName = "__Host-nyala"

const cookieLifetime = 8 * time.Hour

// LogIn checks a token and sets the cookie, which does not outlive the token.
func (g *Guard) LogIn(w http.ResponseWriter, r *http.Request, token string) error {
	s := sessionOf(r.Context())
	s.user, s.rejection = g.byToken(r.Context(), token)
	if s.rejection != nil {
		return s.rejection
	}
	if end := time.Now().Add(cookieLifetime).UnixMilli(); s.user.Expires == 0 || s.user.Expires > end {
		s.user.Expires = end
	}
	setCookie(w, g.grant(forCookie, s.user), int(cookieLifetime.Seconds()))
	return nil
}

// LogOut deletes the cookie in the browser.
func LogOut(w http.ResponseWriter) { setCookie(w, "", -1) }

func setCookie(w http.ResponseWriter, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: CookieName, Value: value, Path: "/", MaxAge: seconds, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
}
