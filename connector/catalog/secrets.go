package catalog

// Redacts secrets in printed settings.

import "regexp"

// secretSetting matches a base64 secret, even in settings that are embedded in a JSON string.
var secretSetting = regexp.MustCompile(`(hash_secret\\?":\\?")[A-Za-z0-9+/=]*`)

// withoutSecrets replaces each secret in a connector's settings, or in a command, with ***.
func withoutSecrets(settings string) string {
	return secretSetting.ReplaceAllString(settings, "${1}***")
}
