package catalog

import (
	"strconv"
	"testing"
)

func TestOnlySecretsAreReplacedInSettings(t *testing.T) {
	settings := func(secret string) string {
		return `{"fields":{"api_hash_secret":"api.digest","hash_secret":"abcd"},"table_hashes":[{"column":"a","hash_secret":"` + secret +
			`"},{"column":"b","hash_secret":null}],"where":"x = '\"hash_secret\":\"abcd'","hash_secret":"` + secret + `"}`
	}
	k := SavedConnector{Connector: Connector{Versions: []SettingsVersion{{Settings: settings("b2xk")}}}}
	k.ReplaceSecrets(func(secret string) string { return map[string]string{"old": "new"}[secret] })
	if len(k.Versions) != 1 || k.Versions[0].Settings != settings("bmV3") {
		t.Errorf("got %+v", k.Versions)
	}

	command := func(secret string) string { return `{"name":"app","settings":` + strconv.Quote(settings(secret)) + "}" }
	if got := commandWithoutSecrets(command("b2xk")); got != command("***") {
		t.Errorf("got %s", got)
	}
}
