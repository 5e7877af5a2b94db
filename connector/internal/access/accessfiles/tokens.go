package accessfiles

// Edits of the tokens file.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/internal/access"
)

const tokensHeader = "# The hashes of tokens. Edit with nyala token, and copy to all nodes.\n"

// ReadTokens returns the tokens of a file, and its text.
func ReadTokens(path string) (tokens []configs.Token, text string, err error) {
	if text, err = configs.ReadText(path); err == nil {
		tokens, err = configs.ParseTokens(path, text)
	}
	return tokens, text, err
}

// CreateToken adds a token with the name, rights and expiry of t, and returns it.
func CreateToken(path string, t configs.Token) (token string, _ error) {
	token, t.SHA256 = access.NewToken()
	return token, editTokens(path, func(all []configs.Token, text string) ([]configs.Token, string, error) {
		if slices.ContainsFunc(all, func(other configs.Token) bool { return other.Name == t.Name }) {
			return nil, "", fmt.Errorf("the token %s exists, and cannot be shown again: choose another name, or revoke it first", t.Name)
		}
		return append(all, t), strings.TrimSuffix(text, "\n") + "\n" + t.Line(), nil
	})
}

// RevokeToken replaces a token with the line that makes nodes revoke it.
func RevokeToken(path, name string) error {
	return editTokens(path, func(all []configs.Token, text string) ([]configs.Token, string, error) {
		i := slices.IndexFunc(all, func(t configs.Token) bool { return t.Name == name })
		if i < 0 {
			return nil, "", NoToken(path)
		}
		lines := slices.DeleteFunc(slices.Collect(strings.Lines(text)),
			func(line string) bool { return strings.Contains(line, all[i].SHA256) })
		text = strings.TrimSuffix(strings.Join(lines, ""), "\n") + "\n" + access.RevokedLine(all[i].SHA256)
		return slices.Delete(all, i, i+1), text, nil
	})
}

// NoToken omits the name that a file lacks, because that may be the token itself.
func NoToken(path string) error {
	return fmt.Errorf("%s has no token with this name: nyala token list shows the names", path)
}

// ReplaceHash gives a token another secret.
func ReplaceHash(path, name, hash string) error {
	return editTokens(path, func(all []configs.Token, text string) ([]configs.Token, string, error) {
		i := slices.IndexFunc(all, func(t configs.Token) bool { return t.Name == name })
		if i < 0 {
			return nil, "", NoToken(path)
		}
		text, all[i].SHA256 = strings.Replace(text, all[i].SHA256, hash, 1), hash
		return all, text, nil
	})
}

// editTokens applies an edit to both the tokens and the text, which keeps its comments. If the two then
// differ, the file did not have a line for each token, and is rewritten.
func editTokens(path string, edit func([]configs.Token, string) ([]configs.Token, string, error)) error {
	lock, err := lockDir(path)
	if err != nil {
		return err
	}
	defer lock.Close()
	want, text, err := ReadTokens(path)
	if err == nil {
		want, text, err = edit(want, text)
	}
	if err != nil {
		return err
	}
	if got, err := configs.ParseTokens(path, text); err != nil || format(got) != format(want) {
		revoked := access.RevokedLines.FindAllString(text, -1)
		text = format(want) + strings.Join(append(revoked, ""), "\n")
		if _, err := configs.ParseTokens(path, text); err != nil {
			return err
		}
	}
	return write(path, text, private)
}

func format(tokens []configs.Token) string {
	lines := []string{tokensHeader}
	for _, t := range tokens {
		lines = append(lines, t.Line())
	}
	return strings.Join(lines, "")
}
