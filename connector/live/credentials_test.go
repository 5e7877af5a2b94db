package live

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestEnginesAreSentToTheAddressOfTheProxy(t *testing.T) {
	for _, c := range []struct{ host, headers, want string }{
		{"n1:7481", "", "http://n1:7481/"},
		{"n1:7481", "X-Forwarded-Host: lake:8443\nX-Forwarded-Proto: https", "https://lake:8443/"},
		{"n1:7481", "X-Forwarded-Host: lake, inner\nX-Forwarded-Proto: https, http\nX-Forwarded-Port: 8443, 80", "https://lake:8443/"},
		{"lake", "X-Forwarded-Port: 8080", "http://lake:8080/"},
		{"lake", "X-Forwarded-Port: 443\nX-Forwarded-Proto: https", "https://lake/"},
		{"lake:30080", "X-Forwarded-Port: 80", "http://lake:30080/"},
		{"[::1]", "X-Forwarded-Port: 8080", "http://[::1]:8080/"},
		{"n1:7481", `Forwarded: for=10.0.0.1;Proto=https;host="lake:8443", host=inner`, "https://lake:8443/"},
		{"n1:7481", "X-Forwarded-Host: a/b c", "http://n1:7481/"},
		{"lake", "X-Forwarded-Port: none", "http://lake/"},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.Host = c.host
		for line := range strings.Lines(c.headers) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			r.Header.Set(name, value)
		}
		if got := endpointOf(r); got != c.want {
			t.Errorf("%s with %q: got %s, want %s", c.host, c.headers, got, c.want)
		}
	}
}
