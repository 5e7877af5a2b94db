package catalog

// The secrets in a connector's stored settings.

import (
	"encoding/json"
	"regexp"
	"strings"
)

// replaceSecrets replaces the base64 text of each secret in a connector's settings, and changes no other byte. It
// follows the structure, because a column or a field may have any name, including hash_secret.
func replaceSecrets(settings string, replace func(encoded string) string) string {
	return editItems(settings, func(key, value string) string {
		switch {
		case key == "hash_secret" && strings.HasPrefix(value, `"`):
			return `"` + replace(strings.Trim(value, `"`)) + `"`
		case key == "table_hashes":
			return editItems(value, func(_, hash string) string { return replaceSecrets(hash, replace) })
		}
		return value
	})
}

// editItems replaces the text of each member of a JSON object, or of each element of an array, whose key is "".
func editItems(text string, edit func(key, value string) string) string {
	in := json.NewDecoder(strings.NewReader(text))
	opening, _ := in.Token()
	var out strings.Builder
	copied := 0
	for in.More() {
		var key string
		if opening == json.Delim('{') {
			token, _ := in.Token()
			key, _ = token.(string)
		}
		var value json.RawMessage
		if in.Decode(&value) != nil {
			break
		}
		end := int(in.InputOffset())
		out.WriteString(text[copied:end-len(value)] + edit(key, string(value)))
		copied = end
	}
	return out.String() + text[copied:]
}

// withoutSecrets replaces each secret in a connector's settings with ***.
func withoutSecrets(settings string) string {
	return replaceSecrets(settings, func(string) string { return "***" })
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// commandWithoutSecrets is withoutSecrets for the body of a command, in which any string may have settings.
func commandWithoutSecrets(body string) string {
	return jsonString.ReplaceAllStringFunc(body, func(quoted string) string {
		var text string
		if json.Unmarshal([]byte(quoted), &text) != nil || withoutSecrets(text) == text {
			return quoted
		}
		hidden, _ := json.Marshal(withoutSecrets(text))
		return string(hidden)
	})
}
