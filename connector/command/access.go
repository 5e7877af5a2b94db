package command

// The nyala access commands.

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/accessfiles"
)

func (p *program) accessCommand() *cobra.Command {
	initialize := p.onConfig(&cobra.Command{
		Use:   "init",
		Short: "Create a CA, certificates, a secret and an admin token",
		Long: `Creates the files for TLS and tokens in the directory access, next to the configuration file. Prints
the access section on standard output, and the admin token on standard error. If the configuration
already has the section, its file names are used. No file is ever replaced.

Run it on one machine, and copy the files to the others.`,
		Example: "  nyala access init --config nyala.yaml >> nyala.yaml",
		Args:    arguments(),
	}, p.initAccess)
	var forGateway bool
	cert := p.onAccess(&cobra.Command{
		Use:   "cert NODE...",
		Short: "Issue or renew the certificates of nodes",
		Long: `Writes a new key and a certificate that is valid for a year. A running node loads them within seconds.

With --sql, the arguments are the host names or IP addresses of the SQL gateway, and the files are
sql.crt and sql.key.`,
		Args: atLeast("NODE"),
	}, func(c *configs.Config, args []string) error {
		if forGateway {
			return p.issueForGateway(c, args)
		}
		return p.issueCertificates(c, args)
	})
	cert.Flags().BoolVar(&forGateway, "sql", false, "issue the certificate of nyala sql --listen")
	add := p.onAccess(&cobra.Command{Use: "add", Short: "Create a new CA, and trust it as well as the old ones", Args: arguments()},
		func(c *configs.Config, _ []string) error {
			return p.done(accessfiles.AddCA(c), "Copy %s to all nodes and clients. Then run nyala access cert for each node.",
				c.Access.CAFile)
		})
	prune := p.onAccess(&cobra.Command{Use: "prune", Short: "Stop trusting all CAs but the newest", Args: arguments()},
		func(c *configs.Config, _ []string) error {
			return p.done(accessfiles.DropOldCAs(c), "Copy %s to all nodes and clients.", c.Access.CAFile)
		})
	return onlyCommands(&cobra.Command{Use: "access", Short: "Set up TLS, and renew certificates"}, initialize, cert,
		onlyCommands(&cobra.Command{Use: "ca", Short: "Replace the CA while the cluster runs"}, add, prune))
}

// onConfig completes a command that works on the files next to a configuration, and needs no node.
func (p *program) onConfig(c *cobra.Command, run func(path string, config *configs.Config, args []string) error) *cobra.Command {
	flag := c.Flags().String("config", "", "cluster configuration `file`; also NYALA_CONFIG")
	c.RunE = func(_ *cobra.Command, args []string) error {
		path := cmp.Or(*flag, p.getenv("NYALA_CONFIG"))
		if path == "" {
			return errNoConfig
		}
		config, err := configs.Load(path, configs.ForClient())
		if err != nil {
			return err
		}
		return run(path, config, args)
	}
	return c
}

var errNoConfig = usageError("the configuration is missing: pass --config FILE, or set NYALA_CONFIG")

// onAccess is onConfig for a command that needs the access section.
func (p *program) onAccess(c *cobra.Command, run func(config *configs.Config, args []string) error) *cobra.Command {
	return p.onConfig(c, func(path string, config *configs.Config, args []string) error {
		if config.Access == nil {
			return noAccess(path)
		}
		return run(config, args)
	})
}

func noAccess(path string) error {
	return usageError("%[1]s has no access section: run nyala access init --config %[1]s >> %[1]s", path)
}

// done prints the next step, unless there is an error.
func (p *program) done(err error, format string, args ...any) error {
	if err == nil {
		fmt.Fprintf(p.stderr, format+"\n", args...)
	}
	return err
}

func (p *program) initAccess(path string, c *configs.Config, _ []string) error {
	if c.Open {
		return usageError("%s has the line access: open: remove it first", path)
	}
	section := ""
	if c.Access == nil {
		section = accessfiles.Section
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		c, err = configs.Parse(path, append(text, section...), os.LookupEnv, os.ReadFile, configs.ForClient())
		if err != nil || c.Access == nil {
			fmt.Fprintln(p.stderr, section)
			return usageError("the section above cannot be appended to %s as text: add it with an editor, and run this again", path)
		}
	}
	created, admin, err := accessfiles.Init(c)
	if err != nil {
		return err
	}
	if len(created) == 0 {
		fmt.Fprintln(p.stderr, "The files exist, and were kept.")
	} else {
		fmt.Fprintf(p.stderr, "Created:\n  %s\nCopy each node's certificate and key, and the shared files, to its machine.\n"+
			"No node needs %s. If the cluster is running, start with enforce: false (docs/operate/security.md).\n",
			strings.Join(created, "\n  "), accessfiles.CAKey(c.Access))
	}
	if admin != "" {
		fmt.Fprintf(p.stderr, "\nThe admin token is shown only once. Pass it in NYALA_TOKEN:\n%s\n", admin)
	}
	_, err = fmt.Fprint(p.stdout, section)
	return err
}

func (p *program) issueCertificates(c *configs.Config, nodes []string) error {
	for _, id := range nodes {
		if !slices.ContainsFunc(c.Cluster.Nodes, func(n configs.ClusterNode) bool { return n.ID == id }) {
			return usageError("node %q is not in the configuration: add it to cluster.nodes first", id)
		}
	}
	for _, id := range nodes {
		if err := accessfiles.Issue(c, id); err != nil {
			return err
		}
		fmt.Fprintf(p.stderr, "Copy %s and %s to %s.\n", c.Access.Path(c.Access.CertFile, id), c.Access.Path(c.Access.KeyFile, id), id)
	}
	return nil
}

func (p *program) issueForGateway(c *configs.Config, hosts []string) error {
	for _, host := range hosts {
		if net.ParseIP(host) == nil && (host == "" || strings.ContainsAny(host, ":/, ")) {
			return usageError("invalid host %q: want one name or IP address for each argument, without a port", host)
		}
	}
	certificate, key, err := accessfiles.IssueForGateway(c, hosts)
	return p.done(err, "Copy %s and %s to the gateway, for --cert-file and --key-file.", certificate, key)
}

// checkAccessFiles reports the nodes that could not start with the files on this machine. A missing file
// is only a note, because each machine has its own.
func (p *program) checkAccessFiles(path string, c *configs.Config) error {
	if c.Exposed() {
		fmt.Fprintf(p.stderr, "warning: %s\n\n", configs.OpenAccessWarning)
	}
	if c.Access == nil {
		return nil
	}
	var faults configs.Faults
	for _, n := range c.Cluster.Nodes {
		noted := false
		for _, err := range access.Check(c.Access, n) {
			fault := configs.Fault{File: path, Message: "access: " + err.Error()}
			if unread := errors.As(err, new(access.UnreadError)); unread && !noted {
				fmt.Fprintf(p.stderr, "note: the access files of %s were not checked: %v\n", n.ID, err)
				noted = true
			} else if !unread && !slices.Contains(faults, fault) {
				faults = append(faults, fault)
			}
		}
	}
	if len(faults) > 0 {
		return faults
	}
	return nil
}
