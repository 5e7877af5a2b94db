package command

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"nyala/ingest"
)

func TestRunSaysThatAPortDoesNotRespondLikeKafka(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()

	for _, address := range []string{silent.Addr().String(), web.Listener.Addr().String()} {
		lines, stderr := io.Pipe()
		go func() {
			defer stderr.Close()
			noEnvironment := func(string) (string, bool) { return "", false }
			args := []string{"run", "--brokers", address, "--topic", "orders", "--data", t.TempDir()}
			Main(args, nil, io.Discard, stderr, noEnvironment, tools)
		}()

		// The first line must come while the command still waits, so that the user can interrupt it.
		first, _ := bufio.NewReader(lines).ReadString('\n')
		if !strings.HasPrefix(first, "waiting for Kafka: "+address) || !strings.Contains(first, "not Kafka's port") {
			t.Errorf("got %q, want what it waits for, and the likely cause", first)
		} else if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, lines)
	}
}

func TestTimeoutNamesTheSilentAddress(t *testing.T) {
	for address, want := range map[string]string{
		"silent:1":     "silent:1 accepts connections but does not respond",
		"filtered:1":   "filtered:1 does not accept connections",
		"advertised:1": "a broker advertises the address advertised:1",
		"slow:1":       "",
	} {
		synctest.Test(t, func(t *testing.T) {
			kafka := ingest.Kafka{Brokers: []string{"silent:1", "filtered:1", "slow:1"}}
			near, far := net.Pipe()
			kafka.Dial = func(context.Context, string, string) (net.Conn, error) {
				if address == "filtered:1" {
					return nil, context.DeadlineExceeded
				}
				return near, nil
			}
			var printed strings.Builder
			finish := watchSilence(t.Context(), &kafka, &printed)

			conn, _ := kafka.Dial(t.Context(), "tcp", address)
			if address == "slow:1" {
				go far.Write([]byte{0})
				conn.Read(make([]byte, 1))
			}
			time.Sleep(time.Minute)

			err := finish(context.DeadlineExceeded)
			if !strings.Contains(err.Error(), want) || !strings.Contains(printed.String(), want) || (want == "" && printed.Len() > 0) {
				t.Errorf("%s: got the error %q and the text %q, want %q", address, err, &printed, want)
			}
		})
	}
}
