package configs

import (
	"os"
	"path/filepath"
	"testing"
)

// FuzzParse checks, for arbitrary input, that Parse does not panic, every error has a position in
// the file, no password is shown, and an accepted file prints as an equivalent one.
func FuzzParse(f *testing.F) {
	for _, pattern := range []string{"examples/*.yaml", "testdata/malformed/*.yaml"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			f.Fatal(err)
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(string(data))
		}
	}
	certificate, key := certificateAndKey(f)
	w := testEnv{
		env:   map[string]string{"TEXT": "some text", "NYALA_KAFKA_PASSWORD": "hunter2", "MEMORY": "2GiB"},
		files: map[string]string{"ca.pem": certificate, "client.key": key, "secret": "hunter2"},
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, _ := w.parse(t, "nyala.yaml", text)
		if c != nil {
			checkPrintsAgain(t, w, "nyala.yaml", c)
		}
	})
}
