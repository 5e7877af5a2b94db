//go:build external

package debezium

// A PostgreSQL server with logical replication.

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

type postgres struct {
	*rig.Server
	bin  string // the folder of its programs
	port string
}

func startPostgres(t *testing.T) *postgres {
	t.Helper()
	p := rig.StartPostgres(t, "--wal_level=logical", "--wal_sender_timeout=0")
	return &postgres{Server: p.Server, bin: p.Programs, port: p.Port}
}

// run runs statements and returns the rows that they print, one a line.
func (p *postgres) run(t *testing.T, sql string) string {
	t.Helper()
	out, err := p.try(sql)
	rig.Check(t, err)
	return out
}

func (p *postgres) try(sql string) (string, error) {
	cmd := exec.Command(filepath.Join(p.bin, "psql"), "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1",
		"host=127.0.0.1 user=postgres dbname=postgres client_encoding=UTF8 port="+p.port)
	var words bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(sql), &words
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("psql: %w: %s", err, &words)
	}
	return strings.TrimSpace(string(out)), nil
}

// hasStreams fails unless the wanted number of clients are reading the log.
func (p *postgres) hasStreams(t *testing.T, want int) error {
	if got := p.run(t, "select count(*) from pg_stat_replication where state in ('catchup', 'streaming')"); got != strconv.Itoa(want) {
		return fmt.Errorf("%s clients read PostgreSQL's log, want %d", got, want)
	}
	return nil
}
