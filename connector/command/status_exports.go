package command

// The exports section of the status page.

import (
	"time"

	"nyala/connector/api"
)

func (p *page) exports(exports []api.Export) {
	g := newGrid("TABLE", "TO", "NODE", "STATE", ">AGE", ">ROWS", ">FILES", ">SIZE")
	for _, e := range exports {
		cells := []any{e.Table, e.To, e.Node, p.paint(e.Reason == "", e.State)}
		if l := e.Last; l != nil {
			g.add(append(cells, time.Duration(e.LagSeconds)*time.Second, count(l.Rows), count(l.Files), size(l.Bytes))...)
		} else {
			g.add(append(cells, "-", "-", "-", "-")...)
		}
	}
	p.section("Exports", g)
}
