package catalog

// The size of the Parquet pages in a table's new files.

// PageSize is a table's setting. The zero value leaves the choice to store.DefaultFormat, and the
// others need featurePageSizes.
type PageSize string

// The page sizes.
const (
	SmallPages PageSize = "small"
	LargePages PageSize = "large"
)

func (p PageSize) valid() bool { return p == "" || p == SmallPages || p == LargePages }

// SetPageSize changes a table's page size. Existing files keep theirs until they are compacted.
type SetPageSize struct {
	Table    TableID  `json:"table"`
	PageSize PageSize `json:"pageSize,omitempty"`
}

// Kind implements Command.
func (SetPageSize) Kind() Kind { return KindSetPageSize }

func (cmd SetPageSize) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	case !cmd.PageSize.valid():
		return reject(Malformed, "table %s: got page size %q, want %s or %s", t.Name, cmd.PageSize, SmallPages, LargePages)
	case t.PageSize == cmd.PageSize:
		return c.unchanged()
	}
	next := *t
	next.PageSize = cmd.PageSize
	return c.withTable(&next)
}
