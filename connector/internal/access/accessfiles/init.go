package accessfiles

// The first set of files.

import (
	"crypto/rand"

	"nyala/configs"
)

// Section is the access section for the default file names. It starts with a line break, because it is
// appended to a file that may lack its last one.
const Section = `
access:
  ca_file: access/ca.crt
  cert_file: "access/{node}.crt"
  key_file: "access/{node}.key"
  secret_file: access/secret
  tokens_file: access/tokens.yaml
`

// Init creates the files that do not exist yet, and replaces none. It returns their paths, and the
// admin token if it created the tokens file. It issues no certificate if the CA is somebody else's.
func Init(c *configs.Config) (created []string, admin string, err error) {
	create := func(path string, with func() error, others ...string) {
		if err == nil && path != "" && !exists(path) {
			err, created = with(), append(append(created, path), others...)
		}
	}
	a := c.Access
	create(a.Path(a.CAFile, ""), func() error { return AddCA(c) }, CAKey(a))
	for _, n := range c.Cluster.Nodes {
		if exists(CAKey(a)) {
			create(a.Path(a.CertFile, n.ID), func() error { return Issue(c, n.ID) }, a.Path(a.KeyFile, n.ID))
		}
	}
	secret, tokens := a.Path(a.SecretFile, ""), a.Path(a.TokensFile, "")
	create(secret, func() error { return write(secret, rand.Text()+rand.Text()+"\n", private) })
	create(tokens, func() (err error) {
		if err = write(tokens, tokensHeader, private); err == nil {
			admin, err = CreateToken(tokens, configs.Token{Name: "admin", Rights: configs.Rights{"admin"}})
		}
		return err
	})
	return created, admin, err
}
