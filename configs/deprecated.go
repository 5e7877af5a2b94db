package configs

// Names of release 0.3.0 that were replaced. See docs/internals/compatibility.md.

// ExposedWarning is OpenAccessWarning with the former path of the manual's page.
//
// Deprecated: use [OpenAccessWarning].
const ExposedWarning = "the configuration has no access section, so anyone who can reach a node can read, change and delete all data: " +
	"run nyala access init (docs/security.md), or add `access: open` to accept this"
