package catalog

// Hides the secrets of settings where those are printed.

import "regexp"

// secretSetting finds a secret, which is in base64, also in settings that are a string of JSON.
var secretSetting = regexp.MustCompile(`(hash_secret\\?":\\?")[A-Za-z0-9+/=]*`)

// withoutSecrets is a connector's settings, or a command, with *** for each secret.
func withoutSecrets(settings string) string {
	return secretSetting.ReplaceAllString(settings, "${1}***")
}
