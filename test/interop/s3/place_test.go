//go:build external

package s3

import (
	"testing"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
	"nyala/test/internal/rig"
)

func TestMinIOConformsAndPassesTheProbe(t *testing.T) {
	address := rig.Loopback(rig.FreePort(t))
	startS3(t, t.TempDir(), address)
	keys := map[string]string{"AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey}
	options := place.Options{
		S3:  configs.S3{Endpoint: "http://" + address, Region: "us-east-1"},
		Env: func(name string) (string, bool) { value, ok := keys[name]; return value, ok },
	}
	p := rig.Must(place.Open("s3://lake/events", options))
	defer p.Close()

	if _, err := place.Probe(t.Context(), p.URI(""), options, place.Guarantees{Exclusive: true, Fenced: true}); err != nil {
		t.Error(err)
	}
	if left := rig.Must(place.Walk(t.Context(), p, "", 1)); len(left) > 0 {
		t.Errorf("the probe has left %v", left)
	}
	placetest.Conforms(t, p)
}
