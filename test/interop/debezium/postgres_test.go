//go:build debezium

package debezium

// A PostgreSQL server with logical replication.

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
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
	p := &postgres{bin: postgresPrograms(t), port: strconv.Itoa(rig.FreePort(t))}
	dir, err := os.MkdirTemp("", "nyala-postgres-") // another user cannot reach t.TempDir
	rig.Check(t, err)
	t.Cleanup(func() { rig.Check(t, os.RemoveAll(dir)) })
	owner := chownToNobody(t, dir)
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(p.bin, name), append([]string{"-D", dir}, args...)...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: owner}
		return cmd
	}
	if out, err := command("initdb", "--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-locale",
		"--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	p.Server = rig.StartServer(t, "postgres", command("postgres", "-p", p.port, "--listen_addresses=127.0.0.1",
		"--unix_socket_directories=", "--wal_level=logical", "--fsync=off", "--timezone=UTC", "--wal_sender_timeout=0"))
	t.Cleanup(func() {
		p.Signal(syscall.SIGQUIT) // its children are in groups of their own: it ends them, and waits
		<-p.Done()
	})
	p.Await(t, waitMax, func() error { _, err := p.try("select 1"); return err })
	return p
}

// postgresPrograms finds the server where Debian puts it, or on the PATH.
func postgresPrograms(t *testing.T) string {
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1])
	}
	initdb, err := exec.LookPath("initdb")
	if err != nil {
		t.Fatalf("the test needs PostgreSQL's server (apt-get install postgresql, or brew install postgresql): %v", err)
	}
	return filepath.Dir(initdb)
}

// chownToNobody changes a directory's owner from root to the user nobody, because PostgreSQL does
// not run as root. It returns that user, or nil if the test does not run as root.
func chownToNobody(t *testing.T, dir string) *syscall.Credential {
	if os.Geteuid() != 0 {
		return nil
	}
	nobody, err := user.Lookup("nobody")
	rig.Check(t, err)
	var c syscall.Credential
	_, err = fmt.Sscan(nobody.Uid+" "+nobody.Gid, &c.Uid, &c.Gid)
	rig.Check(t, err)
	rig.Check(t, os.Chown(dir, int(c.Uid), int(c.Gid)))
	return &c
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
