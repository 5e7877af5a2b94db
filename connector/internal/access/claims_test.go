package access

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nyala/configs"
)

func TestGroupsOfClaims(t *testing.T) {
	const keycloak = `{"access": {"a": {"b": 1}, "a.b.c": {"roles": ["x", "g"]}}}`
	for _, c := range []struct{ claim, claims, want string }{
		{"access.a.b.c.roles", keycloak, "[g]"},
		{`access.a\.b\.c.roles`, keycloak, "[g]"},
		{"https://a.example/groups", `{"https://a.example/groups": ["g"]}`, "[g]"},
		{"scope", `{"scope": "x g"}`, "[g]"},
		{"email", `{"email": "g"}`, "[g]"},
		{"email", `{"email": "g", "email_verified": true}`, "[g]"},
		{"email", `{"email": "g", "email_verified": false}`, "[]: the provider has not verified"},
		{"email", `{"email": "g", "email_verified": "false"}`, "[]: the provider has not verified"},
		{"groups", `{"_claim_names": {"groups": "src1"}}`, "[]: the provider left the groups out"},
		{"groups", `{"groups": ["x"]}`, "[]: none of the groups"},
	} {
		var claims map[string]any
		if err := json.Unmarshal([]byte(c.claims), &claims); err != nil {
			t.Fatal(err)
		}
		groups, hint := groupsOf(claims, &configs.OIDC{GroupsClaim: c.claim, Groups: map[string]configs.Rights{"g": {"admin"}}})
		if got := fmt.Sprint(groups) + hint; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s of %s: got %s, want %s", c.claim, c.claims, got, c.want)
		}
	}
}
