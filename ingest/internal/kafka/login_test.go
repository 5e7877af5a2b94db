package kafka

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
)

func TestLoginUsesTheCurrentCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBroker(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "u", "p")).connection
		c.Mechanism = "PLAIN"
		down := errors.New("the provider is down")
		for _, failure := range []error{down, nil} {
			c.Credentials = func(context.Context) (Credentials, error) { return Credentials{Username: "u", Password: "p"}, failure }
			if _, err := ClusterID(t.Context(), connect(t, c)); !errors.Is(err, failure) {
				t.Errorf("got %v, want %v", err, failure)
			}
		}
	})
}

func TestRemedyNamesTheClustersSection(t *testing.T) {
	c := Connection{Name: "west", Mechanism: "PLAIN", RereadError: func() error { return errors.New("no file") }}
	err := c.WithRemedy(kerr.SaslAuthenticationFailed)
	for _, want := range []string{"password in kafka_clusters.west.sasl", "the previous credentials were used: no file"} {
		if !errors.Is(err, kerr.SaslAuthenticationFailed) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := c.WithRemedy(os.ErrDeadlineExceeded); err != os.ErrDeadlineExceeded {
		t.Errorf("a timeout became %v", err)
	}
}
