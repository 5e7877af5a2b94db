package command

// The nyala version command.

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"nyala/internal/release"
)

// version is the VERSION of make package and make image:
// -ldflags "-X nyala/connector/command.version=v1.2.3".
var version string

// Version returns the version of this binary: its release, and its commit if that is known, unless
// the build was given another version.
func Version() string {
	if version != "" && version != release.Number {
		return version
	}
	return release.Version()
}

func (p *program) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  arguments(),
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintf(p.stdout, "nyala %s, %s, %s/%s\n", Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}
