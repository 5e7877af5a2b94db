package login

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
)

func TestTokenRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		listener, err := network.Listen("tcp", "127.0.0.1:8080")
		if err != nil {
			t.Fatal(err)
		}
		var issued, status atomic.Int32
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if code := int(status.Load()); code != http.StatusOK && r.URL.Path == "/token" {
				http.Redirect(w, r, "/elsewhere", code)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"access_token": "token %d", "expires_in": 100}`, issued.Add(1))
		})}
		go server.Serve(listener)
		defer server.Close()
		tokens := newTokens(Options{Dial: network.DialContext, Logger: slog.New(slog.DiscardHandler)})
		for i, step := range []struct {
			after  time.Duration
			status int32
			want   string
		}{
			{0, 200, "token 1"},
			{49 * time.Second, 200, "token 1"},
			{2 * time.Second, 200, "token 2"},
			{99 * time.Second, 503, "token 2"},
			{2 * time.Second, 503, "answers 503"},
			{0, 200, "answers 503"},
			{tokenRetry, 307, "answers 307"},
			{tokenRetry, 200, "token 3"},
		} {
			time.Sleep(step.after)
			status.Store(step.status)
			got, err := tokens.get(t.Context(), &configs.OAuth{TokenURL: "http://127.0.0.1:8080/token", ClientID: "c", ClientSecret: "s"})
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, step.want) {
				t.Errorf("step %d: got %q, want %q", i, got, step.want)
			}
		}
	})
}
