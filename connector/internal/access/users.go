package access

// Who a client is: by a named token, a JWT, or a signed grant.

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"nyala/configs"
)

// user is an identified client. The zero value is anonymous. The exported fields are the content of a
// grant, which its owner can read.
type user struct {
	Name    string   `json:"n,omitempty"`
	Token   string   `json:"h,omitempty"` // identifies a named token: a new one with the same name revives no grant
	Groups  []string `json:"g,omitempty"` // the configured groups of a JWT
	Person  string   `json:"p,omitempty"` // the names that a JWT has besides its subject
	Hint    string   `json:"w,omitempty"` // why a JWT has no rights
	Table   string   `json:"t,omitempty"` // of S3 keys
	TableID uint64   `json:"i,omitempty"`
	Expires int64    `json:"e"` // milliseconds since 1970; 0 for a token that never expires

	rights configs.Rights
}

// NewToken returns a random token and its hash. The prefix lets secret scanners find it.
func NewToken() (token, hash string) {
	var random [32]byte
	rand.Read(random[:])
	token = "nyala_" + hex.EncodeToString(random[:])
	return token, hashOf(token)
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// identify returns the client of a request. A token may also be the password of HTTP Basic.
func (g *Guard) identify(r *http.Request) (user, error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if _, password, ok := r.BasicAuth(); ok {
		return g.byToken(r.Context(), password)
	}
	switch cookie, err := r.Cookie(CookieName); {
	case strings.EqualFold(scheme, "Bearer"):
		return g.byToken(r.Context(), token)
	case scheme != "":
		return user{}, unauthorized("want the header Authorization: Bearer TOKEN")
	case err == nil:
		return g.byGrant(forCookie, cookie.Value)
	}
	return user{}, nil
}

func (g *Guard) byToken(ctx context.Context, token string) (user, error) {
	token = strings.TrimSpace(token)
	if token == "" {
		return user{}, unauthorized("the token is empty")
	}
	if grant, signed := strings.CutPrefix(token, operatorPrefix); signed {
		u, err := g.byGrant(forOperator, grant)
		if err == nil {
			u.rights = configs.Rights{"admin"}
		}
		return u, err
	}
	id := SecretID(hashOf(token))
	if _, known := g.bySecret(id); !known && g.provider != nil && strings.Count(token, ".") == 2 {
		u, err := g.provider.verify(ctx, token)
		if err != nil {
			return user{}, err
		}
		return g.withRights(u)
	} else if !known {
		g.Reload(ctx) // it may have been created a moment ago
	}
	return g.withRights(user{Token: id})
}

// withRights looks up a user's current rights.
func (g *Guard) withRights(u user) (user, error) {
	if u.Token == "" {
		for _, group := range u.Groups {
			if g.provider != nil {
				u.rights = append(u.rights, g.provider.config.Groups[group]...)
			}
		}
		return u, nil
	}
	t, known := g.bySecret(u.Token)
	switch {
	case !known:
		return user{}, unauthorized("the token is wrong, revoked, or not in the tokens file of %s", g.self.ID)
	case !t.Expires.IsZero() && !time.Now().Before(t.Expires):
		return user{}, unauthorized("the token %s expired at %s", t.Name, t.Expires.Format(time.RFC3339))
	}
	u.Name, u.rights = t.Name, t.Rights
	return u, nil
}

// The purposes of a signature. One is never valid for another, so S3 keys cannot serve as a cookie.
const (
	forCookie       = "cookie"
	forSessionToken = "session token"
	forSecretKey    = "secret key"
	forOperator     = "operator token"
	forFingerprint  = "fingerprint"
)

func (g *Guard) sign(purpose, text string) string {
	return hex.EncodeToString(mac(g.files.Load().secret.value, purpose+"\n"+text))
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// grant returns a user as signed text.
func (g *Guard) grant(purpose string, u user) string {
	content, _ := json.Marshal(u) // strings and numbers cannot fail
	text := base64.RawURLEncoding.EncodeToString(content)
	return text + "." + g.sign(purpose, text)
}

var errExpired = unauthorized("the session has expired")

func (g *Guard) byGrant(purpose, grant string) (u user, _ error) {
	text, signature, _ := strings.Cut(grant, ".")
	content, err := base64.RawURLEncoding.DecodeString(text)
	if !hmac.Equal([]byte(signature), []byte(g.sign(purpose, text))) || err != nil || json.Unmarshal(content, &u) != nil {
		return user{}, unauthorized("the %s is not signed with the secret of %s", purpose, g.self.ID)
	}
	if time.Now().UnixMilli() >= u.Expires {
		return user{}, errExpired
	}
	return g.withRights(u)
}
