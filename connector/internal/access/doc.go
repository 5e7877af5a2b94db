// Package access decides who may use a node: peers by their certificates, users by their tokens, and
// engines by S3 keys. docs/operate/security.md has the threat model.
//
// A [Guard] remembers nothing about a client. Cookies and S3 keys are grants: they name their owner,
// and are signed with the secret that all nodes share. Each request looks up the owner's current
// rights, so a revoked token takes its cookies and keys with it. The tokens file has the rights,
// and the catalog has the rotations and revocations. A login reads only the node's own copy of the
// catalog, because recovery from quorum loss needs one too.
//
// A nil Guard is a node without an access section, and allows everything.
//
// [Guard.Run] reloads the files and the OIDC provider's keys; the node waits for it. Requests read both
// through atomic pointers. The package's locks are never nested.
package access
