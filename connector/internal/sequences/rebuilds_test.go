package sequences_test

// Rebuilds during which the table takes direct writes.

import (
	"pgregory.net/rapid"

	"nyala/connector/catalog"
)

// rebuildWhileWriting draws direct writes that only the later passes of a rebuild can copy.
func (s *sequence) rebuildWhileWriting(t *rapid.T) {
	s.finishRemovedTopic()
	s.buckets = s.buckets%2 + 1
	s.step("begin a rebuild with other buckets", (*cluster).beginHeldRebuild, catalog.JobRebuild)

	writes := map[string]func(*rapid.T){"put": s.put, "load": s.load, "conditional": s.putIf, "increment": s.increment}
	if s.cells { // they cannot be returned
		writes["increment"] = s.put
	}
	for range pick(t, "writes", 3, 1, 6) {
		writes[pick(t, "write", "put", "increment", "conditional", "load")](t)
	}

	s.step("finish the rebuild", (*cluster).finishHeldRebuild)
	s.expireRows()
}

// holder is a named writer whose unfinished write makes a rebuild wait after its first pass. Unlike a
// failpoint, that survives the crashes of the other steps.
const holder = "holder"

func (c *cluster) beginHeldRebuild() {
	t, _ := c.view().Table(c.want.table)
	last, _ := t.Writer(holder).Last()
	_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.BeginWrite{Table: t.ID, Writer: holder, Sequence: last.Sequence + 1})
	check(err)
	c.submit(true)
	c.await("the first pass ends", func() bool { return c.view().Rebuild != nil && c.view().Rebuild.Pass.Checked != 0 })
}

func (c *cluster) finishHeldRebuild() {
	view := c.view()
	t, _ := view.Table(c.want.table)
	last, _ := t.Writer(holder).Last()
	c.await("the write is finished", func() bool { // a crash may have caused an election
		_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.FinishWrite{Table: t.ID, Writer: holder, Sequence: last.Sequence})
		return err == nil
	})
	c.awaitDefinition()
	c.drop(view.Rebuild.RetiredName())
}
