package command

// The nyala token commands.

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/internal/access/accessfiles"
)

const copyTokens = "Copy %s to the other nodes. They load it within seconds."

func (p *program) tokenCommand() *cobra.Command {
	var expires string
	var asJSON bool
	create := p.onTokens(&cobra.Command{
		Use:   "create NAME RIGHT...",
		Short: "Create a token, and print it once",
		Long: `Prints a new token, and adds its hash to the tokens file. The rights are:

  monitor      status and metrics
  read:TABLE   rows, exports and SQL; TABLE may end in *
  write:TABLE  direct writes and nyala load
  admin        everything`,
		Example: "  nyala token create analysts read:events 'read:shop_*' --expires 90d --config nyala.yaml",
		Args:    atLeast("NAME", "RIGHT"),
	}, func(path string, args []string) error { return p.createToken(path, args[0], args[1:], expires) })
	create.Flags().StringVar(&expires, "expires", "", "a duration such as 90d, a date or a time (default: never)")
	list := p.onTokens(&cobra.Command{Use: "list", Short: "List the names and rights in the tokens file", Args: arguments()},
		func(path string, _ []string) error { return p.listTokens(path, asJSON) })
	list.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return onlyCommands(&cobra.Command{Use: "token", Short: "Create, list, rotate and revoke tokens"}, create, list,
		p.tokenRotateCommand(), p.tokenRevokeCommand())
}

// onTokens is onConfig for a command that works on the tokens file.
func (p *program) onTokens(c *cobra.Command, run func(path string, args []string) error) *cobra.Command {
	return p.onConfig(c, func(path string, config *configs.Config, args []string) error {
		file, err := p.tokensFile(path, config)
		if err != nil {
			return err
		}
		return run(file, args)
	})
}

func (p *program) tokensFile(path string, c *configs.Config) (string, error) {
	switch {
	case c.Access == nil:
		return "", noAccess(path)
	case c.Access.TokensFile == "":
		return "", usageError("the access section has no tokens_file: add it, and run nyala access init")
	}
	return c.Access.Path(c.Access.TokensFile, p.getenv("NYALA_NODE")), nil
}

func (p *program) createToken(path, name string, rights []string, expires string) (err error) {
	t := configs.Token{Name: name, Rights: strings.Fields(strings.ReplaceAll(strings.Join(rights, " "), ",", " "))}
	if err := configs.CheckTokenName(name); err != nil {
		return usageError("NAME: %v", err)
	}
	if len(t.Rights) == 0 {
		return usageError("RIGHT is empty")
	}
	for _, right := range t.Rights {
		if err := configs.CheckRight(right); err != nil {
			return usageError("RIGHT: %v", err)
		}
	}
	if expires != "" {
		if t.Expires, err = configs.ParseExpiry(expires, time.Now()); err != nil || !t.Expires.After(time.Now()) {
			return usageError("--expires %q: want a duration such as 90d, or a date or time in the future", expires)
		}
	}
	token, err := accessfiles.CreateToken(path, t)
	if err == nil {
		_, err = fmt.Fprintln(p.stdout, token)
	}
	return p.done(err, copyTokens, path)
}

func (p *program) listTokens(path string, asJSON bool) error {
	tokens, _, err := accessfiles.ReadTokens(path)
	if err != nil {
		return err
	}
	if asJSON {
		return p.printJSON(append([]configs.Token{}, tokens...))
	}
	g := newGrid("NAME", "RIGHTS", "EXPIRES")
	for _, t := range tokens {
		end := t.Expires.Format(time.RFC3339)
		if t.Expires.IsZero() {
			end = "never"
		} else if t.Expires.Before(time.Now()) {
			end += " (expired)"
		}
		g.add(t.Name, strings.Join(t.Rights, " "), end)
	}
	return g.write(p.stdout)
}
