package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"testing/synctest"
)

func TestHungBrokerEndsATLSHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, _ := net.Pipe()
		c := Connection{
			TLS:  func() (*tls.Config, error) { return &tls.Config{}, nil },
			Dial: func(context.Context, string, string) (net.Conn, error) { return silent, nil },
		}
		if _, err := c.dial(t.Context(), "tcp", "broker:9092"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}
