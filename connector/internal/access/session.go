package access

// The client of one request, its login cookie, and the checks that routes make once they know a
// table.

import (
	"cmp"
	"context"
	"net/http"
	"time"
)

// session is the state of one request. The request's goroutine owns it.
type session struct {
	guard          *Guard
	user           user
	address, route string
	table          string // for the audit log
	rejection      error  // why the request was rejected, or would have been
}

type sessionKey struct{}

// sessionOf returns nil on a node without a Guard.
func sessionOf(ctx context.Context) *session {
	s, _ := ctx.Value(sessionKey{}).(*session)
	return s
}

// Name returns who sent a request, or "" if it had no token.
func Name(ctx context.Context) string {
	if s := sessionOf(ctx); s != nil {
		return s.user.Name
	}
	return ""
}

// Allows reports whether the client of a request may use a right. It is for filtering a response.
func Allows(ctx context.Context, right string) bool {
	s := sessionOf(ctx)
	return s == nil || !s.guard.Enforces() || s.has(right)
}

// CheckRight returns an error unless the client of a request has a right.
func CheckRight(ctx context.Context, right string) error {
	s := sessionOf(ctx)
	if s == nil {
		return nil
	}
	return s.enforce(s.require(right))
}

// CheckRead returns an error unless the client of a request may read a table.
func CheckRead(ctx context.Context, table string) error {
	if s := sessionOf(ctx); s != nil {
		s.table = table
	}
	return CheckRight(ctx, "read:"+table)
}

// CheckObject is CheckRead for a request with S3 keys, which must be those of the table. name is ""
// if this node does not know the table.
func CheckObject(ctx context.Context, id uint64, name string) error {
	s := sessionOf(ctx)
	if s == nil {
		return nil
	}
	s.table = name
	if s.user.Table != "" && s.user.TableID != id {
		return s.enforce(forbidden("these keys are only for the table %s", s.user.Table))
	}
	return CheckRead(ctx, cmp.Or(name, s.user.Table))
}

func (s *session) has(right string) bool {
	return s.user.rights.Allow(right) || s.guard.config.Anonymous.Allow(right)
}

func (s *session) require(right string) error {
	switch {
	case s.has(right):
		return nil
	case s.user.Name == "":
		return unauthorized("a token with the right %.200s is required", right)
	}
	return forbidden("%s lacks the right %.200s%s", s.user.Name, right, s.user.Hint)
}

// enforce records the result of a check. With enforce: false it returns nil, and the status lists the
// client instead.
func (s *session) enforce(err error) error {
	if err == nil {
		return nil
	}
	if s.guard.Enforces() {
		s.rejection = err
		return err
	}
	if s.rejection == nil {
		s.rejection = err
		s.guard.rejected.tolerate(hostOf(s.address)+" at "+s.route, err)
	}
	return nil
}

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
