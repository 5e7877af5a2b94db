package rig

// A PostgreSQL server.

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// Postgres is a server on 127.0.0.1 that needs no password. Its superuser is postgres.
type Postgres struct {
	*Server
	Programs string // the folder of psql and the others
	Port     string
}

// StartPostgres runs a new server until the test ends, and waits until it is ready.
func StartPostgres(t testing.TB, flags ...string) *Postgres {
	t.Helper()
	p := &Postgres{Programs: postgresPrograms(t), Port: strconv.Itoa(FreePort(t))}
	dir, err := os.MkdirTemp("", "nyala-postgres-") // another user cannot reach t.TempDir
	Check(t, err)
	t.Cleanup(func() { Check(t, os.RemoveAll(dir)) })
	owner := chownToNobody(t, dir)
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(p.Programs, name), append([]string{"-D", dir}, args...)...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: owner}
		return cmd
	}
	initdb := command("initdb", "--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	defaults := []string{"-p", p.Port, "--listen_addresses=127.0.0.1", "--unix_socket_directories=", "--fsync=off", "--timezone=UTC"}
	p.Server = StartServer(t, "postgres", command("postgres", append(defaults, flags...)...))
	t.Cleanup(func() {
		p.Signal(syscall.SIGQUIT) // its children are in groups of their own: it ends them, and waits
		<-p.Done()
	})
	p.Await(t, 3*time.Minute, func() error {
		return exec.Command(filepath.Join(p.Programs, "pg_isready"), "--host=127.0.0.1", "--port="+p.Port, "--username=postgres").Run()
	})
	return p
}

// postgresPrograms finds the server where Debian puts it, or on the PATH.
func postgresPrograms(t testing.TB) string {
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
func chownToNobody(t testing.TB, dir string) *syscall.Credential {
	if os.Geteuid() != 0 {
		return nil
	}
	nobody, err := user.Lookup("nobody")
	Check(t, err)
	var c syscall.Credential
	_, err = fmt.Sscan(nobody.Uid+" "+nobody.Gid, &c.Uid, &c.Gid)
	Check(t, err)
	Check(t, os.Chown(dir, int(c.Uid), int(c.Gid)))
	return &c
}
