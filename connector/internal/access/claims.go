package access

// The groups and the names in the claims of a JWT.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
)

// groupsOf returns the configured groups that the claims have. If there is none, hint says why.
func groupsOf(claims map[string]any, c *configs.OIDC) (groups []string, hint string) {
	name := c.GroupsClaim
	if unverified(claims, name) {
		return nil, fmt.Sprintf(": the provider has not verified the claim %s of the JWT", name)
	}
	all := stringsAt(claims, name)
	if all == nil {
		all = stringsAt(claims, strings.ReplaceAll(name, `\.`, "."))
	}
	elsewhere, _ := claims["_claim_names"].(map[string]any)
	switch {
	case all != nil:
	case elsewhere[name] != nil || claims["hasgroups"] != nil:
		return nil, ": the provider left the groups out of the JWT, because the user has too many: " +
			"let it send only the groups that are assigned to this application, or use roles"
	default:
		return nil, fmt.Sprintf(": the JWT has no groups in the claim %s: check access.oidc.groups_claim", name)
	}
	groups = slices.DeleteFunc(all, func(g string) bool { return c.Groups[g] == nil })
	if len(groups) == 0 {
		return nil, ": none of the groups of the JWT is in access.oidc.groups"
	}
	return groups, ""
}

// unverified reports whether the provider disowns a claim, as with email_verified. Cognito sends text.
func unverified(claims map[string]any, name string) bool {
	return claims[name+"_verified"] == false || claims[name+"_verified"] == "false"
}

// stringsAt returns the strings of a claim. Its name may be a path such as realm_access.roles, whose
// parts may contain dots themselves.
func stringsAt(claims map[string]any, name string) (all []string) {
	switch claim := claims[name].(type) {
	case string:
		if name == "scope" || name == "scp" {
			return strings.Fields(claim)
		}
		return []string{claim}
	case []any:
		for _, element := range claim {
			if text, ok := element.(string); ok {
				all = append(all, text)
			}
		}
	case nil:
		for i := 0; i < len(name) && all == nil; i++ {
			if object, ok := claims[name[:i]].(map[string]any); ok && name[i] == '.' {
				all = stringsAt(object, name[i+1:])
			}
		}
	}
	return all
}

// personOf returns what identifies a user in the provider's directory. The subject may not: Entra's
// differs for each application.
func personOf(claims map[string]any) string {
	var names []string
	for _, claim := range []string{"preferred_username", "upn", "email", "oid"} {
		if name, _ := claims[claim].(string); name != "" && !unverified(claims, claim) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return fmt.Sprintf("%.200s", strings.Join(names, ","))
}
