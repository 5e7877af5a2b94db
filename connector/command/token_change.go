package command

// nyala token revoke and rotate, which change both the cluster and the local tokens file.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/accessfiles"
)

const tokenChangeLimit = 40 * time.Second

// tokenChange is a command for one token.
type tokenChange struct {
	*target
	name             string
	file, secretFile string // the local access files; "" without a configuration
	hash             string // of the token in file; "" if that lacks it
}

func (p *program) tokenRevokeCommand() *cobra.Command {
	return p.changingToken(&cobra.Command{
		Use:   "revoke NAME",
		Short: "Revoke a token on all nodes, with its cookies and S3 keys",
		Long: `Revokes the token in the cluster and, with --config, in the tokens file. If the cluster cannot be
reached, the first node that loads this file passes the revocation on.`,
	}, (*tokenChange).revoke)
}

func (p *program) tokenRotateCommand() *cobra.Command {
	var overlap string
	c := p.changingToken(&cobra.Command{
		Use:     "rotate NAME",
		Short:   "Give a token a new secret on all nodes, and print it once",
		Long:    "The token keeps its name, rights and expiry. Its old secret ends at once, or after --overlap. The cluster must run.",
		Example: "  nyala token rotate analysts --overlap 1h --config nyala.yaml",
	}, func(t *tokenChange, ctx context.Context) error { return t.rotate(ctx, overlap) })
	c.Flags().StringVar(&overlap, "overlap", "0s", "how long the old secret stays valid, such as 10m or 7d")
	return c
}

func (p *program) changingToken(c *cobra.Command, run func(*tokenChange, context.Context) error) *cobra.Command {
	t := &tokenChange{target: p.target(c)}
	c.Args, c.RunE = arguments("NAME"), func(c *cobra.Command, args []string) error {
		t.name = args[0]
		if strings.HasPrefix(t.name, "nyala_") && len(t.name) == 70 { // it must not reach the audit log
			return errors.New("want the name of the token, not the token itself: nyala token list shows the names")
		}
		if err := t.readFile(); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(c.Context(), tokenChangeLimit)
		defer cancel()
		return run(t, ctx)
	}
	return c
}

func (t *tokenChange) readFile() error {
	path := cmp.Or(t.config, t.p.getenv("NYALA_CONFIG"))
	switch {
	case t.server != "", path == "" && t.p.getenv("NYALA_SERVER") != "":
		return nil
	case path == "":
		return errNoConfig
	}
	t.config = path // NYALA_SERVER may name another cluster than the file
	c, err := configs.Load(path, configs.ForClient())
	if err == nil {
		t.file, err = t.p.tokensFile(path, c)
	}
	if err != nil {
		return err
	}
	t.secretFile = c.Access.Path(c.Access.SecretFile, t.p.getenv("NYALA_NODE"))
	all, _, err := accessfiles.ReadTokens(t.file)
	if i := slices.IndexFunc(all, func(k configs.Token) bool { return k.Name == t.name }); i >= 0 {
		t.hash = all[i].SHA256
	}
	return err
}

// send makes the change in the cluster, and says which nodes have it.
func (t *tokenChange) send(ctx context.Context, method, route string, query url.Values) error {
	client, err := t.client(ctx)
	if err == nil && client.Token == "" && client.TLS && t.secretFile != "" {
		client.Token, err = access.OperatorToken(t.secretFile)
	}
	var done api.TokenChange
	if err == nil {
		_, err = call(ctx, client, method, "/api/v1/tokens/"+t.name+route, query, &done)
	}
	if len(done.Unconfirmed) > 0 {
		return t.p.done(err, "The cluster has the change. Nodes that did not confirm it apply it when they reach a quorum again: %s.",
			strings.Join(done.Unconfirmed, ", "))
	}
	return t.p.done(err, "All nodes have the change.")
}

// revoke edits the file last, because the request may use the token that it revokes.
func (t *tokenChange) revoke(ctx context.Context) error {
	if t.hash == "" {
		err := t.send(ctx, http.MethodDelete, "", nil)
		if err != nil && t.file != "" {
			return errors.Join(accessfiles.NoToken(t.file), err)
		}
		return err
	}
	sendErr := t.send(ctx, http.MethodDelete, "", url.Values{"sha256": {t.hash}})
	err := accessfiles.RevokeToken(t.file, t.name)
	if sendErr == nil {
		t.noteFile(err)
		return nil
	}
	return t.p.done(err, "The cluster has not confirmed the revocation: %v\nThe token is still valid on the nodes that have another "+
		"tokens file, until a node with this one reaches a quorum. Copy %s to the nodes.", sendErr, t.file)
}

func (t *tokenChange) rotate(ctx context.Context, overlapText string) error {
	overlap, err := configs.ParseOverlap(overlapText)
	if err != nil {
		return usageError("--overlap: %v", err)
	}
	token, hash := access.NewToken()
	err = t.send(ctx, http.MethodPost, "/rotate", url.Values{"sha256": {hash}, "overlap": {overlap.String()}})
	if err != nil {
		return err
	}
	if t.hash != "" {
		t.noteFile(accessfiles.ReplaceHash(t.file, t.name, hash))
	}
	if overlap > 0 {
		fmt.Fprintf(t.p.stderr, "The old secret stays valid for %s.\n", overlapText)
	}
	_, err = fmt.Fprintln(t.p.stdout, token)
	return err
}

// noteFile reports an edit that the cluster does not depend on. A container's file is read-only.
func (t *tokenChange) noteFile(err error) {
	if err != nil {
		fmt.Fprintf(t.p.stderr, "note: %s still lists the old secret: %v\n", t.file, err)
	}
}
